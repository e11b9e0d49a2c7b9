#include "sim/runtime/kept_start.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <charconv>
#include <utility>

#include "sim/redis/scripting/sha1.h"
#include "sim/runtime/supervisor.h"

namespace holdfast::runtime {
namespace {

constexpr std::size_t kMostRoundsOfStart = 500, kMostKnownRounds = 5'000;
constexpr std::size_t kMostSnapshots = 3;  // One for each server that can be the master.
constexpr Nanos kLongestStart = 3600 * kSecond;
constexpr int kTimersPerSignOfLife = 64;

// Returns true if the command neither writes a key nor asks for a time.
bool is_timeless(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"auth",   "client", "cluster",    "command",   "config",   "echo",      "exists",
       "get",    "hello",  "hget",       "hgetall",   "hmget",    "info",      "lrange",
       "mget",   "ping",   "psubscribe", "quit",      "readonly", "role",      "scan",
       "script", "select", "sentinel",   "sismember", "smembers", "subscribe", "type"});
  return std::ranges::count(kNames, name) > 0;
}

// Returns true if the script spells out each of its calls, and all are timeless. Redisson sends
// such a script to find out whether its server belongs to a Cluster.
bool is_timeless_script(std::string_view source) {
  const std::string script = boost::to_lower_copy(std::string(source));
  constexpr std::string_view kCall = "call", kQuotes = "'\"";
  for (std::size_t at = 0; (at = script.find(kCall, at)) != script.npos;) {
    at += kCall.size();
    const bool has_name =
        script.compare(at, 1, "(") == 0 && script.find_first_of(kQuotes, at) == at + 1;
    if (!has_name) return false;
    at += 2;
    if (!is_timeless(script.substr(at, script.find_first_of(kQuotes, at) - at))) return false;
  }
  return true;
}

// Moves the server's time in a reply to INFO, which some clients send whenever they connect.
void shift_server_time(std::string& reply, Nanos by) {
  constexpr std::string_view kField = "\r\nserver_time_usec:";
  const std::size_t field = reply.find(kField);
  if (field == reply.npos) return;
  char* const number = reply.data() + field + kField.size();
  std::int64_t time = 0;
  const char* const end = std::from_chars(number, reply.data() + reply.size(), time).ptr;
  std::to_chars(number, number + (end - number), time + by / kMicrosecond);
}

}  // namespace

KeptStart::State KeptStart::begin(Setting setting, std::vector<Traffic>& traffic) {
  abandon();
  setting_ = std::move(setting);
  key_ = line_of({setting_.hosts, setting_.moved_names, setting_.request});
  if (rounds_.size() > kMostKnownRounds) rounds_.clear();
  return advance(traffic);
}

KeptStart::State KeptStart::connected(int socket, std::vector<Traffic>& traffic) {
  connections_.at(socket).is_connecting = false;
  answers_[socket].is_connected = true;
  return advance(traffic);
}

KeptStart::State KeptStart::received(int socket, std::string reply, Nanos wall,
                                     std::vector<Traffic>& traffic) {
  std::size_t& unanswered = connections_.at(socket).unanswered;
  if (unanswered == 0) return State::failed;  // A subscriber has got a message.
  --unanswered;
  shift_server_time(reply, wall_ - wall);
  answers_[socket].bytes += reply;
  return advance(traffic);
}

KeptStart::State KeptStart::closed(int socket, std::vector<Traffic>& traffic) {
  if (!std::exchange(connections_.at(socket).is_quitting, false)) return State::failed;
  answers_[socket].is_closed = true;
  return advance(traffic);
}

std::vector<Traffic> KeptStart::abandon() {
  std::vector<Traffic> closings;
  for (const auto& [socket, connection] : std::exchange(connections_, {})) {
    closings.push_back({Traffic::Kind::close, socket});
  }
  machine_.reset();
  earlier_answers_.clear();
  answers_.clear();
  return closings;
}

// Goes through the rounds for which all answers are there.
KeptStart::State KeptStart::advance(std::vector<Traffic>& traffic) {
  const auto waits = [](const auto& entry) {
    return entry.second.is_connecting || entry.second.unanswered > 0 || entry.second.is_quitting;
  };
  while (std::ranges::none_of(connections_, waits)) {
    if (earlier_answers_.size() == kMostRoundsOfStart) return State::failed;
    const Round& round = next_round();
    if (round.state == State::failed) return State::failed;
    wall_ = round.wall;
    for (const Traffic& one : round.traffic) {
      if (!follow(one)) return State::failed;
      traffic.push_back(one);
    }
    if (round.state == State::done) return State::done;
  }
  return State::waiting;
}

