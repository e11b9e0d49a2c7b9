// Reads the lock's algorithm or protocol, nodes and options.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "scenarios/src/model/driver_variables.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/read/lock_file.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::model {
namespace {

using Algorithm = LockSpec::Algorithm;

constexpr std::int64_t kMaxReplicas = 100;
constexpr std::int64_t kMaxDriftPpm = 999'999;
constexpr std::int64_t kMaxPermits = 255;  // A history tells apart 256 holders' keys on a node.

// Returns true for a protocol file, even one with syntax errors. Any other file may be a secret, so
// errors must not quote it.
bool looks_like_protocol(const std::string& text) {
  return text.find("\"holdfast-protocol\"") != text.npos;
}

// Returns the error for an unknown protocol, with a list of those that exist.
// `locations` starts with the scenario's folder.
std::string no_such_file(const std::string& name, const std::vector<std::string>& locations) {
  std::set<std::string> all;  // The search path may contain a directory twice.
  for (const std::string& place : locations) {
    for (const std::string& file : json_files(place)) {
      Errors ignored;
      const auto text = read_included_file(file, locations[0], {}, ignored);
      if (!text || !looks_like_protocol(*text)) continue;
      const auto document = read_document(*text, file, ignored);
      if (document && document->find("holdfast-protocol") != nullptr) all.insert(stem(file));
    }
  }

  const std::vector<std::string> known(all.begin(), all.end());
  const std::string looked =
      fmt::format("\"{}{}.json\" or \"{}{}.json\"", locations[0], name, locations[1], name);
  const std::string nearest = nearest_name(name, known);
  return fmt::format("no protocol file {}; {}: {}", looked,
                     nearest.empty() ? "available protocols"
                                     : "did you mean \"" + nearest + "\"? Available protocols",
                     join(known));
}

// Returns an inline protocol, or loads NAME.json from the scenario's folder, ../protocols/ or the
// bundled protocols, in that order. Skips a scenario file that has the same name.
std::optional<Value> find_protocol(const Value& value, const std::string& folder, Errors& errors) {
  if (value.type == Value::Type::object) return value;
  const auto name = string_of(value, "\"protocol\"", errors);
  if (!name) return std::nullopt;

  const std::vector<std::string> locations{folder, folder + "../protocols/",
                                           data_path("protocols") + "/"};
  for (const std::string& place : locations) {
    const std::string path = place + *name + ".json";
    if (!is_file(path)) continue;
    const auto text = read_included_file(path, folder, value.origin, errors);
    if (!text) return std::nullopt;

    Errors file_errors;
    auto document = read_document(*text, path, file_errors);
    if (document && document->find("servers") != nullptr) continue;
    if (!looks_like_protocol(*text)) {
      errors.add(value.origin, R"("{}" is not a protocol; add "holdfast-protocol": 1 to it)", path);
      return std::nullopt;
    }
    errors.add(file_errors);
    return document;
  }

  errors.add(value.origin, no_such_file(*name, locations));
  return std::nullopt;
}

std::optional<Protocol> load_protocol(const Value& value, const std::string& folder,
                                      Errors& errors) {
  const auto document = find_protocol(value, folder, errors);
  return document ? std::optional(read_protocol(*document, errors)) : std::nullopt;
}

// Reads "algorithm" and "protocol". A protocol implies its algorithm.
void read_algorithm(Fields& fields, const std::string& folder, LockSpec& lock) {
  fields.read("algorithm", lock.algorithm, kAlgorithmNames);
  const Value* protocol = fields.find("protocol");
  if (protocol == nullptr) {
    if (lock.algorithm == Algorithm::protocol) {
      fields.error(
          "algorithm",
          "\"algorithm\": \"protocol\" requires a \"protocol\" key with a protocol name or object");
    }
    return;
  }

  if (fields.has("algorithm") && lock.algorithm != Algorithm::protocol) {
    fields.error("algorithm", "\"algorithm\" conflicts with \"protocol\"; remove one of them");
  }
  lock.algorithm = Algorithm::protocol;
  if (auto loaded = load_protocol(*protocol, folder, fields.errors())) {
    lock.implementation = std::move(*loaded);
  }
}

// Reads "nodes", which must be distinct masters. The default is all masters, or a cluster's first.
void read_nodes(Fields& fields, Scenario& scenario) {
  LockSpec& lock = scenario.lock;
  const Value* value = fields.find("nodes");
  if (value == nullptr) {
    for (const ServerSpec& server : scenario.servers) {
      if (server.replica_of.empty()) lock.nodes.push_back(server.name);
    }
    if (scenario.cluster && !lock.nodes.empty()) lock.nodes.resize(1);
    return;
  }

  const std::vector<std::string> names = strings_of(*value, "\"nodes\"", fields.errors());
  for (std::size_t i = 0; i < names.size(); ++i) {
    const Origin& origin = value->items[i].origin;
    const ServerSpec* server = find_server(scenario, names[i]);
    if (server == nullptr || server == &scenario.guarded_server) {
      check_known(names[i], server_names(scenario), "server", origin, fields.errors());
    } else if (!server->replica_of.empty()) {
      fields.errors().add(origin, "\"{}\" is a replica; \"nodes\" must list masters", names[i]);
    } else if (std::find(lock.nodes.begin(), lock.nodes.end(), names[i]) != lock.nodes.end()) {
      fields.errors().add(origin, "\"{}\" appears twice in \"nodes\"; remove the duplicate",
                          names[i]);
    }
    lock.nodes.push_back(names[i]);
  }
}

void read_options(Fields& fields, FullLockOptions& options) {
  fields.read("ttl", options.ttl, LowerBound::above_zero);
  fields.read("watchdog", options.watchdog);
  if (const Value* wait = fields.find("wait");
      wait != nullptr && wait->type == Value::Type::integer) {
    fields.error("wait",
                 "\"wait\" must be a duration such as \"10s\"; to WAIT for a number of replicas, "
                 "use \"replicas\"");
  } else {
    fields.read("wait", options.wait, LowerBound::zero);
  }

  fields.read("retry", options.retry, LowerBound::above_zero);
  fields.read("retry_jitter", options.retry_jitter, 0, 1);
  fields.read("wake", options.wake, kWakeNames);
  fields.read("request_timeout", options.request_timeout, LowerBound::above_zero);
  fields.read("drift_ppm", options.drift_ppm, 0, kMaxDriftPpm);
  fields.read("drift_fixed", options.drift_fixed, LowerBound::zero);
  fields.read("min_validity", options.min_validity, LowerBound::zero);

  fields.read("replicas", options.replicas, 0, kMaxReplicas);
  fields.read("confirm_renewals", options.confirm_renewals);
  fields.read("fencing", options.fencing);
  fields.read("fencing_clock", options.fencing_clock);

  fields.read("max_hold", options.max_hold, LowerBound::above_zero);
  fields.read("min_hold", options.min_hold, LowerBound::zero);
  fields.read("longest_ttl", options.longest_ttl, LowerBound::above_zero);
  fields.read("unavailable_timeout", options.unavailable_timeout, LowerBound::zero);
  fields.read("cleanup_budget", options.cleanup_budget, LowerBound::above_zero);
  if (fields.has("repair")) fields.read("repair", options.repair.emplace());
  if (fields.has("durable_nodes")) fields.read("durable_nodes", options.durable_nodes.emplace());
  for (const auto& [name, is_on] : kSafeguardOptions) fields.read(name, options.*is_on);
}

// Reconciles the protocol's "lease" and "renew" with the lock's "ttl" and "watchdog".
void reconcile_protocol(Fields& fields, LockSpec& lock) {
  Protocol& protocol = *lock.protocol();
  FullLockOptions& options = lock.options;

  // The protocol's lease, if it has one, becomes the TTL.
  if (protocol.lease > Duration::zero()) {
    if (fields.has("ttl") && options.ttl != protocol.lease) {
      fields.error(
          "ttl",
          "\"ttl\" ({}) differs from the \"lease\" ({}) of protocol \"{}\"; remove one of them",
          duration_literal(options.ttl), duration_literal(protocol.lease), protocol.name);
    }
    options.ttl = protocol.lease;
  }
  protocol.lease = options.ttl;

  // The protocol also supplies the defaults of these two options.
  if (!fields.has("reentrant")) lock.reentrant = protocol.token == TokenKind::process;
  const bool renews = !protocol.renew.empty();
  if (!fields.has("watchdog")) options.watchdog = renews;
  if (options.watchdog && !renews) {
    fields.error("watchdog",
                 "\"watchdog\": true requires \"renew\" steps; add them to protocol \"{}\"",
                 protocol.name);
  }
}

// Reads what only a driver of the user's own has: "env", and settings that are left to it.
void read_own_driver(Fields& fields, Scenario& scenario) {
  LockSpec& lock = scenario.lock;
  auto* const driver = std::get_if<DriverSpec>(&lock.implementation);
  if (driver == nullptr || is_shipped(*driver) || !scenario.is_redis()) {
    fields.reject("env", "applies only to a driver of your own for Redis; remove it");
    return;
  }
  if (!fields.has("ttl")) lock.ttl_source = SettingSource::omitted;
  if (!fields.has("retry")) lock.retry_source = SettingSource::omitted;
  if (!fields.has("watchdog")) lock.watchdog_source = SettingSource::omitted;

  driver->env = read_variables(fields);
  if (fields.has("env")) {
    check_driver_variables(scenario, *driver, fields.origin("env"), fields.errors());
  }
}

}  // namespace

