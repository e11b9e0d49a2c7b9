#include "scenarios/src/model/read/config_directives.h"

#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string.hpp>

#include "scenarios/src/model/text/duration.h"
#include "sim/redis/server/configuration.h"

namespace holdfast::model {
namespace {

using sim::redis::Configuration;
using Use = DirectiveInfo::Use;

constexpr auto kDirectives = std::to_array<DirectiveInfo>({
    {"appendonly", Use::always},
    {"appendfsync", Use::always},
    {"save", Use::always, sim::kDefaultSavePoints},
    {"maxmemory", Use::always},
    {"maxmemory-policy", Use::always},
    {"min-replicas-to-write", Use::always},
    {"min-replicas-max-lag", Use::if_set},
    {"repl-diskless-sync-delay", Use::if_set},
    {"cluster-enabled", Use::if_set},
    {"cluster-node-timeout", Use::if_set},

    // The defaults of some of these depend on the version, so only a server applies them.
    {"repl-diskless-sync", Use::passed},
    {"repl-timeout", Use::passed},
    {"repl-ping-replica-period", Use::passed},
    {"repl-backlog-size", Use::passed},
    {"repl-backlog-ttl", Use::passed},
    {"replica-priority", Use::passed},
    {"cluster-replica-validity-factor", Use::passed},
    {"cluster-replica-no-failover", Use::passed},
    {"cluster-require-full-coverage", Use::passed},

    {"quorum", Use::of_sentinel},
    {"down-after-milliseconds", Use::of_sentinel, "30000"},
    {"failover-timeout", Use::of_sentinel, "180000"},
    {"parallel-syncs", Use::of_sentinel, "1"},

    {"timeout", Use::if_changed},
    {"maxclients", Use::if_changed},
    {"notify-keyspace-events", Use::if_changed},
    {"replica-read-only", Use::if_changed},
    {"replica-serve-stale-data", Use::if_changed},
    {"no-appendfsync-on-rewrite", Use::if_changed},  // The simulated disk assumes its worst effect.

    // The handshake adds round trips to each new connection.
    {"tls-port", Use::gap, "0", kNetworkDelay},

    // These decide whether a server starts again, when, and with which data.
    {"aof-load-truncated", Use::gap, {}, kPowerLoss},
    {"shutdown-on-sigterm", Use::gap, {}, kRestart},
    {"shutdown-on-sigint", Use::gap, {}, kRestart},
    {"master-reboot-down-after-period", Use::gap, "0", kRestart},
    {"key-load-delay", Use::gap, {}, kRestart | kFailover},
    {"rdb-key-save-delay", Use::gap, {}, kRestart | kFailover},
    {"preload-file", Use::hidden_gap, {}, kRestart},
    {"lua-replicate-commands", Use::gap, "yes", kRestart | kFailover},

    // These change what a replica has, or how soon a failure is noticed and repaired.
    {"repl-diskless-load", Use::gap, {}, kFailover},
    {"repl-diskless-sync-max-replicas", Use::gap, {}, kFailover},
    {"repl-rdb-channel", Use::gap, "yes", kFailover},
    {"dual-channel-replication-enabled", Use::gap, "no", kFailover},
    {"replica-ignore-maxmemory", Use::gap, {}, kFailover},
    {"repl-compression", Use::gap, "0", kFailover},
    {"cluster-replica-priority", Use::gap, "0", kClusterFailover},
    {"hz", Use::gap, {}, kFailover},
    {"cluster-allow-reads-when-down", Use::gap, {}, kClusterFailover},
    {"cluster-allow-pubsubshard-when-down", Use::gap, {}, kClusterFailover},
    {"cluster-manual-failover-timeout", Use::gap, "5000", kClusterFailover},

    // A pattern that matches no file here may match some on the server.
    {"include", Use::hidden_gap, {}, kRestart | kEviction | kFailover | kSlotMigration},

    // These can change what any command does.
    {"import-mode", Use::gap, "no", kAllRuns},         // Valkey then expires no key.
    {"maxclients-reserved", Use::gap, "0", kAllRuns},  // Valkey then refuses clients sooner.
    {"active-replica", Use::gap, "no", kAllRuns},      // KeyDB then has several masters.
    {"user", Use::hidden_gap, {}, kAllRuns},
    {"aclfile", Use::hidden_gap, {}, kAllRuns},
    {"loadmodule", Use::hidden_gap, {}, kAllRuns},
});
static_assert(std::ranges::all_of(kDirectives,
                                  [](const DirectiveInfo& one) {
                                    return (one.use >= Use::gap) == (one.touches != 0);
                                  }),
              "each gap, and nothing else, must say which circumstances it touches");

// Returns a problem, or "" if `value` is a whole number in this range.
std::string range_problem(const std::string& value, std::int64_t least, std::int64_t most) {
  const auto number = parse_number<std::int64_t>(value);
  if (number && *number >= least && *number <= most) return "";
  return fmt::format("argument must be between {} and {} inclusive", least, most);
}

// Returns true if the lock may do everything as this user, or cannot run as this user at all.
bool is_harmless_user(const std::vector<std::string>& words) {
  const auto has = [&](const char* pattern) {
    const RE2 rule(pattern);
    return std::any_of(words.begin() + 1, words.end(),
                       [&](const std::string& one) { return RE2::FullMatch(one, rule); });
  };
  // Without a login, a lock runs as the default user, whatever that may do.
  const bool can_use_keys =
      has("(?i)on") && (words.front() == "default" || has("(?i)allkeys|[~%(].*"));
  return !can_use_keys || (has(R"((?i)allcommands|\+@all)") && has(R"((?i)allkeys|~\*)") &&
                           has(R"((?i)allchannels|&\*)") && !has("(?i)-.*|nocommands"));
}

// Returns true for the path of a module that comes with Redis or Valkey. Those add data types, and
// leave the other keys alone.
bool is_bundled_module(const std::string& path) {
  static const RE2 file(R"((.*/)?(redis(bloom|earch|timeseries)|rejson|)"
                        R"(lib(json|search|valkey_bloom|valkeylua))\.so)");
  return RE2::FullMatch(path, file);
}

// Returns a problem, or "" after it has normalized `value`.
std::string normalize(const DirectiveInfo& info, std::string& value) {
  constexpr std::int64_t kLongestMs = kMaxDuration / std::chrono::milliseconds(1);
  constexpr std::int64_t kMostServers = 99;  // As for the keys of a server.
  if (info.name == "quorum" || info.name == "parallel-syncs") {
    return range_problem(value, 1, kMostServers);
  }
  if (info.use == Use::of_sentinel) return range_problem(value, 1, kLongestMs);
  if (info.name == "cluster-node-timeout") return range_problem(value, 100, kLongestMs);
  if (info.name == "min-replicas-to-write") return range_problem(value, 0, kMostServers);

  // Later versions have more choices than the simulated server, and it never applies these.
  static const RE2 later_policy("(?i)(volatile|allkeys)-lrm"), plain(R"([\w$ -]{0,40})");
  const bool is_later = info.name == "maxmemory-policy" && RE2::FullMatch(value, later_policy);
  if (info.use == Use::gap || is_later) {
    boost::to_lower(value);
    return RE2::FullMatch(value, plain) ? "" : "argument must be a word or a number";
  }

  // Later versions also have more classes of events, for changes that a lock does not wait for.
  static const RE2 later_events("[acoSTIV]");
  if (info.name == "notify-keyspace-events") RE2::GlobalReplace(&value, later_events, "");

  // CONFIG SET cannot change cluster-enabled, but its values are those of any switch.
  const auto row = Configuration::find(info.name == "cluster-enabled" ? "appendonly" : info.name);
  Configuration defaults;
  defaults.reset({});
  std::string problem;
  value = defaults.read(row.value(), value, problem).value_or(value);
  return problem;
}

}  // namespace

std::string_view DirectiveInfo::default_value() const {
  const auto row = Configuration::find(name);
  return row && initial.empty() ? sim::redis::parameters()[*row].initial : initial;
}

std::span<const DirectiveInfo> known_directives() { return kDirectives; }

std::string_view current_name(std::string_view name) {
  if (const auto row = Configuration::find(name)) return sim::redis::parameters()[*row].name;
  // Valkey calls a master a primary.
  return name == "primary-reboot-down-after-period" ? "master-reboot-down-after-period" : name;
}

const DirectiveInfo* find_directive(std::string_view name) {
  const auto* const found =
      std::ranges::find(kDirectives, current_name(name), &DirectiveInfo::name);
  return found == kDirectives.end() ? nullptr : found;
}

bool acts_as_default(const DirectiveInfo& info, const std::string& value) {
  // The timers of replication and of a Cluster run at most ten times a second.
  if (info.name == "hz") return parse_number<int>(value).value_or(0) >= 10;
  // The row `restart` has a kill and a shutdown. Only `save` can keep more than those do.
  static const RE2 saves(R"(\bsave\b)");
  if (info.name.starts_with("shutdown-on-")) return !RE2::PartialMatch(value, saves);
  if (info.name == "repl-compression" && value == "no") return true;  // Valkey's word for 0.
  return value == info.default_value();
}

std::optional<std::string> value_of(const DirectiveInfo& info, const Directive& directive,
                                    Errors& errors) {
  std::string value = fmt::to_string(fmt::join(directive.arguments, " "));
  if (info.use == Use::hidden_gap) {
    const bool is_harmless =
        value.empty() || (info.name == "user" && is_harmless_user(directive.arguments)) ||
        (info.name == "loadmodule" && is_bundled_module(directive.arguments.front()));
    return std::string(is_harmless ? "" : kHiddenValue);
  }

  const bool takes_several = info.name == "save" || info.name.starts_with("shutdown-on-");
  if (directive.arguments.size() > 1 && !takes_several) {
    errors.add(directive.origin, "{} takes one argument; put a comment on a line of its own",
               info.name);
    return std::nullopt;
  }

  const std::string problem = normalize(info, value);
  if (problem.empty()) return value;
  errors.add(directive.origin, R"({} is {}: {}; correct it, or set it in a later item of "config")",
             info.name, directive.may_be_quoted ? fmt::format(R"("{:.40}")", value) : "invalid",
             problem);
  return std::nullopt;
}

}  // namespace holdfast::model
