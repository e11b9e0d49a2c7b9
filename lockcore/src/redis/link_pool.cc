#include "lockcore/src/redis/link_pool.h"

#include <algorithm>
#include <utility>

namespace holdfast {

std::shared_ptr<Link> LinkPool::take(std::size_t most) {
  const Instant now = connector_.env().now();
  close_expired(now);
  if (!idle_.empty()) {
    taken_.push_back(std::move(idle_.back().link));
    idle_.pop_back();
  } else if (taken_.size() < std::min(most, limit_) && now >= full_until_) {
    taken_.push_back(std::make_shared<Link>(connector_.connect(0, Role::exclusive)));
    taken_.back()->client->watch_breaks(listener_);
  } else {
    return taken_.empty() ? nullptr : *std::ranges::min_element(taken_, {}, &Link::users);
  }
  return taken_.back();
}

void LinkPool::on_rejected(Link& link) {
  full_until_ = connector_.env().now() + kFullServerPause;
  link.is_rejected |=
      std::erase_if(taken_, [&](const auto& one) { return one.get() == &link; }) > 0;
}

void LinkPool::put(std::shared_ptr<Link> link, std::size_t leases) {
  const Instant now = connector_.env().now();
  std::erase(taken_, link);
  close_expired(now);
  if (!link->is_idle() || link->is_rejected) return link->client->close();
  idle_.push_back({std::move(link), now});
  for (; idle_.size() > kMaxIdle + leases; idle_.pop_front()) idle_.front().link->client->close();
}

void LinkPool::close_expired(Instant now) {
  while (!idle_.empty() &&
         now - idle_.front().since >= (idle_.size() > kMaxIdle ? kSurplusTimeout : kIdleTimeout)) {
    idle_.front().link->client->close();
    idle_.pop_front();
  }
}

}  // namespace holdfast
