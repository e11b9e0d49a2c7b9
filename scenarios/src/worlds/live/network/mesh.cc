#include "scenarios/src/worlds/live/network/mesh.h"

#include <fmt/format.h>

#include <utility>

namespace holdfast::live {

void Mesh::add_server(const std::string& name, Framing outgoing, bool has_cluster_bus) {
  Member& made = members_[name];
  made.host = std::make_unique<HostShim>(folder_ / (name + ".host"));
  std::vector<std::uint16_t> ports = {made.port.port()};
  if (has_cluster_bus) {
    made.bus = std::make_unique<ReservedPort>();
    ports.push_back(made.bus->port());
  }
  network_.add(name, *made.host, std::move(ports), outgoing);
}

std::map<std::string, ProxyLink*> Mesh::add_client(const std::string& name) {
  HostAlias alias{fmt::format("127.1.{}.{}", 1 + clients_ / 9, 1 + clients_ % 9)};
  ++clients_;
  for (const auto& [server, member] : members_) alias.ports.push_back(std::to_string(port(server)));

  std::map<std::string, ProxyLink*> links;
  for (const auto& [server, member] : members_) {
    links[server] = &proxy_.open_alias(fmt::format("{}>{}", name, server),
                                       SocketAddress::loopback(port(server)), Framing::commands,
                                       alias, port(server));
  }
  return links;
}

std::uint16_t Mesh::port(const std::string& name) const {
  return members_.contains(name) ? members_.at(name).port.port() : std::uint16_t{0};
}

std::string Mesh::name_at_port(const std::string& port) const {
  for (const auto& [name, member] : members_) {
    if (std::to_string(member.port.port()) == port) return name;
  }
  return {};
}

void Mesh::add_to(const std::string& name, HostShim::Environment& environment) const {
  members_.at(name).host->add_to(environment);
}

}  // namespace holdfast::live
