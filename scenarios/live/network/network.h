// Network: the links between the real processes of a lab. Each pair of them has links of its own,
// through the lab's proxy, but all know each other by their true ports.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/live/network/proxy.h"
#include "scenarios/live/process/host_shim.h"

namespace holdfast::live {

class Network {
 public:
  explicit Network(Proxy& proxy) : proxy_(proxy) {}
  // A process that others reach at these ports (a client: at none), and what its own connections
  // carry; its host outlives its last connection.
  void add(std::string_view name, HostShim& host, std::vector<std::uint16_t> ports,
           Traffic opens = Traffic::replication);
  // By which `from` reaches the first port of `to`, from now on. Both have been added.
  ProxyLink& link(std::string_view from, std::string_view to);
  void link_all();  // everybody with everybody, at all ports
  // Between this server and all others nothing passes; then what was kept does.
  void isolate(std::string_view name, bool isolated);

 private:
  struct Node {
    HostShim* host = nullptr;
    std::vector<std::uint16_t> ports;
    Traffic opens = Traffic::replication;
  };
  struct Way {
    std::string from, to;
    std::uint16_t port = 0;
    ProxyLink* link = nullptr;
  };
  ProxyLink& link(std::string_view from, std::string_view to, std::uint16_t port);

  Proxy& proxy_;
  std::map<std::string, Node, std::less<>> nodes_;
  std::vector<Way> ways_;
};

}  // namespace holdfast::live
