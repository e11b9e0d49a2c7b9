#include "sim/unit_testing/test_world.h"

#include <algorithm>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <utility>

namespace holdfast::sim {
namespace {

constexpr history::ActorId kMaxClients = 100;  // A World cannot add a process during a run.
// Without latency, a loop around try_lock() would never let any time pass.
constexpr Duration kClientLatency = std::chrono::microseconds(100);

thread_local const char thread_marker = 0;  // Its address identifies the thread.

Task<void> do_nothing(Env&) { co_return; }

}  // namespace

TestWorld::TestWorld(const ServerOptions& options, std::string_view server_name)
    : thread_(&thread_marker) {
  WorldPlan plan;
  plan.nodes.push_back({options});
  plan.nodes[0].server.name = server_name;
  plan.nodes[0].server.node = kNode;
  plan.latency = {Duration::zero(), Duration::zero()};
  plan.clients.push_back({"test", kTest});
  for (history::ActorId actor = kTest + 1; actor <= kTest + kMaxClients; ++actor) {
    plan.clients.push_back({"client", actor});
    unused_processes_.push_back(actor);
  }

  world_.reset(plan, 1);
  world_.process(kTest).start(do_nothing);
}

TestWorld::~TestWorld() {
  try {
    if (postponed_) std::rethrow_exception(postponed_);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "FakeRedis: an unlock has failed: %s\n", error.what());
  } catch (...) {
    std::fputs("FakeRedis: an unlock has failed with an unknown exception\n", stderr);
  }
}

SimTime TestWorld::after(Duration delay) {
  if (delay >= Duration::zero() && delay <= std::chrono::years(10)) return now() + delay;
  throw std::invalid_argument("FakeRedis: a duration must be 0 to ten years, not " +
                              std::to_string(delay.count()) + " ns");
}

Process& TestWorld::start_process() {
  if (unused_processes_.empty()) {
    throw std::length_error("FakeRedis: at most " + std::to_string(kMaxClients) +
                            " clients can exist at once; destroy one first");
  }
  Process& process = world_.process(unused_processes_.front());
  unused_processes_.pop_front();

  world_.heal(process.actor(), kNode);
  world_.delay(process.actor(), kNode, Direction::both, kClientLatency);
  process.start(do_nothing);
  return process;
}

void TestWorld::end_process(Process& process) {
  process.crash();
  unused_processes_.push_back(process.actor());
}

// Runs the next action or event. Returns false if there is none up to `limit`.
bool TestWorld::step(SimTime limit) {
  Kernel& kernel = world_.kernel();
  const SimTime event = kernel.next().value_or(SimTime::max());
  const SimTime action = actions_.empty() ? SimTime::max() : actions_.begin()->first;
  const SimTime next = std::min(event, action);
  if (next > limit || next == SimTime::max()) return false;

  if (event <= action) {
    kernel.run(event, 1);
  } else {
    kernel.advance(action);
    actions_.extract(actions_.begin()).mapped()();
  }
  return true;
}

void TestWorld::advance_to(SimTime time) {
  check_thread();
  while (step(time)) {
  }
  world_.kernel().advance(time);
}

void TestWorld::block(const std::function<SimTime()>& deadline, std::uint64_t max_events) {
  check_thread();
  const SimTime start = now();
  const SimTime last_action = actions_.empty() ? start : actions_.rbegin()->first;
  std::uint64_t events = 0;
  for (SimTime end = deadline(); now() < end; end = deadline()) {
    const bool has_run = step(end);
    if (end != SimTime::max()) {
      if (!has_run) world_.kernel().advance(end);
    } else if (!has_run || (now() >= last_action && ++events == max_events)) {
      throw std::logic_error("FakeRedis: a call is still blocked after " +
                             std::to_string((now() - start) / std::chrono::seconds(1)) +
                             " simulated seconds; limit its wait, or use FakeRedis::after() to "
                             "release what it waits for");
    }
  }
}

void TestWorld::check_thread() {
  if (thread_ != &thread_marker) {
    throw std::logic_error(
        "FakeRedis: only the thread that created it may use it or its clients; "
        "use FakeRedis::after() in place of a second thread");
  }
  const std::lock_guard lock(postponed_mutex_);
  if (postponed_) std::rethrow_exception(std::exchange(postponed_, nullptr));
}

void TestWorld::postpone_exception() {
  const std::lock_guard lock(postponed_mutex_);
  if (!postponed_) postponed_ = std::current_exception();
}

}  // namespace holdfast::sim
