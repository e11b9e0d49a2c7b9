// Formats connections for CLIENT LIST and CLIENT INFO.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/replication/replication.h"

namespace holdfast::sim::redis {

class Instance;
struct Session;

// Returns the session's CLIENT LIST line, without a newline.
std::string describe_client(Instance& server, SessionId session);

// Returns the `laddr` field, such as "127.0.0.1:6379".
std::string own_address(Instance& server);

// Returns "normal" or "pubsub".
std::string_view client_type(const Session& session);
// Parses a TYPE argument into one of those names, "master" or "replica". Throws CommandError
// otherwise.
std::string_view read_client_type(std::string_view text);

// A replication link. CLIENT LIST shows it although it has no Session.
struct LinkDescription {
  std::int64_t id = 0;  // Chosen above the range of session ids.
  std::string address = {}, own_address = {};
  std::string_view type = {};  // The peer's role: "master" or "replica".
  Replication::Peer peer = {};

  std::string line(SimTime now) const;
};
std::vector<LinkDescription> describe_links(Instance& server);

}  // namespace holdfast::sim::redis
