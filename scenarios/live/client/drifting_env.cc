#include "scenarios/live/client/drifting_env.h"

#include <utility>

#include <holdfast/redis_client.h>

namespace holdfast::live {

namespace {

constexpr std::int64_t kMillion = 1'000'000;

// Computes amount * numerator / denominator without overflow for factors near one million.
Duration scaled_by(Duration amount, std::int64_t numerator, std::int64_t denominator) {
  return amount / denominator * numerator + amount % denominator * numerator / denominator;
}

// Converts request deadlines from the drifting clock to the host clock.
class DriftingClient final : public RedisClient {
 public:
  DriftingClient(std::shared_ptr<RedisClient> host, const DriftingEnv& env)
      : host_(std::move(host)), env_(env) {}
  void submit(Exchange& exchange) override {
    exchange.deadline = env_.to_host(exchange.deadline);
    host_->submit(exchange);
  }
  void abandon(Exchange& exchange) noexcept override { host_->abandon(exchange); }
  std::uint64_t generation() const noexcept override { return host_->generation(); }
  bool is_unresponsive() const noexcept override { return host_->is_unresponsive(); }
  bool is_disconnected() const noexcept override { return host_->is_disconnected(); }
  void close() noexcept override { host_->close(); }
  void listen(PushListener* listener) noexcept override { host_->listen(listener); }
  void send_pubsub(Command command) override { host_->send_pubsub(std::move(command)); }

 private:
  std::shared_ptr<RedisClient> host_;
  const DriftingEnv& env_;
};

}  // namespace

DriftingEnv::DriftingEnv(Env& host, std::int64_t ppm, Duration wall_offset)
    : host_(host), ppm_(ppm), wall_offset_(wall_offset), base_(host.now()) {}

Instant DriftingEnv::now() {
  return base_ + scaled_by(host_.now() - base_, kMillion + ppm_, kMillion);
}

Instant DriftingEnv::to_host(Instant at) const {
  return base_ + scaled_by(at - base_, kMillion, kMillion + ppm_);
}

std::shared_ptr<RedisClient> DriftingEnv::connect(const Endpoint& endpoint, Role role) {
  return std::make_shared<DriftingClient>(host_.connect(endpoint, role), *this);
}

}  // namespace holdfast::live
