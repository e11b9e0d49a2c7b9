// Applies the directives of a server's "config", and checks the other keys against them.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>

#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/read/config_directives.h"
#include "scenarios/src/model/read/config_files.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

// The object that include_config_files() has made. Its values are valid.
struct Config {
  const Value& object;

  bool has(std::string_view name) const { return object.find(name) != nullptr; }
  bool is_for_server() const { return has("appendonly"); }
  std::string text(std::string_view name) const {
    return has(name) ? object.find(name)->text : std::string(find_directive(name)->default_value());
  }
  std::int64_t number(std::string_view name) const {
    return parse_number<std::int64_t>(text(name)).value();
  }

  // Returns, for example, `appendfsync everysec (redis.conf:12)`.
  std::string quoted(std::string_view name) const {
    const Origin& at = has(name) ? object.find(name)->origin : object.origin;
    const bool is_default = !has(name) || is_implied(*object.find(name), object);
    return fmt::format("{} {} ({})", name, text(name).empty() ? R"("")" : text(name),
                       is_default ? "Redis's default" : fmt::format("{}:{}", at.file, at.line));
  }

  // Sets the field of `key` to `value`, which comes from the directive `name`.
  template <typename Field>
  void take(Fields& fields, std::string_view key, Field& field, const auto& value,
            std::string_view name) const {
    fields.reject_if(
        field != value, key,
        fmt::format(R"(contradicts {}; remove the key, or change "config")", quoted(name)));
    field = static_cast<Field>(value);
  }
};

void take_persistence(const Config& config, Fields& fields, ServerSpec& server) {
  const bool has_aof = config.text("appendonly") == "yes";
  server.save_points = config.text("save");
  Persistence mode = server.save_points.empty() ? Persistence::none : Persistence::rdb;
  if (has_aof) mode = kPersistenceNames.find("aof_" + config.text("appendfsync")).value();

  const bool wants_aof = server.persistence >= Persistence::aof_no;
  const char* const detail = has_aof ? "appendfsync" : "save";
  config.take(fields, "persistence", server.persistence, mode,
              has_aof == wants_aof ? detail : "appendonly");
}

void take_replication(const Config& config, Fields& fields, ServerSpec& server) {
  // A limit of 0 turns the check off.
  const std::chrono::seconds lag(config.number("min-replicas-max-lag"));
  const bool is_off = lag.count() == 0;
  config.take(fields, "min_replicas_to_write", server.min_replicas_to_write,
              is_off ? 0 : config.number("min-replicas-to-write"),
              is_off ? "min-replicas-max-lag" : "min-replicas-to-write");
  config.take(fields, "min_replicas_max_lag", server.min_replicas_max_lag, lag,
              "min-replicas-max-lag");
  config.take(fields, "repl_diskless_sync_delay", server.repl_diskless_sync_delay,
              std::chrono::seconds(config.number("repl-diskless-sync-delay")),
              "repl-diskless-sync-delay");
}

void take_monitor(const Config& config, Fields& fields, MonitorSpec& monitor) {
  const auto count = std::ssize(monitor.sentinels);
  if (count == 0) {
    return fields.error(
        "config", R"("config" has a Sentinel's settings; add their number, as in "sentinels": 3)");
  }

  monitor.has_config = true;
  using Ms = std::chrono::milliseconds;
  config.take(fields, "down_after", monitor.down_after,
              Ms(config.number("down-after-milliseconds")), "down-after-milliseconds");
  config.take(fields, "failover_timeout", monitor.failover_timeout,
              Ms(config.number("failover-timeout")), "failover-timeout");
  config.take(fields, "parallel_syncs", monitor.parallel_syncs, config.number("parallel-syncs"),
              "parallel-syncs");
  if (!config.has("quorum")) return;
  config.take(fields, "quorum", monitor.quorum, config.number("quorum"), "quorum");
  fields.reject_if(monitor.quorum > count, "sentinels",
                   fmt::format("are too few for {}; add Sentinels", config.quoted("quorum")));
}

// Returns true for a command without which a replica cannot sync, or Sentinel cannot promote it.
bool is_needed_for_failover(std::string_view command, const Scenario& scenario) {
  constexpr std::array kOfReplicas{"ping", "replconf", "psync"};
  constexpr std::array kOfSentinels{"slaveof", "replicaof", "config",  "client",   "info",
                                    "multi",   "exec",      "publish", "subscribe"};
  return std::ranges::count(kOfReplicas, command) > 0 ||
         (!scenario.sentinels.empty() && std::ranges::count(kOfSentinels, command) > 0);
}

// Returns the circumstances that the directive touches on this server, which may be none.
Circumstances touched_by(const DirectiveInfo& info, const ServerSpec& server) {
  const bool is_unused =
      (info.name == "aof-load-truncated" && server.persistence < Persistence::aof_no) ||
      (info.name.starts_with("shutdown-on-") && server.persistence != Persistence::none) ||
      (info.name == "replica-ignore-maxmemory" && server.evicts == Evicts::nothing);
  return is_unused ? 0 : info.touches;
}

