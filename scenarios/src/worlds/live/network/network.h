// Network creates a proxied link for each pair of processes. The processes connect to each other's
// real ports, and their host shims redirect the connections to the links.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/worlds/live/network/proxy.h"
#include "scenarios/src/worlds/live/process/host_shim.h"

namespace holdfast::live {

class Network {
 public:
  explicit Network(Proxy& proxy) : proxy_(proxy) {}
  // Adds a process that listens on `ports`, if any. `outgoing` is the traffic on its
  // outgoing connections. `host` must outlive the process's connections.
  void add(std::string_view name, HostShim& host, std::vector<std::uint16_t> ports,
           Framing outgoing = Framing::bytes);
  // Returns the link from `from` to the first port of `to`, creating it if necessary. Both
  // processes must have been added.
  ProxyLink& link(std::string_view from, std::string_view to);
  // Returns the existing links from one process to all ports of another.
  std::vector<ProxyLink*> links(std::string_view from, std::string_view to) const;
  // Returns the existing links between two processes, in both directions and to all ports.
  std::vector<ProxyLink*> links_between(std::string_view one, std::string_view other) const;
  void link_all();  // Links every process to every port of every other process.

 private:
  struct Node {
    HostShim* host = nullptr;
    std::vector<std::uint16_t> ports;
    Framing outgoing = Framing::bytes;
  };
  struct Route {
    std::string from, to;
    std::uint16_t port = 0;
    ProxyLink* link = nullptr;
  };
  ProxyLink& link(std::string_view from, std::string_view to, std::uint16_t port);

  Proxy& proxy_;
  std::map<std::string, Node, std::less<>> nodes_;
  std::vector<Route> routes_;
};

}  // namespace holdfast::live
