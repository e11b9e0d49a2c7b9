#include "scenarios/src/analysis/classify.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>
#include <sstream>
#include <tuple>

#include "reports/explain/causes.h"
#include "reports/explain/explain.h"
#include "scenarios/src/analysis/guarantees.h"
#include "scenarios/src/analysis/lost_locks.h"

namespace holdfast::analysis {
namespace {

using check::Grant;
using check::Interval;
using check::Invariant;
using check::Witness;
using history::Event;
using history::Kind;
using history::Nanos;

// Covers two rounds of Sentinel's hello messages and one address lookup by the client.
constexpr Nanos kSentinelsAgreeAfter = 5'000'000'000;
constexpr Nanos kTimestampResolution = 1'000'000;

// Finds the cause of each witness of one run.
class Classifier {
 public:
  Classifier(const model::Scenario& scenario, const history::History& history,
             const check::CheckResult& result)
      : scenario_(scenario), history_(history), result_(result), lost_(scenario, history) {}

  Violation classify(Invariant invariant, std::size_t index) const {
    const Witness& witness = result_[invariant].witnesses[index];
    Violation violation{invariant, general_cause(invariant, witness), index};
    const Grant& grant = first(witness);
    if (grant.setup != nullptr && grant.tracks_lease()) {
      violation.cause = built_in_cause(violation, witness);
    }

    // Work that outlasts the lease explains an overlap of critical sections, but not of leases.
    const bool is_overrun = violation.cause == Cause::pause ||
                            violation.cause == Cause::long_work ||
                            violation.cause == Cause::client_clock;
    const bool needs_lease =
        violation.cause == Cause::wall_clock || violation.cause == Cause::wrong_deadline;
    violation.is_overdetermined =
        has_overrun(grant) && (needs_lease ? invariant == Invariant::mutual_exclusion
                                           : violation.is_limit() && !is_overrun);
    if (violation.cause == Cause::library_crash) violation.error = error_words(witness);
    return violation;
  }

 private:
  // Returns the witness's first grant, or the unused element 0.
  const Grant& first(const Witness& witness) const {
    return record_.grants[record_.find(witness.first_actor, witness.first_grant)];
  }

  // Returns the index of the witness's last event that is a client's command, or kNoEvent.
  check::EventIndex last_command(const Witness& witness) const {
    for (const check::EventIndex index : witness.events | std::views::reverse) {
      if (record_.event(index).is_command()) return index;
    }
    return check::kNoEvent;
  }

  bool has_overrun(const Grant& grant) const {
    return grant.acquired && !lost_.has_watchdog(grant) &&
           grant.section.end - grant.confirmed_at() > grant.lease * 9 / 10;
  }

  // -- The rules for every lock

  Cause general_cause(Invariant invariant, const Witness& witness) const {
    const Grant& grant = first(witness);
    switch (invariant) {
      case Invariant::mutual_exclusion:
      case Invariant::lease_exclusion:
        return overlap_cause(witness);
      case Invariant::quorum_backed:
        return lost_.cause_at(grant, witness.overlap.begin).value_or(Cause::shared_token);
      case Invariant::non_owner_write:
        return lost_.foreign_write(last_command(witness));
      case Invariant::validity:
        if (witness.first.empty()) return lost_.late_grant(grant, grant.acquired_until);
        return lost_.late_deadline(grant, std::max(witness.overlap.begin, grant.returned.at));
      case Invariant::loss_notification:
        return unreported_loss_cause(witness);
      case Invariant::token_order:
        return token_cause(witness);
      case Invariant::zombie_renewal:
        return Cause::zombie_renewal;
      case Invariant::leak:
        return leak_cause(witness);
      case Invariant::progress:
        return stall_cause(witness);
      case Invariant::handover:
        if (last_command(witness) != check::kNoEvent) return Cause::blocked_by_own_key;
        return stalling_clock(witness).value_or(Cause::slow_handover);
      case Invariant::bounded_calls:
        return slow_call_cause(witness);
      case Invariant::library_crash:
        return Cause::library_crash;
      case Invariant::truthful_outcome:
        return Cause::broken_guarantee;
      case Invariant::stale_write:
      case Invariant::lost_update:
      case Invariant::oversold:
      case Invariant::sum:
      case Invariant::runs_once:
        return access_cause(invariant, witness);
    }
    HOLDFAST_UNREACHABLE();
  }

