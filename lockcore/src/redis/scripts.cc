#include "lockcore/src/redis/scripts.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "lockcore/src/redis/cluster_connection.h"
#include "lockcore/src/redis/server_connection.h"

namespace holdfast {

// Lua that reads KEYS[index] into `held`. A key of another type, such as Redisson's hash, reads as
// '', which is nobody's token. After any other error, the second GET fails the script as usual.
// clang-format off
#define HOLDFAST_READ_LOCK(index) \
  "local held = redis.pcall('GET', KEYS[" index "])\n" \
  "if held and held.err then\n" \
  "  held = held.err:find('^WRONGTYPE') and '' or redis.call('GET', KEYS[" index "])\n" \
  "end"

// Lua that defines store_token(), which sets a fencing counter to `token`, or to the server's time
// if that is higher and `follows` is set. It returns the new value. With the clock, the counter
// expires a day after the time that it stands for, which is more than a wrong time zone explains.
// Lua's numbers are exact only below 2^53.
#define HOLDFAST_STORE_TOKEN \
  "local function store_token(counter, token, uses_clock, follows)\n" \
  "  local time = uses_clock and redis.call('TIME')\n" \
  "  local now = time and time[1] * 1000000 + time[2]\n" \
  "  if now and follows then token = math.max(token, now) end\n" \
  "  local text = string.format('%.0f', token)\n" \
  "  if token >= 2^53 then\n" \
  "    error('the fencing counter is too large for exact tokens: ' .. counter .. ' is near ' ..\n" \
  "      text .. '; lower it, and the token that the resource stores, below 2^53')\n" \
  "  end\n" \
  "  if now then\n" \
  "    local ttl = 86400000 + math.max(token - now, 0) / 1000\n" \
  "    redis.call('SET', counter, text, 'PX', string.format('%.0f', ttl))\n" \
  "  else\n" \
  "    redis.call('SET', counter, text)\n" \
  "  end\n" \
  "  return token\n" \
  "end\n"

// Lua that defines next_token(), which raises a fencing counter by one, or to the server's time.
#define HOLDFAST_NEXT_TOKEN HOLDFAST_STORE_TOKEN \
  "local function next_token(counter, uses_clock)\n" \
  "  return store_token(counter, redis.call('INCR', counter), uses_clock, true)\n" \
  "end\n"

// Lua that wakes the first live waiter in the queue, and returns like kPublishingReleaseScript.
// A waiter that has died or given up has left its channel. PUBLISH cannot tell, because it also
// counts the subscribers of patterns.
#define HOLDFAST_WAKE_NEXT \
  "while true do\n" \
  "  local waiter = redis.pcall('LPOP', KEYS[2])\n" \
  "  if type(waiter) ~= 'string' then return 1 end\n" \
  "  if redis.pcall('PUBSUB', 'NUMSUB', waiter)[2] ~= 0 then\n" \
  "    return type(redis.pcall('PUBLISH', waiter, '')) == 'number' and 2 or 3\n" \
  "  end\n" \
  "end"
// clang-format on

const Script kAcquireScript = {HOLDFAST_NEXT_TOKEN HOLDFAST_READ_LOCK("1") R"lua(
if held then
  local id = ARGV[2]
  if string.sub(held, 1, #id) ~= id then return 0 end
  if tonumber(string.sub(held, #id + 1)) >= tonumber(string.sub(ARGV[1], #id + 1)) then return 0 end
end
local fence = 1
if KEYS[2] then fence = next_token(KEYS[2], ARGV[4]) end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[3])
return fence
)lua",
                               "4e390a4997b578976eda252798275815266c94f5"};

const Script kExtendScript = {HOLDFAST_READ_LOCK("1") R"lua(
if held == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
if held then return -1 end
return 0
)lua",
                              "a2ee1ef38d8a62c4a20bcac4dec4491437da6917"};

// The first 32 characters of a token identify the acquisition. If the key has the token of an
// earlier attempt of the same acquisition, it does not belong to another owner, so the script
// reports it as absent. The cleanup of that attempt deletes it.
const Script kReleaseScript = {HOLDFAST_READ_LOCK("1") R"lua(
if held == ARGV[1] then return redis.call('DEL', KEYS[1]) end
if held and held:sub(1, 32) ~= ARGV[1]:sub(1, 32) then return -1 end
return 0
)lua",
                               "08504765e4062b4b1a2c274f466b901bdd0db49e"};

