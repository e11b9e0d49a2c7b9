#include "lockcore/src/lock/repair.h"

#include <string>
#include <utility>

#include "lockcore/src/lock/release.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

namespace {

// The command and what becomes of its answer, in time or late.
class Resetting final : public LateListener {
 public:
  Resetting(std::shared_ptr<Hold> hold, std::size_t node, std::uint64_t round, AttemptToken token)
      : hold_(std::move(hold)), node_(node), round_(round), token_(std::move(token)) {}

  ScriptCall call() const {
    return {&kAcquireScript,
            {hold_->key},
            {token_.text(), hold_->token.id_prefix(), hold_->terms.ttl_ms}};
  }
  bool may_send() const { return !hold_->over() && hold_->send_repair(node_, token_); }
  void on_late(std::uint32_t, const CallResult& result) override { settle(result); }

  void settle(const CallResult& result) {
    if (!result.answered()) return;
    if (result.reply.is_integer(0)) hold_->not_mine(node_, true, round_, hold_->env().now());
    if (!result.reply.is_integer(1)) return;
    hold_->end_repair(node_, round_);
    // Too late: it must not keep the key for a whole TTL.
    if (hold_->over()) release_again(hold_, node_);
  }

  Hold& hold() const noexcept { return *hold_; }
  std::size_t node() const noexcept { return node_; }

 private:
  const std::shared_ptr<Hold> hold_;
  const std::size_t node_;
  const std::uint64_t round_;
  const AttemptToken token_;
};

Task<void> set_again(std::shared_ptr<Resetting> resetting) {
  if (!resetting->may_send()) co_return;
  Hold& hold = resetting->hold();
  RedisClient& client = *hold.nodes[resetting->node()]->client;
  const Instant deadline = hold.env().now() + hold.terms.request_timeout;
  const Replication no_wait;
  LateReply late;
  late.listener = resetting;
  // By its source: who lost his keys has lost his scripts, too.
  Command by_source = as_eval(resetting->call());
  const Written written =
      co_await write(client, std::move(by_source), no_wait, deadline, std::move(late));
  resetting->settle(written.result);
}

}  // namespace

void repair(const std::shared_ptr<Hold>& hold, std::size_t node, std::uint64_t round) {
  const AttemptToken token = hold->begin_repair(node, round);
  LockEvent sent = hold->event(LockEvent::Kind::repair_sent, hold->env().now());
  sent.token = token.text();
  sent.node = static_cast<std::uint32_t>(node);
  hold->observer().on_event(sent);
  hold->env().spawn(set_again(detail::make_pooled<Resetting>(hold, node, round, token)),
                    ThreadRole::watchdog);
}

}  // namespace holdfast
