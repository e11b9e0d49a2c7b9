#include "scenarios/live/network/mesh.h"

#include <utility>

namespace holdfast::live {

Mesh::Place& Mesh::place(const std::string& name) {
  Place& made = places_[name];
  made.host = std::make_unique<HostShim>(folder_ / (name + ".host"));
  return made;
}

void Mesh::add_server(const std::string& name, Traffic opens) {
  Place& made = place(name);
  made.port = std::make_unique<ReservedPort>();
  network_.add(name, *made.host, {made.port->port()}, opens);
}

void Mesh::add_client(const std::string& name) {
  network_.add(name, *place(name).host, {}, Traffic::commands);
}

void Mesh::link_all() { network_.link_all(); }

std::uint16_t Mesh::port(const std::string& name) const {
  const auto found = places_.find(name);
  if (found == places_.end() || found->second.port == nullptr) return 0;
  return found->second.port->port();
}

std::string Mesh::name_at_port(const std::string& port) const {
  for (const auto& [name, place] : places_) {
    if (place.port != nullptr && std::to_string(place.port->port()) == port) return name;
  }
  return {};
}

void Mesh::add_to(const std::string& name, HostShim::Environment& environment) const {
  places_.at(name).host->add_to(environment);
}

}  // namespace holdfast::live
