#include "scenarios/src/analysis/classify.h"

#include <algorithm>
#include <array>
#include <bit>
#include <set>

#include "reports/explain/explain.h"
#include "reports/explain/mechanism.h"
#include "scenarios/src/analysis/guarantees.h"

namespace holdfast::analysis {
namespace {

using check::Invariant;
using check::Witness;
using history::Event;
using history::Kind;
using history::LockClaims;
using history::Nanos;
using report::Mechanism;
using Limits = std::bitset<kLimitCount>;

struct LimitText {
  std::string_view name, text;
};
constexpr std::array<LimitText, kLimitCount> kLimitTexts{{
    {"pause", "A paused client resumes after its lease has expired"},
    {"long-work", "A client works for longer than its lease lasts"},
    {"outage", "A client cannot renew its lease, but keeps working"},
    {"late-access", "An access to the data is late, partial or not under the lock"},
    {"failover", "A failover loses keys or leaves two masters"},
    {"restart", "A server restarts without its keys"},
    {"eviction", "A server's keys are evicted or flushed"},
    {"server-clock", "A server's clock jumps or drifts"},
    {"client-clock", "A client's monotonic clock stops or drifts"},
    {"abandoned-key", "A failed request leaves its key until the TTL ends"},
    {"split-vote", "Waiters retry so fast that they keep splitting the vote"},
    {"no-timeout", "A call outlasts its wait time while a server is slow or unreachable"},
}};

// Covers two rounds of Sentinel's hello messages and one address lookup by the client.
constexpr Nanos kSentinelsAgreeAfter = 5'000'000'000;

Limits just(Limit limit) { return Limits().set(static_cast<std::size_t>(limit)); }

// Returns the design limit that a violation is attributed to if this class of faults caused it.
Limit limit_of(FaultClass fault_class) {
  switch (fault_class) {
    case FaultClass::restart_without_keys:
      return Limit::restart;
    case FaultClass::server_clock:
      return Limit::server_clock;
    case FaultClass::client_clock:
      return Limit::client_clock;
    case FaultClass::keys_lost:
      return Limit::eviction;
    default:
      return Limit::failover;
  }
}

bool is_expiry(Mechanism mechanism) {
  return is_similar(mechanism, Mechanism::expired_during_work);
}

bool holder_lost_key(Mechanism mechanism) {
  using enum Mechanism;
  constexpr std::array kLosses{
      client_clock,        server_clock, evicted,          lost_in_restart,
      lost_in_failover,    short_ttl,    deleted_by_owner, overwritten_by_non_owner,
      deleted_by_non_owner};
  return is_expiry(mechanism) || std::ranges::count(kLosses, mechanism) > 0;
}

// Finds the assumptions that failed in one run.
struct Classifier {
  const model::Scenario& scenario;
  const history::History& history;
  const check::CheckResult& result;
  const history::LockSetup& lock = history.setup.locks.front();  // All locks share their options.
  FaultClasses classes = fault_classes(scenario, history);
  // Every lock checks the validity of its leases and notices their loss.
  bool tracks_leases = history.setup.all_claim(&LockClaims::tracks_leases);
  // Nothing could have made a request fail or a renewal come late.
  bool is_undisturbed = scenario.faults.empty() && !scenario.replication_lag &&
                        8 * (2 * scenario.latency.p99 - scenario.latency.median).count() <
                            std::min(lock.request_timeout, lock.ttl / 2);

  const Witness& witness(Invariant invariant) const {
    return report::primary_witness(result, invariant);
  }
  Mechanism mechanism(Invariant invariant) const {
    return report::mechanism(history, invariant, witness(invariant));
  }
  bool any_witness(Invariant invariant, bool (Classifier::*test)(const Witness&) const) const {
    return std::ranges::any_of(result[invariant].witnesses,
                               [&](const Witness& one) { return (this->*test)(one); });
  }
  bool has_client_pause() const {
    return std::ranges::any_of(history.events,
                               [](const Event& event) { return event.is(Kind::process_paused); });
  }

  // Returns the limits of the fault classes that void `guarantee` on this deployment.
  Limits voiding(bool Guarantees::* guarantee) const {
    const Deployment deployment = deployment_of(scenario);
    Limits limits;
    for (const Row& row : kGuaranteeTable) {
      const bool present = classes[static_cast<std::size_t>(row.fault_class)];
      if (present && !(row.guarantees(deployment).*guarantee)) {
        limits |= just(limit_of(row.fault_class));
      }
    }
    return limits;
  }