const Script kPublishingReleaseScript = {HOLDFAST_READ_LOCK("1") R"lua(
if held ~= ARGV[1] then return held and held:sub(1, 32) ~= ARGV[1]:sub(1, 32) and -1 or 0 end
redis.call('DEL', KEYS[1])
)lua" HOLDFAST_WAKE_NEXT,
                                         "48f85c04fc7352bf79c82499b73b9b0d90d17fae"};

const Script kDequeueScript = {
    R"lua(if redis.pcall('LREM', KEYS[2], 1, ARGV[1]) == 1 then return 0 end
if redis.call('PTTL', KEYS[1]) ~= -2 then return 0 end
)lua" HOLDFAST_WAKE_NEXT,
    "9cd0ef2c1e4f2f1360fc0705a258d413b587fd40"};

// The queue expires an hour after it was created, so that nothing stays for ever if all its waiters
// die. Those that are alive then join a new one at their next attempt.
const Script kEnqueueScript = {R"lua(local ttl, queue = redis.call('PTTL', KEYS[1]), KEYS[2]
local ahead = redis.pcall('LPOS', queue, ARGV[1])
local was_missing = ahead and 0 or 1
if type(ahead) == 'number' and ARGV[2] == 'back' then
  ahead = type(redis.pcall('LREM', queue, 1, ARGV[1])) ~= 'number' and ahead
end
if not ahead then
  ahead = redis.pcall(ARGV[2] == 'front' and 'LPUSH' or 'RPUSH', queue, ARGV[1])
  if ahead == 1 then redis.call('PEXPIRE', queue, 3600000) end
  if type(ahead) == 'number' then ahead = ARGV[2] == 'front' and 0 or ahead - 1 end
end
if type(ahead) == 'table' then return {ttl, 0, ahead.err} end
return {ttl, ahead, was_missing}
)lua",
                               "cb13c5bcc27733019c9dff025fc090946abd0c70"};

// Job queues deliver a job again within minutes. Each further hour would cost one key per job.
#define HOLDFAST_RECEIPT_TTL_MS "3600000"

const Script kTakeOverScript = {HOLDFAST_READ_LOCK("1") R"lua(
local receipt = redis.call('GET', KEYS[2])
if receipt == 'used' then return -1 end
if held and held ~= ARGV[1] and held:sub(1, 32) == receipt then return -2 end
local function attempt(token) return tonumber(token:sub(34)) or 0 end
local is_same_call = held and held:sub(1, 33) == ARGV[2]:sub(1, 33)
local is_senders = is_same_call and attempt(held) >= attempt(ARGV[2])
if not is_senders and held ~= ARGV[1] then return 0 end
local excess = KEYS[3] and (tonumber(redis.call('GET', KEYS[3])) or 0) - ARGV[4] or 0
if excess < 0 or (excess > 0 and ARGV[5]) then return 0 end
redis.call('SET', KEYS[2], ARGV[1]:sub(1, 32), 'PX', )lua" HOLDFAST_RECEIPT_TTL_MS R"lua()
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[3])
return excess == 0 and 1 or 2
)lua",
                                "2820b93b59b597945c5c13a862dc1fdb99818e60"};

const Script kMarkTicketUsedScript = {HOLDFAST_READ_LOCK("1") R"lua(
if not held or held:sub(1, 33) ~= ARGV[1]:sub(1, 33) then return 0 end
redis.call('SET', KEYS[2], 'used', 'PX', )lua" HOLDFAST_RECEIPT_TTL_MS R"lua()
return 1
)lua",
                                      "d67ca01751f8f252423d0d7ab6a7dc10d821cdc3"};

const Script kRaiseFenceScript = {HOLDFAST_STORE_TOKEN HOLDFAST_READ_LOCK("1") R"lua(
if held ~= ARGV[1] then return held and -1 or 0 end
local fence = tonumber(redis.call('GET', KEYS[2]) or 0)
local number = tonumber(ARGV[2])
if fence >= number then return fence end
return store_token(KEYS[2], number, ARGV[3])
)lua",
                                  "a2217092d951a9e81e92e48013871aa4e2bfc0dc"};

