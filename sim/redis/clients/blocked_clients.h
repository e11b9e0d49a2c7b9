// BlockedClients: the clients that BLPOP, BZPOPMIN and their relatives keep waiting for a list or a
// sorted set (FID-E21).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/core/kernel.h"
#include "sim/redis/clients/wall_timeout.h"
#include "sim/redis/keys/key_listener.h"
#include "sim/redis/keys/key_map.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

class Instance;
struct CommandSpec;

class BlockedClients {
 public:
  // Makes of the command of a waiting client the one that takes from this key alone.
  using Retry = Command (*)(const Command& command, std::string_view key);

  explicit BlockedClients(Instance& server) : server_(server) {}
  void reset();
  bool any() const { return !waiters_.empty(); }

  struct BlockRequest {
    ValueType type = ValueType::list;
    std::span<const std::string_view> keys;
    Retry retry = nullptr;
    std::int64_t timeout_ms = 0;  // 0: for ever
  };
  // The session waits until one of the keys holds such a value, or the wall clock has gained the
  // timeout.
  void add(SessionId session, const CommandSpec& spec, const Command& command,
           const BlockRequest& request);
  void forget(SessionId session);
  // CLIENT UNBLOCK; false: it does not wait here.
  bool end(SessionId session, Reply reply);

  void key_modified(const Entry& entry);
  void swapped(int one, int other);
  bool is_serving() const {
    return served_ != nullptr;
  }  // a waiting client is being given something
  // A waiting client is being given of this key: as Redis sees it, whoever added the element has
  // modified it.
  bool is_serving_key(const Entry& entry) const;
  bool is_serving_list() const { return is_serving() && served_type_ == ValueType::list; }
  // Serves those whose keys have got what they wait for: after the command, in the order of their
  // waiting.
  void serve();

  void add_overdue(Duration wall, std::vector<OverdueWait>& waits) const;
  void clock_changed();
  void disconnect_all();  // the server becomes a replica (R13)

 private:
  struct Waiter {
    SessionId session = 0;
    const CommandSpec* spec = nullptr;
    Command command;
    ValueType type = ValueType::list;
    std::vector<KeyName> keys;
    Retry retry = nullptr;
    Duration until{};  // reading of the wall clock
    bool timed = false;
    EventId timeout;
  };
  void arm(Waiter& waiter);
  static void on_timeout(void* self, std::uint64_t generation);
  void serve_key(const KeyName& key);
  void mark_ready(KeyView key, ValueType type);

  Instance& server_;
  std::vector<Waiter> waiters_;  // in the order in which they began
  std::vector<KeyName> ready_;
  const KeyName* served_ = nullptr;
  ValueType served_type_ = ValueType::none;
  std::uint64_t generation_ = 0;
};

}  // namespace holdfast::sim::redis
