#include "scenarios/src/worlds/live/backends/backend.h"

#include <algorithm>

#include "sim/os/environment_failure.h"

namespace holdfast::live {

std::optional<std::string> ServerProcess::unexpected_exit() {
  if (killed_ || child_->running()) return std::nullopt;
  return describe("exited unexpectedly: " + child_->exit_description());
}

void ServerProcess::fail(const std::string& problem) const {
  throw os::EnvironmentFailure(describe(problem));
}

std::vector<std::string> reachable_servers(const model::Scenario& scenario) {
  std::vector<std::string> servers = scenario.lock.nodes;
  for (const model::FaultSpec& fault : scenario.faults) {
    const bool is_new = std::ranges::count(servers, fault.target) == 0;
    if (fault.is<model::Promote>() && is_new) servers.push_back(fault.target);
  }
  return servers;
}

std::vector<ClientConfig::Address> Backend::addresses(const std::string& client) {
  std::vector<ClientConfig::Address> all;
  for (const auto& one : links_) {
    if (one.client == client) all.push_back({one.server, one.link->host(), one.link->port()});
  }
  return all;
}

ProxyLink& Backend::link(const std::string& client, const std::string& server) {
  for (auto& one : links_) {
    if (one.client == client && one.server == server) return *one.link;
  }
  throw os::EnvironmentFailure("client " + client + " has no link to " + server);
}

ProxyLink& Backend::replication_link(const std::string& replica, const std::string& master) {
  ProxyLink*& opened = replication_[{replica, master}];
  if (opened == nullptr) {
    opened = &proxy_->open(replica + "->" + master, server(master).port(), Framing::bytes);
  }
  return *opened;
}

std::vector<ProxyLink*> Backend::routes(const std::string& from, const std::string& to) {
  if (replication_.contains({from, to})) return {&replication_link(from, to)};

  std::vector<ProxyLink*> found;
  for (const Link& one : links_) {
    if (one.client == from && one.server == to) found.push_back(one.link);
  }
  return found;
}

Instant Backend::last_request_due() const {
  Instant last{};
  for (const Link& one : links_) last = std::max(last, one.link->counters().to_server.last_due);
  return last;
}

void Backend::close_to_clients(const std::string& server) {
  if (!closed_.insert(server).second) return;
  for (auto& one : links_) {
    if (one.server == server) one.link->refuse();
  }
}

void Backend::open_to_clients(const std::string& server) {
  closed_.erase(server);
  for (auto& one : links_) {
    if (one.server == server) one.link->accept();
  }
}

void Backend::redirect(const std::string& address, const std::string& replica, bool resets) {
  for (auto& one : links_) {
    if (one.server != address || one.leads_to == replica) continue;
    one.link->lead_to(link(one.client, replica));
    const std::string before = std::exchange(one.leads_to, replica);
    if (resets) link(one.client, before).reset();
  }
}

}  // namespace holdfast::live
