// A TCP port on 127.0.0.1 that accepts fault commands. It speaks RESP and inline commands, so any
// Redis client can use it.
#pragma once

#include <functional>
#include <set>

#include <holdfast/redis_client.h>

#include "scenarios/serve/listener.h"

namespace holdfast::serve {

class ControlPort {
 public:
  using Handler = std::function<Reply(const Command&)>;

  ControlPort(uv_loop_t& loop, std::uint16_t port, Handler handler);
  ~ControlPort();  // The event loop must run once more to finish closing the sockets.
  ControlPort(const ControlPort&) = delete;
  ControlPort& operator=(const ControlPort&) = delete;

  std::uint16_t port() const { return listener_.port(); }

 private:
  class Session;
  void on_connection(uv_stream_t* listener);

  uv_loop_t& loop_;
  Handler handler_;
  std::set<Session*> sessions_;
  Listener listener_;
};

}  // namespace holdfast::serve