// Returns the gap of one member of the configuration. It touches nothing if there is none.
ModelGap gap_of(const Member& member, const ServerSpec& server, const Scenario& scenario) {
  const std::string& name = member.key;
  ModelGap gap{.origin = member.origin};
  const auto advise = [&](std::string_view condition, std::string_view value) {
    gap.advice =
        fmt::format(R"(if {}, end "config" with {{ "{}": "{}" }})", condition, name, value);
  };

  const DirectiveInfo* const info = find_directive(name);
  if (name.starts_with(kRenameCommand)) {
    const std::string command = name.substr(kRenameCommand.size());
    const std::string lower = boost::to_lower_copy(command);
    gap.touches = is_needed_for_failover(lower, scenario) ? kFailover : 0;
    if (lower == "migrate" || lower == "restore-asking") gap.touches = kSlotMigration;
    gap.reason = name + " is simulated only for clients";
    advise("your servers and Sentinels can still use the command", command);
  } else if (info == nullptr) {
    gap.reason = "Holdfast does not know the directive " + name;
    advise("it cannot affect your lock", "");
  } else if (name == "include") {
    gap.touches = info->touches;
    gap.reason = "this include matches no file here, but may match some on the server";
    advise(R"(there are none, or "config" lists them)", "");
  } else {
    gap.touches = touched_by(*info, server);
    gap.reason = fmt::format("{} {} is not simulated", name, member.value.text);
    advise("it cannot affect your lock", info->default_value());
  }
  return gap;
}

void take_eviction(const Config& config, ServerSpec& server, Scenario& scenario) {
  const std::string policy = config.text("maxmemory-policy");
  server.evicts = policy.starts_with("volatile") ? Evicts::keys_with_ttl : Evicts::any_key;
  if (config.has("maxmemory")) {
    if (policy == "noeviction" || config.number("maxmemory") == 0) server.evicts = Evicts::nothing;
    return;
  }

  const std::string text = fmt::format(
      R"(warning: maxmemory-policy {} has no maxmemory, so Holdfast assumes that the server )"
      R"(evicts; state its limit, or "maxmemory 0" if it has none)",
      policy);
  if (std::ranges::count(scenario.warnings, text, &ParseError::message) > 0) return;
  scenario.warnings.push_back({config.object.find("maxmemory-policy")->origin, text});
}

}  // namespace

void read_config(Fields& fields, ServerSpec& server, Scenario& scenario) {
  if (!fields.has("config")) return;
  const Config config{*fields.find("config")};
  if (config.has("down-after-milliseconds")) take_monitor(config, fields, server.monitor);
  if (config.is_for_server()) {
    server.has_config = true;
    take_eviction(config, server, scenario);
    take_persistence(config, fields, server);
    take_replication(config, fields, server);
  }

  for (const auto& [name, origin, value] : config.object.members) {
    using enum DirectiveInfo::Use;
    const DirectiveInfo* const info = find_directive(name);
    if (name.starts_with(kRenameCommand)) {
      server.disabled_commands.push_back(boost::to_lower_copy(name.substr(kRenameCommand.size())));
    } else if (info != nullptr && (info->use == passed || info->use == if_changed)) {
      server.directives.emplace_back(name, value.text);
    }
  }
}

void add_config_gaps(const Value& config, const ServerSpec& server, Scenario& scenario) {
  for (const Member& member : config.members) {
    ModelGap gap = gap_of(member, server, scenario);
    if (gap.touches != 0) scenario.gaps.push_back(std::move(gap));
  }
}

void read_cluster_config(Fields& file, Scenario& scenario) {
  std::string first;  // The first server's timeout.
  for (const Member& server : file.find("servers")->members) {
    const Value* const disconnects = server.value.find("disconnects_when_demoted");
    if (disconnects != nullptr && (scenario.cluster || !scenario.sentinels.empty())) {
      file.errors().add(disconnects->origin,
                        R"("disconnects_when_demoted" is for servers behind one host name, )"
                        "without Sentinel or Cluster; remove it");
    }

    const Value* const object = server.value.find("config");
    if (object == nullptr || !Config{*object}.is_for_server()) continue;
    const Config config{*object};

    // Many deployments pass cluster-enabled on the command line, so its default means nothing.
    const bool is_enabled = config.text("cluster-enabled") == "yes";
    if (config.has("cluster-enabled") && is_enabled != scenario.cluster.has_value()) {
      file.errors().add(object->origin, "{} has {}; {}", server.key,
                        config.quoted("cluster-enabled"),
                        is_enabled ? R"(add "cluster": {} beside "servers")"
                                   : R"(remove "cluster", or change "config")");
    }
    if (!scenario.cluster) continue;

    const std::chrono::milliseconds timeout(config.number("cluster-node-timeout"));
    if (!first.empty() && timeout != scenario.cluster->node_timeout) {
      file.errors().add(object->origin, "{} has {}, but {}; Holdfast needs one value for all nodes",
                        server.key, config.quoted("cluster-node-timeout"), first);
    }
    if (!first.empty()) continue;
    first = fmt::format("{} has {}", server.key, config.quoted("cluster-node-timeout"));
    Fields cluster(*file.find("cluster"), keys::cluster, file.errors());
    config.take(cluster, "node_timeout", scenario.cluster->node_timeout, timeout,
                "cluster-node-timeout");
  }
}

}  // namespace holdfast::model