const Script kAcquireAllScript = {HOLDFAST_NEXT_TOKEN
                                  R"lua(local count = math.floor((#ARGV - 1) / 2)
for i = 1, count do
)lua" HOLDFAST_READ_LOCK("i") R"lua(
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
  if KEYS[count + i] then fences[i] = next_token(KEYS[count + i], ARGV[2 * count + 2]) end
  redis.call('SET', KEYS[i], ARGV[2 * i], 'PX', ARGV[1])
end
return fences
)lua",
                                  "5d48532303c6da2481a989b264af60cfd21b52df"};

const Script kHolderScript = {HOLDFAST_READ_LOCK("1") R"lua(
return held and {held, redis.call('PTTL', KEYS[1])} or {}
)lua",
                              "26a1718e232f8e07f39d9976bf562b9c0a7f0a1b"};

#undef HOLDFAST_READ_LOCK
#undef HOLDFAST_STORE_TOKEN
#undef HOLDFAST_NEXT_TOKEN
#undef HOLDFAST_RECEIPT_TTL_MS
#undef HOLDFAST_WAKE_NEXT

std::string fence_key(std::string_view key) { return name_in_same_slot(key, ":fence"); }
std::string queue_key(std::string_view key) { return name_in_same_slot(key, ":waiters"); }
std::string receipt_key(std::string_view key, std::string_view sender_id) {
  return name_in_same_slot(key, std::string(":ticket:").append(sender_id));
}

