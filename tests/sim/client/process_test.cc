#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lockcore/src/async/signal.h"
#include "sim/client/client_process.h"
#include "tests/sim/redis/no_budget.h"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

constexpr history::ActorId kActor = 3;

SimTime sim_time(Duration time) { return SimTime(time); }

// One client process without servers, and a log of its events.
struct ProcessFixture final : ProcessHooks, ClientProcess::Directory {
  explicit ProcessFixture(std::uint64_t seed = 1, std::int64_t ppm = 0) {
    kernel.reset(seed);
    process.reset({kActor, seed, 1000s, 5000s, ppm});
  }

  FailpointAction at_failpoint(history::ActorId, Failpoint point, std::uint64_t nth) override {
    return on_failpoint ? on_failpoint(point, nth) : FailpointAction::proceed;
  }
  void paused(history::ActorId, std::optional<ThreadRole> thread) override {
    note("paused", thread);
  }
  void resumed(history::ActorId, std::optional<ThreadRole> thread) override {
    note("resumed", thread);
  }
  void crashed(history::ActorId actor) override {
    EXPECT_EQ(actor, kActor);
    note("crashed", std::nullopt);
  }
  history::NodeId address(std::string_view) const override { return 0; }

  void note(const std::string& what, std::optional<ThreadRole> thread) {
    note(!thread ? what : what + (*thread == ThreadRole::caller ? " caller" : " watchdog"));
  }
  void note(const std::string& what) {
    events.push_back(
        what + " @" +
        std::to_string(kernel.now().time_since_epoch() / std::chrono::milliseconds(1)));
  }
  void run(Duration until = 1h) { kernel.run(sim_time(until), kNoBudget); }
  // Schedules an action from outside the process, as a fault would.
  void at_time(Duration time, std::function<void()> action) {
    actions.push_back(std::make_unique<std::function<void()>>(std::move(action)));
    kernel.at(sim_time(time),
              {[](void* self, std::uint64_t) { (*static_cast<std::function<void()>*>(self))(); },
               actions.back().get(), 0, 1000});
  }

  std::function<FailpointAction(Failpoint, std::uint64_t)> on_failpoint;
  std::vector<std::string> events;
  std::vector<std::unique_ptr<std::function<void()>>> actions;
  Kernel kernel;
  Network network{kernel};
  ClientProcess process{kernel, network, *this, *this};
};

using Events = std::vector<std::string>;

// Logs the destruction of the coroutine frame that contains it.
struct Frame {
  explicit Frame(ProcessFixture& l) : fixture(l) {}
  Frame(const Frame&) = delete;
  Frame& operator=(const Frame&) = delete;
  ~Frame() { fixture.note("frame gone"); }
  ProcessFixture& fixture;
};

Task<void> sleeper(Env& env, ProcessFixture& fixture, Duration time, std::string name) {
  const Instant until = env.now() + time;
  co_await Sleep(env, until);
  fixture.note(name);
}

Task<void> hits_failpoints(Env& env, ProcessFixture& fixture) {
  const Frame frame(fixture);
  co_await HitFailpoint(env, Failpoint::acquired);
  fixture.note("first");
  co_await HitFailpoint(env, Failpoint::acquired);
  fixture.note("second");
}

auto sleeps(ProcessFixture& fixture, Duration time) {
  return [&fixture, time](Env& env) { return sleeper(env, fixture, time, "woke"); };
}

