// RedisClient: one ordered connection to one Redis node, as the lock core sees it.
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

#include <holdfast/time.h>

namespace holdfast {

// A Redis command: its arguments in one flat buffer. A usual one costs one allocation.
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
        more_ends_(std::move(other.more_ends_)) {
    size_ = std::exchange(other.size_, 0);
    other.clear();
  }
  Command& operator=(Command&& other) noexcept {
    if (this == &other) return *this;
    bytes_ = std::move(other.bytes_);
    ends_ = other.ends_;
    more_ends_ = std::move(other.more_ends_);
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
      more_ends_.push_back(end);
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
    more_ends_.clear();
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
  static constexpr std::size_t kInPlace = 12;  // arguments whose ends need no allocation
  std::uint32_t end_of(std::size_t index) const noexcept {
    return index < kInPlace ? ends_[index] : more_ends_[index - kInPlace];
  }

  std::string bytes_;
  std::array<std::uint32_t, kInPlace> ends_ = {};
  std::vector<std::uint32_t> more_ends_;
  std::size_t size_ = 0;
};

struct Reply {
  // Beyond array: RESP2's second null ("*-1"), and what RESP3 adds: a client that has not asked for
  // RESP3 meets none of it.
  enum class Type : std::uint8_t {
    nil,
    status,
    error,
    integer,
    bulk,
    array,
    null_array,
    null,  // "_"
    map,   // elements: key, value, key, value ...
    set,
    push,  // not the answer to a command
    real,
    boolean,
    verbatim,  // plain text ("txt")
    big_number,
  };
  Type type = Type::nil;
  std::int64_t integer = 0;          // integer; boolean: 0 or 1
  std::string text = {};             // status, error (with its code, without '-'), bulk, verbatim;
                                     // real, big number: as they are written
  std::vector<Reply> elements = {};  // array, map, set, push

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

// What is known about a command after a call. Unknown is a value of its own: a timed-out SET is
// neither "held" nor "free".
enum class ExecutionStatus : std::uint8_t {
  answered,        // `reply` is what the node said; it is not an error
  not_executed,    // refused before dispatch: reply.text is the error (LOADING, READONLY, ...)
  maybe_executed,  // timed out, connection lost, or an error inside a script (no rollback there)
};

struct CallResult {
  ExecutionStatus status = ExecutionStatus::maybe_executed;
  Reply reply = {};  // for the other two an error reply whose text says why

