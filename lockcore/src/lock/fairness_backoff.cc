#include "lockcore/src/lock/fairness_backoff.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/async/sleep.h"

namespace holdfast {

namespace {

constexpr int kMaxUnusedHandoffs = 3;
constexpr Duration kHandoffTtl = std::chrono::seconds(1);

// Pipelines `commands` and returns the result of the last one.
Task<CallResult> call_last(Link& link, std::vector<Command> commands, Instant deadline) {
  const LateReply ignore_late;
  const std::uint64_t call_id = link.begin_call();
  auto results = co_await Pipeline(*link.client, std::move(commands), deadline, ignore_late);
  if (results.back().answered()) link.end_call(call_id);
  co_return std::move(results.back());
}

}  // namespace

void FairnessBackoff::add(const std::string& key, Handoff handoff) {
  const Instant cutoff = handoff.released_at - kHandoffTtl;
  std::erase_if(handoffs_, [&](const auto& entry) { return entry.second.released_at <= cutoff; });
  Handoff& last = handoffs_[key];
  if (handoff.subscribers <= last.subscribers) handoff.unused = last.unused;
  if (handoff.unused < kMaxUnusedHandoffs) last = handoff;
}

void FairnessBackoff::end(const std::string& key) {
  if (const auto it = handoffs_.find(key); it != handoffs_.end()) it->second.until = Instant::min();
}

bool FairnessBackoff::is_active(const std::string& key, Instant now) const {
  const auto it = handoffs_.find(key);
  return it != handoffs_.end() && now < it->second.until;
}

Task<void> FairnessBackoff::yield_to_waiters(Env& env, Connector& connector,
                                             std::span<LinkPool> pools, std::string key,
                                             Instant deadline, std::stop_token stop) {
  const Handoff handoff = handoffs_.at(key);
  if (env.now() >= handoff.until) co_return;
  if (deadline < handoff.until || std::exchange(watching_, true)) {
    co_return co_await sleep_until(env, std::min(handoff.until, deadline), std::move(stop));
  }
  // WATCH shows whether a waiter used the handoff: EXEC aborts even if the key is gone again.
  const std::shared_ptr<Link> link = pools[handoff.node].take(connector, handoff.node);
  std::vector<Command> commands = {{"WATCH", key}, {"EXISTS", key}};
  const CallResult exists = co_await call_last(*link, std::move(commands), handoff.until);
  // If a waiter already has the lock, this client need not yield any longer.
  const bool is_taken = exists.reply.is_integer(1);
  if (!is_taken) {
    co_await sleep_until(env, handoff.until, std::move(stop));
  }
  const Instant now = env.now();
  const Instant exec_deadline = now + std::chrono::milliseconds(20);
  commands = {Command{"MULTI"}, Command{"EXEC"}};
  const CallResult exec = co_await call_last(*link, std::move(commands), exec_deadline);
  const auto it = handoffs_.find(key);
  const bool is_decided = is_taken || now >= handoff.until;
  if (it != handoffs_.end() && exists.answered() && exec.answered() && is_decided) {
    const bool unused = exists.reply.is_integer(0) && exec.reply.type == Reply::Type::array;
    it->second.unused = unused ? it->second.unused + 1 : 0;
  }
  pools[handoff.node].put(env, link);
  watching_ = false;
}

}  // namespace holdfast
