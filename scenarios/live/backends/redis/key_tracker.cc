#include "scenarios/live/backends/redis/key_tracker.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>

namespace holdfast::live {

using history::Event;
using history::Kind;
using std::chrono::milliseconds;

namespace {

std::string upper(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return text;
}

std::optional<std::int64_t> parse_integer(const std::string& text) {
  std::int64_t value = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || stop != text.data() + text.size()) return std::nullopt;
  return value;
}

std::int64_t in_ms(WallInstant wall) {
  return std::chrono::floor<milliseconds>(wall).time_since_epoch().count();
}

// Converts the argument of an expiry command or SET option to an absolute time in milliseconds.
std::optional<std::int64_t> deadline(const std::string& word, const std::string& argument,
                                     std::int64_t now_ms) {
  const auto value = parse_integer(argument);
  if (!value) return std::nullopt;
  if (word == "PX" || word == "PEXPIRE" || word == "PSETEX") return now_ms + *value;
  if (word == "EX" || word == "EXPIRE" || word == "SETEX") return now_ms + *value * 1000;
  if (word == "PXAT" || word == "PEXPIREAT") return value;
  if (word == "EXAT" || word == "EXPIREAT") return *value * 1000;
  return std::nullopt;
}

}  // namespace

void KeyTracker::write(Event event, Instant at, const std::string& key, const std::string& value,
                       history::ActorId actor) {
  event.actor = actor;
  event.node = node_;
  event.resource = static_cast<history::ResourceId>(names_.resources.find(key));
  event.token = value.empty() ? 0 : names_.tokens.intern(value);
  history_.add(at, event);
  if (event.kind != Kind::key_expired) current_.changed = true;
}

// A key expires when the clock is strictly past its deadline, as in Redis's keyIsExpired().
bool KeyTracker::exists(const std::string& key, std::int64_t now_ms) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return false;
  return found->second.deadline_ms < 0 || now_ms <= found->second.deadline_ms;
}

history::Nanos KeyTracker::host_deadline(std::int64_t deadline_ms, Instant at,
                                         const ClockTimeline& times) const {
  if (deadline_ms < 0) return -1;
  const auto when = times.at_present_rate(WallInstant(milliseconds(deadline_ms + 1)), at);
  return when ? history_.since_start(*when) : -2;
}

void KeyTracker::expire_by(const std::string& key, Instant now, const ClockTimeline& times) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || found->second.deadline_ms < 0) return;
  const auto expiry = times.host_time_at(WallInstant(milliseconds(found->second.deadline_ms + 1)),
                                         found->second.since);
  if (!expiry || *expiry > now) return;
  write({.kind = Kind::key_expired}, *expiry, key, found->second.value, 0);
  keys_.erase(found);
}

// Expires `key` if a command at server time `now_ms` found it expired. This uses the MONITOR
// timestamp because the time of a clock fault is known only approximately, and a wrong guess would
// attribute the key to the wrong owner.
void KeyTracker::expire_on_access(const std::string& key, std::int64_t now_ms, Instant at,
                                  const ClockTimeline& times) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  Key& held = found->second;
  if (exists(key, now_ms)) {
    held.since = at;
    return;
  }
  const auto expiry =
      times.host_time_at(WallInstant(milliseconds(held.deadline_ms + 1)), held.since);
  write({.kind = Kind::key_expired}, std::min(expiry.value_or(at), at), key, held.value, 0);
  keys_.erase(found);
}

void KeyTracker::store(const Command& command, const std::string& value, std::int64_t deadline_ms,
                       const ClockTimeline& times) {
  const std::string& key = command.arguments[1];
  // The MONITOR timestamp and the time that Redis uses for expiry can differ by a millisecond. If a
  // key is replaced in its last millisecond, assume that it had expired rather than that a valid
  // lock was overwritten.
  const auto before = keys_.find(key);
  if (before != keys_.end() && before->second.value != value && before->second.deadline_ms >= 0 &&
      before->second.deadline_ms <= command.now_ms) {
    write({.kind = Kind::key_expired}, command.at, key, before->second.value, 0);
  }
  keys_[key] = {value, deadline_ms, command.at};
  write(Event{.kind = Kind::key_set}.set_deadline(host_deadline(deadline_ms, command.at, times)),
        command.at, key, value, command.actor);
}

void KeyTracker::change_ttl(const Command& command, std::int64_t deadline_ms,
                            const ClockTimeline& times) {
  const std::string& key = command.arguments[1];
  Key& held = keys_[key];
  held.deadline_ms = deadline_ms;
  held.since = command.at;
  write(Event{.kind = Kind::key_ttl_changed}.set_deadline(
            host_deadline(deadline_ms, command.at, times)),
        command.at, key, held.value, command.actor);
}

void KeyTracker::remove(const Command& command) {
  const std::string& key = command.arguments[1];
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  write({.kind = Kind::key_deleted}, command.at, key, found->second.value, command.actor);
  keys_.erase(found);
}

