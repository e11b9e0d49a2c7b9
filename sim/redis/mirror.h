// Mirror keeps a copy of a real server's data by applying the commands that the server executed.
// Like a replica, it keeps an expired key until it receives a DEL.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/server.h"
#include "sim/redis/store/value.h"

namespace holdfast::sim {

class Mirror final : ServerHost, ServerObserver {
 public:
  enum class Change : std::uint8_t { none, ttl, value };  // A deletion changes the value.
  struct Access {
    std::string key;
    Change change;
  };
  struct Content {
    std::vector<redis::ValuePart> members;
    std::int64_t deadline_ms;  // A Unix time, or -1 without a TTL.
  };

  explicit Mirror(RedisVersion version);
  // Applies a command that ran at `now` on the real server's clock, and returns the keys that it
  // names. Scripts, blocking commands and unknown commands change nothing.
  std::vector<Access> apply(int database, const Command& command, WallInstant now);
  std::optional<Content> find(int database, std::string_view key) const;

 private:
  void send_reply(SessionId, Reply) override {}
  void send_push(SessionId, Reply) override {}
  void close_session(SessionId) override {}
  std::uint16_t watch_id_of_new_key(history::NodeId, int, std::string_view) override { return 1; }
  void key_ttl_changed(const Key&) override { change_ = Change::ttl; }

  Kernel kernel_;  // Never runs, so there is no active expiry.
  RedisServer server_{kernel_, *this, *this};
  Change change_ = Change::none;
};

}  // namespace holdfast::sim
