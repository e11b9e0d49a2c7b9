// A connection as CLIENT LIST and INFO show it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/replication/replication.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

class Instance;
struct Session;

// One line without its end.
std::string describe_client(Instance& server, SessionId session);

// "127.0.0.1:40001" as the server sees its peer, and itself.
std::string client_address(Instance& server, SessionId session);
std::string own_address(Instance& server);

// "normal", "pubsub" or "replica": the classes that a client connection can be in.
std::string_view client_type(const Session& session);

// A link of replication, which is no session.
struct LinkDescription {
  std::int64_t id = 0;  // beyond those of sessions
  std::string address = {}, own_address = {};
  std::string_view type = {};  // "master" or "replica": what the peer is
  Replication::Peer peer = {};

  std::string line(SimTime now) const;
};
std::vector<LinkDescription> describe_links(Instance& server);

}  // namespace holdfast::sim::redis
