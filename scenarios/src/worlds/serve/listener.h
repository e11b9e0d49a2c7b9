// A TCP port on 127.0.0.1 that leads to one node, with the faults that apply to its connections.
#pragma once

#include <uv.h>

#include <cstdint>
#include <functional>
#include <string>

#include <holdfast/time.h>

#include "reports/history/event.h"

namespace holdfast::serve {

// The faults on one direction of a port's connections.
struct DirectionFaults {
  bool held = false;
  Duration delay{};
};

class Listener {
 public:
  // Listens on `port`, or on a free port if it is 0. Calls `on_connection` for each pending
  // connection. Throws std::system_error if the port is in use.
  Listener(uv_loop_t& loop, std::string name, history::NodeId node, std::uint16_t port,
           std::function<void(uv_stream_t*)> on_connection);
  // The event loop must run once more to finish closing the socket.
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  std::uint16_t port() const { return port_; }
  // Starts or stops listening. While stopped, the port stays reserved and refuses connections.
  void listen(bool on);

  history::NodeId node;  // The node that currently serves this port.
  DirectionFaults to_server, to_client;
  bool refused = false;
  std::uint32_t replies_to_drop = 0;  // Shared by all connections.
  bool then_reset = false;            // Reset the connection that loses the last reply.

 private:
  void bind();
  void close();

  uv_loop_t& loop_;
  std::string name_;
  std::uint16_t port_;
  std::function<void(uv_stream_t*)> on_connection_;
  uv_tcp_t* socket_ = nullptr;
  bool listening_ = false;
};

}  // namespace holdfast::serve