// Notes which answers the traffic needs. Returns false if it must not be part of a kept start.
bool KeptStart::follow(const Traffic& traffic) {
  if (traffic.kind == Traffic::Kind::connect) connections_.try_emplace(traffic.connection);
  if (traffic.kind == Traffic::Kind::close) connections_.erase(traffic.connection);
  if (traffic.kind != Traffic::Kind::write) return true;

  using Result = sim::redis::RequestParser::Result;
  Connection& connection = connections_.at(traffic.connection);
  connection.requests.append(traffic.text);
  for (Command command;; command = {}) {
    const Result result = connection.requests.next(command);
    if (result != Result::command) return result == Result::need_more;
    const std::string name = boost::to_lower_copy(std::string(command[0]));
    const bool is_script = name == "eval" && command.size() > 1;
    if (is_script ? !is_timeless_script(command[1]) : !is_timeless(name)) return false;
    // A subscription is confirmed for each channel.
    connection.unanswered += name.ends_with("subscribe") ? command.size() - 1 : 1;
    connection.is_quitting |= name == "quit";
  }
}

// Returns the round that follows answers_. After one that is done, its snapshot is the first.
const KeptStart::Round& KeptStart::next_round() {
  for (const auto& [socket, answer] : answers_) {
    key_ += line_of({socket, answer.is_connected, answer.bytes.size()}) + answer.bytes;
  }
  key_ = sim::redis::sha1_hex(key_);
  earlier_answers_.push_back(std::exchange(answers_, {}));

  const auto known = rounds_.find(key_);
  const auto kept = std::ranges::find(snapshots_, key_, [](const auto& one) { return one.first; });
  if (kept != snapshots_.end()) snapshots_.splice(snapshots_.begin(), snapshots_, kept);
  const bool has_result =
      known != rounds_.end() && (known->second.state != State::done || kept != snapshots_.end());
  if (has_result) {
    machine_.reset();
    return known->second;
  }

  // What the program prints here belongs to no run, because only one of them would have it.
  const off_t printed = lseek(STDOUT_FILENO, 0, SEEK_END);
  if (!machine_) {
    machine_.emplace(boot_, seed_);
    machine_->open_network();
    for (const std::string& host : setting_.hosts) machine_->network().add_host(host);
    machine_->network().moved_names = setting_.moved_names;
    machine_->channel().unsent += setting_.request;
    from_channel_.clear();
    has_replied_ = false;
    for (std::size_t i = 0; i + 1 < earlier_answers_.size(); ++i) execute(earlier_answers_[i]);
  }
  Round round = execute(earlier_answers_.back());
  [[maybe_unused]] const int is_no_file = ftruncate(STDOUT_FILENO, printed);

  if (round.state == State::done) {
    std::optional<Snapshot> snapshot = machine_->freeze_with_connections();
    machine_.reset();
    if (!snapshot) round.state = State::failed;
    if (snapshot) snapshots_.emplace_front(key_, std::move(*snapshot));
    if (snapshots_.size() > kMostSnapshots) {
      snapshots_.back().second.discard();
      snapshots_.pop_back();
    }
  }
  return rounds_[key_] = std::move(round);
}

// Passes the answers to the program, and lets time pass until it needs the network or has started.
KeptStart::Round KeptStart::execute(const Answers& answers) {
  Network& network = machine_->network();
  for (const auto& [socket, answer] : answers) {
    if (answer.is_connected) network.establish(socket);
    network.deliver(socket, answer.bytes);
    if (answer.is_closed) network.sever(socket, /*error=*/0);
  }

  ClockPage clocks = machine_->clocks();
  const Nanos limit = clocks.monotonic + kLongestStart;
  for (int timers = 1;; ++timers) {
    Round round{machine_->settle(clocks, from_channel_), State::waiting, clocks.wall};
    if (machine_->exit_status() || network.listens()) return {{}, State::failed};
    if (!round.traffic.empty()) return round;
    if (has_replied()) return {{}, State::done};

    const Nanos next = machine_->next_timer();
    if (next > limit) return {{}, State::failed};
    clocks = {next, clocks.wall + (next - clocks.monotonic)};
    if (timers % kTimersPerSignOfLife == 0) checked(write(kChannel, "\n", 1), "write");
  }
}

bool KeptStart::has_replied() {
  while (const auto line = take_line(from_channel_)) {
    const Json message = Json::parse(*line, nullptr, /*allow_exceptions=*/false);
    has_replied_ |= message.is_object() && message.value("type", Json()) == setting_.reply;
  }
  return has_replied_;
}

}  // namespace holdfast::runtime
