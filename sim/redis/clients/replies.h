// Sends replies and pushes to clients. While the server is stalled or inside a long script, they
// wait in a buffer, because Redis writes to its sockets only between commands.
#pragma once

#include "sim/redis/clients/sessions.h"
#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Replies {
 public:
  Replies(const ServerProcess& process, Sessions& sessions)
      : process_(process), sessions_(sessions) {}
  void reset();

  // Both functions convert to the session's RESP version, and ignore a closed session.
  void send(SessionId session, Reply&& reply) { write(session, std::move(reply), false); }
  void push(SessionId session, Reply&& message);  // Sends an out-of-band message.
  // Appends pushes for the current client to `sink`, the reply array of its EXEC. Null ends this.
  // Returns the previous sink.
  std::vector<Reply>* redirect_pushes_to(std::vector<Reply>* sink) {
    return std::exchange(push_sink_, sink);
  }

  // Buffers all output during a long script or EXEC, until it ends or the server turns BUSY.
  void withhold() { withholding_ = true; }
  void stop_withholding();
  // Sends the buffered output. Returns false if a stall or a script still holds it back.
  bool flush();

 private:
  struct Pending {
    SessionId session = 0;
    Reply reply;
    bool is_push = false;
  };

  bool is_buffering() const { return process_.stalled() || withholding_; }
  void write(SessionId session, Reply&& reply, bool is_push);

  const ServerProcess& process_;
  Sessions& sessions_;
  std::vector<Reply>* push_sink_ = nullptr;
  bool withholding_ = false;
  std::vector<Pending> pending_;
};

}  // namespace holdfast::sim::redis
