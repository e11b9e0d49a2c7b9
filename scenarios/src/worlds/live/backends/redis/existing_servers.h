// Support for live runs on servers that the user provides (--redis host:port,...). Each run uses a
// unique key prefix and deletes its keys at the end. No fault is injected into these servers.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "scenarios/src/model/model.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/live/backends/redis/clock_reading.h"
#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "scenarios/src/worlds/live/network/server_address.h"

namespace holdfast::live {

// Returns an error for each part of `scenario` that cannot run on `addresses`: server faults, clock
// skew, replicas, Sentinels, protocol commands without $key, or a different number of nodes. A
// protocol that is not shipped needs --allow-exec.
std::vector<model::ParseError> validate_for_existing_servers(
    const model::Scenario& scenario, const std::vector<Endpoint>& addresses);

class ExistingServers {
 public:
  struct Server {
    std::string name;  // The node name in the scenario.
    Endpoint address;
    SocketAddress socket;
    ClockReading clock;
    std::unique_ptr<CommandConnection> commands;
  };

  // Checks each server with PING, ROLE and TIME. Throws EnvironmentFailure if a server is
  // unreachable, rejects the credentials, or is not a master.
  ExistingServers(const model::Scenario& scenario, const std::vector<Endpoint>& addresses);
  // Deletes all keys with this run's prefix from the servers that are still reachable.
  ~ExistingServers();
  ExistingServers(const ExistingServers&) = delete;
  ExistingServers& operator=(const ExistingServers&) = delete;

  const std::string& key_prefix() const { return key_prefix_; }
  // Returns the lock nodes, then the server of the guarded resources (possibly the last node).
  const std::vector<Server>& all() const { return servers_; }

 private:
  void add_server(std::string name, const Endpoint& address);

  std::string key_prefix_;
  bool other_databases_;  // The lock may have selected any database.
  std::vector<Server> servers_;
};

}  // namespace holdfast::live
