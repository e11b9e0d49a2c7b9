#include "sim/redis/sentinel/sentinel_connection.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <holdfast/detail/assert.h>

#include "sim/core/network.h"
#include "sim/redis/sentinel/sentinel.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void apply_rename(Command& command, const std::vector<RenamedCommand>& renamed) {
  const auto it = std::find_if(renamed.begin(), renamed.end(), [&command](const auto& one) {
    return equals_lowercase(command[0], one.from);
  });
  if (it == renamed.end()) return;
  Command other{it->to};
  for (std::size_t i = 1; i < command.size(); ++i) other.add(command[i]);
  command = std::move(other);
}

}  // namespace

void SentinelConnection::open() {
  ServerHost& host = sentinel_.process().host();
  Network* const network = host.network();
  const auto node = host.find_node(target_.address);
  if (network == nullptr || !node) return;
  const history::ActorId self = node_actor(sentinel_.process().options().node);
  connection_ = &network->open(*this, self, *node);
}

void SentinelConnection::send(Command command, ReplyHandler handler) {
  handlers_.push_back(handler);
  apply_rename(command, target_.set.options.renamed);
  sentinel_.process().host().network()->send(*connection_, {&command, 1});
}

void SentinelConnection::close() {
  if (connection_ == nullptr) return;
  sentinel_.process().host().network()->close(*std::exchange(connection_, nullptr));
  unread_ = 0;
  handlers_.clear();
}

void SentinelConnection::read() {
  while (connection_ != nullptr && unread_ > 0 && !sentinel_.process().busy()) read_one();
}

void SentinelConnection::read_one() {
  --unread_;
  Response response = sentinel_.process().host().network()->read(*connection_);
  switch (response.kind) {
    case Response::Kind::accepted:
      return;
    case Response::Kind::reply:
      HOLDFAST_CHECK(!handlers_.empty());
      return sentinel_.handle_reply(target_, handlers_.pop_front(), response.reply);
    case Response::Kind::push:
      return sentinel_.handle_push(target_, response.reply);
    case Response::Kind::refused:
    case Response::Kind::closed:
      return lost();
  }
}

void SentinelConnection::lost() {
  sentinel_.process().host().network()->forget(*std::exchange(connection_, nullptr));
  unread_ = 0;
  handlers_.clear();
  sentinel_.link_lost(target_, *this);
}

}  // namespace holdfast::sim::redis
