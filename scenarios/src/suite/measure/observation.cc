#include "scenarios/src/suite/measure/observation.h"

#include <algorithm>
#include <map>
#include <set>

#include "reports/check/record/record.h"
#include "scenarios/src/engine/classify.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::suite {
namespace {

using check::Grant;
using history::Event;
using history::Kind;
using history::Nanos;
using report::Record;

// Adds `rival`, unless one of `rivals` arrives at nearly the same time.
void add_distinct(const Stage& stage, Rival rival, std::vector<Rival>& rivals) {
  rival.arrival = std::max(Stage::kStart, std::chrono::ceil<Ms>(rival.arrival));
  rival.wait = std::chrono::ceil<Ms>(rival.wait);
  const auto is_near = [&](const Rival& other) {
    return std::chrono::abs(other.arrival - rival.arrival) <= stage.round_trip;
  };
  if (std::ranges::none_of(rivals, is_near)) rivals.push_back(rival);
}

// Returns true if the event can leave the holder without its key.
bool may_free_lock(const Event& event, const Grant& holder) {
  if (event.is(Kind::key_deleted)) return event.at > holder.returned.at;
  return event.is(Kind::key_expired, Kind::key_dropped, Kind::node_started, Kind::node_promoted,
                  Kind::master_changed);
}

// Returns true if a server accepts writes again so late in the hold that only a rival that is
// already calling can use that.
bool is_last_moment_recovery(const Stage& stage, const Event& event, const Grant& holder) {
  return event.is(Kind::node_impaired) && event.actor == 0 && !event.impaired() &&
         Duration(holder.section.end - event.at) < stage.lead;
}

void add_rivals_at_losses(const Stage& stage, const Record& record, const Grant& holder,
                          std::vector<Rival>& rivals) {
  std::map<std::pair<history::NodeId, history::ResourceId>, history::ActorId> creators;
  for (std::size_t i = holder.called.event; i < record.history.events.size(); ++i) {
    const Event& event = record.history.events[i];
    if (event.at >= holder.section.end) break;
    if (event.is(Kind::key_set)) creators.try_emplace({event.node, event.resource}, event.actor);
    if (is_last_moment_recovery(stage, event, holder)) {
      const auto attempts = static_cast<int>(2 * stage.lead / Ms(1));
      add_distinct(stage, {Duration(event.at) - stage.lead, 2 * stage.lead, attempts}, rivals);
    }
    if (!may_free_lock(event, holder)) continue;

    // With each poll, a waiter sets and deletes a key on a master that the holder does not have.
    const auto creator = creators.extract({event.node, event.resource});
    const bool is_clean_up = event.is(Kind::key_deleted) && creator &&
                             creator.mapped() == event.actor && event.actor != 0 &&
                             event.actor != holder.actor;
    if (is_clean_up) continue;

    // The other masters lose their keys within one trip of the first.
    const Duration arrival =
        Duration(std::max(event.at, holder.section.begin)) + stage.round_trip / 2;
    const Duration left = Duration(holder.section.end) - arrival;
    add_distinct(stage, {arrival, std::max(left, Duration())}, rivals);
  }
}

// Returns when the first command changed a key after the fault had lasted for `size`. That command
// can restore a key that has expired, or remove that of a rival.
std::optional<Nanos> first_late_command(const Record& record, Duration size) {
  if (record.faults.empty()) return std::nullopt;
  const Event& fired = record.event(record.faults.front());
  const bool hits_client = fired.actor != 0 || record.is_split(fired.fault_number());
  const Nanos over = fired.at + (hits_client ? size.count() : 0);
  if (!record.history.setup.evidence.server_keys) return over;

  const auto late = std::ranges::find_if(record.history.events, [&](const Event& event) {
    return event.is(Kind::command_executed) && event.at >= over;
  });
  return late == record.history.events.end() ? std::nullopt : std::optional(late->at);
}

std::optional<Rival> rival_for_minority(const Stage& stage, const Record& record,
                                        const Grant& holder) {
  std::vector<Duration> votes;
  std::set<history::NodeId> voters;
  for (std::size_t i = holder.returned.event; i > holder.called.event; --i) {
    const Event& event = record.history.events[i];
    if (event.is(Kind::key_set) && event.actor != 0 && voters.insert(event.node).second) {
      votes.insert(votes.begin(), Duration(event.at));
    }
  }
  const std::size_t masters = stage.parts.masters.size(), majority = masters / 2 + 1;
  if (masters < 3 || votes.size() <= majority) return std::nullopt;
  if (votes[majority] - votes[majority - 1] <= stage.lead) return std::nullopt;

  constexpr int kMostAttempts = 200;  // This bounds the cost of a long delay.
  const Ms arrival = std::chrono::floor<Ms>(votes[majority]) - stage.lead;
  return Rival{arrival, std::chrono::ceil<Ms>(votes.back() - arrival), kMostAttempts};
}

// Returns false for a lock on several masters, or if its keys are not known.
bool is_from_new_master(const Record& record, const Grant& grant) {
  if (grant.setup->nodes.size() > 1) return false;
  std::set<history::NodeId> promoted;
  for (const Event& event : std::span(record.history.events).first(grant.returned.event)) {
    if (event.is(Kind::node_promoted)) promoted.insert(event.node);
    const bool sets_its_key =
        event.is(Kind::key_set) && event.actor == grant.actor && event.at >= grant.sent.at;
    if (sets_its_key && promoted.contains(event.node)) return true;
  }
  return false;
}

void add_rivals(const Stage& stage, const Record& record, Duration size, Observation& seen) {
  // A first attempt may only discover a broken connection, and a second the new master.
  constexpr int kAttempts = 3;
  const auto add_before = [&](Nanos end) {
    const Rival rival{Duration(end) - stage.lead, stage.lead, kAttempts};
    add_distinct(stage, rival, seen.rivals_at_ends);
  };

  // A hold that ends before the fault is one without a fault. Only its successor is of interest.
  const Nanos fault = record.faults.empty() ? 0 : record.event(record.faults.front()).at;
  for (const check::GrantIndex index : record.acquired) {
    const Grant& holder = record.grants[index];
    if (holder.section.end <= fault) continue;
    add_rivals_at_losses(stage, record, holder, seen.rivals_at_losses);
    add_before(holder.section.end);

    // A master that has been replaced can still grant the lock, and then no key needs to be lost.
    const bool follows_promotion =
        seen.promotion && *seen.promotion < Duration(holder.section.begin);
    if (follows_promotion && !is_from_new_master(record, holder)) {
      add_distinct(stage, {Duration(holder.section.begin), Duration(holder.section.length())},
                   seen.rivals_at_losses);
    }
    if (!seen.rival_for_minority) {
      seen.rival_for_minority = rival_for_minority(stage, record, holder);
    }
  }

  // An access that is still under way when its sender leaves can meet the next holder.
  for (const check::EventIndex index : record.accesses) {
    const Event& access = record.event(index);
    const Grant* const sender = record.grant(access.grant);
    if (sender != nullptr && access.at > sender->section.end) add_before(access.at);
  }
  if (const auto late = first_late_command(record, size)) add_before(*late);
}

std::vector<CriticalSection> holds_of(const Record& record, const std::string& client) {
  std::vector<CriticalSection> holds;
  for (const check::GrantIndex index : record.acquired) {
    const Grant& grant = record.grants[index];
    if (record.actor(grant.actor) != client) continue;
    const auto is_its_write = [&](check::EventIndex access) {
      return record.event(access).grant == grant.id && record.event(access).is_accepted_write();
    };
    const auto read =
        std::find_if(record.history.events.begin() + grant.returned.event,
                     record.history.events.end(), [&](const Event& event) {
                       return event.is(Kind::access_returned) && event.grant == grant.id;
                     });
    const Nanos work_begin = read == record.history.events.end() ? grant.section.begin : read->at;
    holds.push_back({Duration(grant.section.begin), Duration(grant.section.end),
                     std::ranges::any_of(record.accesses, is_its_write), Duration(work_begin),
                     is_from_new_master(record, grant)});
  }
  return holds;
}

// Returns lengths for the run's fault, none of which ends before `earliest`. See Observation::ends.
std::vector<Duration> dangerous_ends(const Stage& stage, const Record& record,
                                     const Observation& seen, Duration earliest) {
  if (record.faults.empty()) return {};
  const Duration begin(record.event(record.faults.front()).at);
  earliest = std::max(earliest, begin);

  std::vector<Duration> lengths;
  const auto add = [&](Duration end) {
    const Duration length = std::chrono::ceil<Ms>(end - begin);
    const auto is_near = [&](Duration other) {
      return std::chrono::abs(other - length) <= stage.lead;
    };
    if (end > earliest && std::ranges::none_of(lengths, is_near)) lengths.push_back(length);
  };
  const auto first = [&](Kind kind) -> std::optional<Duration> {
    const auto found = std::ranges::find_if(record.history.events, [&](const Event& event) {
      return event.is(kind) && Duration(event.at) >= earliest;
    });
    if (found == record.history.events.end()) return std::nullopt;
    return Duration(found->at);
  };

  // An election that is under way goes on although the master is back.
  if (seen.promotion) {
    add(*seen.promotion + stage.lead);
    add(*seen.promotion - stage.lead);
  }
  if (const auto announced = first(Kind::master_changed)) add(*announced + stage.lead);
  // A server that is down shows no expiry, but no key that it had outlasts a TTL.
  add(first(Kind::key_expired).value_or(begin + stage.parts.ttl) + stage.lead);
  // One lead is for the servers to return, and one for a rival to enter.
  for (const CriticalSection& hold : seen.holds_of_a) add(hold.end - 2 * stage.lead);
  return lengths;
}

}  // namespace