  // Returns the worst of the reasons why the holders were not backed when the last one entered.
  Cause overlap_cause(const Witness& witness) const {
    const std::vector<const Grant*> holders = report::holders_of(record_, witness);
    const Nanos at = witness.overlap.begin;
    if (holders.size() < 2 || holders.front()->lock != holders.back()->lock) {
      return Cause::late_access;
    }

    // Without the keys, every holder is a suspect, so one excuse is enough.
    const bool has_keys = history_.setup.evidence.server_keys;
    std::optional<Cause> chosen;
    for (const Grant* const holder : holders) {
      const auto cause = lost_.cause_at(*holder, at);
      if (!cause) continue;
      const bool is_worse = !chosen || label_of(*cause) < label_of(*chosen);
      const bool is_milder = !chosen || label_of(*cause) > label_of(*chosen);
      if (has_keys ? is_worse : is_milder) chosen = cause;
    }

    // If no key was lost, a contender may have taken what was `left` of a lease for over.
    const Nanos left = holders.front()->confirmed_at() + holders.front()->lease - at;
    const Cause cause = chosen ? *chosen
                               : lost_.wrong_clock(0, at, std::max(kTimestampResolution, left / 2))
                                     .value_or(Cause::admitted_too_many);
    const history::TokenId token = holders.front()->token;
    const bool took_it_for_own =
        cause == Cause::granted_without_quorum && token != 0 && token == holders.back()->token;
    return took_it_for_own ? Cause::shared_token : cause;
  }

  // Explains wrong data. The lock is involved only if its earlier holder had lost it.
  Cause access_cause(Invariant invariant, const Witness& witness) const {
    const auto& disorder = result_[Invariant::token_order].witnesses;
    const auto fenced = std::ranges::find(scenario_.guarded, history_.resources[witness.resource],
                                          &model::GuardedSpec::name);
    const bool is_fenced = fenced != scenario_.guarded.end() && fenced->fencing;
    if (invariant == Invariant::stale_write && is_fenced && !disorder.empty()) {
      return token_cause(disorder.front());
    }

    // A store has no lock, and must reject an outdated write by itself.
    if (!history_.setup.evidence.resource && history_.setup.locks.empty()) {
      return lost_.lost_data({0, witness.overlap.end}).value_or(Cause::unchecked_write);
    }

    const Grant* earlier = record_.grant(witness.first_grant);
    const Grant* later = record_.grant(witness.second_grant);
    if (earlier == nullptr || later == nullptr || earlier->lock != later->lock) {
      return Cause::late_access;
    }
    earlier = &record_.grants[earlier->outer];
    later = &record_.grants[later->outer];
    if (later->returned.before(earlier->returned)) std::swap(earlier, later);
    if (!earlier->acquired || earlier->section.end <= later->returned.at) return Cause::late_access;

    Witness holders;
    holders.overlap.begin = later->returned.at;
    holders.events = {earlier->returned.event, later->returned.event};
    const bool may_share = earlier->setup->permits > 1 || (earlier->reads && later->reads);
    return may_share ? Cause::late_access : overlap_cause(holders);
  }

  Cause token_cause(const Witness& witness) const {
    const Grant* const second = record_.grant(witness.second_grant);
    const Grant& one = first(witness);
    const Grant& other = second != nullptr ? *second : one;
    const Interval between{std::min(one.called.at, other.called.at),
                           std::max(one.returned.at, other.returned.at)};

    // Each of several servers has its own counter, and a deposed master can keep counting.
    const bool has_copies = scenario_.servers.size() > 1;
    const auto cause = lost_.lost_data({has_copies ? 0 : between.begin, between.end});
    return cause ? *cause
                 : lost_.wrong_clock(0, between.end, kTimestampResolution)
                       .value_or(Cause::unordered_tokens);
  }

