#include "sim/redis/replication/manual_failover.h"

#include <limits>

#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

void ManualFailover::reset() {
  on_ = false;
  poll_.forget();
}

void ManualFailover::begin(const Plan& plan) {
  on_ = true;
  plan_ = plan;
  end_ms_ = server_.data().wall_ms() + plan.timeout_ms.value_or(0);
  server_.client_pause().begin(ClientPause::Kind::writes, std::numeric_limits<std::int64_t>::max());
  schedule_check();
}

void ManualFailover::abort() {
  reset();
  server_.client_pause().end();
}

// Polls every millisecond. Real Redis checks in each iteration of its event loop.
void ManualFailover::schedule_check() {
  poll_.arm(process_.kernel().now() + std::chrono::milliseconds(1));
}

void ManualFailover::check() {
  if (process_.busy()) return schedule_check();
  if (RedisServer* const to = ready()) return swap_roles(*to);
  const bool late = plan_.timeout_ms && server_.data().wall_ms() >= end_ms_;
  if (!late) return schedule_check();
  RedisServer* const target =
      plan_.force ? process_.host().find_server(plan_.target->options().address()) : nullptr;
  target == nullptr || !target->running() ? abort() : swap_roles(*target);
}

// Returns an eligible replica that has acknowledged the whole stream, or null.
RedisServer* ManualFailover::ready() const {
  for (const Replication::ReplicaState& state : server_.replication().replicas()) {
    Instance& replica = state.replica->server();
    if (plan_.target != nullptr && &replica.facade() != plan_.target) continue;
    if (!state.online || replica.process().busy()) continue;
    if (state.acked == server_.replication().offset()) return &replica.facade();
  }
  return nullptr;
}

void ManualFailover::swap_roles(RedisServer& to) {
  reset();
  ServerObserver& observer = process_.observer();
  to.promote();
  observer.role_changed(to.options().node, 0);
  server_.facade().replicate_from(to);
  observer.role_changed(process_.options().node, to.options().node);
  server_.client_pause().end();
}

}  // namespace holdfast::sim::redis
