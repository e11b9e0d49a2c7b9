#include "sim/redis/cluster/bus_link.h"

#include <utility>

#include "sim/core/network.h"
#include "sim/redis/cluster/cluster.h"

namespace holdfast::sim::redis {

void BusLink::open() {
  const ServerProcess& process = cluster_.process();
  const history::ActorId self = node_actor(process.options().node);
  opened_ms_ = cluster_.now_ms();
  connection_ = &process.host().network()->open(*this, self, cluster_.map()[to_].node);
}

void BusLink::send(const std::string& message) {
  Command command{kBusCommand, message};
  cluster_.process().host().network()->send(*connection_, {&command, 1});
}

void BusLink::close() {
  if (connection_ == nullptr) return;
  cluster_.process().host().network()->close(*std::exchange(connection_, nullptr));
  forget();
}

void BusLink::forget() {
  connection_ = nullptr;
  is_up_ = false;
  unread_ = 0;
}

void BusLink::read() {
  while (connection_ != nullptr && unread_ > 0 && !cluster_.process().busy()) read_one();
}

void BusLink::read_one() {
  --unread_;
  Network& network = *cluster_.process().host().network();
  const Response response = network.read(*connection_);
  switch (response.kind) {
    case Response::Kind::accepted:
      is_up_ = true;
      return cluster_.link_is_up(to_);
    case Response::Kind::reply:
      return cluster_.receive(response.reply.text, true);
    case Response::Kind::push:
      return;
    case Response::Kind::refused:
    case Response::Kind::closed:
      network.forget(*std::exchange(connection_, nullptr));
      return forget();
  }
}

}  // namespace holdfast::sim::redis
