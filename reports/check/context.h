// The input and output of an invariant's check function.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reports/check/calm.h"
#include "reports/check/checker.h"
#include "reports/check/reachability.h"
#include "reports/check/timeline.h"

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
  Reachability reachability;
};

class CheckContext {
 public:
  static constexpr std::size_t kMaxWitnesses = 8;  // Per invariant and run.

  CheckContext(const history::History& run_history, const Timeline& run_timeline,
               CheckResult& output, Workspace& scratch, std::vector<Witness>& spare)
      : history(run_history),
        timeline(run_timeline),
        result(output),
        workspace(scratch),
        spare_(spare) {}
  CheckContext(const CheckContext&) = delete;
  CheckContext& operator=(const CheckContext&) = delete;

  // Runs the invariant's check function if it applies to the history, and stores the finding.
  void run(const InvariantInfo& invariant);
  // Returns true if `workload` asks for the invariant that is being checked.
  bool is_declared_by(const history::Workload& workload) const {
    return workload.invariants.contains(current_->name);
  }

  // Reports a violation and returns an empty witness for the caller to fill in. The reference is
  // valid until the next call. Only the earliest kMaxWitnesses are kept.
  Witness& add_violation();
  // Reports a violation by one or two grants (`second` may be 0). The returned witness already
  // names their clients, the lock and the acquire events.
  Witness& add_violation(GrantIndex first, GrantIndex second);
  // Returns true if there are enough witnesses, so that a grant need not be reported twice.
  bool has_enough_witnesses() const {
    return result[current_->id].witnesses.size() >= kMaxWitnesses;
  }
  bool has_violation(Rule rule = Rule::general) const {
    return std::ranges::count(result[current_->id].witnesses, rule, &Witness::rule) > 0;
  }
  // Ends the check. Without a violation, the invariant held if `reason` is empty. Otherwise it
  // counts as not checked for that reason.
  void finish(std::string_view reason);
  // Ends the check of an invariant that does not apply to the scenario.
  void skip();

  const Event& event(EventIndex index) const { return history.events[index]; }
  const history::LockSetup& lock(LockIndex index) const { return history.setup.locks[index]; }
  const Grant& grant(GrantIndex index) const { return timeline.grants[index]; }

  // These build their index on first use, because most runs need none.
  const Calm& calm();
  // Returns the latest end of the holds on the grant's lock that began before `at`, or INT64_MIN. A
  // hold lasts from an acquire to the call of its release. The locks of a group count as one. A
  // semaphore counts as held at each acquire, and while all of its permits are.
  Nanos held_until(const Grant& grant, Nanos at);
  // Returns true if the client's process had a call in progress or a lease on the lock at `at`, or
  // less than `grace` before it.
  bool is_in_use(ActorId client, LockIndex lock, Nanos at, Nanos grace);
  // Returns a key for an OverlapIndex that the locks of a group share.
  std::uint32_t group_of(LockIndex index) const {
    return lock(index).group != 0 ? lock(index).group : lock(index).resource;
  }

  const history::History& history;
  const Timeline& timeline;
  CheckResult& result;
  Workspace& workspace;

 private:
  void keep_earliest(std::vector<Witness>& witnesses);

  std::optional<Calm> calm_;
  std::optional<OverlapIndex> holds_, uses_;
  const InvariantInfo* current_ = nullptr;
  std::vector<Witness>& spare_;     // Witnesses of earlier runs, kept to reuse their memory.
  std::vector<GrantId> violators_;  // The first grant of each completed witness.
};

// Adds an event to a witness, keeping the events sorted and unique. Ignores kNoEvent.
void add_event(Witness& witness, EventIndex event);

// Formats a time with millisecond precision: "5.210 s".
std::string format_instant(history::Nanos at);
// Formats a duration in whole seconds, rounded up: "3,608 s".
std::string format_seconds(history::Nanos length);

}  // namespace holdfast::check
