#include "lockcore/src/redis/link_pool.h"

#include <algorithm>
#include <utility>

namespace holdfast {

std::shared_ptr<Link> LinkPool::take(std::size_t limit) {
  close_expired(connector_.env().now());
  if (!idle_.empty()) {
    taken_.push_back(std::move(idle_.back().link));
    idle_.pop_back();
  } else if (taken_.size() < limit) {
    taken_.push_back(std::make_shared<Link>(connector_.connect(0, Role::exclusive)));
    taken_.back()->client->watch_breaks(listener_);
  } else {
    return *std::ranges::min_element(taken_, {}, &Link::users);
  }
  return taken_.back();
}

void LinkPool::put(std::shared_ptr<Link> link, std::size_t leases) {
  const Instant now = connector_.env().now();
  std::erase(taken_, link);
  close_expired(now);
  if (!link->is_idle()) return link->client->close();
  idle_.push_back({std::move(link), now});
  for (; idle_.size() > kMaxIdle + leases; idle_.pop_front()) idle_.front().link->client->close();
}

void LinkPool::close_expired(Instant now) {
  while (!idle_.empty() && now - idle_.front().since >= kIdleTimeout) {
    idle_.front().link->client->close();
    idle_.pop_front();
  }
}

}  // namespace holdfast
