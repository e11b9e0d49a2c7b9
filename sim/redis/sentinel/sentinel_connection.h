// Uplink: one connection that a sentinel has opened to another node, as hiredis gives it: commands
// can be sent from the first moment on, and answers are matched by position.
#pragma once

#include <cstdint>

#include "sim/core/connection.h"
#include "sim/core/ring.h"

namespace holdfast::sim::redis {

class Sentinel;
struct Monitored;

// What an answer is for.
enum class ReplyHandler : std::uint8_t { none, other, ping, info, publish, master_down };

class SentinelConnection final : public ConnectionListener {
 public:
  SentinelConnection(Sentinel& sentinel, Monitored& target)
      : sentinel_(sentinel), target_(target) {}
  SentinelConnection(const SentinelConnection&) = delete;
  SentinelConnection& operator=(const SentinelConnection&) = delete;

  bool is_open() const { return connection_ != nullptr; }
  void open();  // it stays closed when the target's address leads nowhere
  void send(Command command, ReplyHandler handler);
  void close();
  // What has arrived, unless the sentinel is stopped: then it is read when it goes on.
  void read();

  // -- Caller
  void on_message() override {
    ++unread_;
    read();
  }
  void on_unread_discarded() override { unread_ = 0; }

 private:
  void read_one();
  void lost();

  Sentinel& sentinel_;
  Monitored& target_;
  Connection* connection_ = nullptr;
  std::size_t unread_ = 0;
  Ring<ReplyHandler> handlers_;
};

}  // namespace holdfast::sim::redis
