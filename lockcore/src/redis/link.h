// Link: one connection to a node, with what was learnt on it and is forgotten with it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast {

class Link {
 public:
  static constexpr Duration kTrusted = std::chrono::seconds(1);

  explicit Link(std::shared_ptr<RedisClient> its_client) : client(std::move(its_client)) {}

  // A call begins, and ends with all its replies in. Replies come in order: those of all earlier
  // calls are in, too. A call that is given up does not end.
  std::uint64_t begin() noexcept { return ++begun_; }
  void end(std::uint64_t call) noexcept { ended_ = std::max(ended_, call); }
  // The server behind the present connection has said who it is.
  bool is_identified() const noexcept {
    return identified != 0 && identified == client->generation();
  }
  // And lately: a master may become a replica without closing it.
  bool is_identified(Instant now) const noexcept {
    return is_identified() && now - identified_at < kTrusted;
  }
  // Whether this very connection has seen that script work (`script_seen` is one of those below):
  // it may be sent by its SHA-1. Else a NOSCRIPT could come when nobody listens any more, each time
  // anew.
  bool has_run(std::uint64_t script_seen) const noexcept {
    return script_seen != 0 && script_seen == client->generation();
  }
  // Nothing is owed: whoever sends next waits for nobody else's command.
  bool idle() const noexcept { return ended_ == begun_; }

  const std::shared_ptr<RedisClient> client;
  int acquisitions = 0;  // that it carries, when it is exclusive
  std::uint64_t asked =
      0;  // on which connection who its server is; ClientContext::identified: the end
  Instant identified_at{};     // when it was asked
  std::uint64_t life = 0;      // Servers::life() of the server that it named then
  Instant asked_in_silence{};  // last, while the client is_unresponsive()
  Duration round_trip{};       // the last one that ended in time
  // RedisClient::generation() of the connection on which
  std::uint64_t identified = 0;               // the server said who it is (see identify.h)
  std::uint64_t extend_seen = 0;              // a renewal's script was seen to work
  std::uint64_t release_seen = 0;             // the release script
  std::uint64_t publishing_release_seen = 0;  // and the one that publishes

 private:
  std::uint64_t begun_ = 0;
  std::uint64_t ended_ = 0;
};

}  // namespace holdfast