TEST(Process, ReadsItsOwnClocks) {
  ProcessFixture fixture(1, 100'000);
  fixture.at_time(10s, [] {});
  fixture.run(10s);
  EXPECT_EQ(fixture.process.now(), Instant(1011s));
  EXPECT_EQ(fixture.process.wall_now(), WallInstant(5011s));
  fixture.process.step_wall(-5000s);
  EXPECT_EQ(fixture.process.wall_now(), WallInstant(11s));
  EXPECT_EQ(fixture.process.now(), Instant(1011s));
}

TEST(Process, SleepsByItsOwnClock) {
  ProcessFixture normal;
  normal.process.start(sleeps(normal, 10s));
  normal.run();
  EXPECT_EQ(normal.events, Events{"woke @10000"});

  ProcessFixture fast(1, 250'000);
  fast.process.start(sleeps(fast, 10s));
  fast.run();
  EXPECT_EQ(fast.events, Events{"woke @8000"});
}

TEST(Process, TimersFollowClockRateChange) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.at_time(2s, [&] { fixture.process.set_rate(1'000'000); });
  fixture.run();
  EXPECT_EQ(fixture.events, Events{"woke @6000"});
}

TEST(Process, FrozenMonotonicClockDelaysTimers) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.at_time(2s, [&] { fixture.process.freeze_monotonic(true); });
  fixture.at_time(5s, [&] {
    EXPECT_EQ(fixture.process.monotonic().read(fixture.kernel.now()), 1002s);
    EXPECT_EQ(fixture.process.wall().read(fixture.kernel.now()), 5005s);
    fixture.process.freeze_monotonic(false);
  });
  fixture.run();
  EXPECT_EQ(fixture.events, Events{"woke @13000"});
}

TEST(Process, WallClockJumpDoesNotAffectTimers) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.at_time(2s, [&] { fixture.process.step_wall(1h); });
  fixture.run();
  EXPECT_EQ(fixture.events, Events{"woke @10000"});
}

TEST(Process, PauseStopsCodeButNotClocks) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.at_time(5s, [&] { fixture.process.pause(std::nullopt); });
  fixture.at_time(6s, [&] { fixture.process.pause(std::nullopt); });  // Pauses do not nest.
  fixture.at_time(15s, [&] {
    EXPECT_TRUE(fixture.process.paused());
    EXPECT_EQ(fixture.process.now(), Instant(1015s));
    fixture.process.resume(std::nullopt);
    fixture.process.resume(std::nullopt);
  });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"paused @5000", "resumed @15000", "woke @15000"}));
}

TEST(Process, APauseThatEndsBeforeATimerIsDueDelaysNothing) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.at_time(5s, [&] { fixture.process.pause(std::nullopt); });
  fixture.at_time(9s, [&] { fixture.process.resume(std::nullopt); });
  fixture.run();
  EXPECT_EQ(fixture.events.back(), "woke @10000");
}

TEST(Process, CanBePausedBeforeItsFirstStep) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.process.pause(std::nullopt);
  fixture.at_time(4s, [&] { fixture.process.resume(std::nullopt); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"paused @0", "resumed @4000", "woke @14000"}));
}

// Logs `name` once a second.
Task<void> ticker(Env& env, ProcessFixture& fixture, std::string name, int times) {
  for (int i = 0; i < times; ++i) {
    const Instant until = env.now() + 1s;
    co_await Sleep(env, until);
    fixture.note(name);
  }
}
Task<void> two_threads(Env& env, ProcessFixture& fixture) {
  env.spawn(ticker(env, fixture, "dog", 2), ThreadRole::watchdog);
  co_await ticker(env, fixture, "call", 2);
}

TEST(Process, PausingOneThreadHoldsOnlyItsTimers) {
  ProcessFixture fixture;
  fixture.process.start([&fixture](Env& env) { return two_threads(env, fixture); });
  fixture.at_time(500ms, [&] { fixture.process.pause(ThreadRole::watchdog); });
  fixture.at_time(5s, [&] { fixture.process.resume(ThreadRole::watchdog); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"paused watchdog @500", "call @1000", "call @2000",
                                    "resumed watchdog @5000", "dog @5000", "dog @6000"}));
}

TEST(Process, PausedThreadStaysPausedWhenProcessResumes) {
  ProcessFixture fixture;
  fixture.process.start([&fixture](Env& env) { return two_threads(env, fixture); });
  fixture.at_time(100ms, [&] {
    fixture.process.pause(ThreadRole::caller);
    fixture.process.pause(std::nullopt);
  });
  fixture.at_time(3s, [&] { fixture.process.resume(std::nullopt); });
  fixture.at_time(7s, [&] { fixture.process.resume(ThreadRole::caller); });
  fixture.run();
  EXPECT_EQ(fixture.events,
            (Events{"paused caller @100", "paused @100", "resumed @3000", "dog @3000", "dog @4000",
                    "resumed caller @7000", "call @7000", "call @8000"}));
}

