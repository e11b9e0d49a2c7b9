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

// The last field tells a promotion from the loading of a snapshot, which also keeps the offset. A
// sync with any other master than `source` may have been one with a master that had lost its keys.
bool has_synced_as_replica(std::string_view info, const std::string& source) {
  return (source.empty() || info_field(info, "master_replid2") == source) &&
         info_number(info, "second_repl_offset") > 1 &&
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

// Returns nothing if the server has not replied.
Task<std::optional<bool>> syncs_each_write(RedisClient& client, Instant deadline) {
  std::vector<Command> queries;
  queries.push_back({"CONFIG", "GET", "appendfsync"});
  queries.push_back({"CONFIG", "GET", "no-appendfsync-on-rewrite"});
  const auto config = co_await read_fields(client, std::move(queries), deadline);
  if (!config) co_return std::nullopt;
  co_return info_field(*config, "appendfsync") == "always" &&
      info_field(*config, "no-appendfsync-on-rewrite") == "no";
}

// Returns the latest time at which each replica that `info` lists can have started. That is
// Instant::max() for one that does not say.
Task<std::vector<Instant>> read_replica_starts(ClientContext& context, std::string_view info,
                                               Instant deadline) {
  Env& env = context.env();
  deadline = env.now() + (deadline - env.now()) / 4;  // The attempt needs the rest.
  std::vector<Instant> starts;
  for (const ListedReplica& replica : read_replicas(info)) {
    starts.push_back(Instant::max());
    if (replica.port == 0) continue;
    const std::string host(replica.host);
    const Endpoint address = discovered_endpoint(context.endpoints()[0], host, replica.port);
    const std::shared_ptr<RedisClient> client = env.connect(address, Role::exclusive);
    Command query = {"INFO", "server"};
    const CallResult result = co_await Call(*client, std::move(query), deadline);
    client->close();
    const auto uptime = info_seconds(result.reply.text, "uptime_in_seconds");
    if (uptime) starts.back() = env.now() - *uptime + kUptimeError;
  }
  co_return starts;
}

// Returns the earliest time at which the master can have started.
Instant earliest(const MasterStart& start) { return start.at - 2 * kUptimeError; }

// Returns `start` with what the master's `info`, and the servers that it leads to, reveal.
Task<MasterStart> weigh(ClientContext& context, RedisClient& master, std::string_view info,
                        MasterStart start, Instant deadline) {
  const std::shared_ptr<Sentinels> sentinels = context.sentinels(0);
  start.is_harmless = has_synced_as_replica(info, start.predecessor.replication_id);
  if (!start.is_harmless && has_loaded_aof(info) && !start.has_asked_config) {
    const std::optional<bool> is_durable = co_await syncs_each_write(master, deadline);
    start.has_asked_config = is_durable.has_value();
    start.is_harmless = is_durable.value_or(false);
  }
  if (start.is_harmless || start.has_asked_replicas) co_return start;

  // A replica that came with another history was the replica of an earlier master, or is a server
  // that REPLICAOF has just turned into one. The second is seldom the older of the two.
  const bool may_prove_restart = !start.is_restart && info_number(info, "sync_partial_err") > 0;
  const bool may_vouch = have_replicas_continued(
      info, sentinels ? sentinels->known_replicas() : start.predecessor.replicas);
  if (!may_prove_restart && !may_vouch) co_return start;
  const std::vector<Instant> starts = co_await read_replica_starts(context, info, deadline);
  if (starts.empty()) co_return start;

  start.has_asked_replicas = true;
  start.is_restart |= may_prove_restart && std::ranges::min(starts) < earliest(start);
  if (may_vouch) {
    // A replica that has restarted too may have loaded the same old snapshot.
    start.at = std::min(start.at, std::ranges::max(starts));
    start.is_harmless = std::ranges::max(starts) < start.predecessor.seen_at;
  }
  co_return start;
}

}  // namespace

bool must_examine_start(LeaseState& lease) {
  ClientContext& context = *lease.context;
  if (!waits_after_restart(context.deployment(), lease.node_count())) return false;
  const MasterStart& start = context.facts(context.master_of(0, lease.key)).start;
  if (start.is_harmless || lease.is_taken_over()) return false;
  const Instant now = lease.env().now();
  return now < start.at + lease.resolved.longest_lease && now >= start.examined_at + kExamineEvery;
}

bool must_reexamine_restart(LeaseState& lease) {
  ClientContext& context = *lease.context;
  return must_examine_start(lease) &&
         context.facts(context.master_of(0, lease.key)).start.is_restart;
}

Task<bool> examine_start(LeaseState& lease, Instant deadline) {
  ClientContext& context = *lease.context;
  const std::size_t master = context.master_of(0, lease.key);
  MasterFacts& facts = context.facts(master);
  const std::shared_ptr<Sentinels> sentinels = context.sentinels(0);
  const std::string run_id = facts.run_id();
  if (sentinels && !facts.start.is_restart) {
    facts.start.is_restart = sentinels->knew_earlier_master(run_id, earliest(facts.start));
  }
  const bool has_witness = sentinels || facts.replicas.listed() > 0;
  const bool is_new = facts.start.examined_at == Instant::min();
  if (!facts.start.is_restart && (sentinels || (!has_witness && !is_new))) {
    facts.start.examined_at = lease.env().now();
    co_return true;
  }

  const std::shared_ptr<RedisClient> client = connection_to_master(*lease.link(0), master);
  std::vector<Command> queries = info_queries({"server", "replication", "stats", "persistence"});
  const auto info = co_await read_fields(*client, std::move(queries), deadline);
  if (!info || info_field(*info, "run_id").value_or(run_id) != run_id) co_return false;
  const MasterStart found = co_await weigh(context, *client, *info, facts.start, deadline);
  if (facts.run_id() != run_id) co_return false;

  // Another attempt may have found out more meanwhile.
  MasterStart& start = facts.start;
  start.at = std::min(start.at, found.at);
  start.is_restart |= found.is_restart;
  start.is_harmless |= found.is_harmless;
  start.has_asked_config |= found.has_asked_config;
  start.has_asked_replicas |= found.has_asked_replicas;
  start.examined_at = lease.env().now();
  if (!has_witness && !start.is_restart && !start.is_harmless) {
    context.warn(context.master_name(master) +
                 " has been up for less than the TTL of a lock. If it has restarted without its "
                 "data, another client may still hold that lock; to wait after every start, set "
                 "durable_nodes = false");
  }
  co_return true;
}

}  // namespace holdfast
