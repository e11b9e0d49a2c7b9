// An outgoing cluster bus connection to another node.
#pragma once

#include <cstdint>
#include <string>

#include "sim/core/connection.h"
#include "sim/redis/cluster/layout.h"

namespace holdfast::sim::redis {

class Cluster;

// The command name that carries bus messages. The server accepts it only from other nodes.
inline constexpr std::string_view kBusCommand =
    "\x01"
    "bus";

class BusLink final : public ConnectionListener {
 public:
  BusLink(Cluster& cluster, MemberId to) : cluster_(cluster), to_(to) {}
  BusLink(const BusLink&) = delete;
  BusLink& operator=(const BusLink&) = delete;

  bool is_open() const { return connection_ != nullptr; }  // Also true while connecting.
  bool is_up() const { return is_up_; }
  std::int64_t opened_ms() const { return opened_ms_; }
  void open();
  void send(const std::string& message);
  void close();
  void forget();  // Drops the connection state without calling the network.
  void read();    // Processes received messages, unless the server is busy.

  void on_message() override {
    ++unread_;
    read();
  }
  void on_unread_discarded() override { unread_ = 0; }

 private:
  void read_one();

  Cluster& cluster_;
  const MemberId to_;
  Connection* connection_ = nullptr;
  bool is_up_ = false;
  std::size_t unread_ = 0;
  std::int64_t opened_ms_ = 0;
};

}  // namespace holdfast::sim::redis
