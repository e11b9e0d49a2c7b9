#include "scenarios/src/worlds/live/network/mesh.h"

#include <utility>

namespace holdfast::live {

Mesh::Member& Mesh::add_member(const std::string& name) {
  Member& made = members_[name];
  made.host = std::make_unique<HostShim>(folder_ / (name + ".host"));
  return made;
}

void Mesh::add_server(const std::string& name, Traffic outgoing, bool has_cluster_bus) {
  Member& made = add_member(name);
  made.port = std::make_unique<ReservedPort>();
  std::vector<std::uint16_t> ports = {made.port->port()};
  if (has_cluster_bus) {
    made.bus = std::make_unique<ReservedPort>();
    ports.push_back(made.bus->port());
  }
  network_.add(name, *made.host, std::move(ports), outgoing);
}

void Mesh::add_client(const std::string& name) {
  network_.add(name, *add_member(name).host, {}, Traffic::commands);
}

void Mesh::link_all() { network_.link_all(); }

std::uint16_t Mesh::port(const std::string& name) const {
  const auto found = members_.find(name);
  if (found == members_.end() || found->second.port == nullptr) return 0;
  return found->second.port->port();
}

std::string Mesh::name_at_port(const std::string& port) const {
  for (const auto& [name, member] : members_) {
    if (member.port != nullptr && std::to_string(member.port->port()) == port) return name;
  }
  return {};
}

void Mesh::add_to(const std::string& name, HostShim::Environment& environment) const {
  members_.at(name).host->add_to(environment);
}

}  // namespace holdfast::live
