// Finds out how a Compose service starts its server.
#pragma once

#include "scenarios/src/model/read/compose_service.h"

namespace holdfast::model {

// Returns the names of the services in the result of read_yaml().
std::vector<std::string> compose_services(const Value& documents);
// Returns those whose image or command is Redis or Valkey. `files` must have loaded the file.
std::vector<std::string> redis_services(const std::string& file, YamlFiles& files);

// The result is incomplete after an error.
ServerStart read_compose_service(ComposeService& service, Errors& errors);

}  // namespace holdfast::model
