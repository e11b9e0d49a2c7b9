// The lock library's interface to one pipelined Redis connection.
#pragma once

#include <array>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/time.h>

namespace holdfast {

// A Redis command. The arguments share one buffer, so a typical command allocates once.
class Command {
 public:
  Command() = default;
  Command(std::initializer_list<std::string_view> arguments) {
    std::size_t bytes = 0;
    for (auto argument : arguments) bytes += argument.size();
    bytes_.reserve(bytes);
    for (auto argument : arguments) add(argument);
  }
  Command(const Command&) = default;
  Command& operator=(const Command&) = default;
  Command(Command&& other) noexcept
      : bytes_(std::move(other.bytes_)),
        ends_(other.ends_),
        overflow_ends_(std::move(other.overflow_ends_)) {
    size_ = std::exchange(other.size_, 0);
    other.clear();
  }
  Command& operator=(Command&& other) noexcept {
    if (this == &other) return *this;
    bytes_ = std::move(other.bytes_);
    ends_ = other.ends_;
    overflow_ends_ = std::move(other.overflow_ends_);
    size_ = other.size_;
    other.clear();
    return *this;
  }
  ~Command() = default;

  Command& add(std::string_view argument) {
    bytes_.append(argument);
    const auto end = static_cast<std::uint32_t>(bytes_.size());
    if (size_ < kInPlace) {
      ends_[size_] = end;
    } else {
      overflow_ends_.push_back(end);
    }
    ++size_;
    return *this;
  }
  Command& add(std::int64_t number) { return add(std::to_string(number)); }
  void reserve(std::size_t bytes) { bytes_.reserve(bytes); }

  std::size_t size() const noexcept { return size_; }
  bool empty() const noexcept { return size_ == 0; }
  std::string_view operator[](std::size_t index) const noexcept {
    const std::uint32_t begin = index == 0 ? 0 : end_of(index - 1);
    return std::string_view(bytes_).substr(begin, end_of(index) - begin);
  }
  void clear() noexcept {
    bytes_.clear();
    overflow_ends_.clear();
    size_ = 0;
  }
  friend bool operator==(const Command& left, const Command& right) noexcept {
    if (left.size_ != right.size_ || left.bytes_ != right.bytes_) return false;
    for (std::size_t index = 0; index < left.size_; ++index) {
      if (left.end_of(index) != right.end_of(index)) return false;
    }
    return true;
  }

 private:
  static constexpr std::size_t kInPlace = 12;  // Number of argument offsets stored inline.
  std::uint32_t end_of(std::size_t index) const noexcept {
    return index < kInPlace ? ends_[index] : overflow_ends_[index - kInPlace];
  }

  std::string bytes_;
  std::array<std::uint32_t, kInPlace> ends_ = {};
  std::vector<std::uint32_t> overflow_ends_;
  std::size_t size_ = 0;
};

struct Reply {
  // null_array is RESP2's "*-1". The types after it occur only in RESP3.
  enum class Type : std::uint8_t {
    nil,
    status,
    error,
    integer,
    bulk,
    array,
    null_array,
    null,
    map,  // `elements` alternates between keys and values.
    set,
    push,
    real,
    boolean,
    verbatim,  // Always has the format "txt".
    big_number,
  };
  Type type = Type::nil;
  std::int64_t integer = 0;          // For integer and boolean (0 or 1).
  std::string text = {};             // For strings, real, big_number and error (without the '-').
  std::vector<Reply> elements = {};  // For array, map, set and push.

  static Reply status(std::string_view text) { return {Type::status, 0, std::string(text), {}}; }
  static Reply error(std::string_view text) { return {Type::error, 0, std::string(text), {}}; }
  static Reply number(std::int64_t value) { return {Type::integer, value, {}, {}}; }
  static Reply bulk(std::string_view text) { return {Type::bulk, 0, std::string(text), {}}; }
  static Reply array(std::vector<Reply> elements) {
    return {Type::array, 0, {}, std::move(elements)};
  }

