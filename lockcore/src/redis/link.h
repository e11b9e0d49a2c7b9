// A connection to a node, plus cached facts about its server that a reconnect invalidates.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast {

class Link {
 public:
  static constexpr Duration kIdentityTtl = std::chrono::seconds(1);

  explicit Link(std::shared_ptr<RedisClient> connection) : client(std::move(connection)) {}

  // Track outstanding replies. Call end_call() only if all replies of the call arrived. Replies are
  // ordered, so this also ends all earlier calls, including those that timed out.
  std::uint64_t begin_call() noexcept { return ++begun_; }
  void end_call(std::uint64_t call) noexcept { ended_ = std::max(ended_, call); }
  // Returns true if identify() has succeeded since the last reconnect.
  bool is_identified() const noexcept {
    return identified != 0 && identified == client->generation();
  }
  // Also requires the result to be recent, because a master can be demoted without disconnecting.
  bool is_identified(Instant now) const noexcept {
    return is_identified() && now - identified_at < kIdentityTtl;
  }
  // Returns true if a script has run since the last reconnect, so that EVALSHA should succeed.
  // `script_seen` is one of the *_seen fields. Otherwise callers use EVAL, because on a slow link
  // NOSCRIPT could arrive after the timeout every time.
  bool has_run(std::uint64_t script_seen) const noexcept {
    return script_seen != 0 && script_seen == client->generation();
  }
  // Returns true if no replies are outstanding.
  bool is_idle() const noexcept { return ended_ == begun_; }

  const std::shared_ptr<RedisClient> client;
  int users = 0;                  // Number of leases using this link, if it came from a LinkPool.
  bool is_rejected = false;       // See LinkPool::on_rejected().
  std::uint64_t identifying = 0;  // The connection generation with an identify() in flight, or 0.
  Instant identified_at{};        // When the last successful identify() was sent.
  std::uint64_t incarnation = 0;  // Servers::incarnation() at that time.
  Instant last_probe{};   // When an attempt last included this node while it was unresponsive.
  Duration round_trip{};  // Latency of the last call that did not time out.
  // The RedisClient::generation() on which identify() and each script last succeeded, or 0.
  std::uint64_t identified = 0;
  std::uint64_t acquire_seen = 0;
  std::uint64_t extend_seen = 0;
  std::uint64_t release_seen = 0;
  std::uint64_t publishing_release_seen = 0;
  // For each master, when and on which generation inspect_master() last read it.
  struct Inspection {
    std::uint64_t generation = 0;
    Instant at{};
    bool is_running = false;
  };
  std::map<std::size_t, Inspection> inspections;

 private:
  std::uint64_t begun_ = 0;
  std::uint64_t ended_ = 0;
};

}  // namespace holdfast
