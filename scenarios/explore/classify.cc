#include "scenarios/explore/classify.h"

#include <algorithm>
#include <array>
#include <bit>

#include "reports/explain/explain.h"
#include "reports/explain/mechanism.h"
#include "scenarios/explore/guarantees.h"

namespace holdfast::explore {
namespace {

using check::Invariant;
using check::Witness;
using history::Event;
using history::Kind;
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
}};

// Covers two rounds of Sentinel's hello messages and one address lookup by the client.
constexpr Nanos kSentinelsAgreeAfter = 5'000'000'000;

Limits just(Limit limit) { return Limits().set(static_cast<std::size_t>(limit)); }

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

// Finds the assumptions that failed in one run.
struct Classifier {
  const scenario::Scenario& scenario;
  const history::History& history;
  const check::CheckResult& result;
  const history::LockSetup& lock = history.setup.locks.front();  // All locks share their options.
  FaultClasses classes = fault_classes(scenario, history);
  // The lock tracks its leases, and so claims to check validity, notice losses and clean up.
  bool is_managed = !scenario.lock.protocol;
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
    const bool only_key_loss = std::ranges::all_of(
        scenario.faults, &scenario::FaultSpec::is<scenario::Evict, scenario::Flush>);
    if (!only_key_loss || !history.setup.low_latency) return false;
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

  // Returns true if acquire returned a lease that it had already reported as lost.
  bool granted_lost_lease(const Witness& overlap) const {
    if (has_client_pause()) return false;
    return std::ranges::any_of(history.events, [&](const Event& event) {
      return event.is(Kind::loss_notified) && event.grant == overlap.second_grant &&
             event.at < overlap.second.begin;
    });
  }

  // Explains why a client was still active after its lease had ended.
  Limits outlived(Mechanism cause) const {
    const Limits others = voiding(&Guarantees::quorum_backed);
    const bool renews = lock.watchdog && !scenario.lock.options.max_hold;
    if (!is_expiry(cause) && others.any()) return others;
    if (cause == Mechanism::other || cause > Mechanism::deleted_by_non_owner)
      return just(Limit::late_access);            // The holder did not lose its key.
    if (renews && is_undisturbed) return others;  // The watchdog had no reason to fail.
    // Only these two mechanisms rule out a pause. Tolerated drift, for example, can hide one.
    const bool was_running =
        cause == Mechanism::expired_during_work || cause == Mechanism::expired_during_outage;
    if (!was_running && has_client_pause()) return others | just(Limit::pause);
    return others | just(renews ? Limit::outage : Limit::long_work);
  }

  // Explains a validity window that was not exclusive or not backed by a key.
  Limits invalid_window(Invariant invariant, bool Guarantees::* guarantee) const {
    if (lock.belief == history::Belief::until_release) {  // The lock does not track its expiry.
      const Mechanism cause = mechanism(invariant);
      if (is_expiry(cause) || cause == Mechanism::other) return outlived(cause);
    }
    Limits limits = voiding(guarantee);
    if (!is_managed) return limits;
    if (invariant == Invariant::lease_exclusion && ignored_key_loss(witness(invariant))) {
      limits &= ~just(Limit::eviction);
    }
    if (invariant == Invariant::quorum_backed && ignored_failover(witness(invariant))) {
      limits &= ~just(Limit::failover);
    }
    return limits;
  }

  Limits overlapping_sections() const {
    const Invariant invariant = Invariant::mutual_exclusion;
    if (witness(invariant).blame == check::Blame::lock_unsafe) {
      return invalid_window(invariant, &Guarantees::lease_exclusion);
    }
    if (is_managed && granted_lost_lease(witness(invariant))) return {};
    return outlived(mechanism(invariant));
  }

  Limits stale_write() const {
    const bool fenced = std::ranges::all_of(scenario.guarded, &scenario::GuardedSpec::fencing);
    const Mechanism cause = mechanism(Invariant::stale_write);
    if (!fenced || cause == Mechanism::different_locks) return outlived(cause);
    const bool ordered = result[Invariant::token_order].state == check::State::held;
    return ordered ? Limits() : voiding(&Guarantees::order);
  }

  // The TTL is a legitimate way to clean up after a failed request, unless the lock claims more.
  Limits leak() const {
    if (is_managed || is_undisturbed) return {};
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

  Limits failed_assumptions(Invariant invariant) const {
    switch (invariant) {
      case Invariant::non_owner_write:
      case Invariant::zombie_renewal:
      case Invariant::loss_notification:
      case Invariant::bounded_calls:
        return {};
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

  std::string bug_name(Invariant invariant) const {
    const Mechanism cause = mechanism(invariant);
    // What the holder was doing at the time does not distinguish bugs.
    if (is_expiry(cause) || (cause == Mechanism::other && invariant == Invariant::validity))
      return "expired-while-held";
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

std::optional<Violation> classify(const scenario::Scenario& scenario,
                                  const history::History& history, const check::CheckResult& result,
                                  std::optional<Invariant> only) {
  if (result.verdict != check::RunVerdict::violated || history.setup.locks.empty()) return {};
  const Classifier classifier{scenario, history, result};
  std::optional<Violation> worst;
  for (const Invariant invariant : check::kBySeverity) {
    if (result[invariant].state != check::State::violated || (only && invariant != only)) continue;
    const Limits limits = classifier.failed_assumptions(invariant);
    if (limits.none()) return Violation{invariant, limits, "bug-" + classifier.bug_name(invariant)};
    const Violation violation{invariant, limits};
    if (!worst || violation.severity_rank() < worst->severity_rank()) worst = violation;
  }
  if (worst) {
    worst->group = "limit-";
    worst->group += kLimitTexts[static_cast<std::size_t>(worst->first_limit())].name;
  }
  return worst;
}

}  // namespace holdfast::explore
