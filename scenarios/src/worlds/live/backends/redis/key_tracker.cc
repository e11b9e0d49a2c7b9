#include "scenarios/src/worlds/live/backends/redis/key_tracker.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "scenarios/src/model/text/duration.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::live {

using history::Event;
using history::Kind;
using sim::Mirror;

namespace {

// Returns {database, command, key, arguments...} rows that recreate the keys and their TTLs.
constexpr std::string_view kSnapshotScript = R"(
local out = {}
for db = 0, 15 do
  if redis.pcall('SELECT', db).err then break end
  for _, key in ipairs(redis.call('KEYS', '*')) do
    local function add(command, ...) out[#out + 1] = {db, command, key, ...} end
    local kind, ttl = redis.call('TYPE', key).ok, redis.call('PTTL', key)
    if kind == 'string' then add('SET', redis.call('GET', key)) end
    if kind == 'hash' then add('HSET', unpack(redis.call('HGETALL', key))) end
    if kind == 'set' then add('SADD', unpack(redis.call('SMEMBERS', key))) end
    if kind == 'list' then add('RPUSH', unpack(redis.call('LRANGE', key, 0, -1))) end
    for _, member in ipairs(kind == 'zset' and redis.call('ZRANGE', key, 0, -1) or {}) do
      add('ZADD', redis.call('ZSCORE', key, member), member)
    end
    if ttl >= 0 then add('PEXPIRE', string.format('%d', ttl)) end
  end
end
return out)";

Command command_of(const MonitorLine& line) {
  Command command;
  for (const std::string& argument : line.arguments) command.add(argument);
  return command;
}

// Returns when a key expires: strictly after its deadline, as in Redis's keyIsExpired(). A missing
// or huge TTL gives a time in the next century, which does not overflow.
WallInstant expiry_of(const Mirror::Content& key) {
  constexpr std::int64_t kNeverMs = 4'500'000'000'000;
  const std::int64_t deadline =
      key.deadline_ms < 0 ? kNeverMs : std::min(key.deadline_ms, kNeverMs);
  return WallInstant(std::chrono::milliseconds(deadline + 1));
}

}  // namespace

KeySnapshot take_snapshot(RedisProcess& server, history::DropCause drop_cause) {
  server.call({"READONLY"});  // Allows reads on a cluster replica. Other servers reject it.
  return {server.call({"EVAL", kSnapshotScript, "0"}), os::host_now(), drop_cause};
}

// Adds `event` to the history with the key's id and value. Ignores a key that is not a lock key.
void KeyTracker::write(Event event, Instant at, const Name& name) {
  event.node = source_.node;
  event.resource = ids_.key_id(name.first, name.second);
  if (event.resource == 0) return;
  event.token = ids_.content_id(keys_.at(name).content.members);
  if (event.actor != 0) event.set_sent((at_ - sent_).count(), port_).command = number_;
  history_.add(at, event);
}

// Records that a key expired at its deadline, or at the current command if that is earlier.
void KeyTracker::expire(const Name& name) {
  const auto key = keys_.find(name);
  if (key == keys_.end()) return;
  const auto at = source_.times.host_time_at(expiry_of(key->second.content), key->second.since);
  write({.kind = Kind::key_expired}, std::min(at.value_or(at_), at_), name);
  keys_.erase(key);
}

// Expires the key `name`, if there is one and a command at server time `now` finds it expired. Uses
// the command's timestamp, because its host time may be only a lower bound.
void KeyTracker::expire_on_access(const Name& name, WallInstant now) {
  const auto key = keys_.find(name);
  if (key == keys_.end()) return;

  // Within Redis's 1 ms resolution, only a notification shows whether the key was still there.
  const Duration left = expiry_of(key->second.content) - now;
  if (!source_.notifies && std::chrono::abs(left) <= std::chrono::milliseconds(1)) {
    evidence_.add_key_gap(
        "a command ran just as its key expired; set the server's notify-keyspace-events to KA");
  }

  if (left > Duration::zero()) {
    key->second.since = at_;
    return;
  }

  expire(name);
  if (!source_.notifies) mirror_.apply(name.first, {"DEL", name.second}, now);
}

void KeyTracker::expire_until(Instant end) {
  at_ = end;
  for (const auto& [name, key] : std::map(keys_)) {
    if (key.content.deadline_ms < 0) continue;
    const auto at = source_.times.host_time_at(expiry_of(key.content), key.since);
    if (at && *at <= end) expire(name);
  }
}

