// Finds acquires that did not get a free lock, although the faults at the time do not explain that.
// calm.h defines a client's "path" to a node.
//
// A *free quorum* is a quorum of addresses that the waiter reaches over undisturbed paths, and that
// have no key of another call. It is defined only for independent masters. Elsewhere, a fault
// between servers can cause errors that the history does not show.
//
// Another client is an excuse while it has a key, or sends commands although it is disturbed: it
// may then be the first in a queue, and miss its turn. A fault that hit another waiter is also an
// excuse, because the history does not show how long that waiter's queue entry lives.
#pragma once

#include <optional>
#include <vector>

#include "reports/check/context.h"

namespace holdfast::check {

// Indexes the history on first use, because most runs have no long wait and no failed acquire.
class FreeQuorum {
 public:
  explicit FreeQuorum(CheckContext& context) : context_(context) {}

  // Returns the first period of `length` within the grant's wait in which nobody held the lock, the
  // waiter's process was undisturbed, and it had the same free quorum.
  std::optional<Interval> find_stall(const Grant& grant, Nanos length);

  // Returns true if the failed acquire was the only call in progress on several masters, and had a
  // free quorum on which all clients were settled.
  bool failed_alone(const Grant& grant);

  // Returns the first period of `length` that begins and ends with a prompt refusal of the waiter
  // by the only master, and in which the lock had no holder and no key on any node.
  std::optional<Interval> find_refusals(const Grant& grant, Nanos length);

 private:
  void build();
  void index_commands();
  std::uint32_t place_of(LockIndex lock, NodeId node) const;
  bool has_independent_masters(const Grant& grant) const;
  Nanos excused_until(const Grant& grant, Nanos at);

  CheckContext& context_;
  bool is_built_ = false;
  // The key of the next two is place_of(), and the owner is the grant. Node 0 stands for any node
  // in `keys_`, and for the waiter's process in `queued_`.
  OverlapIndex keys_;
  OverlapIndex queued_;  // From a disturbed waiter's call until it has recovered.
  OverlapIndex calls_;   // The key is the group of locks, and the owner is the grant.
  OverlapIndex rivals_;  // The commands of disturbed clients, by group. The owner is the process.
  std::vector<EventIndex> refusals_;  // The prompt commands of acquires that changed nothing.
};

}  // namespace holdfast::check
