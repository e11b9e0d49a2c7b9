// The clients that are blocked on a list or sorted set by commands such as BLPOP and BZPOPMIN.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/core/kernel.h"
#include "sim/redis/clients/wall_timeout.h"
#include "sim/redis/server.h"
#include "sim/redis/store/key_listener.h"
#include "sim/redis/store/key_map.h"

namespace holdfast::sim::redis {

class Instance;
struct CommandSpec;

class BlockedClients {
 public:
  // Rewrites a blocked command so that it pops only from `key`.
  using Retry = Command (*)(const Command& command, std::string_view key);

  explicit BlockedClients(Instance& server) : server_(server) {}
  void reset();
  bool any() const { return !waiters_.empty(); }

  struct BlockRequest {
    ValueType type = ValueType::list;
    std::span<const std::string_view> keys;
    Retry retry = nullptr;
    std::int64_t timeout_ms = 0;  // 0 blocks indefinitely.
  };
  // Blocks the session until a key holds the requested type or the wall clock passes the timeout.
  void add(SessionId session, const CommandSpec& spec, const Command& command,
           const BlockRequest& request);
  void forget(SessionId session);
  // Unblocks the session with `reply`. Returns false if it is not blocked on a key.
  bool end(SessionId session, Reply reply);

  void key_modified(const Entry& entry);
  bool is_serving() const { return served_ != nullptr; }
  // Returns true while a blocked client pops from this key. Redis attributes that to the pusher.
  bool is_serving_key(const Entry& entry) const;
  bool is_serving_list() const { return is_serving() && served_type_ == ValueType::list; }
  // Serves the clients whose keys are ready, longest waiting first. Call it after each command.
  void serve();

  void add_overdue(Duration wall, std::vector<OverdueWait>& waits) const;
  void clock_changed();
  void disconnect_all();  // Called when the server becomes a replica.

 private:
  struct Waiter {
    SessionId session = 0;
    const CommandSpec* spec = nullptr;
    Command command;
    ValueType type = ValueType::list;
    std::vector<KeyName> keys;
    Retry retry = nullptr;
    Duration until{};  // The deadline on the wall clock.
    bool timed = false;
    EventId timeout;
  };
  void arm(Waiter& waiter);
  static void on_timeout(void* self, std::uint64_t generation);
  void serve_key(const KeyName& key);
  void mark_ready(KeyView key, ValueType type);

  Instance& server_;
  std::vector<Waiter> waiters_;  // Oldest first.
  std::vector<KeyName> ready_;
  const KeyName* served_ = nullptr;
  ValueType served_type_ = ValueType::none;
  std::uint64_t generation_ = 0;
};

}  // namespace holdfast::sim::redis
