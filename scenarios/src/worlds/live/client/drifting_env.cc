#include "scenarios/src/worlds/live/client/drifting_env.h"

#include <algorithm>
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
  bool has_host_name() const noexcept override { return host_->has_host_name(); }
  void close() noexcept override { host_->close(); }
  void listen(PushListener* listener) noexcept override { host_->listen(listener); }
  void send_pubsub(Command command) override { host_->send_pubsub(std::move(command)); }

 private:
  std::shared_ptr<RedisClient> host_;
  const DriftingEnv& env_;
};

}  // namespace

DriftingEnv::DriftingEnv(Env& host, std::int64_t ppm, Duration wall_offset,
                         std::vector<Endpoint> servers)
    : host_(host),
      ppm_(ppm),
      wall_offset_(wall_offset),
      base_(host.now()),
      servers_(std::move(servers)) {}

Instant DriftingEnv::now() {
  return base_ + scaled_by(host_.now() - base_, kMillion + ppm_, kMillion);
}

Instant DriftingEnv::to_host(Instant at) const {
  return base_ + scaled_by(at - base_, kMillion, kMillion + ppm_);
}

std::shared_ptr<RedisClient> DriftingEnv::connect(const Endpoint& endpoint, Role role) {
  const bool is_in_run = std::ranges::any_of(servers_, [&](const Endpoint& server) {
    if (endpoint.host.empty()) return endpoint.name == server.name;
    return endpoint.host == server.host && endpoint.port == server.port;
  });

  // Connecting to /dev/null fails, so any other address behaves like a server that is down.
  const Endpoint unreachable{.name = endpoint.name, .unix_path = "/dev/null"};
  return std::make_shared<DriftingClient>(host_.connect(is_in_run ? endpoint : unreachable, role),
                                          *this);
}

}  // namespace holdfast::live
