#include "lockcore/src/lock/lease_connections.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast {

LeaseConnections::LeaseConnections(ClientContext& context, bool uses_wait)
    : context_(context), nodes_(context.endpoints().size()), uses_wait_(uses_wait) {
  for (std::size_t node = 0; node < size(); ++node) nodes_[node].link = context.shared_link(node);
}

LeaseConnections::~LeaseConnections() {
  running_releases_ = 0;  // A release keeps the lease alive, unless its coroutine was destroyed.
  if (borrowed_ && context_.is_env_alive()) retire();
}

void LeaseConnections::borrow(const LeaseConnections& leader) {
  if (!uses_wait_ || borrowed_) return;
  HOLDFAST_CHECK(size() == 1);
  if (&leader != this) return switch_to(leader.link(0), leader.borrowed_);
  if (!context_.pool().has_spare()) context_.warn_of_full_pool();
  if (auto link = context_.pool().take()) switch_to(std::move(link), /*is_borrowed=*/true);
}

void LeaseConnections::borrow(std::size_t most) {
  if (!uses_wait_ || borrowed_) return;
  auto link = context_.pool().take(most);
  if (link) switch_to(std::move(link), /*is_borrowed=*/true);
}

// The pool closes a connection that still owes a reply, so no release may be running on it.
void LeaseConnections::use_shared() {
  if (!borrowed_ || (is_releasing() && !link(0)->is_rejected)) return;
  switch_to(context_.shared_link(0), /*is_borrowed=*/false);
}

void LeaseConnections::rest() {
  const bool is_alone = context_.lease_count() == 1 && link(0)->users == 1;
  if (context_.has_safeguards() || !is_alone || link(0)->is_rejected) use_shared();
}

void LeaseConnections::switch_to(std::shared_ptr<Link> link, bool is_borrowed) {
  if (is_borrowed) ++link->users;
  std::shared_ptr<Link> previous = std::exchange(nodes_[0].link, std::move(link));
  // The first connect of the new link is not a reconnect.
  nodes_[0].generation = std::max<std::uint64_t>(generation(0), 1);
  if (std::exchange(borrowed_, is_borrowed) && --previous->users == 0) {
    context_.pool().put(std::move(previous), context_.lease_count());
  }
}

bool LeaseConnections::consume_reconnect(std::size_t node) noexcept {
  const std::uint64_t current = generation(node);
  return current != 0 && std::exchange(nodes_[node].generation, current) != current;
}

void LeaseConnections::retire() {
  retired_ = true;
  use_shared();
}

void LeaseConnections::end_release() {
  HOLDFAST_CHECK(running_releases_ > 0);
  --running_releases_;
  if (retired_) use_shared();
}

}  // namespace holdfast
