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

std::vector<ClientConfig::Address> Backend::addresses(const std::string& client) {
  std::vector<ClientConfig::Address> all;
  for (const auto& one : links_) {
    if (one.client == client) all.push_back({one.address, one.link->host(), one.link->port()});
  }
  return all;
}

Backend::Link& Backend::find_link(const std::string& client, const std::string& address) {
  for (auto& one : links_) {
    if (one.client == client && one.address == address) return one;
  }
  throw os::EnvironmentFailure("client " + client + " has no link to " + address);
}

ProxyLink& Backend::link(const std::string& client, const std::string& address) {
  return *find_link(client, address).link;
}

Instant Backend::last_request_due() const {
  Instant last{};
  for (const Link& one : links_) last = std::max(last, one.link->counters().to_server.last_due);
  return last;
}

bool Backend::is_open(const Link& link) const {
  return !closed_.contains(link.target) && !link.refused &&
         !blocked_.contains({link.client, link.target});
}

os::FaultEvidence Backend::refuse(const std::string& client, const std::string& address) {
  Link& one = find_link(client, address);
  one.refused = true;
  return one.link->refuse();
}

os::FaultEvidence Backend::accept(const std::string& client, const std::string& address) {
  Link& one = find_link(client, address);
  one.refused = false;
  if (is_open(one)) return one.link->accept();
  return {os::host_now(), os::host_now(),
          "the link stays closed because of another fault or a restart"};
}

void Backend::close_to_clients(const std::string& server) {
  closed_.insert(server);
  for (auto& one : links_) {
    if (one.target == server) one.link->refuse();
  }
}

void Backend::open_to_clients(const std::string& server) {
  closed_.erase(server);
  for (auto& one : links_) {
    if (one.target == server && is_open(one)) one.link->accept();
  }
}

void Backend::redirect(const std::string& address, const std::string& replica) {
  for (auto& one : links_) {
    if (one.address != address) continue;
    one.target = replica;
    if (!is_open(one)) one.link->refuse();
    one.link->retarget(server(replica).port());
  }
}

bool Backend::is_address(const std::string& name) const {
  return std::ranges::count(links_, name, &Link::address) > 0;
}

os::FaultEvidence Backend::block(const std::string& client, const std::string& server) {
  const Instant begun = os::host_now();
  blocked_.emplace(client, server);
  for (auto& one : links_) {
    if (one.client == client && one.target == server) one.link->refuse();
  }
  return {begun, os::host_now(), "no link of " + client + " leads to " + server};
}

}  // namespace holdfast::live