  Cause unreported_loss_cause(const Witness& witness) const {
    const Grant& holder = first(witness);
    const Event& last = record_.event(witness.events.back());
    if (last.is(Kind::key_set) && last.at > witness.first.end) return Cause::renewal_recreates_key;

    // A lock without a deadline learns of a loss from its next renewal, so it has one TTL.
    const Nanos due = record_.client_deadline(holder.actor, witness.first.end, holder.lease);
    const bool is_excused = holder.claim == history::Claim::until_lost &&
                            (!lost_.states_validity(holder) || witness.overlap.begin < due);
    if (is_excused) return lost_.cause_at(holder, witness.overlap.begin).value_or(Cause::long_work);

    const auto clock = lost_.client_clock(holder.actor, {holder.called.at, witness.overlap.begin});
    return clock && !holder.tracks_lease() ? *clock : Cause::loss_not_reported;
  }

  Cause leak_cause(const Witness& witness) const {
    const Grant& owner = first(witness);
    const auto key = std::ranges::find_if(record_.key_spans, [&](const check::KeySpan& span) {
      return span.grant == owner.index && span.node == witness.node &&
             span.from == witness.first.begin && span.to == witness.first.end;
    });
    HOLDFAST_CHECK(key != record_.key_spans.end());
    if (key->deadline == history::kNoTtl) return Cause::key_without_ttl;
    if (!witness.second.empty()) {
      const Nanos excess = witness.second.end - witness.second.begin - owner.lease;
      // A slow server clock makes a TTL last longer before it has fallen behind.
      const Nanos at = witness.overlap.begin;
      if (excess < 10 * owner.lease && lost_.server_clock({at, at})) return Cause::server_clock;
      return lost_.wrong_clock(owner.actor, at, excess / 4).value_or(Cause::long_ttl);
    }
    if (counted_twice(owner, witness.node)) return Cause::acquire_ran_twice;

    const auto& zombies = result_[Invariant::zombie_renewal].witnesses;
    if (std::ranges::count(zombies, owner.id, &Witness::first_grant) > 0) {
      return Cause::zombie_renewal;
    }

    const bool is_abandoned = owner.acquire_outcome == history::AcquireOutcome::cancelled &&
                              !history_.setup.claims_of(owner.actor).cleans_up;
    return is_abandoned ? Cause::abandoned_key : Cause::key_left_behind;
  }

  // Returns true if several commands of the acquire changed the key, and the release then changed
  // it without removing it.
  bool counted_twice(const Grant& owner, history::NodeId node) const {
    std::map<history::Call, int> changes;
    for (const Event& event : history_.events) {
      if (event.node != node || event.grant != owner.id) continue;
      if (event.is(Kind::command_executed) && event.changed_key()) ++changes[event.call()];
      if (event.is(Kind::key_deleted) && event.call() == history::Call::release) return false;
    }
    return changes[history::Call::acquire] > 1 && changes[history::Call::release] > 0;
  }

  std::optional<Cause> stalling_clock(const Witness& stall) const {
    return lost_.wrong_clock(0, stall.overlap.end, (stall.overlap.end - stall.overlap.begin) / 8);
  }

  Cause stall_cause(const Witness& witness) const {
    if (witness.overlap.empty()) return Cause::gives_up_early;
    if (!lost_.has_fast_network(first(witness))) return Cause::slow_network;
    if (const auto clock = stalling_clock(witness)) return *clock;

    // Look at the keys that were in the way.
    const Grant& waiter = first(witness);
    std::set<history::ActorId> contenders;
    for (const check::StoredKey& key : record_.keys) {
      if (key.lock != waiter.lock || key.removed.at <= witness.overlap.begin) continue;
      if (key.set.at >= witness.overlap.end) break;
      if (!record_.has_ttl(key) && key.removed.at >= witness.overlap.end) {
        return Cause::key_without_ttl;
      }
      if (key.set.at >= witness.overlap.begin) contenders.insert(key.setter);
    }

    const bool retries_fast =
        scenario_.lock.options.retry.count() < 2 * waiter.setup->request_timeout;
    const bool splits = waiter.setup->nodes.size() > 1 && contenders.size() > 1 && retries_fast;
    if (contenders == std::set{waiter.actor}) return Cause::key_left_behind;
    return splits ? Cause::split_vote : Cause::stalled_waiter;
  }

