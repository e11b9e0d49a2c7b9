#include "scenarios/live/network/network.h"

#include <utility>

namespace holdfast::live {

void Network::add(std::string_view name, HostShim& host, std::vector<std::uint16_t> ports,
                  Traffic opens) {
  nodes_[std::string(name)] = {&host, std::move(ports), opens};
}

ProxyLink& Network::link(std::string_view from, std::string_view to) {
  return link(from, to, nodes_.find(to)->second.ports.front());
}

ProxyLink& Network::link(std::string_view from, std::string_view to, std::uint16_t port) {
  for (const Way& way : ways_) {
    if (way.from == from && way.port == port) return *way.link;
  }
  const std::string name = std::string(from) + ">" + std::string(to);
  const Node& opener = nodes_.find(from)->second;
  ProxyLink& opened = proxy_.open(name, port, opener.opens);
  opener.host->route(port, opened.port());
  ways_.push_back({std::string(from), std::string(to), port, &opened});
  return opened;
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

void Network::isolate(std::string_view name, bool isolated) {
  for (const Way& way : ways_) {
    if (way.from != name && way.to != name) continue;
    for (const auto direction : {Direction::to_server, Direction::to_client}) {
      if (isolated) {
        way.link->hold(direction);
      } else {
        way.link->release(direction);
      }
    }
  }
}

}  // namespace holdfast::live
