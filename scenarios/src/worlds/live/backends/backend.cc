#include "scenarios/src/worlds/live/backends/backend.h"

#include <algorithm>

#include <holdfast/detail/assert.h>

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

ProxyLink& Backend::link(const std::string& client, const std::string& address) {
  for (auto& one : links_) {
    if (one.client == client && one.address == address) return *one.link;
  }
  throw os::EnvironmentFailure("client " + client + " has no link to " + address);
}

ProxyLink& Backend::replication_link(const std::string& replica, const std::string& master) {
  ProxyLink*& opened = replication_[{replica, master}];
  if (opened == nullptr) {
    opened = &proxy_->open(replica + "->" + master, server(master).port(), Traffic::bytes);
  }
  return *opened;
}

std::vector<ProxyLink*> Backend::routes(const std::string& from, const std::string& to) {
  if (replication_.contains({from, to})) return {&replication_link(from, to)};

  std::vector<ProxyLink*> found;
  for (const Link& one : links_) {
    if (one.client == from && one.target == to) found.push_back(one.link);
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
    if (one.target == server) one.link->refuse();
  }
}

void Backend::open_to_clients(const std::string& server) {
  closed_.erase(server);
  for (auto& one : links_) {
    if (one.target == server) one.link->accept();
  }
}

void Backend::redirect(const std::string& address, const std::string& replica,
                       const std::function<LinkRules(const std::string& client)>& rules) {
  HOLDFAST_CHECK(!closed_.contains(replica));
  for (auto& one : links_) {
    if (one.address != address || one.target == replica) continue;
    one.link->retarget(server(replica).port(), rules(one.client));
    if (closed_.contains(std::exchange(one.target, replica))) one.link->accept();
  }
}

}  // namespace holdfast::live