  // A library may count retries instead of time, and may wait for a server without a timeout.
  Cause slow_call_cause(const Witness& witness) const {
    const Grant& caller = first(witness);
    const Interval call{witness.first.begin, witness.overlap.begin};
    if (caller.tracks_lease()) return Cause::unbounded_call;

    // Only a clock that falls behind makes a call longer.
    const auto falls_behind = [&](check::EventIndex index) {
      const Event& event = record_.event(index);
      return event.changes_clock() && event.actor == caller.actor && event.clock_change() < 0;
    };
    const auto clock = lost_.client_clock(caller.actor, call);
    if (clock && std::ranges::any_of(record_.disruptions, falls_behind)) return *clock;

    const bool was_hindered = 8 * scenario_.latency.p99 > scenario_.lock.options.retry ||
                              !lost_.calm.is_settled(caller.actor, *caller.setup, call);
    const bool is_promised = history_.setup.claims_of(caller.actor).bounds_calls;
    return was_hindered && !is_promised ? Cause::no_timeout : Cause::unbounded_call;
  }

  // Returns the first words of an uncaught error. Omits the words with digits, which vary between
  // runs, and the text of an injected error reply.
  std::string error_words(const Witness& witness) const {
    constexpr int kWords = 5;
    std::string error = history_.notes[record_.event(witness.events.back()).note];
    for (const model::FaultSpec& fault : scenario_.faults) {
      if (const auto* const reply = fault.as<model::ErrorReply>()) {
        // Some libraries drop the error code, which is the first word.
        const std::string message = reply->text.substr(reply->text.find(' ') + 1);
        error.resize(std::min({error.size(), error.find(reply->text), error.find(message)}));
      }
    }

    for (char& c : error) {
      const auto byte = static_cast<unsigned char>(c);
      c = std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : ' ';
    }
    std::istringstream words(error);
    std::string result, word;
    for (int count = 0; count < kWords && words >> word; ++count) {
      if (word.find_first_of("0123456789") == word.npos) result += "-" + word.substr(0, 20);
    }
    return result;
  }

  // -- The stricter rules for Holdfast's own lock

  // Applies kGuaranteeTable: a violation is a bug unless the run has a fault that voids the
  // guarantee on this deployment.
  Cause built_in_cause(const Violation& general, const Witness& witness) const {
    const Invariant invariant = general.invariant;
    if (invariant == Invariant::mutual_exclusion && granted_lost_lease(witness)) {
      return Cause::granted_after_expiry;
    }
    const auto guarantee = guarantee_of(invariant, witness);
    const bool is_timing =
        general.cause == Cause::split_vote || general.cause == Cause::slow_network;
    if (guarantee == nullptr || is_timing) return general.cause;

    const std::optional<Cause> voiding = voiding_fault(guarantee);
    const bool had_time_to_notice =
        (general.cause == Cause::eviction && invariant == Invariant::lease_exclusion &&
         ignored_key_loss(witness)) ||
        (general.cause == Cause::failover && invariant == Invariant::quorum_backed &&
         ignored_failover(witness));
    if (!voiding || had_time_to_notice) {
      return general.is_bug() ? general.cause : Cause::broken_guarantee;
    }

    // The rules for progress and results apply during faults, and hold only as far as the table
    // says.
    const bool needs_table = invariant == Invariant::progress ||
                             invariant == Invariant::truthful_outcome ||
                             (invariant == Invariant::validity && general.is_bug());
    return needs_table ? *voiding : general.cause;
  }

