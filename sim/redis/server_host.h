// The environment of a server. It delivers the output for clients and locates other servers.
#pragma once

#include <optional>

#include "sim/core/node.h"
#include "sim/redis/server_options.h"

namespace holdfast::sim {

class Network;
class RedisServer;

class ServerHost {
 public:
  virtual ~ServerHost() = default;
  // Sends a reply. Each command gets one, in order, unless CLIENT REPLY suppresses it.
  virtual void send_reply(SessionId session, Reply reply) = 0;
  // Sends a pub/sub message, a tracking invalidation, or a SUBSCRIBE confirmation before the last.
  virtual void send_push(SessionId session, Reply message) = 0;
  virtual void close_session(SessionId session) = 0;  // The server closed the session or crashed.
  virtual void reset_session(SessionId session) { close_session(session); }  // Likewise, with RST.
  // Returns the peer address that CLIENT LIST shows.
  virtual std::string client_address(SessionId session) const {
    return "127.0.0.1:" + std::to_string(40'000 + session);
  }
  // The size in bytes of a session's incomplete request, and of the buffer reserved for it.
  struct QueryBuffer {
    std::int64_t unread = 0;
    std::int64_t reserved = 0;
  };
  virtual QueryBuffer query_buffer_of(SessionId) const { return {}; }
  // Returns how long a message for `replica` stays in the master's output buffer.
  virtual Duration replication_lag(history::NodeId /*replica*/) { return {}; }
  // Returns the server at an address, or null if there is none.
  virtual RedisServer* find_server(const NodeAddress&) { return nullptr; }
  // Returns the id of the server at an address, for callers that reach it through the network.
  std::optional<history::NodeId> find_node(const NodeAddress& address);
  // Returns the network between the servers. It may be null only if find_server() finds none.
  virtual Network* network() { return nullptr; }
};

}  // namespace holdfast::sim