namespace {

Command build(std::string_view verb, std::string_view script, const ScriptCall& call) {
  constexpr std::array<std::string_view, 4> kCounts = {"0", "1", "2", "3"};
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
  if (result.status != ExecutionStatus::not_executed) return false;
  const std::string& text = result.reply.text;
  if (text.starts_with("NOSCRIPT")) return true;
  // An ACL or rename-command may disable only EVALSHA. The wording depends on the Redis version.
  return is_access_denied(text) &&
         (text.find("'evalsha'") != text.npos || text.find("EVALSHA") != text.npos);
}

bool are_keys_refused(const CallResult& result) {
  const std::string& text = result.reply.text;
  return result.status == ExecutionStatus::not_executed &&
         (text.starts_with("TRYAGAIN ") || text.starts_with("CROSSSLOT ") ||
          text.starts_with("NOPERM"));
}

Command as_evalsha(const ScriptCall& call) { return build("EVALSHA", call.script->sha1, call); }
Command as_eval(const ScriptCall& call) { return build("EVAL", call.script->source, call); }

namespace {

// Returns the pipeline for a write that needs ASKING before it or WAIT after it.
std::vector<Command> write_pipeline(Command command, bool asking, Replication replication) {
  std::vector<Command> commands;
  commands.reserve(4);
  if (asking) commands.emplace_back().add("ASKING");
  commands.push_back(std::move(command));
  if (replication.preferred > 0) {
    commands.emplace_back().add("WAIT").add(replication.preferred).add(replication.preferred_ms);
    replication.timeout_ms =
        std::max<std::int64_t>(replication.timeout_ms - replication.preferred_ms, 1);
  }
  if (replication.replicas > 0) {
    commands.emplace_back().add("WAIT").add(replication.replicas).add(replication.timeout_ms);
  }
  return commands;
}

// Returns true if a command is denied by an ACL, renamed, or unsupported by a proxy such as Envoy.
bool is_unavailable_command(const CallResult& result) {
  const std::string& text = result.reply.text;
  return result.reply.is_error() && (is_access_denied(text) || text.starts_with("unsupported "));
}

bool doubts_master(const WriteResult& written, Replication replication) {
  const bool under_replicated =
      written.acknowledged < replication.replicas && !was_never_sent(written.result);
  return under_replicated || suggests_failover(written.result);
}

Task<WriteResult> write_to_server(RedisClient& client, Command command, bool asking,
                                  Replication replication, Instant deadline, LateReply late,
                                  DuringDiscovery during_discovery) {
  WriteResult written;
  if (replication.replicas == 0 && !asking) {
    written.result =
        co_await Call(client, std::move(command), deadline, std::move(late), during_discovery);
    written.complete = replied(written.result);
  } else {
    // The listener would mistake a late "OK" from ASKING for the result of the write.
    if (asking) late = LateReply();
    std::vector<Command> commands = write_pipeline(std::move(command), asking, replication);
    auto results =
        co_await Pipeline(client, std::move(commands), deadline, std::move(late), during_discovery);
    written.complete = replied(results.back());
    if (replication.replicas > 0 && results.back().answered()) {
      written.acknowledged =
          static_cast<int>(std::clamp<std::int64_t>(results.back().reply.integer, 0, 1'000'000));
    }
    written.is_wait_denied = replication.replicas > 0 && is_unavailable_command(results.back());
    if (written.is_wait_denied || (replication.replicas > 0 && written.complete)) {
      written.wait_error = shorten_error(results.back().reply.text);
    }
    written.result = std::move(results[asking ? 1 : 0]);
  }
  if (doubts_master(written, replication)) client.rediscover_master();
  co_return written;
}

// Starts connecting to the command's master if necessary. Returns true if that master may have been
// replaced since the last refresh: a dead node sends no MOVED, so the call would time out.
bool check_for_stale_route(ClusterConnection& cluster, const Command& command) {
  return cluster.slots().is_cluster() && routing_key(command) &&
         cluster.select(cluster.route(command))->is_disconnected() && !cluster.slots().is_fresh();
}

bool names_queue(const Command& command) {
  return command.size() > 4 && command[2] == "2" && command[4] == queue_key(command[3]);
}

// A redirected command has not executed, so resending it is safe.
Task<WriteResult> write_to_cluster(ClusterConnection& cluster, Command command,
                                   Replication replication, Instant deadline, LateReply late,
                                   DuringDiscovery during_discovery) {
  SlotMap& slots = cluster.slots();
  if (slots.needs_discovery() || check_for_stale_route(cluster, command)) {
    co_await slots.discover(deadline);
  }
  if (slots.has_standalone_seeds() && during_discovery == DuringDiscovery::wait) {
    slots.refresh();
    WriteResult refused;
    refused.result = {ExecutionStatus::not_executed, Reply::error(kNotACluster)};
    refused.complete = true;
    co_return refused;
  }
  std::optional<SlotMap::Route> route = SlotMap::Route{cluster.route(command)};
  for (int redirects = 0;; ++redirects) {
    RedisClient& client = *cluster.select(route->server);
    // End slightly early, so that the caller sees why a TLS handshake fails, and not a timeout.
    const bool needs_handshake = slots.endpoint(route->server).tls && client.is_disconnected();
    const Instant until =
        needs_handshake ? deadline - (deadline - slots.env().now()) / 20 : deadline;
    WriteResult written = co_await write_to_server(client, command, route->asking, replication,
                                                   until, late, during_discovery);
    const Reply& reply = written.result.reply;
    if (written.result.status != ExecutionStatus::not_executed || !is_cluster_error(reply.text)) {
      if (written.complete) cluster.select(route->server);  // Another call may have changed it.
      if (!written.complete || doubts_master(written, replication)) cluster.rediscover_master();
      co_return written;
    }
    route = slots.follow(reply.text, route->server, routing_key(command).value_or(""));
    // A migration can last long, and the lock works without its queue.
    if (!route || (reply.text.starts_with("TRYAGAIN ") && names_queue(command))) co_return written;
    if (slots.needs_host_names() && !route->asking) {
      co_await slots.discover(deadline);
      route->server = cluster.route(command);
    }
    // MOVED followed by ASK is normal. Beyond that, the nodes need time to agree or to move keys.
    if (redirects < 2) continue;
    const Duration pause = redirects * std::chrono::milliseconds(2);
    const Instant again = slots.env().now() + pause;
    if (again + pause >= deadline) co_return written;
    co_await Sleep(slots.env(), again);
  }
}

}  // namespace

Task<WriteResult> write(RedisClient& client, Command command, Replication replication,
                        Instant deadline, LateReply late, DuringDiscovery during_discovery) {
  if (ClusterConnection* const cluster = client.as_cluster()) {
    return write_to_cluster(*cluster, std::move(command), replication, deadline, std::move(late),
                            during_discovery);
  }
  return write_to_server(client, std::move(command), /*asking=*/false, replication, deadline,
                         std::move(late), during_discovery);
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
