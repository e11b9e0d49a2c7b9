// The lock library's Transport on the simulated network.
#pragma once

#include <span>
#include <string>

#include <holdfast/detail/assert.h>

#include "lockcore/src/redis/transport.h"
#include "sim/core/network.h"

namespace holdfast::sim {

class ClientProcess;

class SimTransport final : public Transport, private ConnectionListener {
 public:
  SimTransport(ClientProcess& process, Network& network, history::NodeId address,
               std::uint16_t port, TransportListener& listener);
  ~SimTransport() override { close(); }

  void send(std::span<Command> commands) override { network_.send(*connection_, commands); }
  void close() noexcept override;
  // Records that the address came from a lookup of the host name of node `name`.
  void set_host_name(history::NodeId name) { name_ = name; }
  std::string resolved_address() const override {
    return name_ == 0 ? "" : std::to_string(address_);
  }
  void look_up_again() override;
  // Passes the oldest unread message to the listener, which may destroy this transport.
  void read_message();
  // Returns true once the transport has read the end of the stream, as opposed to an error.
  bool has_ended_in_order() const { return has_ended_in_order_; }

 private:
  void on_message() override;

  ClientProcess& process_;
  Network& network_;
  TransportListener& listener_;
  const history::NodeId address_;
  history::NodeId name_ = 0;
  bool has_ended_in_order_ = false;
  Connection* connection_;  // Null once either end has closed it.
};

// Leads to an address that no server has, so it never becomes ready. A protocol's script can name
// such an address in a forged MOVED error.
class UnroutableTransport final : public Transport {
 public:
  void send(std::span<Command>) override { HOLDFAST_UNREACHABLE(); }
  void close() noexcept override {}
};

}  // namespace holdfast::sim
