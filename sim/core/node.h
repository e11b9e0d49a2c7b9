// The interface between the simulated network and a server. RedisServer implements it.
#pragma once

#include <cstdint>

#include <holdfast/redis_client.h>

#include "reports/history/event.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim {

// Identifies a client connection within one node. 0 is never a valid id.
using SessionId = std::uint32_t;

// How a server's end of a connection closes: with FIN or with RST.
enum class Closing : std::uint8_t { orderly, reset };

// A server attached to a Network. A request is a list of strings (Command) and a response is a tree
// of values (Reply); the network interprets neither. The node responds, immediately or in a later
// event, through Network::reply(), push() and closed_by_server().
class Node {
 public:
  virtual ~Node() = default;

  // Returns true if the process exists, even if it is paused. If not, connections are refused.
  virtual bool running() const = 0;
  // Accepts a connection from `client` and returns an id that no other open session has.
  virtual SessionId open_session(history::ActorId client) = 0;
  // Like open_session(), for a node that listens on several ports. `port` is 0 if the client named
  // none.
  virtual SessionId open_session_on(std::uint16_t /*port*/, history::ActorId client) {
    return open_session(client);
  }
  // Handles one request. The requests of a session arrive in the order in which they were sent.
  // `sent` is only for observers, because a real server does not know it.
  virtual void receive(SessionId session, const Command& command, SimTime sent) = 0;
  // Called after the last request, when the client has closed the connection or it was reset.
  virtual void close_session(SessionId session) = 0;
};

}  // namespace holdfast::sim
