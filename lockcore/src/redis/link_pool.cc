#include "lockcore/src/redis/link_pool.h"

#include <utility>

namespace holdfast {

std::shared_ptr<Link> LinkPool::take(Connector& connector, std::size_t node) {
  close_expired(connector.env().now());
  if (idle_.empty()) return std::make_shared<Link>(connector.connect(node, Role::exclusive));
  auto link = std::move(idle_.back().link);
  idle_.pop_back();
  return link;
}

void LinkPool::put(Env& env, std::shared_ptr<Link> link) {
  const Instant now = env.now();
  close_expired(now);
  if (!link->is_idle() || idle_.size() == kMaxIdle) return link->client->close();
  idle_.push_back({std::move(link), now});
}

void LinkPool::close_expired(Instant now) {
  while (!idle_.empty() && now - idle_.front().since >= kIdleTimeout) {
    idle_.front().link->client->close();
    idle_.pop_front();
  }
}

}  // namespace holdfast