TEST(Process, PausesAtFailpointBeforeRunningMoreCode) {
  ProcessFixture fixture;
  std::vector<std::uint64_t> counts;
  fixture.on_failpoint = [&](Failpoint point, std::uint64_t nth) {
    EXPECT_EQ(point, Failpoint::acquired);
    counts.push_back(nth);
    return nth == 2 ? FailpointAction::pause : FailpointAction::proceed;
  };
  fixture.process.start([&fixture](Env& env) { return hits_failpoints(env, fixture); });
  fixture.at_time(3s, [&] { fixture.process.resume(std::nullopt); });
  fixture.run();
  EXPECT_EQ(fixture.events,
            (Events{"first @0", "paused @0", "resumed @3000", "second @3000", "frame gone @3000"}));
  EXPECT_EQ(counts, (std::vector<std::uint64_t>{1, 2}));
}

TEST(Process, PausesOneThreadAtFailpoint) {
  ProcessFixture fixture;
  fixture.on_failpoint = [&](Failpoint, std::uint64_t nth) {
    if (nth == 1) fixture.process.pause(ThreadRole::caller);
    return FailpointAction::proceed;
  };
  fixture.process.start([&fixture](Env& env) { return hits_failpoints(env, fixture); });
  fixture.at_time(3s, [&] { fixture.process.resume(ThreadRole::caller); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"paused caller @0", "resumed caller @3000", "first @3000",
                                    "second @3000", "frame gone @3000"}));
}

TEST(Process, CrashAtFailpointDestroysFrames) {
  ProcessFixture fixture;
  fixture.on_failpoint = [](Failpoint, std::uint64_t nth) {
    return nth == 2 ? FailpointAction::crash : FailpointAction::proceed;
  };
  fixture.process.start([&fixture](Env& env) { return hits_failpoints(env, fixture); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"first @0", "frame gone @0", "crashed @0"}));
  EXPECT_FALSE(fixture.process.running());
}

Task<void> with_frame(Env& env, ProcessFixture& fixture) {
  const Frame frame(fixture);
  env.spawn(sleeper(env, fixture, 2s, "child"), ThreadRole::watchdog);
  co_await sleeper(env, fixture, 10s, "woke");
}

TEST(Process, CrashDropsTimersAndRestartRerunsProgram) {
  ProcessFixture fixture;
  fixture.process.start([&fixture](Env& env) { return with_frame(env, fixture); });
  fixture.at_time(1s, [&] {
    fixture.process.crash();
    fixture.process.crash();
    EXPECT_FALSE(fixture.process.running());
  });
  fixture.at_time(20s, [&] { fixture.process.restart(); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"frame gone @1000", "crashed @1000", "child @22000",
                                    "woke @30000", "frame gone @30000"}));
  EXPECT_TRUE(fixture.process.running());
}

TEST(Process, ACrashEndsAPause) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 1s));
  fixture.at_time(500ms, [&] { fixture.process.pause(std::nullopt); });
  fixture.at_time(2s, [&] { fixture.process.crash(); });
  fixture.at_time(3s, [&] { fixture.process.resume(std::nullopt); });
  fixture.at_time(4s, [&] { fixture.process.restart(); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"paused @500", "crashed @2000", "woke @5000"}));
}

TEST(Process, RestartOfRunningProcessCrashesItFirst) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 10s));
  fixture.at_time(1s, [&] { fixture.process.restart(); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"crashed @1000", "woke @11000"}));
}

Task<void> crashes_itself(Env& env, ProcessFixture& fixture) {
  const Frame frame(fixture);
  fixture.process.crash();
  fixture.note("still here");
  co_await Sleep(env, Instant());
  fixture.note("never");
}

