#include "tests/lockcore/soak/resource.h"

#include <charconv>

#include "sim/os/environment_failure.h"

namespace holdfast::soak {
namespace {

constexpr Duration kReplyTimeout = std::chrono::seconds(10);

constexpr const char* kWriteCounter =
    "redis.call('SET', 'counter', ARGV[1]) "
    "return redis.call('RPUSH', 'counter:log', ARGV[1] .. ' ' .. ARGV[2])";
// Accepts an equal token, because each grant writes twice. The checker detects duplicate tokens.
constexpr const char* kWriteFenced =
    "if tonumber(ARGV[1]) < tonumber(redis.call('GET', 'fence') or '0') then return 0 end "
    "redis.call('SET', 'fence', ARGV[1]) "
    "return redis.call('RPUSH', 'fenced:log', ARGV[2])";
constexpr const char* kIncrementTwins =
    "redis.call('SET', 'unfenced', ARGV[3]) redis.call('INCR', 'unfenced:writes') "
    "if tonumber(ARGV[1]) < tonumber(redis.call('GET', 'fence') or '0') then return 0 end "
    "redis.call('SET', 'fenced', ARGV[2]) return redis.call('INCR', 'fenced:writes')";

std::int64_t number(const std::string& text) {
  std::int64_t value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

}  // namespace

Reply Resource::call(const Command& command) {
  auto reply = server_.try_call(command, kReplyTimeout);
  if (!reply || reply->is_error()) {
    throw os::EnvironmentFailure("cannot access the guarded resource: " +
                                 (reply ? reply->text : server_.last_error()));
  }
  return *std::move(reply);
}

std::int64_t Resource::read_counter() { return number(call({"GET", "counter"}).text); }

void Resource::write_counter(std::int64_t value, const std::string& grant) {
  call({"EVAL", kWriteCounter, "0", std::to_string(value), grant});
}

bool Resource::write_fenced(std::int64_t token, const std::string& grant) {
  return call({"EVAL", kWriteFenced, "0", std::to_string(token), grant}).integer > 0;
}

Twins Resource::read_twins() {
  const Reply values = call({"MGET", "fenced", "unfenced"});
  return {number(values.elements.at(0).text), number(values.elements.at(1).text)};
}

void Resource::increment_twins(std::int64_t token, Twins seen) {
  Command command = {"EVAL", kIncrementTwins, "0"};
  call(command.add(token).add(seen.fenced + 1).add(seen.unfenced + 1));
}

Twins Resource::lost_increments() {
  const Twins values = read_twins();
  return {number(call({"GET", "fenced:writes"}).text) - values.fenced,
          number(call({"GET", "unfenced:writes"}).text) - values.unfenced};
}

std::vector<std::string> Resource::log(const std::string& key) {
  constexpr std::size_t kAtATime = 10'000;
  std::vector<std::string> all;
  for (;;) {
    const Reply part = call(
        {"LRANGE", key, std::to_string(all.size()), std::to_string(all.size() + kAtATime - 1)});
    for (const Reply& element : part.elements) all.push_back(element.text);
    if (part.elements.size() < kAtATime) return all;
  }
}

std::vector<CounterWrite> Resource::counter_writes() {
  std::vector<CounterWrite> writes;
  for (const std::string& entry : log("counter:log")) {
    const auto space = entry.find(' ');
    writes.push_back({number(entry), entry.substr(space + 1)});
  }
  return writes;
}

std::vector<std::string> Resource::fenced_writes() { return log("fenced:log"); }

std::int64_t Resource::writes_so_far() { return call({"LLEN", "fenced:log"}).integer; }

}  // namespace holdfast::soak
