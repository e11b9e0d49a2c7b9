// Parses the optional first line of a script, such as "#!lua flags=no-writes,allow-stale".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::sim::redis {

// The flags of a shebang line such as "#!lua flags=no-writes,allow-oom".
enum ScriptFlags : std::uint32_t {
  kHasShebang = 1,
  kNoWrites = 1 << 1,
  kAllowsOom = 1 << 2,
  kAllowsStale = 1 << 3,
  kNoCluster = 1 << 4,
  kAllowsCrossSlot = 1 << 5,
};

struct Shebang {
  std::uint32_t flags = 0;  // A combination of ScriptFlags.
  std::size_t length = 0;   // Length of the line, excluding the newline.
  std::string error = {};   // The error reply, or empty if the line is valid or absent.
};

Shebang parse_shebang(std::string_view body);
std::uint32_t script_flag(std::string_view name);  // Returns 0 for an unknown flag name.
std::vector<std::string_view> script_flag_names(std::uint32_t flags);

}  // namespace holdfast::sim::redis