  bool is_nil() const noexcept {
    return type == Type::nil || type == Type::null_array || type == Type::null;
  }
  bool is_ok() const noexcept { return type == Type::status && text == "OK"; }
  bool is_error() const noexcept { return type == Type::error; }
  bool is_integer(std::int64_t value) const noexcept {
    return type == Type::integer && integer == value;
  }
  friend bool operator==(const Reply&, const Reply&) = default;
};

// Whether the server executed a command. After a timeout, the client cannot know.
enum class ExecutionStatus : std::uint8_t {
  answered,        // The server sent a reply that is not an error.
  not_executed,    // Never sent, or rejected before execution (LOADING, READONLY, ...).
  maybe_executed,  // Timeout, lost connection, or an error partway through a script.
};

struct CallResult {
  ExecutionStatus status = ExecutionStatus::maybe_executed;
  Reply reply = {};  // Unless the status is `answered`, this is an error that gives the reason.
  bool is_from_discovery = false;  // That error ended the search for the master.

  bool answered() const noexcept { return status == ExecutionStatus::answered; }
};

// Derives the ExecutionStatus from a reply. An error is not_executed only if Redis is known to
// raise it before any write. Unwraps Redis 6.2 script errors so that the error code comes first.
CallResult classify(Reply reply);

// Returns true if `text` starts with an upper-case Redis error code. Client-side errors do not.
bool is_redis_error(std::string_view text);

// Returns true for errors that only a configuration change can fix: NOAUTH, WRONGPASS, NOPERM, and
// AUTH sent to a server without a password.
bool is_permanent_error(std::string_view text);
// Returns true if an ACL denied the command or one of its keys, or if the command is disabled.
bool is_access_denied(std::string_view text);

// Returns true if the server rejects the connection itself (protected mode or maxclients).
bool is_rejection(const Reply& reply);
// Returns true if `error` quotes the rejection of a server that has reached maxclients.
bool is_server_full(std::string_view error);

// Returns true if `result` suggests that the server is no longer the master: READONLY, MASTERDOWN,
// LOADING, UNBLOCKED, NOREPLICAS, or no reply to a command that was sent.
bool suggests_failover(const CallResult& result);

// Receives replies that arrive after their call timed out. `tag` is LateReply::tag. The listener is
// not called if the connection is lost or replaced first.
class LateListener {
 public:
  virtual ~LateListener() = default;
  virtual void on_late(std::uint32_t tag, const CallResult& result) = 0;
};
struct LateReply {
  std::shared_ptr<LateListener> listener = nullptr;
  std::uint32_t tag = 0;
};

class ClusterConnection;

// What to do with a call while a slow Sentinel lookup leaves the current master in question.
enum class DuringDiscovery : std::uint8_t {
  wait,           // Hold it back. For acquires, which are unsafe on a former master.
  send,           // Send it to the last known master before it times out. For renewals.
  send_in_order,  // Like `send`, but never overtake a held-back call. For releases.
};

// Commands that are sent back to back, and the coroutine waiting for their replies. Use it through
// Call or Pipeline.
struct Exchange {
  std::span<Command> commands;    // submit() may move from these.
  std::span<CallResult> results;  // One per command. Filled before `waiting` resumes.
  Instant deadline;
  LateReply late;  // Receives the replies that miss the deadline, in order.
  std::coroutine_handle<> waiting = nullptr;
  Timer timer = {};      // Reserved for the RedisClient implementation.
  bool pending = false;  // The client clears this before it resumes `waiting`.
  DuringDiscovery during_discovery = DuringDiscovery::wait;
  // Set by a RedisClient that delegates to another: the delegate, and the thread on which to resume
  // `waiting` (by default, the thread that calls submit()).
  std::shared_ptr<RedisClient> forwarded_to = nullptr;
  std::optional<ThreadRole> thread = {};

  // A release must be safe to execute twice, and at any later time.
  bool is_release() const noexcept { return during_discovery == DuringDiscovery::send_in_order; }
  // Returns true if it is too late to send the commands. A release is sent however late it is,
  // because its key would otherwise stay until it expires.
  bool is_overdue(Instant now) const noexcept { return deadline <= now && !is_release(); }
};

// Receives the messages and state changes of a pub/sub connection.
class PushListener {
 public:
  // Called when a connection is established. It has no subscriptions yet. If it replaces a stalled
  // connection, disconnected() is not called first.
  virtual void connected() = 0;
  // Called when the connection is lost or cannot be established, possibly from inside
  // send_pubsub(). Return true to reconnect.
  virtual bool disconnected() = 0;
  // Called for each message and subscription confirmation. The elements are the kind ("message",
  // "subscribe", ...), the channel, and the payload or subscription count.
  virtual void pushed(const Reply& message) = 0;

 protected:
  ~PushListener() = default;
};

// Hears when an established connection is lost or replaced.
class BreakListener {
 public:
  virtual void on_break() = 0;  // Must not call the connection.