  bool answered() const noexcept { return status == ExecutionStatus::answered; }
};

// Sorts an answer into Known: an error reply is not_executed when its code is on the fixed list
// (NOSCRIPT, LOADING, READONLY, BUSY, MOVED, ASK, NOAUTH, WRONGPASS, CLUSTERDOWN, MASTERDOWN, OOM,
// MISCONF, NOREPLICAS, and unless a running script met them ERR, WRONGTYPE, NOPERM), else
// maybe_executed. The text begins with the code, also where Redis 6.2 hides it.
CallResult classify(Reply reply);

// Whether the text of a call that was not executed is a refusal of the node's (those begin with a
// code in capitals) or a world's own reason why nothing got there (those do not).
bool is_redis_error(std::string_view text);

// Whether a refusal lasts until somebody changes a configuration: NOAUTH, WRONGPASS, NOPERM, or a
// password for a server that has none. All others may pass, and are tried again.
bool is_permanent_error(std::string_view text);

// Whether the result is one that a master gives rarely and a server that is none any more often:
// READONLY, MASTERDOWN, LOADING, UNBLOCKED, NOREPLICAS, or no answer. What never got there says
// nothing of the server.
bool suggests_failover(const CallResult& result);

// Told of a reply that came after its call had been abandoned at the deadline. `tag` is the
// caller's. Not called when the connection died: then nothing more is known.
class LateListener {
 public:
  virtual ~LateListener() = default;
  virtual void on_late(std::uint32_t tag, const CallResult& result) = 0;
};
struct LateReply {
  std::shared_ptr<LateListener> listener = nullptr;
  std::uint32_t tag = 0;
};

class RedisClient;
enum class ThreadRole : std::uint8_t;  // env.h

// What becomes of a call while it is doubtful whether this is still the node that was meant, and
// the question stays open (see RedisClient::rediscover_master()).
enum class DuringDiscovery : std::uint8_t {
  wait,  // it is not sent: what the wrong node gives may be another's
  send,  // it is sent there all the same, rather than not at all: it gives nobody anything new
  send_in_order,  // the same, but not ahead of what was submitted before and may still be sent
};

// One or more commands sent together (nothing interleaves on the connection) and the coroutine that
// waits for their replies. Awaited through Call and Pipeline below.
struct Exchange {
  std::span<Command> commands;    // the client may move them away in submit()
  std::span<CallResult> results;  // as many as commands; filled before `waiting` is resumed
  Instant deadline;
  LateReply late;  // told of each reply that comes after the deadline, in order
  std::coroutine_handle<> waiting = nullptr;
  std::uint64_t impl_data = 0;  // for the client that took it
  bool pending = false;         // cleared by the client before it resumes `waiting`
  DuringDiscovery during_discovery = DuringDiscovery::wait;
  // For a client that hands it on: to whom, and in which lane `waiting` goes on when that is not
  // the lane that runs in submit().
  std::shared_ptr<RedisClient> forwarded_to = nullptr;
  std::optional<ThreadRole> thread = {};
};

// Told of a subscriber connection: what the node says there, and when the connection comes and goes
// (it may go inside tell()).
class PushListener {
 public:
  // A connection is up; nothing is subscribed on it.
  virtual void connected() = 0;
  // It is lost, or could not be made: nothing is heard any more. Whether another is wanted without
  // a further tell().
  virtual bool disconnected() = 0;
  // A message or the confirmation of a (un)subscription; its elements are the kind ("message",
  // "subscribe", ...), the channel, and the text or the number of channels.
  virtual void pushed(const Reply& message) = 0;

 protected:
  ~PushListener() = default;
};

class RedisClient {
 public:
  RedisClient() = default;
  RedisClient(const RedisClient&) = delete;
  RedisClient& operator=(const RedisClient&) = delete;
  virtual ~RedisClient() = default;

  // Sends the exchange's commands in order behind everything submitted before. Resumes
  // exchange.waiting (as an event of its own) when all replies are in, when the connection is lost,
  // or at the deadline, whichever comes first. At the deadline the call is abandoned, not the
  // connection: the replies stay owed, are consumed by position and go to `late`.
  virtual void submit(Exchange& exchange) = 0;
  // The waiting coroutine is being destroyed: forget it. What was sent stays sent.
  virtual void abandon(Exchange& exchange) noexcept = 0;
  // Grows with each reconnect; 0 before the first connection is up.
  virtual std::uint64_t generation() const noexcept = 0;
  // It has answered nothing since a call was given up at its deadline, nor been connected anew: the
  // node may hang, or be gone.
  virtual bool is_unresponsive() const noexcept { return false; }
  // Closes the connection; what is unsent is not sent.
  virtual void close() noexcept = 0;
  // An answer, or that none came, suggests that this is not the node that was meant (see
  // suggests_failover()). Who finds its node by asking others asks them again; all others know no
  // better.
  virtual void rediscover_master() {}

  // -- Role::subscriber: nothing is submitted there
  // Whom to tell from now on; null: nobody. The listener outlives this or takes itself off.
  virtual void listen(PushListener* listener) noexcept = 0;
  // Sends SUBSCRIBE or UNSUBSCRIBE of one channel, not twice of the same before the other, when the
  // connection is up; else drops it and sees to it that there will be one. The answer is pushed.
  virtual void send_pubsub(Command command) = 0;
};

// co_await Call(client, command, deadline[, late[, during_discovery]]) -> CallResult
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

// co_await Pipeline(client, commands, deadline, late[, during_discovery]) ->
// std::vector<CallResult>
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
