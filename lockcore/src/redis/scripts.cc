#include "lockcore/src/redis/scripts.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace holdfast {

const Script kAcquireScript = {R"lua(local held = redis.call('GET', KEYS[1])
if held then
  local id = ARGV[2]
  if string.sub(held, 1, #id) ~= id then return 0 end
  if tonumber(string.sub(held, #id + 1)) >= tonumber(string.sub(ARGV[1], #id + 1)) then return 0 end
end
local fence = 1
if KEYS[2] then fence = redis.call('INCR', KEYS[2]) end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[3])
return fence
)lua",
                               "ae81d885aa82b57e2bb2cb60b84c762498da9829"};

const Script kExtendScript = {R"lua(local held = redis.call('GET', KEYS[1])
if held == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
if held then return -1 end
return 0
)lua",
                              "ded970c88c4ce2b70df804d04613bbe82b31e0d4"};

const Script kReleaseScript = {R"lua(local held = redis.call('GET', KEYS[1])
if held == ARGV[1] then return redis.call('DEL', KEYS[1]) end
if held then return -1 end
return 0
)lua",
                               "362ef267c1435f9f9e03ab1b78d088b2c34ee861"};

const Script kPublishingReleaseScript = {R"lua(local held = redis.call('GET', KEYS[1])
if held ~= ARGV[1] then return held and -1 or 0 end
redis.call('DEL', KEYS[1])
redis.pcall('PUBLISH', ARGV[2], '')
return 1 + (tonumber(redis.pcall('PUBSUB', 'NUMSUB', ARGV[2])[2]) or 0)
)lua",
                                         "ed6fe864807d415922a142fa09f064dba516e747"};

const Script kRaiseFenceScript = {R"lua(local held = redis.call('GET', KEYS[1])
if held ~= ARGV[1] then return held and -1 or 0 end
local fence = tonumber(redis.call('GET', KEYS[2]) or 0)
local number = tonumber(ARGV[2])
if fence >= number then return fence end
redis.call('SET', KEYS[2], ARGV[2])
return number
)lua",
                                  "959b9cd0f47b273c0e1ca597e571a9039b56f932"};

const Script kAcquireAllScript = {R"lua(local count = (#ARGV - 1) / 2
for i = 1, count do
  local held = redis.call('GET', KEYS[i])
  if held then
    local id = ARGV[2 * i + 1]
    if string.sub(held, 1, #id) ~= id then return i end
    local attempt = tonumber(string.sub(ARGV[2 * i], #id + 1))
    if tonumber(string.sub(held, #id + 1)) >= attempt then return i end
  end
end
local fences = {}
for i = 1, count do
  fences[i] = 1
  if KEYS[count + i] then fences[i] = redis.call('INCR', KEYS[count + i]) end
  redis.call('SET', KEYS[i], ARGV[2 * i], 'PX', ARGV[1])
end
return fences
)lua",
                                  "6981b5c055c4b5ee632f102c21728df66ac5411a"};

namespace {

std::string derived_name(std::string_view key, std::string_view suffix) {
  const std::size_t open = key.find('{');
  const std::size_t close = open == key.npos ? key.npos : key.find('}', open);
  const bool tagged = close != key.npos && close > open + 1;
  std::string name;
  name.reserve(key.size() + 2 + suffix.size());
  if (tagged) return name.append(key).append(suffix);
  return name.append("{").append(key).append("}").append(suffix);
}

}  // namespace

std::string fence_key(std::string_view key) { return derived_name(key, ":fence"); }
std::string release_channel(std::string_view key) { return derived_name(key, ":released"); }

namespace {

Command build(std::string_view verb, std::string_view script, const ScriptCall& call) {
  constexpr std::array<std::string_view, 3> kCounts = {"0", "1", "2"};
  std::size_t bytes = verb.size() + script.size() + 1;
  std::size_t keys = 0;
  for (auto key : call.keys) {
    bytes += key.size();
    if (!key.empty()) ++keys;
  }
  for (auto argument : call.arguments) bytes += argument.size();

  Command command;
  command.reserve(bytes);
  command.add(verb).add(script).add(kCounts[keys]);
  for (auto key : call.keys) {
    if (!key.empty()) command.add(key);
  }
  for (auto argument : call.arguments) {
    if (!argument.empty()) command.add(argument);
  }
  return command;
}

// Returns true if the server sent any reply, including an error.
bool replied(const CallResult& result) {
  return result.answered() || is_redis_error(result.reply.text);
}

bool was_never_sent(const CallResult& result) {
  return result.status == ExecutionStatus::not_executed && !replied(result);
}

}  // namespace

bool is_noscript(const CallResult& result) {
  return result.status == ExecutionStatus::not_executed &&
         result.reply.text.starts_with("NOSCRIPT");
}

Command as_evalsha(const ScriptCall& call) { return build("EVALSHA", call.script->sha1, call); }
Command as_eval(const ScriptCall& call) { return build("EVAL", call.script->source, call); }

Task<WriteResult> write(RedisClient& client, Command command, Replication replication,
                        Instant deadline, LateReply late, DuringDiscovery during_discovery) {
  WriteResult written;
  if (replication.replicas == 0) {
    written.result =
        co_await Call(client, std::move(command), deadline, std::move(late), during_discovery);
    written.complete = replied(written.result);
    if (suggests_failover(written.result)) client.rediscover_master();
    co_return written;
  }
  std::vector<Command> commands;
  commands.reserve(2);
  commands.push_back(std::move(command));
  commands.emplace_back().add("WAIT").add(replication.replicas).add(replication.timeout_ms);
  auto results =
      co_await Pipeline(client, std::move(commands), deadline, std::move(late), during_discovery);
  written.result = std::move(results[0]);
  written.complete = replied(results[1]);
  const Reply& acknowledged = results[1].reply;
  if (results[1].answered() && acknowledged.type == Reply::Type::integer) {
    written.acknowledged =
        static_cast<int>(std::clamp<std::int64_t>(acknowledged.integer, 0, 1'000'000));
  }
  const bool under_replicated =
      written.acknowledged < replication.replicas && !was_never_sent(written.result);
  if (under_replicated || suggests_failover(written.result)) client.rediscover_master();
  co_return written;
}

Task<WriteResult> eval(RedisClient& client, ScriptCall call, Replication replication,
                       Instant deadline, LateReply late, const ResendGuard& guard,
                       DuringDiscovery during_discovery) {
  Command by_sha = as_evalsha(call);
  LateReply retry_late_reply = late;
  WriteResult written = co_await write(client, std::move(by_sha), replication, deadline,
                                       std::move(late), during_discovery);
  if (is_noscript(written.result) && guard.may_send()) {
    Command by_source = as_eval(call);
    written = co_await write(client, std::move(by_source), replication, deadline,
                             std::move(retry_late_reply), during_discovery);
  }
  co_return written;
}

}  // namespace holdfast
