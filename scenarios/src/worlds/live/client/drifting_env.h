// DriftingEnv gives a live client a monotonic clock that drifts from the host's CLOCK_BOOTTIME at a
// constant rate. Timers and request deadlines are converted back to host time. It connects only to
// the servers of the run, because a protocol's script can forge a MOVED error with any address.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <holdfast/env.h>

namespace holdfast::live {

class DriftingEnv final : public Env {
 public:
  // `host` must outlive this object. `ppm` is the drift and must be greater than -1,000,000.
  // `servers` are the addresses that a redirect or a Sentinel may name.
  DriftingEnv(Env& host, std::int64_t ppm, Duration wall_offset, std::vector<Endpoint> servers);

  Instant now() override;
  WallInstant wall_now() override { return host_.wall_now() + wall_offset_; }
  void arm(Timer& timer, Instant at) override { host_.arm(timer, to_host(at)); }
  void disarm(Timer& timer) noexcept override { host_.disarm(timer); }
  void spawn(Task<void> task, ThreadRole lane) override { host_.spawn(std::move(task), lane); }
  void random(std::span<std::byte> out) override { host_.random(out); }
  std::shared_ptr<RedisClient> connect(const Endpoint& endpoint, Role role) override;
  bool hit_failpoint(Failpoint point) override { return host_.hit_failpoint(point); }

  // Returns the host time at which the drifting clock reads `at`.
  Instant to_host(Instant at) const;

 private:
  Env& host_;
  std::int64_t ppm_;
  Duration wall_offset_;
  Instant base_;
  std::vector<Endpoint> servers_;
};

}  // namespace holdfast::live