 protected:
  ~BreakListener() = default;
};

class RedisClient {
 public:
  RedisClient() = default;
  RedisClient(const RedisClient&) = delete;
  RedisClient& operator=(const RedisClient&) = delete;
  virtual ~RedisClient() = default;

  // Sends the commands after all earlier ones. Resumes exchange.waiting from the event loop when
  // all replies have arrived, the connection is lost, or the deadline passes. A timeout leaves the
  // connection open, and the outstanding replies go to exchange.late.
  virtual void submit(Exchange& exchange) = 0;
  // Detaches an exchange whose coroutine is being destroyed. Sent commands may still execute.
  virtual void abandon(Exchange& exchange) noexcept = 0;
  // Returns a number that increases with each connection established. It is 0 before the first.
  virtual std::uint64_t generation() const noexcept = 0;
  // Returns true if a call has timed out, and there has been no reply or reconnect since.
  virtual bool is_unresponsive() const noexcept { return false; }
  // Returns true if this client has one fixed server and no established connection to it.
  virtual bool is_disconnected() const noexcept { return false; }
  // Returns true if the server was found through a host name, which may move to another server.
  virtual bool has_host_name() const noexcept { return false; }
  // Closes the connection and discards unsent commands.
  virtual void close() noexcept = 0;
  // Asks the Sentinels or the cluster for the master again. Does nothing for a fixed address.
  virtual void rediscover_master() {}
  // Returns this client if it can route calls to the nodes of a Redis Cluster, otherwise null.
  virtual ClusterConnection* as_cluster() noexcept { return nullptr; }

  // Sets the pub/sub listener, or removes it if null. Remove a listener before destroying it.
  virtual void listen(PushListener* listener) noexcept = 0;
  // Sends SUBSCRIBE or UNSUBSCRIBE for one channel on a Role::subscriber connection. If the
  // connection is down, drops the command and connects. A connection that stays silent after the
  // command is replaced like one that does not answer a call.
  virtual void send_pubsub(Command command) = 0;

  // Tells `listener` of each break for as long as it exists. close() is no break.
  virtual void watch_breaks(const std::weak_ptr<BreakListener>& listener);

 protected:
  void report_break() const;

  std::vector<std::weak_ptr<BreakListener>> break_listeners_;
};

// `co_await Call(...)` sends one command and returns its CallResult.
class Call {
 public:
  Call(RedisClient& client, Command command, Instant deadline, LateReply late,
       DuringDiscovery during_discovery = DuringDiscovery::wait)
      : client_(client), command_(std::move(command)) {
    exchange_.commands = {&command_, 1};
    exchange_.results = {&result_, 1};
    exchange_.deadline = deadline;
    exchange_.late = std::move(late);
    exchange_.during_discovery = during_discovery;
  }
  Call(RedisClient& client, Command command, Instant deadline)
      : Call(client, std::move(command), deadline, LateReply()) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call() {
    if (exchange_.pending) client_.abandon(exchange_);
  }
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> coroutine) {
    exchange_.waiting = coroutine;
    client_.submit(exchange_);
  }
  CallResult await_resume() noexcept { return std::move(result_); }

 private:
  RedisClient& client_;
  Command command_;
  CallResult result_;
  Exchange exchange_;
};

// `co_await Pipeline(...)` sends several commands and returns a CallResult for each.
class Pipeline {
 public:
  Pipeline(RedisClient& client, std::vector<Command> commands, Instant deadline, LateReply late,
           DuringDiscovery during_discovery = DuringDiscovery::wait)
      : client_(client), commands_(std::move(commands)), results_(commands_.size()) {
    exchange_.during_discovery = during_discovery;
    exchange_.commands = commands_;
    exchange_.results = results_;
    exchange_.deadline = deadline;
    exchange_.late = std::move(late);
  }
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;
  ~Pipeline() {
    if (exchange_.pending) client_.abandon(exchange_);
  }
  bool await_ready() const noexcept { return commands_.empty(); }
  void await_suspend(std::coroutine_handle<> coroutine) {
    exchange_.waiting = coroutine;
    client_.submit(exchange_);
  }
  std::vector<CallResult> await_resume() noexcept { return std::move(results_); }

 private:
  RedisClient& client_;
  std::vector<Command> commands_;
  std::vector<CallResult> results_;
  Exchange exchange_;
};

}  // namespace holdfast
