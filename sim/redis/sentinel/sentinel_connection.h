// A sentinel's connection to another node. As in hiredis, commands may be sent while it connects.
#pragma once

#include <cstdint>

#include "sim/core/connection.h"
#include "sim/core/ring.h"

namespace holdfast::sim::redis {

class Sentinel;
struct Monitored;

// Selects how a reply is handled. `other` is only counted as pending; `none` is ignored.
enum class ReplyHandler : std::uint8_t { none, other, ping, info, publish, master_down };

class SentinelConnection final : public ConnectionListener {
 public:
  SentinelConnection(Sentinel& sentinel, Monitored& target)
      : sentinel_(sentinel), target_(target) {}
  SentinelConnection(const SentinelConnection&) = delete;
  SentinelConnection& operator=(const SentinelConnection&) = delete;

  bool is_open() const { return connection_ != nullptr; }
  void open();  // Does nothing if no server has the target's address.
  void send(Command command, ReplyHandler handler);
  void close();
  // Processes received messages, unless the sentinel is busy.
  void read();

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