  // Returns the guarantee that the witness violates, or null if the invariant is none of them.
  static bool Guarantees::* guarantee_of(Invariant invariant, const Witness& witness) {
    using enum Invariant;
    if (invariant == token_order) return &Guarantees::order;
    if (invariant == lease_exclusion || witness.blame == check::Blame::lock_unsafe) {
      return &Guarantees::lease_exclusion;
    }
    const bool needs_backing = invariant == quorum_backed || invariant == validity ||
                               invariant == truthful_outcome || invariant == progress;
    return needs_backing ? &Guarantees::quorum_backed : nullptr;
  }

  // Returns the first class of the run's faults that voids `guarantee`, as a design limit.
  std::optional<Cause> voiding_fault(bool Guarantees::* guarantee) const {
    static const std::map<FaultClass, Cause> kLimits{
        {FaultClass::restart_without_keys, Cause::restart},
        {FaultClass::failover, Cause::failover},
        {FaultClass::failover_with_skew, Cause::failover},
        {FaultClass::server_clock, Cause::server_clock},
        {FaultClass::client_clock, Cause::client_clock},
        {FaultClass::keys_lost, Cause::eviction}};
    const FaultClasses classes = fault_classes(scenario_, history_);
    for (const Row& row : kGuaranteeTable) {
      const bool present = classes[static_cast<std::size_t>(row.fault_class)];
      if (present && !(row.guarantees(deployment_of(scenario_)).*guarantee)) {
        return kLimits.at(row.fault_class);
      }
    }
    return std::nullopt;
  }

  // Returns true if a holder kept its lease after an undisturbed renewal must have shown the loss:
  // it was sent after the second grant, and had time to return before the first one ended.
  bool ignored_key_loss(const Witness& overlap) const {
    const bool only_key_loss =
        std::ranges::all_of(scenario_.faults, &model::FaultSpec::is<model::Evict, model::Flush>);
    if (!only_key_loss || !history_.setup.low_latency) return false;

    const Nanos timeout = first(overlap).setup->request_timeout;
    return std::ranges::any_of(history_.events, [&](const Event& event) {
      return event.is(Kind::renewal_sent) && event.grant == overlap.first_grant &&
             event.at > overlap.second.begin && event.at + timeout < overlap.first.end;
    });
  }

  // Returns true if all faults and failovers had long ended when the lease was granted, and no new
  // one began before the violation.
  bool ignored_failover(const Witness& unbacked) const {
    if (scenario_.sentinels.empty()) return false;
    return std::ranges::none_of(history_.events, [&](const Event& event) {
      // Find when the disturbance ended. A fault without a length lasts until the end of the run.
      Nanos end = event.at;
      if (event.is(Kind::fault_fired)) {
        const auto& fault = scenario_.faults[static_cast<std::size_t>(event.fault_number() - 1)];
        const auto length = fault.duration ? fault.duration : fault.restart_after();
        end += length.value_or(scenario_.until).count();
      } else if (!event.is(Kind::node_promoted, Kind::node_demoted, Kind::master_changed)) {
        return false;
      }

      return event.at <= unbacked.overlap.begin &&
             end + kSentinelsAgreeAfter > unbacked.first.begin;
    });
  }

  // Returns true if a multi-key acquire succeeded although one of its leases had been reported as
  // lost before its last request.
  bool granted_lost_lease(const Witness& overlap) const {
    bool lost = false;
    for (const Event& event : history_.events) {
      if (event.at >= overlap.second.begin) break;
      if (event.is(Kind::loss_notified) && event.grant == overlap.second_grant) lost = true;
      if (lost && event.is(Kind::attempt_sent) && event.actor == overlap.second_actor) return true;
    }
    return false;
  }