void include_protocol(Value& document, Scenario& scenario, Errors& errors) {
  Value* const lock = document.find("lock");
  Value* const name = lock == nullptr ? nullptr : lock->find("protocol");
  if (name == nullptr || name->type != Value::Type::string) return;
  if (auto protocol = find_protocol(*name, folder_of(file_at(lock->origin, scenario)), errors)) {
    scenario.included_files.push_back(protocol->origin.file);
    *name = std::move(*protocol);
  }
}

Duration ttl_of(const Value& lock, const Scenario& scenario) {
  if (const Value* ttl = lock.find("ttl")) return parse_duration(ttl->text).value_or(Duration());
  if (const Value* name = lock.find("protocol")) {
    Errors ignored;
    const auto protocol = load_protocol(*name, folder_of(file_at(lock.origin, scenario)), ignored);
    if (protocol && protocol->lease > Duration::zero()) return protocol->lease;
  }
  return FullLockOptions().ttl;
}

void read_lock(const Value& value, Scenario& scenario, Errors& errors) {
  Fields fields(value, keys::lock, errors);
  if (!fields.is_object()) return;
  LockSpec& lock = scenario.lock;
  lock.origin = value.origin;

  read_algorithm(fields, folder_of(file_at(value.origin, scenario)), lock);
  if (auto driver = read_driver(value, scenario, errors)) {
    lock.implementation = std::move(*driver);
    lock.options.watchdog = false;
  }

  read_nodes(fields, scenario);
  read_own_driver(fields, scenario);
  read_options(fields, lock.options);
  fields.read("reentrant", lock.reentrant);
  fields.read("permits", lock.permits, 1, kMaxPermits);
  fields.read("owner", lock.is_owned_by_process, EnumNames<bool>{"caller", "process"});
  fields.read("left_to_expire", lock.is_left_to_expire);

  if (lock.protocol()) reconcile_protocol(fields, lock);
  if (lock.protocol() && fields.find("protocol")->type == Value::Type::string) {
    scenario.included_files.push_back(lock.protocol()->origin.file);
  }

  fields.read("guards", lock.guards, guarded_names(scenario), "guarded resource");
  check_lock_options(fields, scenario);
}

}  // namespace holdfast::model