TEST(Process, CrashIsDeferredUntilCoroutineSuspends) {
  ProcessFixture fixture;
  fixture.process.start([&fixture](Env& env) { return crashes_itself(env, fixture); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"still here @0", "frame gone @0", "crashed @0"}));
}

void note_watch(void* self, std::uint64_t argument) {
  static_cast<ProcessFixture*>(self)->note("watch " + std::to_string(argument));
}

TEST(Process, ClockWatchFiresWhilePaused) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 60s));
  fixture.process.watch_clock(0, Instant(1010s), {note_watch, &fixture, 7, 50});
  fixture.process.watch_clock(1, Instant(1020s), {note_watch, &fixture, 8, 50});
  fixture.process.watch_clock(1, Instant(1030s), {note_watch, &fixture, 9, 50});
  fixture.process.watch_clock(2, Instant(1030s), {note_watch, &fixture, 10, 50});
  fixture.process.watch_clock(2, Instant(), {});
  fixture.at_time(1s, [&] { fixture.process.pause(std::nullopt); });
  fixture.at_time(12s, [&] { fixture.process.set_rate(1'000'000); });
  fixture.run(50s);
  EXPECT_EQ(fixture.events, (Events{"paused @1000", "watch 7 @10000", "watch 9 @21000"}));
}

TEST(Process, OverdueClockWatchFiresImmediatelyAndCrashCancelsOthers) {
  ProcessFixture fixture;
  fixture.process.start(sleeps(fixture, 60s));
  fixture.process.watch_clock(0, Instant(3s), {note_watch, &fixture, 1, 50});
  fixture.process.watch_clock(1, Instant(1030s), {note_watch, &fixture, 2, 50});
  fixture.at_time(1s, [&] { fixture.process.crash(); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"watch 1 @0", "crashed @1000"}));
}

TEST(Process, RandomBytesDependOnSeed) {
  const auto draw = [](std::uint64_t seed) {
    ProcessFixture fixture(seed);
    std::array<std::byte, 20> bytes{};
    fixture.process.random(bytes);
    return bytes;
  };
  EXPECT_EQ(draw(1), draw(1));
  EXPECT_NE(draw(1), draw(2));
}

Task<void> waits_for(Env& env, ProcessFixture& fixture, Signal& signal) {
  const Instant until = env.now() + 1h;
  const bool notified = co_await Wait(signal, until);
  fixture.note(notified ? "notified" : "not notified");
}
Task<void> waiter_and_notifier(Env& env, ProcessFixture& fixture, Signal& signal) {
  env.spawn(waits_for(env, fixture, signal), ThreadRole::watchdog);
  co_await sleeper(env, fixture, 1s, "notifies");
  signal.notify();
}

TEST(Process, NotifiedWaiterResumesOnItsOwnThread) {
  ProcessFixture fixture;
  Signal signal(fixture.process);
  fixture.process.start([&](Env& env) { return waiter_and_notifier(env, fixture, signal); });
  fixture.at_time(500ms, [&] { fixture.process.pause(ThreadRole::watchdog); });
  fixture.at_time(3s, [&] { fixture.process.resume(ThreadRole::watchdog); });
  fixture.run();
  EXPECT_EQ(fixture.events, (Events{"paused watchdog @500", "notifies @1000",
                                    "resumed watchdog @3000", "notified @3000"}));
}

TEST(Process, ReplaysARunExactly) {
  const auto run = [](std::uint64_t seed) {
    ProcessFixture fixture(seed);
    fixture.process.start([&fixture](Env& env) { return two_threads(env, fixture); });
    fixture.at_time(500ms, [&] { fixture.process.pause(std::nullopt); });
    fixture.at_time(5s, [&] { fixture.process.resume(std::nullopt); });
    fixture.run();
    return std::pair(fixture.kernel.fingerprint(), fixture.events);
  };
  EXPECT_EQ(run(1), run(1));
  std::set<std::uint64_t> fingerprints;
  for (std::uint64_t seed = 0; seed < 20; ++seed) fingerprints.insert(run(seed).first);
  EXPECT_EQ(fingerprints.size(), 20U);
}

}  // namespace
}  // namespace holdfast::sim
