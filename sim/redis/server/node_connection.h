// A server's outgoing connection to another node, for replication, Sentinel and the cluster bus.
// As in hiredis, commands may be sent while it connects.
#pragma once

#include <functional>
#include <utility>

#include "sim/core/network.h"
#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class NodeConnection final : private ConnectionListener {
 public:
  // `handler` gets every response. For `refused` and `closed`, the connection is no longer open.
  NodeConnection(const ServerProcess& process, std::function<void(const Response&)> handler)
      : process_(process), handler_(std::move(handler)) {}
  NodeConnection(const NodeConnection&) = delete;
  NodeConnection& operator=(const NodeConnection&) = delete;

  bool is_open() const { return connection_ != nullptr; }  // Also true while connecting.
  bool is_up() const { return is_open() && accepted_; }
  bool is_reset() const { return is_open() && connection_->resetting; }  // A write would fail.

  // Starts connecting. The server's host must have a network.
  void open(history::NodeId to) {
    accepted_ = false;
    unread_ = 0;
    connection_ = &network().open(*this, node_actor(process_.options().node), to);
  }
  void send(Command command) { network().send(*connection_, {&command, 1}); }
  void close() {
    if (is_open()) network().close(*std::exchange(connection_, nullptr));
  }
  void forget() { connection_ = nullptr; }  // Call it if the network was cleared.

  // Passes the received responses to the handler, unless the server is busy.
  void read() {
    while (is_open() && unread_ > 0 && !process_.busy()) {
      --unread_;
      const Response response = network().read(*connection_);
      if (response.kind == Response::Kind::accepted) accepted_ = true;
      if (response.kind == Response::Kind::refused || response.kind == Response::Kind::closed) {
        network().forget(*std::exchange(connection_, nullptr));
      }
      handler_(response);
    }
  }

 private:
  Network& network() const { return *process_.host().network(); }
  void on_message() override {
    ++unread_;
    read();
  }

  const ServerProcess& process_;
  std::function<void(const Response&)> handler_;
  Connection* connection_ = nullptr;
  bool accepted_ = false;
  std::size_t unread_ = 0;
};

}  // namespace holdfast::sim::redis
