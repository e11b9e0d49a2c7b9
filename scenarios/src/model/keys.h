// The allowed and required keys of each JSON object. A test compares them with the JSON Schemas.
#pragma once

#include <string_view>
#include <vector>

namespace holdfast::model {

struct ObjectKeys {
  std::string_view name;  // The schema definition: "lock" means "#/$defs/lock".
  std::string_view what;  // How error messages refer to the object.
  std::vector<std::string_view> keys;
  std::vector<std::string_view> required;
};

namespace keys {

extern const ObjectKeys scenario, server, cluster, clock, network, latency, guarded, lock, client,
    finding, negative_control, distribution, lognormal;
extern const ObjectKeys app, load, program, requests, service, postgresql, mysql;
extern const ObjectKeys protocol, command, script;

// Indexed by Step::Kind. The first key names the kind.
extern const std::vector<ObjectKeys> steps;
extern const ObjectKeys on_point;

extern const ObjectKeys client_lock;
}  // namespace keys

}  // namespace holdfast::model
