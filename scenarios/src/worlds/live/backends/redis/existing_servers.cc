#include "scenarios/src/worlds/live/backends/redis/existing_servers.h"

#include <fmt/format.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "lockcore/src/redis/slot_map.h"
#include "scenarios/src/clients/guarded_resource.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/text/duration.h"
#include "sim/os/environment_failure.h"
#include "sim/os/fault_evidence.h"

namespace holdfast::live {
namespace {

using model::FaultSpec;
using model::ParseError;
using model::Scenario;
using namespace std::chrono_literals;

constexpr Duration kReplyTimeout = 5s;

// Returns a unique key prefix. It is a hash tag, so that derived keys such as the fencing counter
// start with it too. It has a random part because other hosts may use the same servers.
std::string new_prefix() {
  std::uint32_t random = 0;
  if (getrandom(&random, sizeof random, 0) != sizeof random) os::fail_with_errno("getrandom");
  return fmt::format("{{holdfast:{}-{:08x}}}:", getpid(), random);
}

// Returns why `fault` cannot be injected with --redis, or an empty string if it can.
std::string unsupported_reason(const Scenario& scenario, const FaultSpec& fault, bool tls) {
  if (tls && fault.is<model::DropReply>()) {
    return "replies cannot be dropped from a TLS connection; use redis:// or a partition";
  }
  if (fault.is_split()) return {};  // Only clients have links, because there are no replicas.
  if (is_client(scenario, fault.target) && !fault.is<model::ClockChange>()) return {};
  return "this fault targets a server; with --redis, faults can target only clients and their "
         "links";
}

// Adds an error for each feature that needs servers which Holdfast starts and configures itself.
void validate_servers(const Scenario& scenario, std::vector<ParseError>& errors) {
  if (scenario.cluster) {
    errors.push_back({scenario.cluster->origin, "Redis Cluster is not supported with --redis"});
  }

  for (const auto& server : scenario.servers) {
    if (!server.replica_of.empty()) {
      errors.push_back({server.origin, "replicas are not supported with --redis"});
    }
    if (!server.monitor.sentinels.empty()) {
      errors.push_back({server.origin, "sentinels are not supported with --redis"});
    }
    if (server.clock_offset != Duration::zero() || server.clock_ppm != 0) {
      errors.push_back({server.origin, "server clock skew is not supported with --redis"});
    }
  }
}

// Adds an error if the lock could affect other data on the user's servers: it is a driver, an
// untrusted protocol, or a protocol whose keys cannot be given the run's prefix.
void validate_protocol(const Scenario& scenario, std::vector<ParseError>& errors) {
  if (uses_drivers(scenario)) {
    errors.push_back({scenario.lock.origin, "drivers are not supported with --redis"});
  }
  if (!scenario.lock.protocol()) return;
  const auto& protocol = *scenario.lock.protocol();
  if (!model::is_exec_allowed() &&
      !model::is_below(protocol.origin.file, model::data_path("protocols"))) {
    errors.push_back({protocol.origin,
                      "this protocol could send any command to the servers of --redis; if you "
                      "trust it, pass --allow-exec"});
    return;
  }

  for (const auto* steps : protocol.step_lists()) {
    for (const auto& step : *steps) {
      const bool uses_key = std::any_of(step.send.begin(), step.send.end(), [](const auto& word) {
        return word.find("$key") != std::string::npos;
      });
      if (uses_key || step.send.empty() || step.send[0] == "SELECT") continue;
      errors.push_back(
          {protocol.origin, "the protocol's command " + step.send[0] +
                                " does not use $key, which --redis needs to prefix the keys"});
    }
  }
}

void validate_addresses(const Scenario& scenario, const std::vector<Endpoint>& addresses,
                        std::vector<ParseError>& errors) {
  const std::size_t nodes = scenario.lock.nodes.size();
  if (addresses.size() != nodes && addresses.size() != nodes + 1) {
    errors.push_back(
        {scenario.lock.origin,
         fmt::format("--redis names {} server{}; expected {} for the lock's nodes, or {} with one "
                     "for the guarded resources",
                     addresses.size(), addresses.size() == 1 ? "" : "s", nodes, nodes + 1)});
  }
}

// Returns true if the server is a Redis Cluster node. Also tries `key`, because an ACL may deny
// INFO.
bool is_cluster_node(CommandConnection& commands, const std::string& key) {
  const auto info = commands.try_call({"INFO", "cluster"}, kReplyTimeout);
  if (info && info->text.find("cluster_enabled:1") != std::string::npos) return true;
  const auto value = commands.try_call({"GET", key}, kReplyTimeout);
  return value && is_cluster_error(value->text);
}

// Deletes the keys of the selected database whose names contain `prefix`. Gives up silently if the
// server stops replying.
void delete_keys(CommandConnection& commands, const std::string& prefix) {
  std::string cursor = "0";
  do {
    const auto scanned = commands.try_call(
        {"SCAN", cursor, "MATCH", "*" + prefix + "*", "COUNT", "1000"}, kReplyTimeout);
    if (!scanned || scanned->elements.size() != 2) return;

    cursor = scanned->elements[0].text;
    for (const Reply& key : scanned->elements[1].elements) {
      if (!commands.try_call({"DEL", key.text}, kReplyTimeout)) return;
    }
  } while (cursor != "0");
}

}  // namespace

std::vector<ParseError> validate_for_existing_servers(const Scenario& scenario,
                                                      const std::vector<Endpoint>& addresses) {
  std::vector<ParseError> errors;
  validate_addresses(scenario, addresses, errors);
  validate_servers(scenario, errors);
  validate_protocol(scenario, errors);

  const bool tls = std::ranges::any_of(addresses, &Endpoint::tls);
  for (const FaultSpec& fault : scenario.faults) {
    const ParseError error{fault.origin, unsupported_reason(scenario, fault, tls)};
    // A promotion that restarts the old master expands to two faults. Report it only once.
    const bool duplicate = !errors.empty() && errors.back().text() == error.text();
    if (!error.message.empty() && !duplicate) errors.push_back(error);
  }
  return errors;
}

ExistingServers::ExistingServers(const Scenario& scenario, const std::vector<Endpoint>& addresses)
    : key_prefix_(new_prefix()), other_databases_(scenario.lock.protocol() != nullptr) {
  for (std::size_t i = 0; i < scenario.lock.nodes.size(); ++i) {
    add_server(scenario.lock.nodes[i], addresses.at(i));
  }
  add_server(std::string(clients::kGuardedServer), addresses.back());
}

ExistingServers::~ExistingServers() {
  for (const Server& server : servers_) {
    delete_keys(*server.commands, key_prefix_);

    // Visit every database, until SELECT fails after the last one.
    for (int database = 0; other_databases_; ++database) {
      const auto reply =
          server.commands->try_call({"SELECT", std::to_string(database)}, kReplyTimeout);
      if (!reply || reply->is_error()) break;
      delete_keys(*server.commands, key_prefix_);
    }
  }
}

// Connects to the server for the node `name` and measures its clock. Throws EnvironmentFailure
// unless the server is a reachable, standalone master.
void ExistingServers::add_server(std::string name, const Endpoint& address) {
  Server server{std::move(name), address, resolve(address), {}, {}};
  server.commands = std::make_unique<CommandConnection>(address);
  const auto unusable = [&](const std::string& problem) {
    return os::EnvironmentFailure("the Redis server at " + address.name + " " + problem);
  };
  const auto call = [&](const Command& command) {
    auto reply = server.commands->try_call(command, kReplyTimeout);
    if (!reply) {
      throw os::EnvironmentFailure("cannot reach the Redis server at " + address.name + ": " +
                                   server.commands->last_error());
    }
    if (reply->is_error()) {
      throw unusable("replied with an error: " + reply->text);
    }
    return *std::move(reply);
  };

  call({"PING"});

  // Redirects would take the clients to nodes without fault injection or monitoring.
  if (is_cluster_node(*server.commands, key_prefix_)) {
    throw unusable(
        "is a Redis Cluster node; give --redis a standalone server, or run a "
        "cluster scenario without --redis");
  }

  const Reply role = call({"ROLE"});
  if (role.elements.empty() || role.elements[0].text != "master") {
    throw unusable("is not a master");
  }

  server.clock = read_clock(*server.commands);
  servers_.push_back(std::move(server));
}

}  // namespace holdfast::live