  // Returns true if a holder kept its lease after an undisturbed renewal must have shown the loss.
  bool ignored_key_loss(const Witness& overlap) const {
    const bool only_key_loss =
        std::ranges::all_of(scenario.faults, &model::FaultSpec::is<model::Evict, model::Flush>);
    if (!only_key_loss || !history.setup.low_latency) return false;

    if (!tracks_leases) {  // A protocol may use up its validity window, but must not extend it.
      // A nested acquire also extends the window, and cannot know that the key was lost.
      const LockClaims& claims = history.setup.claims;
      return claims.records_requests && claims.belief == history::Belief::ttl_from_send &&
             !scenario.lock.reentrant &&
             overlap.second.begin > overlap.first.begin + lock.request_timeout &&
             overlap.first.end > overlap.second.begin + lock.ttl;
    }

    // A renewal was sent after the second grant, and had time to return before the first one ended.
    return std::ranges::any_of(history.events, [&](const Event& event) {
      return event.is(Kind::renewal_sent) && event.grant == overlap.first_grant &&
             event.at > overlap.second.begin && event.at + lock.request_timeout < overlap.first.end;
    });
  }

  // Returns true if all faults and failovers had long ended when the lease was granted, and no new
  // one began before the violation.
  bool ignored_failover(const Witness& unbacked) const {
    if (scenario.sentinels.empty()) return false;
    return std::ranges::none_of(history.events, [&](const Event& event) {
      // Find when the disturbance ended. A fault without a length lasts until the end of the run.
      Nanos end = event.at;
      if (event.is(Kind::fault_fired)) {
        const auto& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
        const auto length = fault.duration ? fault.duration : fault.restart_after();
        end += length.value_or(scenario.until).count();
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
    for (const Event& event : history.events) {
      if (event.at >= overlap.second.begin) break;
      if (event.is(Kind::loss_notified) && event.grant == overlap.second_grant) lost = true;
      if (lost && event.is(Kind::attempt_sent) && event.actor == overlap.second_actor) return true;
    }
    return false;
  }

  // Returns true if a nested release freed the lock during the outer critical section.
  bool released_early(const Witness& overlap) const {
    if (!scenario.lock.reentrant || scenario.lock.options.max_hold) return false;
    return std::ranges::any_of(history.events, [&](const Event& event) {
      return event.is(Kind::release_called) && event.grant == overlap.first_grant &&
             event.at < overlap.second.begin;
    });
  }

  // Returns false if a contender removed the key after its own or the owner's clock went wrong. A
  // lock with timestamps then takes a valid lease for an expired one.
  bool wrote_regardless_of_clocks(const Witness& write) const {
    const auto last = std::find_if(write.events.rbegin(), write.events.rend(), [this](auto index) {
      return history.events[index].is_command();
    });
    const Event& command = history.events[*last];
    if (tracks_leases || command.call() != history::Call::acquire) return true;
    return std::ranges::none_of(history.events, [&](const Event& event) {
      return event.changes_clock() && event.at <= command.at &&
             (event.actor == write.first_actor || event.actor == write.second_actor);
    });
  }

  // Explains why a client was still active after its lease had ended.
  Limits outlived(Mechanism cause) const {
    const Limits others = voiding(&Guarantees::quorum_backed);
    const bool renews = lock.watchdog && !scenario.lock.options.max_hold;
    if (!is_expiry(cause) && others.any()) return others;
    if (!holder_lost_key(cause)) return just(Limit::late_access);
    if (renews && is_undisturbed) return others;  // The watchdog had no reason to fail.

    // Only these two mechanisms rule out a pause. Tolerated drift, for example, can hide one.
    const bool was_running =
        cause == Mechanism::expired_during_work || cause == Mechanism::expired_during_outage;
    if (!was_running && has_client_pause()) return others | just(Limit::pause);
    return others | just(renews ? Limit::outage : Limit::long_work);
  }

  // Returns the claims of the client that the invariant's main witness names first.
  const LockClaims& claims_of(Invariant invariant) const {
    return history.setup.claims_of(witness(invariant).first_actor);
  }

  // Returns true if a key of the witness's grant had expired before its acquire returned.
  bool granted_after_expiry(const Witness& found) const {
    std::set<history::TokenId> expired;
    return std::ranges::any_of(history.events, [&](const Event& event) {
      if (event.is(Kind::key_expired)) expired.insert(event.token);
      if (event.is(Kind::key_set)) expired.erase(event.token);
      return event.is(Kind::acquire_returned) && event.grant == found.first_grant &&
             expired.contains(event.token);
    });
  }

  // A library that claims to report losses can do so unless it is paused or a clock is wrong.
  Limits unreported_loss() const {
    return voiding(&Guarantees::quorum_backed) |
           (has_client_pause() ? just(Limit::pause) : Limits());
  }

  // A library may count retries instead of time, and may wait for a server without a timeout.
  Limits slow_call() const {
    const bool hindered =
        8 * scenario.latency.p99 > scenario.lock.options.retry ||
        std::ranges::any_of(history.events, [](const Event& event) {
          return event.is(Kind::link_down, Kind::node_paused, Kind::node_crashed,
                          Kind::node_impaired, Kind::master_changed, Kind::connection_lost);
        });
    if (hindered) return just(Limit::no_timeout);
    return classes[static_cast<std::size_t>(FaultClass::client_clock)] ? just(Limit::client_clock)
                                                                       : Limits();
  }

  // Explains an overlap for a library that states no deadline.
  Limits unclaimed_overlap(const Witness& overlap, Mechanism cause) const {
    if (cause != Mechanism::other) {
      return is_expiry(cause) || cause == Mechanism::different_locks
                 ? outlived(cause)
                 : voiding(&Guarantees::lease_exclusion);
    }
    const Limits lost = voiding(&Guarantees::lease_exclusion);
    const Nanos held = overlap.overlap.begin - overlap.first.begin;

    // The lease cannot have expired yet, so the fault that removed the key is the cause.
    if (lost.any() && held < lock.ttl) return lost;

    // Nothing explains such an early overlap, so it is a bug.
    if (lost.none() && scenario.faults.empty() && held < lock.ttl / 2) return {};

    return outlived(Mechanism::expired_during_pause);
  }

  // Explains a validity window that was not exclusive or not backed by a key.
  Limits invalid_window(Invariant invariant, bool Guarantees::* guarantee) const {
    const LockClaims& claims = claims_of(invariant);
    if (claims.belief == history::Belief::until_release) {  // The lock does not track its expiry.
      const Mechanism cause = mechanism(invariant);

      // A library that learns of the expiry from its next renewal is not yet at fault.
      const check::Interval unaware = witness(invariant).overlap;
      const bool overdue =
          unaware.end - unaware.begin > lock.ttl || granted_after_expiry(witness(invariant));
      if (!claims.answers_held && overdue) return unreported_loss();
      if (!claims.records_requests && cause == Mechanism::other) {
        return unclaimed_overlap(witness(invariant), cause);
      }
      if (is_expiry(cause) || cause == Mechanism::other) return outlived(cause);
    }

    // Faults excuse the violation, unless the lock had time to notice them.
    Limits limits = voiding(guarantee);
    if (invariant == Invariant::lease_exclusion &&
        any_witness(invariant, &Classifier::ignored_key_loss)) {
      limits &= ~just(Limit::eviction);
    }
    if (tracks_leases && invariant == Invariant::quorum_backed &&
        any_witness(invariant, &Classifier::ignored_failover)) {
      limits &= ~just(Limit::failover);
    }
    return limits;
  }

  // Explains a violation of mutual-exclusion.
  Limits overlapping_sections() const {
    const Invariant invariant = Invariant::mutual_exclusion;
    if (witness(invariant).blame == check::Blame::lock_unsafe) {
      return invalid_window(invariant, &Guarantees::lease_exclusion);
    }

    if (!history.setup.all_claim(&LockClaims::records_requests) &&
        witness(invariant).blame == check::Blame::none) {
      return unclaimed_overlap(witness(invariant), mechanism(invariant));
    }

    // These two overlaps are bugs under every fault.
    if (tracks_leases && (any_witness(invariant, &Classifier::granted_lost_lease) ||
                          any_witness(invariant, &Classifier::released_early))) {
      return {};
    }

    return outlived(mechanism(invariant));
  }

  Limits stale_write() const {
    const bool fenced = std::ranges::all_of(scenario.guarded, &model::GuardedSpec::fencing);
    const Mechanism cause = mechanism(Invariant::stale_write);
    if (!fenced || cause == Mechanism::different_locks) return outlived(cause);
    const bool ordered = result[Invariant::token_order].state == check::State::held;
    return ordered ? Limits() : voiding(&Guarantees::order);
  }

  // The TTL is a legitimate way to clean up after a failed request, unless the lock claims more.
  Limits leak() const {
    if (history.setup.all_claim(&LockClaims::cleans_up) || is_undisturbed) return {};
    const Mechanism cause = mechanism(Invariant::leak);
    if (cause == Mechanism::key_without_ttl) return {};
    if (cause == Mechanism::long_ttl) return voiding(&Guarantees::quorum_backed);
    return just(Limit::abandoned_key);
  }

  Limits no_progress() const {
    const bool may_split =
        lock.nodes.size() > 1 && scenario.lock.options.retry.count() < 2 * lock.request_timeout;
    const Limits limits = voiding(&Guarantees::quorum_backed);
    return may_split ? limits | just(Limit::split_vote) : limits;
  }

  // Returns the design limits that explain the invariant's violation. None means that it is a bug.
  Limits failed_assumptions(Invariant invariant) const {
    const bool is_shared = std::ranges::any_of(history.setup.locks, &history::LockSetup::is_shared);
    if (is_shared && mechanism(invariant) == Mechanism::admitted_too_many) return {};

    switch (invariant) {
      case Invariant::non_owner_write:
        return any_witness(invariant, &Classifier::wrote_regardless_of_clocks)
                   ? Limits()
                   : just(Limit::client_clock);
      case Invariant::zombie_renewal:
      case Invariant::library_crash:
        return {};
      case Invariant::loss_notification:
        return claims_of(invariant).answers_held ? Limits() : unreported_loss();
      case Invariant::bounded_calls:
        return claims_of(invariant).bounds_calls ? Limits() : slow_call();
      case Invariant::mutual_exclusion:
        return overlapping_sections();
      case Invariant::lease_exclusion:
        return invalid_window(invariant, &Guarantees::lease_exclusion);
      case Invariant::quorum_backed:
        return invalid_window(invariant, &Guarantees::quorum_backed);
      case Invariant::validity:
      case Invariant::truthful_outcome:
        return voiding(&Guarantees::quorum_backed);
      case Invariant::token_order:
        return voiding(&Guarantees::order);
      case Invariant::stale_write:
        return stale_write();
      case Invariant::leak:
        return leak();
      case Invariant::progress:
        return no_progress();
      case Invariant::lost_update:
      case Invariant::oversold:
      case Invariant::sum:
      case Invariant::runs_once:
        break;
    }
    return outlived(mechanism(invariant));
  }

  // Returns a name for the bug, so that runs with the same mistake are grouped together.
  std::string bug_name(Invariant invariant) const {
    if (invariant == Invariant::lease_exclusion && !scenario.faults.empty() &&
        any_witness(invariant, &Classifier::ignored_key_loss)) {
      return "renewal-ignores-lost-key";
    }

    // How the lease ended does not matter if the lock reacts to that wrongly.
    if (tracks_leases &&
        (invariant == Invariant::loss_notification || invariant == Invariant::zombie_renewal)) {
      return std::string(check::name(invariant));
    }

    const Mechanism cause = mechanism(invariant);
    if (!claims_of(invariant).records_requests &&
        (is_expiry(cause) || invariant == Invariant::validity)) {
      if (granted_after_expiry(witness(invariant))) return "granted-after-expiry";
      if (invariant == Invariant::validity) return "wrong-deadline";
    }

    // What the holder was doing at the time does not distinguish bugs.
    if (is_expiry(cause) || (cause == Mechanism::other && invariant == Invariant::validity)) {
      return "held-without-key";
    }
    return std::string(cause == Mechanism::other ? check::name(invariant) : report::name(cause));
  }
};

}  // namespace

std::size_t Violation::severity_rank() const {
  // Nothing prevents an overlap after a pause, but the stale write that follows has a fix.
  if (invariant == Invariant::stale_write && limits == just(Limit::pause)) return 0;
  return 1 + static_cast<std::size_t>(&check::info(invariant) - check::kRegistry.data());
}

Limit Violation::first_limit() const {
  HOLDFAST_CHECK(!is_bug());
  return static_cast<Limit>(std::countr_zero(limits.to_ulong()));
}

std::string_view Violation::limit_text() const {
  return kLimitTexts[static_cast<std::size_t>(first_limit())].text;
}

std::optional<Violation> classify(const model::Scenario& scenario, const history::History& history,
                                  const check::CheckResult& result, std::optional<Invariant> only) {
  if (result.verdict != check::RunVerdict::violated || history.setup.locks.empty()) return {};

  // Return the most severe bug, or else the most severe design limit.
  const Classifier classifier{scenario, history, result};
  std::optional<Violation> worst;
  for (const Invariant invariant : check::kBySeverity) {
    if (result[invariant].state != check::State::violated || (only && invariant != only)) continue;
    const Limits limits = classifier.failed_assumptions(invariant);
    if (limits.none()) return Violation{invariant, limits, classifier.bug_name(invariant)};
    const Violation violation{invariant, limits};
    if (!worst || violation.severity_rank() < worst->severity_rank()) worst = violation;
  }

  if (worst) worst->title = kLimitTexts[static_cast<std::size_t>(worst->first_limit())].name;
  return worst;
}

}  // namespace holdfast::analysis
