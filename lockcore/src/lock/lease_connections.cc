#include "lockcore/src/lock/lease_connections.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast {

LeaseConnections::LeaseConnections(ClientContext& context, bool uses_wait,
                                   const LeaseConnections* leader)
    : context_(context),
      nodes_(context.endpoints().size()),
      uses_wait_(uses_wait),
      // If the node hangs, use the shared connection. Otherwise each acquire would open another.
      borrowed_(uses_wait && context.pool(0).draining < LinkPool::kMaxDraining) {
  if (borrowed_) {
    HOLDFAST_CHECK(size() == 1 && (!leader || leader->borrowed_));
    nodes_[0].link = leader ? leader->link(0) : context.take_link(0);
    ++link(0)->users;
  } else {
    for (std::size_t node = 0; node < size(); ++node) nodes_[node].link = context.shared_link(node);
  }
}

void LeaseConnections::make_exclusive() {
  if (previous_ && generation(0) != 0) forget_previous();
  if (!uses_wait_ || (borrowed_ && link(0)->users == 1)) return;
  if (std::exchange(borrowed_, true)) {
    --link(0)->users;
    ++link(0)->former_users;
  }
  previous_ = std::exchange(nodes_[0].link, context_.take_link(0));
  ++link(0)->users;
  // The first connect of the new link is not a reconnect.
  nodes_[0].generation = std::max<std::uint64_t>(generation(0), 1);
}

bool LeaseConnections::consume_reconnect(std::size_t node) noexcept {
  const std::uint64_t current = generation(node);
  return current != 0 && std::exchange(nodes_[node].generation, current) != current;
}

void LeaseConnections::retire() {
  retired_ = true;
  if (running_releases_ > 0 || !std::exchange(borrowed_, false)) return;
  --link(0)->users;
  return_if_unused(link(0));
  forget_previous();
}

void LeaseConnections::forget_previous() {
  const std::shared_ptr<Link> previous = std::exchange(previous_, nullptr);
  // Only a link from the pool counts its users. The shared link needs no return.
  if (!previous || previous->former_users == 0) return;
  --previous->former_users;
  return_if_unused(previous);
}

// The pool closes a connection that still owes a reply, so no release may be running on it.
void LeaseConnections::return_if_unused(const std::shared_ptr<Link>& borrowed) {
  if (borrowed->users + borrowed->former_users == 0) context_.pool(0).put(context_.env(), borrowed);
}

void LeaseConnections::end_release() {
  HOLDFAST_CHECK(running_releases_ > 0);
  --running_releases_;
  if (retired_) retire();
}

}  // namespace holdfast
