#include "scenarios/src/commands/compare/roles.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lockcore/src/redis/hash_slot.h"

namespace holdfast::compare {
namespace {

using nlohmann::ordered_json;

std::vector<std::string> replicas_of(const model::Scenario& scenario, const std::string& master) {
  std::vector<std::string> names;
  for (const model::ServerSpec& server : scenario.servers) {
    if (server.replica_of == master) names.push_back(server.name);
  }
  return names;
}

std::vector<std::string> lock_masters(const model::Scenario& scenario) {
  if (!scenario.cluster) return scenario.lock.nodes;
  const std::vector<std::string> shards = replicas_of(scenario, "");
  return {shards.at(slot_of("job") * shards.size() / kHashSlots)};
}

// Appends `fault` to `out`, once for each way to fill its roles.
void fill_roles(ordered_json fault, const Roles& roles, ordered_json& out) {
  const ordered_json leaves = fault.flatten();
  for (const auto& [path, value] : leaves.items()) {
    if (!value.is_string() || !roles.contains(value.get<std::string>())) continue;
    const std::vector<std::string>& servers = roles.at(value.get<std::string>());
    const ordered_json::json_pointer place(path);

    // In a group of a split, such as /partition/0, the role is the last name. Replace it by all its
    // servers.
    if (std::ranges::count(path, '/') == 3) {
      ordered_json& group = fault[place.parent_pointer()];
      group.erase(group.size() - 1);
      for (const std::string& server : servers) group.push_back(server);
      continue;
    }
    for (const std::string& server : servers) {
      fault[place] = server;
      fill_roles(fault, roles, out);
    }
    return;
  }
  out.push_back(std::move(fault));
}

}  // namespace

Roles roles_of(const model::Scenario& scenario) {
  const std::vector<std::string> masters = lock_masters(scenario);
  const auto quorum = masters.begin() + std::ssize(masters) / 2 + 1;
  Roles roles{{"$masters", masters}};
  roles["$majority"].assign(masters.begin(), quorum);
  roles["$minority"].assign(quorum, masters.end());
  for (const char* role : {"$replicas", "$monitored", "$replaced", "$successor"}) roles[role] = {};

  std::vector<std::string>& cut_off = roles["$cut_off"] = roles["$minority"];
  if (const auto replicas = replicas_of(scenario, masters.front());
      masters.size() == 1 && !replicas.empty()) {
    const model::MonitorSpec& monitor = find_server(scenario, masters.front())->monitor;
    const bool is_automatic = scenario.cluster || !monitor.sentinels.empty();
    roles["$replicas"] = replicas;
    roles[is_automatic ? "$monitored" : "$replaced"] = cut_off = masters;
    if (!is_automatic) roles["$successor"] = {replicas.front()};

    // A failover needs both the quorum and a majority of the Sentinels.
    const std::size_t needed =
        std::max(static_cast<std::size_t>(monitor.quorum), monitor.sentinels.size() / 2 + 1);
    for (std::size_t i = 0; i + needed < monitor.sentinels.size(); ++i) {
      cut_off.push_back(monitor.sentinels[i]);
    }
  }

  std::vector<std::string>& rest = roles["$rest"] = server_names(scenario);
  rest.insert(rest.end(), scenario.sentinels.begin(), scenario.sentinels.end());
  std::erase_if(rest,
                [&](const std::string& name) { return std::ranges::count(cut_off, name) > 0; });
  return roles;
}

ordered_json faults_for(const ordered_json& entry, const Roles& roles) {
  if (roles.at(entry.value("needs", "$masters")).empty()) return nullptr;
  ordered_json faults = ordered_json::array();
  for (const ordered_json& fault : entry.at("faults")) fill_roles(fault, roles, faults);
  return faults;
}

}  // namespace holdfast::compare
