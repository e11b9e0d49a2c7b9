#include "tests/lockcore/random/lock_core_rules.h"

#include <algorithm>

#include "reports/diagnose/diagnose.h"
#include "scenarios/src/engine/classify.h"
#include "tests/lockcore/random/guarantees.h"
#include "tests/lockcore/random/retry_progress.h"

namespace holdfast::random {
namespace {

using check::Cause;
using check::Check;
using check::Finding;
using history::Event;
using history::Kind;
using history::Nanos;

// Covers two rounds of Sentinel's hello messages and one address lookup by the client.
constexpr Nanos kSentinelsAgreeAfter = 5'000'000'000;

class LockCoreRules {
 public:
  LockCoreRules(const model::Scenario& scenario, const history::History& history)
      : scenario_(scenario), history_(history), record_(history) {}

  // Returns true if the finding breaks a guarantee that no fault of the run voids.
  bool is_broken(Check check, const Finding& finding) const {
    if (check == Check::mutual_exclusion && granted_lost_lease(finding)) return true;

    const Finding found = diagnose(record_, finding);
    const contract::Excuse cause = found.excuse;
    if (is_lead(found) || check == Check::bounded_calls ||
        finding.seen == Cause::unchecked_validity)
      return true;
    if (check == Check::loss_notification && found.is(Cause::none)) return true;
    const auto guarantee = guarantee_of(check, finding);
    if (guarantee == nullptr || cause == contract::Excuse::split_vote) {
      return false;
    }

    const bool had_time_to_notice =
        (cause == contract::Excuse::eviction && check == Check::lease_exclusion &&
         ignored_key_loss(finding)) ||
        (cause == contract::Excuse::failover && check == Check::key_lost &&
         ignored_failover(finding));
    return had_time_to_notice || !is_voided(guarantee);
  }

 private:
  // Returns the guarantee that the finding violates, or null if the check is none of them.
  static bool Guarantees::* guarantee_of(Check check, const Finding& finding) {
    using enum Check;
    if (check == token_order) return &Guarantees::order;
    if (check == lease_exclusion || finding.leases_overlap) {
      return &Guarantees::lease_exclusion;
    }
    const bool needs_backing =
        check == key_lost || check == validity || check == truthful_outcome || check == progress;
    return needs_backing ? &Guarantees::quorum_backed : nullptr;
  }

  bool is_voided(bool Guarantees::* guarantee) const {
    if (guarantee == &Guarantees::order && has_tokens_from_true_time(scenario_)) return false;
    const FaultClasses classes = fault_classes(scenario_, history_);
    return std::ranges::any_of(kGuaranteeTable, [&](const Row& row) {
      return classes[static_cast<std::size_t>(row.fault_class)] &&
             !(row.guarantees(deployment_of(scenario_)).*guarantee);
    });
  }

  // Returns true if a holder kept its lease after an undisturbed renewal must have shown the loss:
  // it was sent after the second grant, and had time to return before the first one ended.
  bool ignored_key_loss(const Finding& overlap) const {
    const bool only_key_loss =
        std::ranges::all_of(scenario_.faults, &model::FaultSpec::is<model::Evict, model::Flush>);
    if (!only_key_loss || !history_.setup.low_latency) return false;

    const Nanos timeout = record_.grant(overlap.first_grant)->setup->request_timeout;
    return std::ranges::any_of(history_.events, [&](const Event& event) {
      return event.is(Kind::renewal_sent) && event.grant == overlap.first_grant &&
             event.at > overlap.second.begin && event.at + timeout < overlap.first.end;
    });
  }

  // Returns true if all faults and failovers had long ended when the lease was granted, and no new
  // one began before the violation.
  bool ignored_failover(const Finding& unbacked) const {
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
  bool granted_lost_lease(const Finding& overlap) const {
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
  const report::Record record_;
};

}  // namespace

bool is_lead(const check::Finding& found) {
  return found.cause != Cause::none && !found.is(Cause::unchecked_validity);
}

std::optional<Check> find_bug(const model::Scenario& scenario, const history::History& history,
                              const check::CheckResult& result) {
  const auto found = engine::classify(scenario, history, result);
  if (!found.empty() && found.front().is_bug()) return found.front().check;
  if (!history.setup.all_claim(&history::LockClaims::tracks_leases)) return std::nullopt;

  const check::CheckResult strict = check::with_lock_core_rules(history, result);
  if (strict.verdict != check::RunVerdict::violated) return std::nullopt;
  const LockCoreRules rules(scenario, history);
  for (const Check check : check::kBySeverity) {
    for (const Finding& finding : strict[check].findings) {
      if (rules.is_broken(check, finding)) return check;
    }
  }
  return std::nullopt;
}

}  // namespace holdfast::random
