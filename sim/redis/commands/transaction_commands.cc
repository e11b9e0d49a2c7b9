// MULTI, EXEC, DISCARD, WATCH and UNWATCH (conformance cases X8 and X9).
#include <iterator>
#include <utility>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

void multi(Execution& run) {
  Session& session = run.client();
  if ((session.modes & kInMulti) != 0) return run.error("ERR MULTI calls can not be nested");
  session.modes |= kInMulti;
  run.ok();
}

void discard(Execution& run) {
  if ((run.client().modes & kInMulti) == 0) return run.error("ERR DISCARD without MULTI");
  run.server.dispatcher().discard_transaction(run.session);
  run.ok();
}

// Appends a reply to the EXEC array. Each SUBSCRIBE confirmation becomes an element of its own.
void append_reply(Reply reply, std::vector<Reply>& replies) {
  if (reply.type != Reply::Type::push) return replies.push_back(std::move(reply));
  std::move(reply.elements.begin(), reply.elements.end(), std::back_inserter(replies));
}

// Cuts the EXEC array to one element per command and sends the surplus after it, like Redis.
void send_surplus_replies(Execution& run, std::size_t commands) {
  std::vector<Reply>& replies = run.reply.elements;
  if (replies.size() <= commands) return;
  std::vector<Reply> rest(
      std::move_iterator(replies.begin() + static_cast<std::ptrdiff_t>(commands)),
      std::move_iterator(replies.end()));
  replies.resize(commands);
  for (Reply& next : rest) {
    run.server.replies().push(run.session, std::move(run.reply));
    run.reply = std::move(next);
  }
}

// Collects the client's pushes in the EXEC reply while in scope. The destructor also runs if the
// server crashes during a script.
class PushRedirection {
 public:
  explicit PushRedirection(Execution& run) : replies_(run.server.replies()) {
    replies_.redirect_pushes_to(&run.reply.elements);
  }
  ~PushRedirection() { replies_.redirect_pushes_to(nullptr); }
  PushRedirection(const PushRedirection&) = delete;
  PushRedirection& operator=(const PushRedirection&) = delete;

 private:
  Replies& replies_;
};

void run_all(Execution& run, const std::vector<QueuedCommand>& queue) {
  const PushRedirection redirection(run);
  for (const QueuedCommand& queued : queue) {
    Reply reply;
    run.server.run_queued(run.session, *queued.spec, queued.command, reply);
    append_reply(std::move(reply), run.reply.elements);
  }
}

void exec(Execution& run) {
  Session& session = run.client();
  if ((session.modes & kInMulti) == 0) return run.error("ERR EXEC without MULTI");
  if (run.server.watches().has_expired(run.session)) session.modes |= kDirtyCas;
  if ((session.modes & kDirtyExec) != 0) {
    run.error("EXECABORT Transaction discarded because of previous errors.");
    return run.server.dispatcher().discard_transaction(run.session);
  }
  if ((session.modes & kDirtyCas) != 0) {
    run.reply.type = Reply::Type::null_array;
    return run.server.dispatcher().discard_transaction(run.session);
  }
  // Move the queue out of the session, which a queued command such as CLIENT KILL may change.
  const std::vector<QueuedCommand> queue = std::exchange(session.ensure_extras().queue, {});
  run.server.dispatcher().discard_transaction(run.session);
  run.array();
  run_all(run, queue);
  send_surplus_replies(run, queue.size());
}

void watch(Execution& run) {
  Session& session = run.client();
  if ((session.modes & kInMulti) != 0) return run.error("ERR WATCH inside MULTI is not allowed");
  run.ok();
  if ((session.modes & kDirtyCas) != 0) return;  // EXEC will fail anyway.
  for (std::size_t i = 1; i < run.size(); ++i) {
    run.server.watches().add(run.session, {session.database, run[i]});
  }
  run.server.key_notifier().update_subscriptions();
}

void unwatch(Execution& run) {
  run.server.watches().forget(run.session);
  run.server.key_notifier().update_subscriptions();
  run.client().modes &= ~kDirtyCas;
  run.ok();
}

constexpr std::uint32_t kTransactionFlags = kNoScript | kLoading | kStale;
constexpr CommandSpec kTransactionCommands[] = {
    {"multi", 1, kNotQueued | kTransactionFlags | kFast | kAllowBusy, 0, 0, 0, multi},
    {"exec", 1, kNotQueued | kExec | kTransactionFlags, 0, 0, 0, exec},
    {"discard", 1, kNotQueued | kTransactionFlags | kFast | kAllowBusy, 0, 0, 0, discard},
    {"watch", -2, kNotQueued | kTransactionFlags | kFast | kAllowBusy, 1, -1, 1, watch},
    {"unwatch", 1, kTransactionFlags | kFast | kAllowBusy, 0, 0, 0, unwatch},
};

}  // namespace

std::span<const CommandSpec> transaction_commands() { return kTransactionCommands; }

}  // namespace holdfast::sim::redis