Observation observe(const Stage& stage, const model::Scenario& scenario, std::uint64_t seed,
                    Duration size) {
  simulated::SimRun run(scenario);
  const check::CheckResult& result = run.run(seed);
  const Record record(run.history());
  const auto has = [&](Kind kind) {
    return std::ranges::count(record.history.events, kind, &Event::kind) > 0;
  };

  Observation seen{
      .measured = result.measured,
      .blocked = Duration(result.measured.blocked),
      .bugs = engine::classify(scenario, record.history, result),
      .events = static_cast<std::int64_t>(record.history.kernel_events),
      .is_complete = !record.out_of_budget,
      .is_exact = run.is_exact(),
      .had_effect = scenario.faults.empty() || has(Kind::fault_verified),
      .has_ordered_tokens = result[check::Check::token_order].state != check::State::violated,
      .holds_of_a = holds_of(record, "A")};
  std::erase_if(seen.bugs, [](const check::Finding& one) { return !one.is_bug(); });

  const auto promoted = std::ranges::find(record.history.events, Kind::node_promoted, &Event::kind);
  if (promoted != record.history.events.end()) seen.promotion = Duration(promoted->at);
  if (!record.acquired.empty()) {
    seen.first_grant = Duration(record.grants[record.acquired.front()].section.begin);
  }
  if (seen.measured.two_holders) {
    const check::Finding& overlap = result[check::Check::mutual_exclusion].findings.front();
    seen.before_overlap = Duration(overlap.second.begin - overlap.first.begin);
    seen.after_overlap = Duration(overlap.first.end - overlap.second.begin);
  }
  add_rivals(stage, record, size, seen);
  seen.ends = dangerous_ends(stage, record, seen, {});
  if (seen.promotion) {
    seen.ends_after_promotion = dangerous_ends(stage, record, seen, *seen.promotion);
  }
  return seen;
}

}  // namespace holdfast::suite
