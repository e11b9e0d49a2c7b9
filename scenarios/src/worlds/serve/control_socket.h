// A Unix socket that accepts fault commands. Only its owner can open it. It speaks RESP and inline
// commands, so any Redis client can use it.
#pragma once

#include <uv.h>

#include <functional>
#include <memory>
#include <set>
#include <string>

#include <holdfast/redis_client.h>

namespace holdfast::serve {

class ControlSocket {
 public:
  using Handler = std::function<Reply(const Command&)>;

  // Creates the socket file, which the destructor removes. Throws std::system_error on failure.
  ControlSocket(uv_loop_t& loop, std::string path, Handler handler);
  ~ControlSocket();  // The event loop must run once more to finish closing the sockets.
  ControlSocket(const ControlSocket&) = delete;
  ControlSocket& operator=(const ControlSocket&) = delete;

  const std::string& path() const { return path_; }

 private:
  class Session;

  uv_loop_t& loop_;
  Handler handler_;
  std::set<Session*> sessions_;
  std::string path_;
  std::unique_ptr<uv_pipe_t, void (*)(uv_pipe_t*)> listener_;
};

}  // namespace holdfast::serve
