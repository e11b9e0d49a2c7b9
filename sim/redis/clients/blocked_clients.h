// The clients that are blocked on a list, sorted set or stream by commands such as BLPOP and XREAD.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "sim/redis/clients/sessions.h"
#include "sim/redis/clients/wall_timeout.h"
#include "sim/redis/store/dataset.h"

namespace holdfast::sim::redis {

class BlockedClients {
 public:
  // Rewrites a blocked command so that it pops only from `key`.
  using Retry = Command (*)(const Command& command, std::string_view key);
  static Command retry_unchanged(const Command& command, std::string_view) { return command; }

  BlockedClients(Kernel& kernel, Dataset& data) : kernel_(kernel), data_(data) {}
  void reset();
  bool any() const { return !waiters_.empty(); }

  struct BlockRequest {
    ValueType type = ValueType::list;
    std::span<const std::string_view> keys;
    Retry retry = nullptr;
    std::int64_t timeout_ms = 0;           // 0 blocks indefinitely.
    std::span<const StreamId> after = {};  // For each stream, the ID that an entry must exceed.
  };
  // Blocks the session until a key holds the requested type. `on_timeout` fires when the wall clock
  // passes the timeout.
  void add(Session& session, const CommandSpec& spec, const Command& command,
           const BlockRequest& request, Action on_timeout);
  bool forget(SessionId session);  // Returns false if the session is not blocked on a key.
  void take_all(std::vector<SessionId>& sessions);  // Forgets all sessions and appends their ids.

  // A key is ready if it was modified while a client waited for it.
  bool has_ready_keys() const { return !ready_.empty(); }
  std::vector<KeyName> take_ready_keys() { return std::exchange(ready_, {}); }
  struct Retried {
    SessionId session = 0;
    const CommandSpec* spec = nullptr;
    Command command;
  };
  // Removes the oldest client that `key` can serve, and returns the command to execute for it.
  // Returns nullopt if there is none. Otherwise `key` must stay alive until end_serving().
  std::optional<Retried> begin_serving(const KeyName& key);
  void end_serving() { served_ = nullptr; }

  void key_modified(const Entry& entry);
  bool is_serving() const { return served_ != nullptr; }
  // Returns true while a blocked client pops from this key. Redis attributes that to the pusher.
  bool is_serving_key(const Entry& entry) const;
  bool is_serving_list() const { return is_serving() && served_type_ == ValueType::list; }

  void add_overdue(Duration wall, std::vector<OverdueWait>& waits) const;
  void clock_changed();

 private:
  struct Waiter {
    SessionId session = 0;
    const CommandSpec* spec = nullptr;
    Command command;
    ValueType type = ValueType::list;
    std::vector<KeyName> keys;
    std::vector<StreamId> after;
    Retry retry = nullptr;
    std::optional<Duration> until;  // The deadline on the wall clock.
    Action on_timeout;
    EventId timeout;

    bool can_be_served_by(const Entry& entry) const;
  };
  void arm(Waiter& waiter);

  Kernel& kernel_;
  Dataset& data_;
  std::vector<Waiter> waiters_;  // Oldest first.
  std::vector<KeyName> ready_;
  const KeyName* served_ = nullptr;
  ValueType served_type_ = ValueType::none;
};

}  // namespace holdfast::sim::redis
