// The input and output of a check function.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reports/check/check_result.h"
#include "reports/check/contract/conditions.h"
#include "reports/check/contract/contract.h"
#include "reports/check/index/timeline.h"
#include "reports/check/thresholds.h"

namespace holdfast::check {

// Scratch memory that is reused between checks and runs. Reset a member before using it.
struct Workspace {
  std::vector<GrantIndex> active;
  CellKeys cells;
  std::vector<std::uint32_t> counts;
  std::vector<Moment> moments;
  std::vector<std::uint8_t> flags;
  std::vector<std::vector<std::uint32_t>> lists;
  OverlapIndex intervals;
  contract::Run calls;  // Only CheckContext::apply_contract() writes this.
};

class CheckContext {
 public:
  static constexpr std::size_t kMaxFindings = 8;  // Per check and run.

  CheckContext(const history::History& run_history, const Timeline& run_timeline,
               CheckResult& output, Workspace& scratch, std::vector<Finding>& spare)
      : history(run_history),
        timeline(run_timeline),
        result(output),
        workspace(scratch),
        spare_(spare) {}
  CheckContext(const CheckContext&) = delete;
  CheckContext& operator=(const CheckContext&) = delete;

  // Judges the history by the contract. Each later run() reports the breaches of its check.
  void apply_contract();

  // Runs the check if it applies to the history, and stores its status.
  void run(const CheckInfo& check);
  // Returns true if `workload` asks for the current check.
  bool is_declared_by(const history::DataChecks& workload) const {
    return workload.checks.contains(current_->name);
  }

  // Reports a violation and returns an empty finding for the caller to fill in. The reference is
  // valid until the next call. Only the earliest kMaxFindings are kept. It is a bug only if the
  // caller sets Finding::harmed.
  Finding& add_violation();
  // Reports a violation by one or two grants (`second` may be 0). The returned finding already
  // names their clients, the lock and the acquire events.
  Finding& add_violation(GrantIndex first, GrantIndex second);
  // Reports a violation at the instant of one event, by that event's client. The grants may be 0.
  Finding& add_violation_at(EventIndex index, GrantIndex first = 0, GrantIndex second = 0);
  // Reports a violation by one call, at its return.
  Finding& add_violation_of_call(GrantIndex caller, LockCall call, Moment called, Moment returned);
  // Returns true if there are enough findings, so that a grant need not be reported twice.
  bool has_enough_findings() const { return result[current_->id].findings.size() >= kMaxFindings; }
  bool has_violation() const {
    return std::ranges::count(result[current_->id].findings, Cause::none, &Finding::seen) > 0;
  }
  // Ends the check. Without a violation, the check held if `reason` is empty. Otherwise it
  // counts as not checked for that reason.
  void finish(std::string_view reason);

  const Event& event(EventIndex index) const { return history.events[index]; }
  const history::LockSetup& lock(LockIndex index) const { return history.setup.locks[index]; }
  const Grant& grant(GrantIndex index) const { return timeline.grants[index]; }

  // Returns true if the grant's process had these conditions during all of `time`.
  bool has(contract::Needs needs, const Grant& grant, Interval time) const;
  // Returns true if a fault hit the grant's process or the lock's servers during `time`, or so
  // shortly before it that the client may not have reconnected.
  bool is_disturbed(const Grant& grant, Interval time) const;
  // Returns true if the client's process had a call in progress or a lease on the lock at `at`, or
  // less than `grace` before it.
  bool is_in_use(ActorId client, LockIndex lock, Nanos at, Nanos grace);

  const history::History& history;
  const Timeline& timeline;
  CheckResult& result;
  Workspace& workspace;

 private:
  void keep_earliest(std::vector<Finding>& findings);

  void add_breach(const contract::Breach& breach);
  void add_overlap(const contract::Breach& breach, const Grant& earlier, const Grant& later);
  void judge_damage(Finding& finding) const;

  std::vector<contract::Breach> breaches_;
  std::optional<OverlapIndex> uses_;  // Built on first use, because most runs need none.
  const CheckInfo* current_ = nullptr;
  std::vector<Finding>& spare_;     // Findings of earlier runs, kept to reuse their memory.
  std::vector<GrantId> violators_;  // The first grant of each completed finding.
};

// Adds an event to a finding, keeping the events sorted and unique. Ignores kNoEvent.
void add_event(Finding& finding, EventIndex event);

// Returns true if a holder rewrote its key, or changed its TTL, during a lease.
bool has_write_during_lease(const CheckContext& context);

// Formats a time with millisecond precision: "5.210 s".
std::string format_instant(history::Nanos at);
// Formats a duration in whole seconds, rounded up: "3,608 s".
std::string format_seconds(history::Nanos length);
std::string with_commas(std::uint64_t number);  // "3,608"

}  // namespace holdfast::check
