// Locates the redis-server executable.
#pragma once

#include <string>

namespace holdfast::live {

struct ServerBinary {
  std::string path;
  int major = 0;
  int minor = 0;
  std::string version = {};  // From --version, for example "7.0.15".
};

// Searches PATH for redis-server, then for redis-check-rdb. The latter, from Debian's redis-tools,
// is the same binary and runs as a server if argv[0] is "redis-server". Throws EnvironmentFailure
// if neither exists or the version cannot be read.
ServerBinary find_server_binary();

}  // namespace holdfast::live
