#include "scenarios/src/model/driver_variables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>

namespace holdfast::model {
namespace {

std::string with_addresses(const std::string& text, const AddressOfServer& address_of) {
  static const RE2 placeholder(R"((?s)(.*?)\{([^{}"]+)\.(host|port)\})");
  std::string result, before, name, part;
  re2::StringPiece rest(text);
  while (RE2::Consume(&rest, placeholder, &before, &name, &part)) {
    const Address address = address_of(name);
    result += before + (part == "host" ? address.host : std::to_string(address.port));
  }
  return result.append(rest.data(), rest.size());
}

}  // namespace

std::map<std::string, std::string> driver_variables(const Scenario& scenario,
                                                    const DriverSpec& driver,
                                                    const AddressOfServer& address_of) {
  if (is_shipped(driver) || !scenario.is_redis()) return {};
  const auto [host, port] = address_of(scenario.lock.nodes.front());
  std::map<std::string, std::string> all{{"REDIS_URL", fmt::format("redis://{}:{}", host, port)},
                                         {"REDIS_HOST", host},
                                         {"REDIS_PORT", std::to_string(port)}};
  for (const auto& [name, text] : driver.env) all[name] = with_addresses(text, address_of);
  return all;
}

void check_driver_variables(const Scenario& scenario, const DriverSpec& driver,
                            const Origin& origin, Errors& errors) {
  // Otherwise a client reaches a replica only when that takes over the master's address.
  const bool knows_replicas = scenario.cluster || !scenario.sentinels.empty();
  std::vector<std::string> names = knows_replicas ? server_names(scenario) : scenario.lock.nodes;
  names.insert(names.end(), scenario.sentinels.begin(), scenario.sentinels.end());

  for (const auto& [variable, text] : driver.env) {
    // A launch script is a shell script, and would drop any other name.
    if (!RE2::FullMatch(variable, R"([A-Za-z_]\w*)") || variable.starts_with("HOLDFAST_")) {
      errors.add(origin, R"(a driver cannot get "{}"; use letters, digits and "_", and no "{}")",
                 variable, "HOLDFAST_");
    }
    with_addresses(text, [&](const std::string& name) {
      if (std::ranges::count(names, name) == 0) {
        errors.add(origin, R"({} names "{}", for which clients have no address; use one of: {})",
                   variable, name, fmt::to_string(fmt::join(names, ", ")));
      }
      return Address();
    });
  }
}

}  // namespace holdfast::model