void KeyTracker::execute_set(const Command& command, const ClockTimeline& times) {
  const auto& arguments = command.arguments;
  if (arguments.size() < 3) return;
  const std::string& key = arguments[1];
  std::int64_t until = -1;
  bool only_new = false;
  bool only_existing = false;
  for (std::size_t i = 3; i < arguments.size(); ++i) {
    const std::string word = upper(arguments[i]);
    only_new = only_new || word == "NX";
    only_existing = only_existing || word == "XX";
    if (word == "KEEPTTL" && exists(key, command.now_ms)) until = keys_.at(key).deadline_ms;
    if (i + 1 == arguments.size()) break;
    if (const auto at = deadline(word, arguments[i + 1], command.now_ms)) until = *at;
  }
  const bool present = exists(key, command.now_ms);
  if ((only_new && present) || (only_existing && !present)) return;
  store(command, arguments[2], until, times);
}

void KeyTracker::execute(const Command& command, const ClockTimeline& times) {
  const auto& arguments = command.arguments;
  const std::string verb = upper(arguments[0]);
  if (verb == "SET") return execute_set(command, times);
  const bool present = exists(arguments[1], command.now_ms);
  if (verb == "SETNX" && arguments.size() == 3) {
    if (!present) store(command, arguments[2], -1, times);
    return;
  }
  if (verb == "GETSET" && arguments.size() == 3) return store(command, arguments[2], -1, times);
  if ((verb == "SETEX" || verb == "PSETEX") && arguments.size() == 4) {
    const auto until = deadline(verb, arguments[2], command.now_ms);
    return store(command, arguments[3], until.value_or(-1), times);
  }
  if (!present) return;
  if (verb == "DEL" || verb == "UNLINK" || verb == "GETDEL") return remove(command);
  if (verb == "PERSIST") return change_ttl(command, -1, times);
  if (arguments.size() < 3) return;
  if (const auto until = deadline(verb, arguments[2], command.now_ms)) {
    if (*until < command.now_ms) return remove(command);
    change_ttl(command, *until, times);
  }
}

// Records the current command after its effects, in the same order as the simulator does.
void KeyTracker::close_command() {
  if (current_.key.empty()) return;
  write(Event{.kind = Kind::command_executed}.set_changed_key(current_.changed), current_.at,
        current_.key, current_.token, current_.actor);
  current_ = {};
}

void KeyTracker::open_command(const MonitorLine& line, std::size_t key_index, Instant at) {
  if (actor_ == 0) return;
  current_ = {line.arguments[key_index], {}, actor_, at, false};
  for (std::size_t i = line.arguments.size(); i > key_index + 1 && current_.token.empty(); --i) {
    if (names_.tokens.find(line.arguments[i - 1]) != 0) current_.token = line.arguments[i - 1];
  }
}

bool KeyTracker::is_lock(const std::string& key) const {
  const auto resource = names_.resources.find(key);
  return std::any_of(names_.setup.locks.begin(), names_.setup.locks.end(),
                     [&](const auto& one) { return one.resource == resource; });
}

void KeyTracker::replay(const std::vector<MonitorLine>& lines, const ClockTimeline& times) {
  for (const MonitorLine& line : lines) {
    if (!line.in_script()) {
      close_command();
      actor_ = actor_of_(line.client);
    }
    if (line.arguments.empty()) continue;
    const std::string verb = upper(line.arguments[0]);
    if (verb == "FLUSHALL" || verb == "FLUSHDB") {
      flush(times.host_before(line.server_time, line.arrived), times);
    }
    if (line.arguments.size() < 2) continue;
    const bool script = verb == "EVAL" || verb == "EVALSHA";
    const std::size_t key_index = script ? 3 : 1;
    if (line.arguments.size() <= key_index || !is_lock(line.arguments[key_index])) continue;
    const Instant at = times.host_before(line.server_time, line.arrived);
    expire_on_access(line.arguments[key_index], in_ms(line.server_time), at, times);
    if (!line.in_script()) open_command(line, key_index, at);
    if (!script) execute({line.arguments, actor_, at, in_ms(line.server_time)}, times);
  }
  close_command();
}

void KeyTracker::record_snapshot(const std::string& key, const std::string& value,
                                 std::int64_t ttl_ms, Instant at, const ClockTimeline& times,
                                 history::DropCause drop_cause) {
  expire_by(key, at, times);
  const auto before = keys_.find(key);
  if (value.empty()) {
    if (before == keys_.end()) return;
    write(Event{.kind = Kind::key_dropped}.set_drop_cause(drop_cause), at, key,
          before->second.value, 0);
    keys_.erase(before);
    return;
  }
  const std::int64_t until = ttl_ms < 0 ? -1 : in_ms(times.wall(at)) + ttl_ms;
  keys_[key] = {value, until, at};
  write(Event{.kind = Kind::key_set}.set_deadline(host_deadline(until, at, times)), at, key, value,
        0);
}

void KeyTracker::flush(Instant at, const ClockTimeline& times) {
  finish(at, times);  // Keys that had already expired do not count as flushed.
  for (const auto& [key, held] : keys_) {
    write(Event{.kind = Kind::key_dropped}.set_drop_cause(history::DropCause::flush), at, key,
          held.value, 0);
  }
  keys_.clear();
}

void KeyTracker::finish(Instant end, const ClockTimeline& times) {
  std::vector<std::string> left;
  left.reserve(keys_.size());
  for (const auto& [key, held] : keys_) left.push_back(key);
  for (const auto& key : left) expire_by(key, end, times);
}

}  // namespace holdfast::live
