// The World behind a FakeRedis: one server, the processes of its clients, and the test's scheduled
// actions. It runs one event at a time on the test's thread, whenever the test would block.
#pragma once

#include <deque>
#include <exception>
#include <functional>
#include <map>
#include <mutex>
#include <string_view>

#include "sim/world.h"

namespace holdfast::sim {

class TestWorld final : ServerObserver, ProcessHooks {
 public:
  static constexpr history::NodeId kNode = 1;
  static constexpr history::ActorId kTest = 1;  // The process of FakeRedis::env().

  TestWorld(const ServerOptions& options, std::string_view server_name);
  ~TestWorld() override;  // Prints an exception that is still postponed.

  World& world() { return world_; }
  SimTime now() { return world_.kernel().now(); }
  // Returns now() plus `delay`. Throws std::invalid_argument unless `delay` is 0 to ten years.
  SimTime after(Duration delay);

  // Starts a process with a healthy link. Throws std::length_error if too many are running.
  Process& start_process();
  void end_process(Process& process);

  // Schedules `action`. It runs between two events, so it may block or throw.
  void at(SimTime time, std::function<void()> action) { actions_.emplace(time, std::move(action)); }

  // Runs everything that is due up to and including `time`.
  void advance_to(SimTime time);
  // Runs until the time that `deadline` returns, which it asks again after every event. While that
  // is SimTime::max(), throws std::logic_error if no event is left or `max_events` have run. It
  // counts them from the last action that is scheduled now.
  void block(const std::function<SimTime()>& deadline, std::uint64_t max_events);
  // Throws std::logic_error unless the calling thread has created this object. Otherwise
  // throws the postponed exception, if there is one.
  void check_thread();
  // Keeps the exception that is being handled, unless one is kept already. Thread-safe.
  void postpone_exception();

 private:
  bool step(SimTime limit);

  FailpointAction at_failpoint(history::ActorId, Failpoint, std::uint64_t) override {
    return FailpointAction::proceed;
  }
  void paused(history::ActorId, std::optional<ThreadRole>) override {}
  void resumed(history::ActorId, std::optional<ThreadRole>) override {}
  void crashed(history::ActorId) override {}

  const void* const thread_;
  std::mutex postponed_mutex_;
  std::exception_ptr postponed_;
  World world_{*this, *this};
  std::deque<history::ActorId> unused_processes_;
  std::multimap<SimTime, std::function<void()>> actions_;
};

}  // namespace holdfast::sim
