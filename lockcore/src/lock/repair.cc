#include "lockcore/src/lock/repair.h"

#include <utility>

#include "lockcore/src/lock/release.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

namespace {

// One repair command. Handles the reply even if it arrives after the timeout.
class RepairRequest final : public LateListener {
 public:
  RepairRequest(std::shared_ptr<LeaseState> lease, std::size_t node, std::uint64_t round,
                AttemptToken token)
      : lease_(std::move(lease)), node_(node), round_(round), token_(std::move(token)) {}

  ScriptCall call() const {
    return {&kAcquireScript,
            {lease_->key},
            {token_.text(), lease_->token().id_prefix(), lease_->resolved.ttl_ms}};
  }
  bool try_begin() const {
    const std::uint64_t generation = lease_->link(node_)->client->generation();
    return !lease_->has_ended() && lease_->tokens().try_assign(node_, token_, generation);
  }
  void on_late(std::uint32_t, const CallResult& result) override { apply(result); }

  void apply(const CallResult& result) {
    if (!result.answered()) return;
    if (result.reply.is_integer(0)) lease_->deny(node_, true, round_, lease_->env().now());
    if (!result.reply.is_integer(1)) return;
    lease_->confirm_repair(node_, round_);
    // If the lease ended meanwhile, the restored key would block other clients for a full TTL.
    if (lease_->has_ended()) release_late_key(lease_, node_);
  }

  LeaseState& lease() const noexcept { return *lease_; }
  std::size_t node() const noexcept { return node_; }

 private:
  const std::shared_ptr<LeaseState> lease_;
  const std::size_t node_;
  const std::uint64_t round_;
  const AttemptToken token_;
};

Task<void> send_repair(std::shared_ptr<RepairRequest> request) {
  if (!request->try_begin()) co_return;
  LeaseState& lease = request->lease();
  RedisClient& client = *lease.link(request->node())->client;
  const Instant deadline = lease.env().now() + lease.resolved.request_timeout;
  const Replication no_wait;
  LateReply late;
  late.listener = request;
  // Use EVAL, because a node that lost its keys has probably lost its script cache too.
  Command by_source = as_eval(request->call());
  const WriteResult written =
      co_await write(client, std::move(by_source), no_wait, deadline, std::move(late));
  request->apply(written.result);
}

}  // namespace

void repair(const std::shared_ptr<LeaseState>& lease, std::size_t node, std::uint64_t round) {
  const AttemptToken token = lease->begin_repair(node, round);
  LockEvent sent = lease->event(LockEvent::Kind::repair_sent, lease->env().now());
  sent.token = token.text();
  sent.node = static_cast<std::uint32_t>(node);
  lease->emit(sent);
  lease->env().spawn(send_repair(detail::make_pooled<RepairRequest>(lease, node, round, token)),
                     ThreadRole::watchdog);
}

}  // namespace holdfast
