#include "scenarios/src/worlds/live/backends/redis/monitor.h"

#include <hiredis/hiredis.h>
#include <sys/socket.h>

#include <atomic>
#include <charconv>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "lockcore/src/io/reply_conversion.h"
#include "lockcore/src/io/sigpipe_guard.h"
#include "sim/os/environment_failure.h"
#include "sim/os/fault_evidence.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kMarker = "holdfast-monitor-catch-up-";

constexpr std::string_view kChannels = "__keyspace@*__:*";

bool is_marker(const MonitorLine& line) {
  return line.arguments.size() == 2 && line.arguments[0] == "ECHO" &&
         line.arguments[1].starts_with(kMarker);
}

std::string new_marker() {
  static std::atomic<std::uint64_t> number{0};
  return std::string(kMarker) + std::to_string(++number);
}

}  // namespace

struct Monitor::State {
  explicit State(const Endpoint& server) : connection(server) {}

  CommandConnection connection;
  std::string key_prefix;
  std::thread reader;

  mutable std::mutex mutex;  // Guards the fields below.
  std::condition_variable changed;
  bool subscribed = false;  // The server has replied to PSUBSCRIBE, possibly with an error.
  std::vector<MonitorLine> lines;
  std::vector<KeyNotification> notifications;  // For the next line.
  std::string last_marker;
  std::optional<Instant> ended;
  std::string malformed;

  void read_all();
  void take(const Reply& reply, Instant arrived);
  ~State() {
    if (!reader.joinable()) return;
    shutdown(connection.context()->fd, SHUT_RDWR);
    reader.join();
  }
};

// Runs on the reader thread, so that each line is timestamped as soon as it arrives.
void Monitor::State::read_all() {
  const detail::SigpipeGuard no_sigpipe;
  void* reply = nullptr;
  while (redisGetReply(connection.context(), &reply) == REDIS_OK) {
    take(detail::convert(*static_cast<redisReply*>(reply)), os::host_now());
    freeReplyObject(reply);
  }
  const std::lock_guard lock(mutex);
  ended = os::host_now();
  changed.notify_all();
}

// Stores one message from the server. A keyspace notification waits for the line of the command
// that caused it. The markers of catch_up() and commands without the key prefix are not stored.
void Monitor::State::take(const Reply& reply, Instant arrived) {
  const std::lock_guard lock(mutex);
  const std::string& line = reply.text;
  if (reply.elements.size() == 4) {  // "pmessage", the pattern, the channel and the event.
    // The channel is "__keyspace@DATABASE__:KEY".
    const std::string& channel = reply.elements[2].text;
    KeyNotification one{0, channel.substr(channel.find(':') + 1), reply.elements[3].text};
    std::from_chars(&channel[channel.find('@') + 1], &channel.back(), one.database);
    if (strip_key_prefix(one.key, key_prefix)) notifications.push_back(std::move(one));
  } else if (reply.type != Reply::Type::status) {  // The reply to PSUBSCRIBE.
    subscribed = true;
    if (reply.is_error()) malformed = line;
  } else if (auto parsed = parse_monitor_line(line)) {
    parsed->arrived = arrived;
    if (is_marker(*parsed)) {
      last_marker = parsed->arguments[1];
    } else if (parsed->arguments.back() != kChannels && strip_key_prefix(*parsed, key_prefix)) {
      parsed->notifications = std::exchange(notifications, {});
      lines.push_back(*std::move(parsed));
    }
  } else if (malformed.empty()) {
    malformed = line;
  }
  changed.notify_all();
}

Monitor::Monitor(const RedisProcess& server) : Monitor(server.endpoint(), {}) {}

Monitor::Monitor(const Endpoint& server, std::string key_prefix)
    : state_(std::make_unique<State>(server)) {
  state_->key_prefix = std::move(key_prefix);
  CommandConnection& connection = state_->connection;
  const auto reply = connection.try_call({"MONITOR"}, 5s);
  if (!reply || !reply->is_ok()) {
    throw os::EnvironmentFailure("redis-server " + server.name + " refuses MONITOR: " +
                                 (reply ? reply->text : connection.last_error()));
  }

  // From now on, the reader thread owns the connection and waits without a timeout. It sends the
  // buffered PSUBSCRIBE with its first read.
  redisSetTimeout(connection.context(), timeval{});
  redisAppendCommand(connection.context(), "PSUBSCRIBE %s", std::string(kChannels).c_str());
  state_->reader = std::thread([state = state_.get()] { state->read_all(); });

  std::unique_lock lock(state_->mutex);
  state_->changed.wait_for(lock, 5s, [this] { return state_->subscribed || state_->ended; });
  if (!state_->subscribed || !state_->malformed.empty()) {
    throw os::EnvironmentFailure("redis-server " + server.name + " refuses PSUBSCRIBE: " +
                                 (state_->subscribed ? state_->malformed : "no reply"));
  }
}

Monitor::~Monitor() = default;

bool Monitor::catch_up(RedisProcess& server, Duration timeout) {
  const std::string marker = new_marker();
  server.call({"ECHO", marker}, timeout);
  return wait_for(marker, timeout);
}

bool Monitor::catch_up(CommandConnection& server, Duration timeout) {
  const std::string marker = new_marker();
  return server.try_call({"ECHO", marker}, timeout) && wait_for(marker, timeout);
}

bool Monitor::wait_for(const std::string& marker, Duration timeout) {
  std::unique_lock lock(state_->mutex);
  const auto finished = [this, &marker] { return state_->last_marker == marker || state_->ended; };
  return state_->changed.wait_for(lock, timeout, finished) && state_->last_marker == marker;
}

std::vector<MonitorLine> Monitor::lines() const {
  const std::lock_guard lock(state_->mutex);
  return state_->lines;
}

std::vector<MonitorLine> Monitor::take() {
  const std::lock_guard lock(state_->mutex);
  return std::exchange(state_->lines, {});
}

std::optional<Instant> Monitor::ended() const {
  const std::lock_guard lock(state_->mutex);
  return state_->ended;
}

std::string Monitor::malformed() const {
  const std::lock_guard lock(state_->mutex);
  return state_->malformed;
}

}  // namespace holdfast::live