  const model::Scenario& scenario_;
  const history::History& history_;
  const check::CheckResult& result_;
  const LostLocks lost_;
  const report::Record& record_ = lost_.record;
};

}  // namespace

std::string Violation::title() const { return std::string(info(cause).name) + error; }

std::optional<Cause> cause_of_title(std::string_view title) {
  if (title.starts_with(info(Cause::library_crash).name)) return Cause::library_crash;
  const auto* const row = std::ranges::find(kCauses, title, &CauseInfo::name);
  return row == kCauses.end() ? std::nullopt : std::optional(row->cause);
}

std::string Violation::group() const {
  constexpr std::array kPrefixes = {"bug-", "weakness-", "limit-"};
  return kPrefixes[static_cast<std::size_t>(label())] + title();
}

std::size_t Violation::severity_rank() const {
  // Nothing prevents an overlap after a pause, but the stale write that follows has a fix.
  if (invariant == Invariant::stale_write && cause == Cause::pause) return 0;
  return 1 + static_cast<std::size_t>(&check::info(invariant) - check::kRegistry.data());
}

report::LabelledCause Violation::labelled() const {
  return {label(), title(), std::string(info(cause).reason), std::string(info(cause).remedy)};
}

std::vector<Violation> classify(const model::Scenario& scenario, const history::History& history,
                                const check::CheckResult& result, std::optional<Invariant> only) {
  std::vector<Violation> all;
  if (result.verdict != check::RunVerdict::violated) return all;

  const Classifier classifier(scenario, history, result);
  for (const Invariant invariant : check::kBySeverity) {
    if (only && invariant != only) continue;
    for (std::size_t i = 0; i < result[invariant].witnesses.size(); ++i) {
      all.push_back(classifier.classify(invariant, i));
    }
  }

  std::ranges::sort(all, {}, [](const Violation& one) {
    return std::tuple(one.cause, one.error, one.is_overdetermined, one.severity_rank(),
                      one.witness);
  });
  all.erase(std::ranges::unique(all, {}, &Violation::title).begin(), all.end());
  return all;
}

void add_labels(const model::Scenario& scenario, report::ViolationRun& run) {
  const Invariant invariant = run.explanation.invariant;
  const std::vector<Witness>& witnesses = run.check_result[invariant].witnesses;
  if (witnesses.empty()) return;

  // Replays may have shown that the violation does not need the steps of a wall clock.
  history::History history = run.history;
  for (history::Event& event : history.events) {
    const auto is_needed = [&](const model::FaultSpec& fault) {
      const auto number = static_cast<std::uint32_t>(&fault - scenario.faults.data() + 1);
      return fault.is<model::ClockChange>() &&
             process_of(scenario, history.actors[event.actor]) == fault.target &&
             std::ranges::count(run.redundant_faults->faults, number) == 0;
    };
    const bool is_step = event.is(Kind::clock_stepped) && event.actor != 0 && event.at > 0;
    if (is_step && run.redundant_faults && std::ranges::none_of(scenario.faults, is_needed)) {
      event.set_clock_step(0);
    }
  }

  const auto index = &report::primary_witness(run.check_result, invariant) - witnesses.data();
  const Violation explained = Classifier(scenario, history, run.check_result)
                                  .classify(invariant, static_cast<std::size_t>(index));
  run.labels = {explained.labelled()};

  // A run's further bugs are usually symptoms of its first.
  const Violation worst = classify(scenario, history, run.check_result).front();
  if (worst.label() < explained.label()) run.labels.push_back(worst.labelled());
}

void explain_violation(const Violation& violation, report::ViolationRun& run) {
  // An explanation is about the first witness with the run's class of overlap.
  std::vector<Witness>& witnesses = run.check_result[violation.invariant].witnesses;
  const auto chosen = witnesses.begin() + static_cast<std::ptrdiff_t>(violation.witness);
  std::rotate(witnesses.begin(), chosen, chosen + 1);
  if (witnesses.front().blame != check::Blame::none) {
    run.check_result.blame = witnesses.front().blame;
  }

  run.redundant_faults.reset();
  run.explanation = report::explain(run.history, run.check_result, violation.invariant);
  run.labels = {violation.labelled()};
}

}  // namespace holdfast::analysis
