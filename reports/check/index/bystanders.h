// Finds the hosts that no caller of a run has relied on. A fault on one of them excuses nothing.
// In doubt, a host counts as relied on.
#pragma once

#include <set>

#include "reports/check/index/timeline.h"

namespace holdfast::check {

class Bystanders {
 public:
  // `history` must outlive this.
  Bystanders(const history::History& history, const Timeline& timeline);

  // Returns true if the event is about a process that never asked for a lock, or about a server
  // whose data and service no caller needed. For a link, either end is enough.
  bool are_hit_by(const Event& event) const;
  // Returns true if no caller can have seen the server's data. The others may still have needed its
  // service, for example to confirm a WAIT.
  bool has_unseen_data(NodeId node) const { return unseen_.contains(node); }

 private:
  const history::Setup& setup_;
  std::set<ActorId> callers_;  // By process. Empty for an application or a store.
  std::set<NodeId> unseen_;
  bool needs_all_servers_ = setup_.needs_all_servers;
};

}  // namespace holdfast::check
