// Locates the redis-server executable and identifies its version.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/src/model/model.h"

namespace holdfast::live {

struct ServerBinary {
  std::string path;
  int major = 0;
  int minor = 0;
  std::string version = {};         // From --version, for example "7.0.15".
  model::RedisVersion family = {};  // The latest scenario `version` that is not newer.
};

// Returns the path of an executable file, or "". A `name` without a slash is searched on the PATH.
std::string find_program(const std::string& name);

// Finds the first of `preferred`, redis-server, valkey-server and redis-check-rdb. The last, from
// Debian's redis-tools, runs as a server if argv[0] is "redis-server". Throws EnvironmentFailure if
// none exists or the version cannot be read.
ServerBinary find_server_binary(const std::string& preferred = {});

struct ServerVersion {
  std::string text;                 // For example, "Redis 8.8.0".
  model::RedisVersion family = {};  // The latest scenario `version` that is not newer.
};
// Reads the version from the reply to INFO server.
ServerVersion parse_server_version(std::string_view info);

}  // namespace holdfast::live
