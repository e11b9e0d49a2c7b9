#include "scenarios/src/worlds/live/network/network.h"

#include <utility>

namespace holdfast::live {

void Network::add(std::string_view name, HostShim& host, std::vector<std::uint16_t> ports,
                  Framing outgoing) {
  nodes_[std::string(name)] = {&host, std::move(ports), outgoing};
}

ProxyLink& Network::link(std::string_view from, std::string_view to) {
  return link(from, to, nodes_.find(to)->second.ports.front());
}

// Returns the link from `from` to `port`. On first use, opens it and routes the connections of
// `from` through it.
ProxyLink& Network::link(std::string_view from, std::string_view to, std::uint16_t port) {
  for (const Route& route : routes_) {
    if (route.from == from && route.port == port) return *route.link;
  }

  const std::string name = std::string(from) + ">" + std::string(to);
  const Node& opener = nodes_.find(from)->second;
  ProxyLink& opened = proxy_.open(name, port, opener.outgoing);
  opener.host->route(port, opened.port());
  routes_.push_back({std::string(from), std::string(to), port, &opened});
  return opened;
}

std::vector<ProxyLink*> Network::links(std::string_view from, std::string_view to) const {
  std::vector<ProxyLink*> found;
  for (const Route& route : routes_) {
    if (route.from == from && route.to == to) found.push_back(route.link);
  }
  return found;
}

std::vector<ProxyLink*> Network::links_between(std::string_view one, std::string_view other) const {
  std::vector<ProxyLink*> found = links(one, other);
  for (ProxyLink* back : links(other, one)) found.push_back(back);
  return found;
}

void Network::link_all() {
  for (const auto& [from, one] : nodes_) {
    for (const auto& [to, other] : nodes_) {
      for (const std::uint16_t port : other.ports) {
        if (from != to) link(from, to, port);
      }
    }
  }
}

}  // namespace holdfast::live
