// Formats connections for CLIENT LIST and CLIENT INFO.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/core/node.h"

namespace holdfast::sim::redis {

class Instance;
struct Session;

// Returns the session's CLIENT LIST line, without a newline.
std::string describe_client(Instance& server, SessionId session);

// Returns the `laddr` field, such as "127.0.0.1:6379".
std::string own_address(Instance& server);

// Returns "normal", "pubsub" or "replica".
std::string_view client_type(const Session& session);
// Parses a TYPE argument into one of those names or "master". Throws CommandError otherwise.
std::string_view read_client_type(std::string_view text);

// A replica's link to its master. CLIENT LIST shows it although it has no Session.
struct MasterLink {
  static constexpr std::int64_t kId = std::int64_t{1} << 31;  // Above the ids of sessions.
  std::string address = {}, own_address = {};
  std::string line = {};  // For CLIENT LIST, without a newline.
};
std::optional<MasterLink> describe_master_link(Instance& server);  // Nullopt unless it is up.

}  // namespace holdfast::sim::redis
