#include "sim/redis/replication/manual_failover.h"

#include <limits>

#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

void ManualFailover::reset() {
  state_ = State::none;
  poll_.forget();
}

void ManualFailover::begin(const Plan& plan) {
  state_ = State::waiting;
  plan_ = plan;
  end_ms_ = server_.data().wall_ms() + plan.timeout_ms.value_or(0);
  server_.client_pause().begin(ClientPause::Kind::writes, std::numeric_limits<std::int64_t>::max());
  schedule_check();
}

std::string_view ManualFailover::state_name() const {
  if (!on()) return "no-failover";
  return swaps_roles() ? "failover-in-progress" : "waiting-for-sync";
}

void ManualFailover::abort() {
  if (swaps_roles()) server_.replication().change_role(std::nullopt);
  end();
}

void ManualFailover::end() {
  reset();
  server_.client_pause().end();
}

// Polls every millisecond. Real Redis checks in each iteration of its event loop.
void ManualFailover::schedule_check() {
  poll_.arm(process_.kernel().now() + std::chrono::milliseconds(1));
}

void ManualFailover::check() {
  if (process_.busy()) return schedule_check();
  for (const Replication::ReplicaState& state : server_.replication().replicas()) {
    const bool is_eligible = state.online() && (!plan_.target || plan_.target == state.address);
    if (is_eligible && state.acked == server_.replication().offset()) {
      return swap_roles(state.address);
    }
  }

  const bool late = plan_.timeout_ms && server_.data().wall_ms() >= end_ms_;
  if (!late) return schedule_check();
  plan_.force ? swap_roles(plan_.target.value()) : abort();
}

void ManualFailover::swap_roles(NodeAddress to) {
  state_ = State::swapping;
  server_.replication().change_role(std::move(to));
}

}  // namespace holdfast::sim::redis