// Copies a key's new state from the mirror, and records that it was deleted, set or given a new
// TTL.
void KeyTracker::record_change(const Name& name, Mirror::Change change) {
  const auto content = mirror_.find(name.first, name.second);
  const bool existed = keys_.contains(name);
  if (!content) {
    if (existed) write({.kind = Kind::key_deleted, .actor = actor_}, at_, name);
    keys_.erase(name);
    return;
  }

  keys_[name] = {*content, at_};
  history::Nanos deadline = history::kNoTtl;
  if (content->deadline_ms >= 0) {
    const auto when = source_.times.at_present_rate(expiry_of(*content), at_);
    // -2 means unknown: the server's clock is frozen.
    deadline = when ? history_.since_start(std::max(*when, at_)) : -2;
  }

  const Kind kind =
      existed && change == Mirror::Change::ttl ? Kind::key_ttl_changed : Kind::key_set;
  write(Event{.kind = kind, .actor = actor_}.set_deadline(deadline), at_, name);
}

// Records the keys that the mirror no longer has as dropped, except those that had already expired.
void KeyTracker::record_drops(history::DropCause cause) {
  expire_until(at_);
  for (const auto& [name, key] : std::map(keys_)) {
    if (mirror_.find(name.first, name.second)) continue;
    write(Event{.kind = Kind::key_dropped}.set_drop_cause(cause), at_, name);
    keys_.erase(name);
  }
}

// Applies one command to the mirror and records how it changed the lock keys. Records a gap in the
// evidence if the server's notifications disagree. A script checks expiry against the time at which
// it `started`.
void KeyTracker::apply(const MonitorLine& line, WallInstant started) {
  // Remove the keys that the server expired or evicted, and collect the other notifications.
  std::map<Name, std::string> notified;  // The last event of each key that the command changed.
  for (const auto& [database, key, event] : line.notifications) {
    if (event == "expired" || event == "evicted") {
      mirror_.apply(database, {"DEL", key}, started);
      event == "expired" ? expire({database, key}) : record_drops(history::DropCause::evict);
    } else if (event != "keymiss" && ids_.key_id(database, key) != 0) {
      notified[{database, key}] = event;
    }
  }

  // Any argument may name a key.
  for (const std::string& word : line.arguments) expire_on_access({line.database, word}, started);

  std::map<Name, std::string> changed;
  for (const auto& [key, change] :
       mirror_.apply(line.database, command_of(line), line.server_time)) {
    const Name name{line.database, key};
    const history::ResourceId id = ids_.key_id(line.database, key);
    if (id == 0) continue;
    accessed_[id] = accessed_[id] || change != Mirror::Change::none;
    if (change == Mirror::Change::none) continue;
    changed[name] = notified.contains(name) ? notified[name] : "";
    // Unlike the mirror, a master deletes a key whose new deadline is in the past.
    if (changed[name] == "del") mirror_.apply(line.database, {"DEL", key}, started);
    record_change(name, change);
  }

  if (sim::redis::equals_lowercase(line.arguments[0].substr(0, 5), "flush")) {
    record_drops(history::DropCause::flush);
  }

  // Compare the mirror's changes with the server's. The mirror cannot decode every RESTORE.
  if (!source_.notifies || changed == notified) return;
  if (!notified.empty() && notified.begin()->second == "restore") needs_snapshot_ = true;
  // A replica may apply commands between a resync and the snapshot, so compare only clients'
  // writes.
  if (actor_ != 0) {
    evidence_.add_key_gap(
        "the effect of " + line.arguments[0] +
        " on the server is unknown; if its key is not the lock, set the protocol's \"stored_at\"");
  }
}

bool KeyTracker::has_changed_a_key() const {
  return std::ranges::any_of(accessed_, [](const auto& key) { return key.second; });
}

// Finds the client and the connection of a command. Returns the requests of which it can be one,
// oldest first: the equal ones that the proxy had forwarded since that of the previous command.
KeyTracker::Requests KeyTracker::identify_sender(const MonitorLine& line) {
  // The address is "127.0.0.1:5000".
  const std::string port = line.client.substr(line.client.rfind(':') + 1);
  port_ = model::parse_number<std::uint16_t>(port).value_or(0);
  const auto connection = source_.connections.lower_bound({port_, line.arrived});
  const bool found = connection != source_.connections.end() && connection->first.first == port_;
  actor_ = found ? connection->second.client : 0;
  if (actor_ == 0) return {};

  // A request that never matches, such as an encrypted one, must not make the search quadratic.
  constexpr std::ptrdiff_t kMaxQueued = 1000;
  std::string bytes = fmt::format("*{}\r\n", line.arguments.size());
  for (const std::string& word : line.arguments) {
    bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  }
  const auto& requests = connection->second.requests;
  const auto later =
      std::ranges::upper_bound(requests, line.arrived, {}, &ForwardedRequest::forwarded);
  const std::ptrdiff_t end = later - requests.begin();
  std::ptrdiff_t& next = next_requests_[connection->first];

  // MONITOR omits a request that the server rejects, so only the first equal one is surely used up.
  Requests equal;
  for (std::ptrdiff_t i = std::max(next, end - kMaxQueued); i < end; ++i) {
    const ForwardedRequest& request = requests.begin()[i];
    if (request.bytes != bytes) continue;
    if (equal.empty()) next = i + 1;
    equal.push_back(&request);
  }
  return equal;
}

