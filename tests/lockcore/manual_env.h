// A minimal Env and RedisClient for unit tests. The test advances time and supplies the replies.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/scope.h>

namespace holdfast::test {

using std::chrono::milliseconds;
using std::chrono::seconds;

inline Instant at(Duration since_start) { return Instant(since_start); }

// A connection that queues calls until the test answers them.
class ManualClient final : public RedisClient {
 public:
  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override;
  std::uint64_t generation() const noexcept override { return 1; }
  void close() noexcept override { closed = true; }
  void listen(PushListener* new_listener) noexcept override { listener = new_listener; }
  void send_pubsub(Command command) override { pubsub_sent.push_back(std::move(command)); }

  // Completes the oldest pending call.
  void answer(std::vector<CallResult> results);
  void answer(Reply reply) { answer({classify(std::move(reply))}); }

  std::vector<Command> sent;  // All submitted commands.
  std::vector<Command> pubsub_sent;
  PushListener* listener = nullptr;
  std::size_t abandoned = 0;
  bool closed = false;

 private:
  std::deque<Exchange*> waiting_;
};

class ManualEnv final : public Env {
 public:
  ManualEnv() = default;
  ~ManualEnv() override { scope_.clear(); }

  Instant now() override { return now_; }
  WallInstant wall_now() override { return WallInstant(now_.time_since_epoch()); }
  void arm(Timer& timer, Instant until) override {
    if (!timer.thread_is_fixed) timer.thread = thread_;
    timer.armed = true;
    timer.impl_data[0] = ++armed_;
    timers_.emplace(std::pair(std::max(until, now_), armed_), &timer);
  }
  void disarm(Timer& timer) noexcept override {
    if (!timer.armed) return;
    timer.armed = false;
    for (auto entry = timers_.begin(); entry != timers_.end(); ++entry) {
      if (entry->second == &timer) {
        timers_.erase(entry);
        return;
      }
    }
  }
  void spawn(Task<void> task, ThreadRole thread) override { scope_.spawn(std::move(task), thread); }
  void random(std::span<std::byte> out) override {
    for (auto& byte : out) byte = static_cast<std::byte>(next_random_++);
  }
  std::shared_ptr<RedisClient> connect(const Endpoint&, Role) override { return nullptr; }
  bool hit_failpoint(Failpoint point) override {
    failpoints.push_back(point);
    return true;
  }

  // Advances the clock to `until` and fires the timers that become due.
  void run_until(Instant until) {
    while (!timers_.empty() && timers_.begin()->first.first <= until) {
      const auto first = timers_.begin();
      Timer& timer = *first->second;
      now_ = first->first.first;
      timers_.erase(first);
      timer.armed = false;
      thread_ = timer.thread;
      timer.fire();
    }
    now_ = until;
  }
  // Fires the timers that are already due.
  void settle() { run_until(now_); }
  // Sets the current thread, which the next arm() inherits.
  void run_in(ThreadRole thread) { thread_ = thread; }
  ThreadRole thread() const { return thread_; }
  std::size_t pending_timers() const { return timers_.size(); }
  Scope& scope() { return scope_; }

  std::vector<Failpoint> failpoints;

 private:
  Instant now_ = Instant();
  std::uint64_t armed_ = 0;
  std::uint8_t next_random_ = 0;
  ThreadRole thread_ = ThreadRole::caller;
  std::map<std::pair<Instant, std::uint64_t>, Timer*> timers_;
  Scope scope_{*this};
};

inline void ManualClient::submit(Exchange& exchange) {
  for (auto& command : exchange.commands) sent.push_back(std::move(command));
  exchange.pending = true;
  waiting_.push_back(&exchange);
}
inline void ManualClient::abandon(Exchange& exchange) noexcept {
  ++abandoned;
  exchange.pending = false;
  std::erase(waiting_, &exchange);
}
inline void ManualClient::answer(std::vector<CallResult> results) {
  Exchange& exchange = *waiting_.front();
  waiting_.pop_front();
  std::move(results.begin(), results.end(), exchange.results.begin());
  exchange.pending = false;
  resume(exchange.waiting);
}

// Spawns a task and stores its result.
template <class T>
class Running {
 public:
  Running(Env& env, Task<T> task) : state_(std::make_shared<std::optional<T>>()) {
    env.spawn(keep(state_, std::move(task)), ThreadRole::caller);
  }
  bool done() const { return state_->has_value(); }
  T& value() { return **state_; }

 private:
  static Task<void> keep(std::shared_ptr<std::optional<T>> state, Task<T> task) {
    T value = co_await std::move(task);
    state->emplace(std::move(value));
  }
  std::shared_ptr<std::optional<T>> state_;
};

}  // namespace holdfast::test
