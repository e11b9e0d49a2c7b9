// Mesh: the network of a run whose servers find each other by themselves. Each of them has a true
// port, which it tells others, and is reached by each of the others over a link of its own.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "scenarios/live/network/network.h"
#include "scenarios/live/network/proxy.h"
#include "scenarios/live/network/reserved_port.h"
#include "scenarios/live/process/host_shim.h"

namespace holdfast::live {

class Mesh {
 public:
  // `proxy` and `folder` must outlive the processes that are started in the mesh.
  Mesh(Proxy& proxy, std::filesystem::path folder) : folder_(std::move(folder)), network_(proxy) {}

  // What is reached, at a port that is kept free for it, and what its own connections carry.
  void add_server(const std::string& name, Traffic opens);
  void add_client(const std::string& name);  // reaches all servers
  void link_all();                           // after the last of them

  // The true port of a server; 0: there is none of that name.
  std::uint16_t port(const std::string& name) const;
  std::string name_at_port(const std::string& port) const;  // whose it is, or nothing
  // Adds what the process of that name must be started with.
  void add_to(const std::string& name, HostShim::Environment& environment) const;
  ProxyLink& link(const std::string& from, const std::string& to) {
    return network_.link(from, to);
  }

 private:
  struct Place {
    std::unique_ptr<HostShim> host;
    std::unique_ptr<ReservedPort> port;  // null: a client
  };
  Place& place(const std::string& name);

  std::filesystem::path folder_;
  std::map<std::string, Place> places_;
  Network network_;
};

}  // namespace holdfast::live