// Finds when the command was sent and when it ran. Returns false if neither its timestamp nor its
// request tells, so that `at_` may be on the wrong side of a client's event.
//
// The time at which a MONITOR line arrives is only an upper bound: on a busy host, the client can
// have its reply by then. So a command gets the earliest time that fits its request.
bool KeyTracker::find_times(const MonitorLine& line, const Requests& requests) {
  const auto by_clock = source_.times.host_times(line.server_time, {Instant(), line.arrived});
  at_ = by_clock ? by_clock->latest : line.arrived;
  bool is_timed = by_clock && by_clock->earliest == at_;

  if (!requests.empty() && requests.front()->forwarded <= at_) {
    const TimeRange possible{requests.front()->forwarded, at_};
    const TimeRange ran = source_.times.host_times(line.server_time, possible).value_or(possible);
    at_ = ran.earliest;
    is_timed = requests.size() == 1 || ran.earliest == ran.latest;
  }
  sent_ = requests.empty() ? at_ : std::min(requests.back()->sent, at_);
  return is_timed;
}

// Records the current command for explanations. Any further lines are the calls of its script.
void KeyTracker::record_command(std::span<const MonitorLine> lines) {
  const Command command = command_of(lines.front());
  history::Message message{.sent = history_.since_start(sent_),
                           .client = actor_,
                           .node = source_.node,
                           .text = sim::message_text(command),
                           .ran = history_.since_start(at_),
                           .writes = has_changed_a_key(),
                           .script = scripts_.source_of(command),
                           .number = number_};
  for (const MonitorLine& call : lines.subspan(1)) {
    sim::add_call(message, sim::message_text(command_of(call)));
  }
  history_.add(std::move(message));
}

void KeyTracker::replay(const std::vector<MonitorLine>& lines,
                        std::optional<KeySnapshot> snapshot) {
  for (auto next = lines.begin(); next != lines.end();) {
    // Apply the next command, and the commands that it called if it is a script.
    const MonitorLine& command = *next;
    ++number_;
    const bool is_timed = find_times(command, identify_sender(command));
    const bool follows_untimed = at_ < last_change_.at && !last_change_.is_timed;
    at_ = std::max(at_, last_change_.at);  // MONITOR's order is certain.
    accessed_.clear();
    do {
      apply(*next++, command.server_time);
    } while (next != lines.end() && next->in_script());

    if (has_changed_a_key()) {
      last_change_ = {at_, is_timed && !follows_untimed};
      if (actor_ != 0 && !last_change_.is_timed) {
        evidence_.add_key_gap("the server's clock does not tell when a client's command ran");
      }
    }

    // The snapshot takes effect where its own script appears among the commands.
    if (snapshot && command.arguments.size() > 1 && command.arguments[1] == kSnapshotScript) {
      load(*snapshot);
      snapshot.reset();
    }

    // Record each lock key that a scenario client's command accessed.
    if (actor_ == 0) continue;
    record_command({&command, std::to_address(next)});
    for (const auto& [id, changed] : accessed_) {
      Event event{
          .kind = Kind::command_executed, .actor = actor_, .node = source_.node, .resource = id};
      event.token = ids_.command_id(command_of(command));
      event.command = number_;
      history_.add(at_, event.set_changed_key(changed).set_sent((at_ - sent_).count(), port_));
    }
  }

  if (snapshot) {  // The server closed the connection first.
    at_ = snapshot->at;
    load(*snapshot);
  }
  if (needs_snapshot_) evidence_.add_key_gap("the value of a restored key is unknown");
}

// Replaces the mirror's data with the snapshot. Records the keys that have disappeared as dropped,
// and the snapshot's keys as set.
void KeyTracker::load(const KeySnapshot& snapshot) {
  if (snapshot.commands.is_error()) {
    return evidence_.add_key_gap("cannot read a server's keys: " + snapshot.commands.text);
  }

  actor_ = 0;
  needs_snapshot_ = false;
  const WallInstant now = source_.times.wall(snapshot.at);
  mirror_.apply(0, {"FLUSHALL"}, now);
  std::set<Name> loaded;
  for (const Reply& row : snapshot.commands.elements) {
    const auto database = static_cast<int>(row.elements[0].integer);
    Command command;
    for (std::size_t i = 1; i < row.elements.size(); ++i) command.add(row.elements[i].text);
    mirror_.apply(database, command, now);
    loaded.emplace(database, command[1]);
  }

  record_drops(snapshot.drop_cause);
  for (const Name& name : loaded) record_change(name, Mirror::Change::value);
}

}  // namespace holdfast::live
