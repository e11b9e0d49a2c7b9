#include "lockcore/src/lock/restart_evidence.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lockcore/src/lock/identify.h"
#include "lockcore/src/redis/info_text.h"

namespace holdfast {

namespace {

// Evidence appears when a replica reconnects, which it tries once a second.
constexpr Duration kExamineEvery = std::chrono::milliseconds(250);

// Returns the replies to `queries` as one text, or nothing if the server has not replied to all.
// A pair from CONFIG GET becomes a line like those of INFO.
Task<std::optional<std::string>> read_fields(RedisClient& client, std::vector<Command> queries,
                                             Instant deadline) {
  LateReply ignore_late;
  const auto results = co_await Pipeline(client, std::move(queries), deadline,
                                         std::move(ignore_late), DuringDiscovery::send);
  std::string text;
  for (const CallResult& result : results) {
    if (is_denied(result)) continue;
    if (!result.answered()) co_return std::nullopt;
    const std::vector<Reply>& pair = result.reply.elements;
    text += pair.size() == 2 ? pair[0].text + ":" + pair[1].text : result.reply.text;
    text += '\n';
  }
  co_return text;
}

// The last field tells a promotion from the loading of a snapshot, which also keeps the offset.
bool has_synced_as_replica(std::string_view info) {
  return info_number(info, "second_repl_offset") > 1 &&
         info_number(info, "total_net_repl_input_bytes") > 0;
}

// A replica can continue only if the master has everything that the replica has confirmed.
bool have_replicas_continued(std::string_view info, int known) {
  const auto listed = std::ssize(read_replicas(info));
  return listed >= std::max(known, 1) && info_number(info, "sync_full") == 0 &&
         info_number(info, "sync_partial_ok") >= listed;
}

// A file that the server has created at its start has the size 0, until it is rewritten.
bool has_loaded_aof(std::string_view info) {
  return info_number(info, "aof_base_size") > 0 &&
         info_number(info, "aof_last_rewrite_time_sec") == -1;
}

Task<bool> syncs_each_write(RedisClient& client, Instant deadline) {
  std::vector<Command> queries;
  queries.push_back({"CONFIG", "GET", "appendfsync"});
  queries.push_back({"CONFIG", "GET", "no-appendfsync-on-rewrite"});
  const auto config = co_await read_fields(client, std::move(queries), deadline);
  co_return config&& info_field(*config, "appendfsync") == "always" &&
      info_field(*config, "no-appendfsync-on-rewrite") == "no";
}

// Returns true if a replica that the master lists in `info` was running before `before`.
Task<bool> has_older_replica(ClientContext& context, std::string_view info, Instant before,
                             Instant deadline) {
  for (const ListedReplica& replica : read_replicas(info)) {
    if (replica.port == 0) continue;
    const std::string host(replica.host);
    const Endpoint address = discovered_endpoint(context.endpoints()[0], host, replica.port);
    const std::shared_ptr<RedisClient> client = context.env().connect(address, Role::exclusive);
    Command query = {"INFO", "server"};
    const CallResult result = co_await Call(*client, std::move(query), deadline);
    client->close();
    const auto uptime = info_seconds(result.reply.text, "uptime_in_seconds");
    if (uptime && context.env().now() - *uptime + kUptimeError < before) co_return true;
  }
  co_return false;
}

// Returns the earliest time at which the master can have started.
Instant earliest(const MasterStart& start) { return start.at - 2 * kUptimeError; }

}  // namespace

bool must_examine_start(LeaseState& lease) {
  ClientContext& context = *lease.context;
  if (!waits_after_restart(context.deployment(), lease.node_count())) return false;
  const MasterStart& start = context.facts(context.master_of(0, lease.key)).start;
  if (start.is_harmless || lease.is_taken_over()) return false;
  const Instant now = lease.env().now();
  return now < start.at + lease.resolved.longest_lease && now >= start.examined_at + kExamineEvery;
}

Task<bool> examine_start(LeaseState& lease, Instant deadline) {
  ClientContext& context = *lease.context;
  const std::size_t master = context.master_of(0, lease.key);
  MasterFacts& facts = context.facts(master);
  const std::shared_ptr<Sentinels> sentinels = context.sentinels(0);
  const std::string run_id = facts.run_id();
  if (sentinels && sentinels->knew_earlier_master(run_id, earliest(facts.start))) {
    facts.start.is_restart = true;
  }
  if (!facts.start.is_restart && (sentinels || facts.replicas.listed() == 0)) {
    facts.start.examined_at = lease.env().now();
    if (sentinels) co_return true;
    context.warn(context.master_name(master) +
                 " has been up for less than the TTL of a lock. If it has restarted without its "
                 "data, another client may still hold that lock; to wait after every start, set "
                 "durable_nodes = false");
    co_return true;
  }

  const std::shared_ptr<RedisClient> client = connection_to_master(*lease.link(0), master);
  std::vector<Command> queries = info_queries({"server", "replication", "stats", "persistence"});
  const auto info = co_await read_fields(*client, std::move(queries), deadline);
  if (!info) co_return false;
  bool is_harmless = has_synced_as_replica(*info) ||
                     have_replicas_continued(*info, sentinels ? sentinels->known_replicas() : 0);

  // A replica that came with another history was the replica of an earlier master, or is a server
  // that REPLICAOF has just turned into one. The second is seldom the older of the two.
  bool is_restart = facts.start.is_restart;
  if (!is_harmless && !is_restart && info_number(*info, "sync_partial_err") > 0 &&
      !facts.start.has_asked_replicas) {
    const Instant soon = lease.env().now() + (deadline - lease.env().now()) / 4;
    is_restart = co_await has_older_replica(context, *info, earliest(facts.start), soon);
    facts.start.has_asked_replicas = true;
  }
  if (!is_harmless && is_restart && has_loaded_aof(*info)) {
    is_harmless = co_await syncs_each_write(*client, deadline);
  }

  if (facts.run_id() != run_id || info_field(*info, "run_id").value_or("") != run_id) {
    co_return false;
  }
  facts.start.is_restart |= is_restart;
  facts.start.is_harmless |= is_harmless;
  facts.start.examined_at = lease.env().now();
  co_return true;
}

}  // namespace holdfast
