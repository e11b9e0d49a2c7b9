// Reads the servers, their sentinels, the network and the guarded resources.
#include <fmt/format.h>

#include <algorithm>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/read/read_distribution.h"
#include "scenarios/src/model/read/releases.h"

namespace holdfast::model {
namespace {

// The name of the server that stores the guarded resources.
constexpr std::string_view kReservedServer = "guarded";

constexpr std::int64_t kMaxMinReplicas = 99;
constexpr std::int64_t kMaxSentinels = 99;
constexpr std::int64_t kMaxParallelSyncs = 99;
constexpr std::int64_t kMaxValue = 1'000'000'000;

// Returns the sentinel names. A count N is shorthand for s1 to sN.
std::vector<std::string> sentinels_of(Fields& fields) {
  const Value& value = *fields.find("sentinels");
  if (value.type == Value::Type::array) {
    std::vector<std::string> names = strings_of(value, "\"sentinels\"", fields.errors());
    if (value.items.empty()) fields.error("sentinels", "\"sentinels\" must not be empty");
    for (std::size_t i = 0; i < names.size(); ++i) {
      check_name(names[i], value.items[i].origin, fields.errors());
      const auto end = names.begin() + static_cast<std::ptrdiff_t>(i);
      if (std::find(names.begin(), end, names[i]) == end) continue;
      fields.errors().add(value.items[i].origin,
                          "\"{}\" appears twice in \"sentinels\"; remove the duplicate", names[i]);
    }
    return names;
  }

  if (value.type != Value::Type::integer && value.type != Value::Type::real) {
    fields.error("sentinels", "\"sentinels\" must be a count or an array of names, not {}",
                 describe(value));
    return {};
  }

  std::int64_t count = 0;
  fields.read("sentinels", count, 1, kMaxSentinels);
  std::vector<std::string> names;
  for (std::int64_t i = 1; i <= count; ++i) names.push_back(fmt::format("s{}", i));
  return names;
}

// Reads the Sentinel settings of a master. The quorum defaults to a majority of its Sentinels.
void read_monitor(Fields& fields, ServerSpec& server) {
  MonitorSpec& monitor = server.monitor;
  if (!fields.has("sentinels")) {
    for (const std::string_view key :
         {"quorum", "down_after", "failover_timeout", "parallel_syncs"}) {
      fields.reject(key, "requires \"sentinels\" on the same server");
    }
    return;
  }

  monitor.sentinels = sentinels_of(fields);
  const auto count = static_cast<int>(monitor.sentinels.size());
  monitor.quorum = count / 2 + 1;
  fields.read("quorum", monitor.quorum, 1, std::max(count, 1));
  fields.read("parallel_syncs", monitor.parallel_syncs, 1, kMaxParallelSyncs);
  fields.read("down_after", monitor.down_after, LowerBound::above_zero);
  fields.read("failover_timeout", monitor.failover_timeout, LowerBound::above_zero);

  if (!server.replica_of.empty()) {
    fields.error("sentinels", "a replica cannot have \"sentinels\"; move the key to its master");
  }
}

// Fills scenario.sentinels with the distinct sentinel names of all servers.
void collect_sentinels(const Value& servers, Scenario& scenario, Errors& errors) {
  for (std::size_t i = 0; i < scenario.servers.size(); ++i) {
    for (const std::string& name : scenario.servers[i].monitor.sentinels) {
      if (is_sentinel(scenario, name)) continue;
      scenario.sentinels.push_back(name);
      if (find_server(scenario, name) == nullptr) continue;
      errors.add(servers.members[i].value.find("sentinels")->origin,
                 "\"{}\" is already the name of a server; rename the sentinel", name);
    }
  }
}

void read_whole_seconds(Fields& fields, const char* key, std::chrono::seconds& seconds,
                        LowerBound bound) {
  Duration exact = seconds;
  fields.read(key, exact, bound);
  seconds = std::chrono::floor<std::chrono::seconds>(exact);
  fields.reject_if(seconds != exact, key, "must be whole seconds");
}

// Reads the settings that apply while the server is a master with replicas.
void read_replication(Fields& fields, ServerSpec& server) {
  read_whole_seconds(fields, "repl_diskless_sync_delay", server.repl_diskless_sync_delay,
                     LowerBound::zero);

  fields.read("min_replicas_to_write", server.min_replicas_to_write, 0, kMaxMinReplicas);
  read_whole_seconds(fields, "min_replicas_max_lag", server.min_replicas_max_lag,
                     LowerBound::above_zero);
  fields.reject_if(!fields.has("min_replicas_to_write"), "min_replicas_max_lag",
                   "requires \"min_replicas_to_write\" on the same server");
}

ServerSpec read_server(const Member& member, Scenario& scenario, Errors& errors) {
  ServerSpec server{.name = member.key, .origin = member.origin};
  Fields fields(member.value, keys::server, errors);
  fields.read("persistence", server.persistence, kPersistenceNames);
  fields.read("replica_of", server.replica_of);
  fields.read("disconnects_when_demoted", server.disconnects_when_demoted);
  fields.read("synchronous", server.synchronous);
  fields.read("port", server.port, 1, 65'535);

  if (fields.has("synchronous") && !fields.has("replica_of")) {
    fields.error("synchronous", "\"synchronous\" requires \"replica_of\" on the same server");
  }

  read_clock(fields, server.clock_offset, server.clock_ppm);
  read_monitor(fields, server);
  read_replication(fields, server);
  read_config(fields, server, scenario);

  if (member.key == kReservedServer) {
    errors.add(member.origin,
               "the name \"guarded\" is reserved for the server that stores the guarded resources; "
               "rename this server");
  }
  return server;
}

// Checks that "replica_of" names a server and does not form a cycle.
void check_replica(const ServerSpec& server, const Value& value, const Scenario& scenario,
                   Errors& errors) {
  const Value* written = value.find("replica_of");
  if (server.replica_of.empty() || written == nullptr) return;
  if (!check_known(server.replica_of, server_names(scenario), "server", written->origin, errors)) {
    return;
  }

  // A cycle through this server has at most as many links as there are servers.
  const ServerSpec* above = find_server(scenario, server.replica_of);
  for (std::size_t i = 0; above != nullptr && i < scenario.servers.size(); ++i) {
    if (above->name == server.name) {
      errors.add(written->origin, "\"{}\" cannot be a replica of itself{}", server.name,
                 i == 0 ? "" : " through a chain of replicas");
      return;
    }
    above = find_server(scenario, above->replica_of);
  }
}

// Gives each server its own "version", or else the first one in the file.
void read_versions(const Value& servers, Scenario& scenario, Errors& errors) {
  std::vector<std::optional<Release>> releases;
  std::optional<Release> first;
  for (const Member& member : servers.members) {
    const Value* const version = member.value.find("version");
    releases.push_back(version == nullptr ? std::nullopt : read_release(*version, errors));
    if (!first) first = releases.back();

    const std::string note = releases.back() ? note_on_release(*releases.back()) : "";
    if (!note.empty() && std::ranges::count(scenario.warnings, note, &ParseError::message) == 0) {
      scenario.warnings.push_back({version->origin, note});
    }
  }

  for (std::size_t i = 0; first && i < releases.size(); ++i) {
    apply_release(releases[i].value_or(*first), scenario.servers[i], scenario.gaps);
    if (!releases[i] || scenario.servers[i].version != RedisVersion::redis_6_2) continue;
    if (const Value* delay = servers.members[i].value.find("repl_diskless_sync_delay")) {
      errors.add(delay->origin,
                 R"("repl_diskless_sync_delay" has no effect in Redis 6, which syncs through the )"
                 "disk; remove it");
    }
  }
}

void check_sync_delay(const Value& server, const Scenario& scenario, Errors& errors) {
  const Value* delay = server.find("repl_diskless_sync_delay");
  const auto is_master = [](const ServerSpec& one) { return one.replica_of.empty(); };
  if (delay == nullptr || !std::ranges::all_of(scenario.servers, is_master)) return;
  errors.add(delay->origin, "\"repl_diskless_sync_delay\" needs a server with \"replica_of\"");
}

}  // namespace

void read_clock(Fields& process, Duration& offset, std::int64_t& rate_ppm) {
  if (!process.has("clock")) return;
  Fields fields(*process.find("clock"), keys::clock, process.errors());
  fields.read("offset", offset, LowerBound::any);
  fields.read("rate_ppm", rate_ppm, kMinRatePpm, kMaxRatePpm);
}

void read_servers(const Value& servers, Scenario& scenario, Errors& errors) {
  if (!check_named_members(servers, "servers", 1, errors)) return;
  for (const Member& member : servers.members) {
    scenario.servers.push_back(read_server(member, scenario, errors));
  }
  for (std::size_t i = 0; i < servers.members.size(); ++i) {
    check_replica(scenario.servers[i], servers.members[i].value, scenario, errors);
    check_sync_delay(servers.members[i].value, scenario, errors);
  }
  collect_sentinels(servers, scenario, errors);
  read_versions(servers, scenario, errors);

  for (std::size_t i = 0; i < servers.members.size(); ++i) {
    const Value* const config = servers.members[i].value.find("config");
    if (config != nullptr) add_config_gaps(*config, scenario.servers[i], scenario);
  }
}

void read_network(const Value& network, Scenario& scenario, Errors& errors) {
  Fields fields(network, keys::network, errors);
  if (fields.has("replication_lag")) {
    scenario.replication_lag = read_distribution(fields, "replication_lag", LowerBound::zero);
  }
  const auto is_master = [](const ServerSpec& server) { return server.replica_of.empty(); };
  if (scenario.replication_lag && std::ranges::all_of(scenario.servers, is_master)) {
    fields.error("replication_lag", "\"replication_lag\" needs a server with \"replica_of\"");
  }

  const Value* latency = fields.find("latency");
  if (latency == nullptr) return;
  Fields inner(*latency, keys::latency, errors);
  inner.read("median", scenario.latency.median, LowerBound::above_zero);
  inner.read("p99", scenario.latency.p99, LowerBound::above_zero);
  if (scenario.latency.p99 < scenario.latency.median) {
    errors.add(latency->origin, "\"p99\" must not be shorter than \"median\"");
  }
}

void read_guarded(const Value& guarded, Scenario& scenario, Errors& errors) {
  if (!check_named_members(guarded, "guarded", 0, errors)) return;
  for (const Member& member : guarded.members) {
    GuardedSpec resource{.name = member.key, .origin = member.origin};
    Fields fields(member.value, keys::guarded, errors);

    // "fencing" is true, false, or "writes" to leave reads unchecked.
    const Value* fencing = fields.find("fencing");
    if (fencing != nullptr && fencing->text == "writes") {
      resource.fencing = true;
      resource.fence_reads = false;
    } else if (fencing != nullptr && fencing->type == Value::Type::boolean) {
      resource.fencing = fencing->boolean;
    } else if (fencing != nullptr) {
      errors.add(fencing->origin, "\"fencing\" must be true, false or \"writes\", not {}",
                 describe(*fencing));
    }

    fields.read("protection", resource.protection, kProtectionNames);
    if (resource.fencing && resource.protection != history::Protection::none) {
      fields.error("protection",
                   R"("protection" takes the place of "fencing"; remove one of them)");
    }

    fields.read("start", resource.start, -kMaxValue, kMaxValue);
    fields.read("checked_by", resource.checked_by, data_property_names(), "property of data");
    scenario.guarded.push_back(std::move(resource));
  }
}

}  // namespace holdfast::model
