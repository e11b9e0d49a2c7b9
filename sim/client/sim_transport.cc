#include "sim/client/sim_transport.h"

#include <utility>

#include "sim/client/client_process.h"

namespace holdfast::sim {

SimTransport::SimTransport(ClientProcess& process, Network& network, history::NodeId address,
                           std::uint16_t port, TransportListener& listener)
    : process_(process),
      network_(network),
      listener_(listener),
      address_(address),
      connection_(&network.open(*this, process.actor(), address, port)) {}

void SimTransport::close() noexcept {
  if (connection_ != nullptr) network_.close(*std::exchange(connection_, nullptr));
  process_.discard_messages(*this);
}

void SimTransport::look_up_again() {
  const std::string address = std::to_string(network_.look_up(name_));
  listener_.looked_up({&address, 1});
}

void SimTransport::on_message() { process_.message_arrived(*this); }

void SimTransport::read_message() {
  Response response = network_.read(*connection_);
  switch (response.kind) {
    case Response::Kind::accepted:
      return listener_.ready();
    case Response::Kind::reply:
    case Response::Kind::push:
      return listener_.received(std::move(response.reply));
    case Response::Kind::refused:
    case Response::Kind::closed:
      has_ended_in_order_ = connection_->ends_in_order;
      network_.forget(*std::exchange(connection_, nullptr));
      return listener_.broken(response.reply.text);
  }
}

}  // namespace holdfast::sim
