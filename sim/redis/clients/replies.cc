#include "sim/redis/clients/replies.h"

#include "sim/core/network.h"
#include "sim/redis/text/resp.h"

namespace holdfast::sim::redis {

void Replies::reset() {
  withholding_ = false;
  pending_.clear();
}

void Replies::push(SessionId session, Reply&& message) {
  if (push_sink_ != nullptr && session == sessions_.current().session) {
    return push_sink_->push_back(std::move(message));
  }
  write(session, std::move(message), true);
}

void Replies::stop_withholding() {
  if (std::exchange(withholding_, false)) flush();
}

bool Replies::flush() {
  if (is_buffering()) return false;
  for (Pending& pending : std::exchange(pending_, {})) {
    write(pending.session, std::move(pending.reply), pending.is_push);
  }
  return true;
}

void Replies::write(SessionId id, Reply&& reply, bool is_push) {
  if (is_buffering()) return pending_.push_back({id, std::move(reply), is_push});

  const Session& session = sessions_[id];
  if (!session.open) return;
  session.resp3 ? make_resp3(reply) : make_resp2(reply);
  if (is_node_actor(session.client)) {
    Network& network = *process_.host().network();
    if (is_push) return network.push(process_.options().node, id, std::move(reply));
    return network.reply(process_.options().node, id, std::move(reply));
  }
  if (is_push) return process_.host().send_push(id, std::move(reply));
  process_.host().send_reply(id, std::move(reply));
}

}  // namespace holdfast::sim::redis
