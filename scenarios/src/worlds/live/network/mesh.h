// Mesh is the network of a run with Sentinels or a cluster, where processes discover addresses.
// Each server announces its real port, but every pair of processes has its own proxied link. The
// host shim routes the connections between servers. Clients need no shim: see add_client().
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "scenarios/src/worlds/live/network/network.h"
#include "scenarios/src/worlds/live/network/proxy.h"
#include "scenarios/src/worlds/live/network/reserved_port.h"
#include "scenarios/src/worlds/live/process/host_shim.h"

namespace holdfast::live {

class Mesh {
 public:
  // `proxy` and `folder` must outlive the processes in the mesh.
  Mesh(Proxy& proxy, std::filesystem::path folder)
      : proxy_(proxy), folder_(std::move(folder)), network_(proxy) {}

  // Adds a server and reserves its port. `outgoing` is the traffic on its outgoing connections.
  void add_server(const std::string& name, Framing outgoing, bool has_cluster_bus = false);
  void link_all() { network_.link_all(); }  // Call after all servers have been added.
  // Returns a new client's link to each server, by name. These links use the servers' ports on a
  // loopback address of the client's own, which replaces 127.0.0.1 in the addresses that it
  // discovers. Supports 81 clients.
  std::map<std::string, ProxyLink*> add_client(const std::string& name);

  // Returns the real port of a server, or 0 if there is no such server.
  std::uint16_t port(const std::string& name) const;
  std::uint16_t bus_port(const std::string& name) const { return members_.at(name).bus->port(); }
  std::string name_at_port(const std::string& port) const;  // Empty if no server has that port.
  // Adds the environment variables that route the process's connections through the mesh.
  void add_to(const std::string& name, HostShim::Environment& environment) const;
  ProxyLink& link(const std::string& from, const std::string& to) {
    return network_.link(from, to);
  }
  std::vector<ProxyLink*> links(const std::string& from, const std::string& to) const {
    return network_.links(from, to);
  }

 private:
  struct Member {
    std::unique_ptr<HostShim> host;
    ReservedPort port;
    std::unique_ptr<ReservedPort> bus;  // Null outside a Redis Cluster.
  };

  Proxy& proxy_;
  std::filesystem::path folder_;
  std::map<std::string, Member> members_;
  Network network_;
  int clients_ = 0;
};

}  // namespace holdfast::live
