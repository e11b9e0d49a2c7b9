// Tests the contract on scripted calls and faults. Each test has a run that breaks a rule,
// and runs that come close and do not. program/verdicts/properties_test.py does so with real
// locks.
#include "reports/check/contract/contract.h"

#include <gtest/gtest.h>

#include "reports/check/contract/leases.h"
#include "reports/check/vocabulary.h"

namespace holdfast::contract {
namespace {

using FaultType = Fault::Type;
constexpr ActorId kA = 1, kB = 2, kC = 3;
constexpr Nanos in_ms(Nanos count) { return count * 1'000'000; }

// A lock with a TTL of 10 s. The arguments are in milliseconds.
struct Calls {
  Calls() { run.turns.reserve(10); }

  Turn& fails(ActorId client, Nanos begin, Nanos end) {
    return run.turns.emplace_back(Turn{.id = static_cast<std::uint32_t>(run.turns.size() + 1),
                                       .client = client,
                                       .process = client,
                                       .ttl = in_ms(10'000),
                                       .acquire = {in_ms(begin), in_ms(end)}});
  }
  Turn& holds(ActorId client, Nanos begin, Nanos end) {
    Turn& turn = fails(client, begin, begin + 1);
    turn.acquire.ok = true;
    turn.left = in_ms(end);
    turn.release = {in_ms(end), in_ms(end + 1), true};
    return turn;
  }

  // Returns a copy with one more fault.
  Calls with(FaultType type, Nanos begin, Nanos end, ActorId process, history::NodeId node = 0,
             std::int64_t size = 0) const {
    Calls changed = *this;
    changed.run.faults.push_back({type, in_ms(begin), in_ms(end), process, node, size});
    return changed;
  }

  // Returns a copy whose last fault is known to have touched only `process`.
  Calls touching(ActorId process, Nanos reconnected) const {
    Calls changed = *this;
    changed.run.faults.back().victims = {{{process, in_ms(reconnected)}}};
    return changed;
  }

  // Returns the property of the first breach, or its excuse if it has one, or "". Skips design
  // limits, unless they are wanted.
  std::string verdict(bool with_limits = false) const {
    std::vector<Breach> found = judge(run);
    std::erase_if(found,
                  [&](const Breach& one) { return !with_limits && is_design_limit(one.excuse); });
    if (found.empty()) return "";
    const Breach& first = found[0];
    if (first.excuse != Excuse::none) return std::string(info(first.excuse).name);
    if (first.seen != Cause::none) return std::string(info(first.seen).name);
    std::string text(name(first.check));
    if (first.call == nullptr || first.call == &first.turn->acquire) return text;
    return text.append(" in ").append(name(first.turn->kind_of(*first.call)));
  }

  Run run{.locks = {{.ttl = in_ms(10'000), .retry = in_ms(100), .request_timeout = in_ms(250)}},
          .turns = {},
          .faults = {},
          .library_crashes = {},
          .end = in_ms(1'000'000),
          .transit = in_ms(50),
          .reconnect = in_ms(5'000)};
};

Calls rival_at(Nanos at) {
  Calls calls;
  calls.holds(kA, 0, 60'000);
  calls.holds(kB, at, at + 100);
  return calls;
}

TEST(Contract, LeaseLastsForNineTenthsOfTheTtlOrUntilItsDeadline) {
  EXPECT_EQ(rival_at(8'900).verdict(), "mutual-exclusion");
  Calls late = rival_at(9'500);
  EXPECT_EQ(late.verdict(), "");
  late.run.turns[0].deadline = in_ms(9'600);
  EXPECT_EQ(late.verdict(), "mutual-exclusion");
}

TEST(Contract, OnlyAFaultThatCanEndTheLeaseExcusesTwoHolders) {
  const Calls calls = rival_at(5'000);
  EXPECT_EQ(calls.with(FaultType::pause, 100, 20'000, kA).verdict(), "mutual-exclusion");
  EXPECT_EQ(calls.with(FaultType::eviction, 6'000, 6'000, 0, 1).verdict(), "mutual-exclusion");
  EXPECT_EQ(calls.with(FaultType::step, 100, 100, 0, 1, in_ms(3'000)).verdict(),
            "mutual-exclusion");
  EXPECT_EQ(calls.with(FaultType::step, 100, 100, 0, 1, in_ms(5'000)).verdict(), "");
  EXPECT_EQ(calls.with(FaultType::step, 100, 100, kB, 0, in_ms(5'000)).verdict(), "wall-clock");

  const Calls evicted = calls.with(FaultType::eviction, 100, 100, 0, 1);
  EXPECT_EQ(evicted.verdict(), "");
  EXPECT_EQ(why_unprotected(evicted.run, evicted.run.turns[0], in_ms(5'000)), Excuse::eviction);
}

TEST(Contract, KeepsTheDesignLimitOfExcusedHarm) {
  EXPECT_EQ(rival_at(9'500).verdict(/*with_limits=*/true), "long-work");
  EXPECT_EQ(rival_at(5'000).with(FaultType::eviction, 100, 100, 0, 1).verdict(true), "eviction");

  Calls stuck;
  stuck.fails(kA, 0, 30'000);
  EXPECT_EQ(stuck.verdict(true), "progress");
  EXPECT_EQ(stuck.with(FaultType::cut, 0, 90'000, 0, 1).verdict(true), "unreachable");
  EXPECT_EQ(stuck.with(FaultType::step, 9'000, 9'000, 0, 1, in_ms(-60'000)).verdict(true),
            "server-clock");

  // Nothing is stuck if the waiter gives up soon, or if the lock is in use.
  Calls brief;
  brief.fails(kA, 0, 20'000);
  EXPECT_EQ(brief.with(FaultType::cut, 0, 90'000, 0, 1).verdict(true), "");
  stuck.holds(kB, 0, 29'000);
  EXPECT_EQ(stuck.with(FaultType::cut, 0, 90'000, kA, 1).verdict(true), "");
}

TEST(Contract, WatchdogKeepsTheLeaseUntilAFaultHindersItsHolder) {
  Calls calls = rival_at(30'000);
  calls.run.turns[0].watchdog = true;
  EXPECT_EQ(calls.with(FaultType::pause, 100, 20'000, kC).verdict(), "mutual-exclusion");
  EXPECT_EQ(calls.with(FaultType::cut, 100, 2'000, kA, 1).verdict(), "watchdog-gives-up");
  EXPECT_EQ(calls.with(FaultType::cut, 100, 3'000, kA, 1).verdict(), "");
}

TEST(Contract, LockMayBeGivenUpWithinAnExtendThatNeverSucceeds) {
  Calls calls = rival_at(5'000);
  calls.run.turns[0].extends = {{in_ms(4'000)}};
  EXPECT_EQ(calls.verdict(), "");
  calls.run.turns[0].extends = {{in_ms(4'000), in_ms(6'000), true}};
  EXPECT_EQ(calls.verdict(), "mutual-exclusion");
}

TEST(Contract, ReadersAndPermitsMayShare) {
  Calls calls = rival_at(100);
  calls.run.locks[0].permits = 2;
  EXPECT_EQ(calls.verdict(), "");
  calls.holds(kC, 150, 300);
  EXPECT_EQ(calls.verdict(), "mutual-exclusion");

  calls.run.locks[0].permits = 1;
  for (Turn& turn : calls.run.turns) turn.reads = true;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, ExtendThatBeganBeforeTheRivalsGrantMayHaveALateReply) {
  Calls calls = rival_at(20'000);
  calls.run.turns[0].extends = {{in_ms(5'000), in_ms(21'000), true}};
  EXPECT_EQ(calls.verdict(), "");
  calls.run.turns[0].extends[0].begin = in_ms(20'999);
  EXPECT_EQ(calls.verdict(), "loss-notification in renewal");
  EXPECT_EQ(calls.with(FaultType::failover, 100, 100'000, 0, 2).verdict(), "");
}

TEST(Contract, PausedHolderHasMoreTimeToLearnOfItsLoss) {
  Calls calls = rival_at(20'000);
  calls.run.turns[0].reports_loss = true;
  calls.run.turns[0].told = in_ms(33'000);
  EXPECT_EQ(calls.verdict(), "loss-notification");
  EXPECT_EQ(calls.with(FaultType::pause, 100, 21'000, kA).verdict(), "");
}

TEST(Contract, LockIsFreeLongAfterAFailedReleaseOrAtOnceWithoutAFault) {
  for (const Nanos at : {30'000, 60'000}) {
    Calls calls;
    calls.holds(kA, 0, 20'000).release.ok = false;
    calls.fails(kB, at, at + 1);
    EXPECT_EQ(calls.verdict(), "progress");
    EXPECT_EQ(calls.with(FaultType::pause, 100, 20'000, kA).verdict(),
              at == 30'000 ? "" : "progress");
  }
}

TEST(Contract, FailedTryMayLeaveSomethingBehindOnlyForAReason) {
  Calls calls;
  calls.holds(kA, 0, 1'000);
  calls.fails(kB, 500, 501);
  calls.fails(kC, 5'000, 5'001);
  EXPECT_EQ(calls.verdict(), "progress");
  EXPECT_EQ(calls.with(FaultType::cancel, 500, 500, kB).verdict(), "");

  Calls timed_out = calls;
  timed_out.run.turns[1].has_timed_out = true;
  EXPECT_EQ(timed_out.verdict(), "");
  calls.run.locks[0].min_hold = in_ms(12'500);
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, ServerFaultLetsOnlyItsVictimsBackOff) {
  Calls calls;
  calls.fails(kA, 60'000, 60'001);
  const Calls outage = calls.with(FaultType::errors, 0, 1'000, 0, 1);
  EXPECT_EQ(outage.verdict(), "");
  EXPECT_EQ(outage.touching(kA, 1'000).verdict(), "");
  EXPECT_EQ(outage.touching(kB, 1'000).verdict(), "progress");
}

TEST(Contract, ClientThatHasGotALockIsNoLongerBackingOff) {
  for (const ActorId holder : {kA, kB}) {
    Calls calls;
    calls.holds(holder, 30'000, 31'000);
    calls.fails(kA, 60'000, 60'001);
    EXPECT_EQ(calls.with(FaultType::errors, 0, 1'000, kA, 1).verdict(),
              holder == kA ? "progress" : "");
  }
}

TEST(Contract, NetworkFaultExcusesOnlyTheCallThatItTouched) {
  Calls calls;
  calls.holds(kA, 200, 2'000).release.ok = false;
  calls.run.turns[0].acquire.begin = 0;
  const Calls slow_acquire = calls.with(FaultType::silence, 0, 300, kA, 1).touching(kA, 300);
  EXPECT_EQ(slow_acquire.verdict(), "undisturbed-hold in release");
  EXPECT_EQ(calls.with(FaultType::silence, 1'900, 2'100, kA, 1).touching(kA, 2'100).verdict(), "");

  // The acquire may have won only a bare majority.
  Calls redlock = slow_acquire;
  redlock.run.locks[0].masters = 3;
  EXPECT_EQ(redlock.verdict(), "");
}

TEST(Contract, BrokenConnectionExcusesAFailedCallUntilItIsReplaced) {
  Calls calls;
  calls.holds(kA, 20'000, 21'000).release.ok = false;
  const Calls reset = calls.with(FaultType::cut, 100, 100, kA, 1);
  EXPECT_EQ(reset.touching(kA, 21'000).verdict(), "");
  EXPECT_EQ(reset.touching(kA, 20'001).verdict(), "undisturbed-hold in release");
}

TEST(Contract, CircuitBreakerMayRefuseAReleaseOnlyAfterAFailedRequest) {
  Calls calls;
  calls.holds(kA, 0, 6'000).release.ok = false;
  const Calls slow = calls.with(FaultType::silence, 100, 200, kA, 1);
  EXPECT_EQ(slow.touching(kA, 5'200).verdict(), "");
  EXPECT_EQ(slow.touching(kA, 200).verdict(), "undisturbed-hold in release");
}

TEST(Contract, CancelledHoldersReleaseMayFailOnlyIfTheLockIsFree) {
  Calls calls;
  calls.holds(kA, 0, 1'000).release.ok = false;
  Calls refused = calls.with(FaultType::cancel, 500, 500, kA), granted = refused;
  refused.fails(kB, 2'000, 2'001);
  EXPECT_EQ(refused.verdict(), "undisturbed-hold in release");
  granted.holds(kB, 2'000, 2'100);
  EXPECT_EQ(granted.verdict(), "");
}

// Returns a holder whose renewal at 3 s fails, and a rival that enters at 11 s. The holder also
// sends commands at the given times.
Calls watchdog_that_sends_at(std::vector<Nanos> times) {
  Calls calls;
  calls.run.end = in_ms(400'000);
  calls.holds(kA, 0, 330'000).watchdog = true;
  calls.holds(kB, 11'000, 11'100);
  times.insert(times.begin(), {0, 3'000});
  times.push_back(330'000);
  calls.run.exchanges.emplace();
  for (const Nanos at : times) calls.run.exchanges->push_back({kA, 1, in_ms(at), in_ms(at + 1)});
  return calls;
}

TEST(Contract, WatchdogThatAShortFaultEndsSilentlyIsABug) {
  const auto verdict = [](const Calls& calls, Nanos fault_end = 3'100) {
    return calls.with(FaultType::errors, 3'000, fault_end, kA, 1).verdict();
  };
  EXPECT_EQ(verdict(watchdog_that_sends_at({})), "mutual-exclusion");
  EXPECT_EQ(verdict(watchdog_that_sends_at({3'050})), "mutual-exclusion");
  // This one has gone on, but too late, and has then found its key gone.
  EXPECT_EQ(verdict(watchdog_that_sends_at({10'500})), "watchdog-gives-up");
  EXPECT_EQ(verdict(watchdog_that_sends_at({60'000})), "watchdog-gives-up");
  EXPECT_EQ(verdict(watchdog_that_sends_at({}), 12'000), "");

  // At the end of the work, held() is false. If it had to ask the server, the lock did not know.
  for (const bool asks_server : {false, true}) {
    Calls asked =
        watchdog_that_sends_at(asks_server ? std::vector<Nanos>{329'000} : std::vector<Nanos>{});
    asked.run.turns[0].checks = {{in_ms(329'000), in_ms(329'001)}};
    asked.run.turns[0].told = in_ms(329'001);
    EXPECT_EQ(verdict(asked), asks_server ? "mutual-exclusion" : "watchdog-gives-up");
  }

  Calls told = watchdog_that_sends_at({});
  told.run.turns[0].told = in_ms(3'001);
  EXPECT_EQ(verdict(told), "");
  Calls unknown = watchdog_that_sends_at({});
  unknown.run.exchanges.reset();
  EXPECT_EQ(verdict(unknown), "watchdog-gives-up");
}

TEST(Contract, OnlyARenewalMovesTheTimeByWhichAWatchdogMustHaveEnded) {
  // The holder sends a command at `earlier`, and its last one at 10.5 s, after the first TTL.
  const auto sends_at = [](Nanos earlier) {
    Calls calls = watchdog_that_sends_at({10'500});
    std::vector<history::Exchange>& exchanges = *calls.run.exchanges;
    exchanges.insert(exchanges.begin() + 1, {kA, 1, in_ms(earlier), in_ms(earlier + 1)});
    calls.run.turns[1].acquire = {in_ms(12'000), in_ms(12'001), true};
    calls.run.turns[1].left = in_ms(12'100);
    calls.run.turns[1].release = {in_ms(12'100), in_ms(12'101), true};
    return calls;
  };
  const auto verdict = [](const Calls& calls) {
    return calls.with(FaultType::errors, 3'000, 3'100, kA, 1).verdict();
  };
  EXPECT_EQ(verdict(sends_at(1'900)), "mutual-exclusion");

  // The command is the GET of the renewal whose PEXPIRE fails.
  EXPECT_EQ(verdict(sends_at(2'998)), "watchdog-gives-up");

  Calls asked = sends_at(1'900);
  asked.run.turns[0].checks = {{in_ms(1'900), in_ms(1'901), true}};
  EXPECT_EQ(verdict(asked), "watchdog-gives-up");

  Calls contended = sends_at(1'900);
  contended.fails(kC, 1'900, 1'901).process = kA;
  std::swap(contended.run.turns[1], contended.run.turns[2]);
  std::swap(contended.run.turns[1].id, contended.run.turns[2].id);
  EXPECT_EQ(verdict(contended), "watchdog-gives-up");
}

TEST(Contract, FaultThatOutlastsTheLeaseIsNotShort) {
  Calls calls = rival_at(10'500);
  calls.run.turns[0].watchdog = true;
  EXPECT_EQ(calls.with(FaultType::cut, 9'000, 40'000, kA, 1).verdict(true), "outage");
}

TEST(Contract, ReplacedHolderMayKeepOutOnlyItsOwnProcess) {
  Calls calls = rival_at(20'000);
  Turn& waiter = calls.fails(kC, 21'000, 59'000);
  EXPECT_EQ(calls.verdict(), "progress");
  waiter.process = kA;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, LockMustWorkWithoutAMinorityOfItsMasters) {
  Calls calls;
  calls.run.locks[0].masters = 3;
  calls.fails(kA, 60'000, 60'001);
  const Calls one_down = calls.with(FaultType::cut, 0, 100'000, 0, 1);
  EXPECT_EQ(one_down.verdict(), "progress");
  EXPECT_EQ(one_down.with(FaultType::cut, 0, 100'000, 0, 2).verdict(), "");
}

TEST(Contract, WaiterHasFiveMinutesToRecoverFromItsOwnFault) {
  Calls calls;
  Turn& waiter = calls.fails(kA, 0, 290'000);
  EXPECT_EQ(calls.with(FaultType::cut, 0, 100, kB, 1).verdict(), "progress");
  EXPECT_EQ(calls.with(FaultType::cut, 0, 100, kA, 1).verdict(), "slow-recovery");
  waiter.acquire.end = in_ms(310'000);
  EXPECT_EQ(calls.with(FaultType::cut, 0, 100, kA, 1).verdict(), "progress");
}

TEST(Contract, CallForSeveralLocksMayWaitForAnyOfThem) {
  for (const Nanos released : {1'000, 59'000}) {
    Calls calls;
    calls.run.locks.push_back(calls.run.locks[0]);
    calls.holds(kA, 0, released).lock = 1;
    calls.fails(kB, 100, 60'000);
    calls.fails(kB, 100, 60'000).lock = 1;
    EXPECT_EQ(calls.verdict(), released == 1'000 ? "progress" : "");
  }
}

TEST(Contract, OnlyAPauseInWhichARequestCanTimeOutExcusesASlowHandover) {
  Calls calls;
  calls.holds(kA, 0, 1'000);
  calls.holds(kB, 7'000, 7'100).acquire.begin = in_ms(500);
  EXPECT_EQ(calls.with(FaultType::pause, 900, 1'100, kB).verdict(), "slow-handover");
  EXPECT_EQ(calls.with(FaultType::pause, 900, 1'200, kB).verdict(), "");
}

TEST(Contract, VotesMaySplitOnlyIfWaitersRetryFasterThanAnAttempt) {
  Calls calls;
  calls.run.locks[0].masters = 3;
  calls.fails(kA, 0, 60'000);
  calls.fails(kB, 0, 60'000);
  EXPECT_EQ(calls.verdict(), "split-vote");
  calls.run.locks[0].retry = in_ms(500);
  EXPECT_EQ(calls.verdict(), "progress");
}

TEST(Contract, WaiterMayHangOnASilentMasterButNotOnItsErrors) {
  Calls calls;
  calls.run.locks[0].masters = 3;
  calls.fails(kA, 0, 60'000);
  EXPECT_EQ(calls.with(FaultType::silence, 0, 100'000, 0, 1).verdict(), "no-timeout");
  EXPECT_EQ(calls.with(FaultType::errors, 0, 100'000, 0, 1).verdict(), "progress");
}

TEST(Contract, BoundOfACallExcludesPauses) {
  Calls calls;
  calls.holds(kA, 0, 1'000).release = {in_ms(1'000), in_ms(3'000), true, in_ms(500)};
  EXPECT_EQ(calls.verdict(), "bounded-calls in release");
  EXPECT_EQ(calls.with(FaultType::silence, 1'000, 3'000, kA, 1).verdict(), "no-timeout");
  EXPECT_EQ(calls.with(FaultType::pause, 1'000, 3'000, kA).verdict(), "");
}

TEST(Contract, CrashIsOnlyAWeaknessAfterTheLease) {
  for (const Nanos at : {5'000, 20'000}) {
    Calls calls;
    calls.holds(kA, 0, at);
    calls.run.library_crashes.emplace_back(kA, in_ms(at));
    EXPECT_EQ(calls.verdict(), at == 5'000 ? "library-crash" : "throws-on-loss");
  }
}

TEST(Contract, FaultThatBeginsWithTheReleaseExcusesOnlyACrashDuringIt) {
  for (const Nanos at : {6'000, 8'000}) {
    Calls calls;
    calls.holds(kA, 0, 5'000).release.end = in_ms(7'000);
    calls.run.library_crashes.emplace_back(kA, in_ms(at));
    EXPECT_EQ(calls.with(FaultType::eviction, 5'000, 5'000, 0, 1).verdict(),
              at == 6'000 ? "throws-on-loss" : "library-crash");
  }
}

TEST(Contract, TokensOfWritersIncreaseUnlessDataWasLost) {
  Calls calls;
  calls.holds(kA, 0, 100).fencing_token = 2;
  calls.holds(kB, 1'000, 1'100).fencing_token = 1;
  EXPECT_EQ(calls.verdict(), "token-order");
  EXPECT_EQ(calls.with(FaultType::restart, 500, 500, 0, 1).verdict(), "");
  calls.run.turns[1].reads = true;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, TokensOfConcurrentAcquiresNeedOnlyDiffer) {
  Calls calls;
  calls.run.locks[0].permits = 2;
  calls.holds(kA, 0, 100).fencing_token = 2;
  calls.holds(kB, 0, 200).fencing_token = 1;
  EXPECT_EQ(calls.verdict(), "");
  calls.run.turns[1].fencing_token = 2;
  EXPECT_EQ(calls.verdict(), "token-order");
}

TEST(Contract, PauseExcusesAGrantAfterItsDeadline) {
  Calls calls;
  Turn& holder = calls.holds(kA, 1'000, 1'100);
  holder.acquire.begin = 0;
  holder.first_deadline = in_ms(500);
  EXPECT_EQ(calls.verdict(), "validity");
  EXPECT_EQ(calls.with(FaultType::pause, 100, 900, kA).verdict(), "");
}

TEST(Contract, ReleaseMayFailOnABrokenConnectionOrABusyHost) {
  Calls calls;
  calls.holds(kA, 20'000, 21'000).release = {in_ms(21'000), in_ms(21'300), false};
  EXPECT_EQ(calls.with(FaultType::pause, 0, 100, kA).verdict(), "undisturbed-hold in release");
  EXPECT_EQ(calls.with(FaultType::cut, 0, 100, kA, 1).verdict(), "");
  EXPECT_EQ(calls.with(FaultType::cancel, 20'500, 20'500, kA).verdict(), "");
  calls.run.slack = in_ms(1);
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, FailureOfALaterExtendIsOnlyAWeakness) {
  Calls calls;
  Turn& holder = calls.holds(kA, 0, 5'000);
  holder.extends = {{in_ms(1'000), in_ms(1'001), false}, {in_ms(2'000), in_ms(2'001), false}};
  EXPECT_EQ(calls.verdict(), "undisturbed-hold in renewal");
  holder.extends[0].ok = true;
  EXPECT_EQ(calls.verdict(), "limited-extends");
}

TEST(Contract, AcquireMayGiveUpAfterAFaultOrIfItTriesOnce) {
  Calls calls;
  calls.holds(kA, 0, 9'000);
  calls.fails(kB, 100, 1'100).wait = in_ms(8'000);
  EXPECT_EQ(calls.verdict(), "gives-up-early");
  EXPECT_EQ(calls.with(FaultType::cut, 500, 500, kB, 1).verdict(), "");
  for (const auto waiting : {history::Waiting::once, history::Waiting::undeclared}) {
    calls.run.turns[1].waiting = waiting;
    EXPECT_EQ(calls.verdict(), "");
  }
}

TEST(Contract, LockWithoutAKeyMayEndWithItsConnection) {
  Calls calls = rival_at(5'000).with(FaultType::cut, 100, 200, kA, 1);
  EXPECT_EQ(calls.verdict(), "mutual-exclusion");
  calls.run.needs_connection = true;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, ServerThatIsBehindExcusesOnlyALockThatComparesClocks) {
  Calls calls = rival_at(5'000).with(FaultType::step, 100, 100, 0, 1, in_ms(-5'000));
  EXPECT_EQ(calls.verdict(), "");
  calls.run.compares_clocks = false;
  EXPECT_EQ(calls.verdict(), "mutual-exclusion");
}

TEST(Contract, FaultIsToBlameOnlyIfTheWorkWouldHaveFittedIntoTheTtl) {
  const auto excuse = [](const Calls& one) {
    return why_unprotected(one.run, one.run.turns[0], in_ms(11'000));
  };
  Calls calls;
  calls.holds(kA, 0, 12'000);
  EXPECT_EQ(excuse(calls.with(FaultType::pause, 100, 1'000, kA)), Excuse::long_work);
  EXPECT_EQ(excuse(calls.with(FaultType::pause, 100, 5'000, kA)), Excuse::pause);
  EXPECT_EQ(excuse(calls.with(FaultType::drift, 0, 12'000, kA, 0, -500'000)), Excuse::client_clock);

  // A partition is to blame only if the holder has waited for it to end.
  Calls cut_off = calls.with(FaultType::silence, 3'000, 11'000, kA, 1);
  EXPECT_EQ(excuse(cut_off), Excuse::long_work);
  cut_off.run.turns[0].accesses = {{in_ms(3'500), in_ms(11'500)}};
  EXPECT_EQ(excuse(cut_off), Excuse::outage);
}

TEST(Contract, ReleasedLockMayStayTakenForItsMinimumHold) {
  Calls calls;
  calls.holds(kA, 0, 100);
  calls.fails(kB, 1'000, 1'001);
  EXPECT_EQ(calls.verdict(), "progress");
  calls.run.locks[0].min_hold = in_ms(2'000);
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, NewServersMayRefuseDuringTheirRestartDelay) {
  Calls calls;
  calls.fails(kA, 1'000, 1'001);
  EXPECT_EQ(calls.verdict(), "progress");
  calls.run.locks[0].restart_delay = in_ms(10'000);
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, WatchdogMustStopMovingTheDeadlineOfALostLock) {
  Calls calls = rival_at(20'000).with(FaultType::eviction, 19'000, 19'000, 0, 1);
  Turn& holder = calls.run.turns[0];
  holder.watchdog = true;
  EXPECT_EQ(calls.verdict(), "");
  holder.deadline = in_ms(32'000);
  EXPECT_EQ(calls.verdict(), "");
  holder.deadline = in_ms(33'000);
  EXPECT_EQ(calls.verdict(), "loss-notification");
  holder.watchdog = false;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, SoleHoldersReleaseMakesUpForTheRepliesThatItsAcquireLost) {
  Calls calls;
  calls.holds(kA, 1'000, 2'000).acquire.begin = 0;
  calls.fails(kB, 3'000, 3'001);
  EXPECT_EQ(calls.with(FaultType::cut, 500, 600, kA, 1).verdict(), "progress");
  EXPECT_EQ(calls.with(FaultType::cut, 500, 1'500, kA, 1).verdict(), "");
  EXPECT_EQ(calls.with(FaultType::cut, 500, 600, kC, 1).verdict(), "");
  EXPECT_EQ(calls.with(FaultType::silence, 500, 600, kA, 1).verdict(), "");

  calls.run.locks[0].permits = 2;
  EXPECT_EQ(calls.with(FaultType::cut, 500, 600, kA, 1).verdict(), "");
  calls.run.locks[0].permits = 1;
  calls.run.turns[0].reads = true;
  EXPECT_EQ(calls.with(FaultType::cut, 500, 600, kA, 1).verdict(), "");
}

TEST(Contract, OldestHolderIsForgottenAfterTenOverlaps) {
  Calls calls;
  for (ActorId client = 1; client <= 12; ++client) calls.holds(client, client * 100, 5'000);
  const std::vector<Breach> found = judge(calls.run);
  const auto oldest_beside = [&](ActorId rival) {
    return std::ranges::find(found, rival, [](const Breach& one) { return one.rival->client; })
        ->turn->client;
  };
  ASSERT_EQ(found.size(), 55U + 10U);  // All pairs of eleven holders, and ten with the twelfth.
  EXPECT_EQ(oldest_beside(11), kA);
  EXPECT_EQ(oldest_beside(12), kB);
}

TEST(Contract, CancelledAcquireMayFailAtAnyTime) {
  for (const Nanos wait : {0, 8'000}) {
    Calls calls;
    Turn& waiter = calls.fails(kA, 100, 1'100);
    waiter.wait = in_ms(wait);
    EXPECT_EQ(calls.verdict(), wait == 0 ? "progress" : "gives-up-early");
    waiter.was_cancelled = true;
    EXPECT_EQ(calls.verdict(), "");
  }
}

TEST(Contract, WatchdogNeedNotRenewACancelledHold) {
  for (const Nanos at : {5'000, 30'000}) {
    Calls calls = rival_at(at);
    calls.run.turns[0].watchdog = true;
    EXPECT_EQ(calls.verdict(), "mutual-exclusion");
    calls.run.turns[0].was_cancelled = true;
    EXPECT_EQ(calls.verdict(), at == 5'000 ? "mutual-exclusion" : "");
  }
}

TEST(Contract, CancelledHoldMayBeReportedAsLost) {
  Calls calls;
  Turn& holder = calls.holds(kA, 0, 5'000);
  holder.told = in_ms(1'000);
  EXPECT_EQ(calls.verdict(), "undisturbed-hold");
  holder.was_cancelled = true;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, FaultDuringACallOfHeldMayMakeItFalse) {
  Calls calls;
  Turn& holder = calls.holds(kA, 0, 14'000);
  holder.told = in_ms(1'000);
  holder.checks = {{in_ms(1'000), in_ms(1'010)}};
  EXPECT_EQ(calls.with(FaultType::silence, 2'000, 14'000, kA, 1).verdict(), "undisturbed-hold");
  holder.checks = {{in_ms(1'000), in_ms(14'000)}};
  EXPECT_EQ(calls.with(FaultType::silence, 2'000, 14'000, kA, 1).verdict(), "");
}

TEST(Contract, LateCopyOfAnAcquireMayGiveALostLockBack) {
  Calls calls = rival_at(20'000);
  calls.run.turns[0].extends = {{in_ms(21'000), in_ms(21'001), true}};
  for (const FaultType type : {FaultType::silence, FaultType::cut}) {
    EXPECT_EQ(calls.with(type, 0, 200, kA, 1).verdict(), "");
    EXPECT_EQ(calls.with(type, 100, 200, kA, 1).verdict(), "loss-notification in renewal");
    EXPECT_EQ(calls.with(type, 0, 200, kC, 1).verdict(), "loss-notification in renewal");
  }
}

TEST(Contract, ReplacedHolderMayKeepOthersOutOnceAnExtendSucceeds) {
  Calls calls = rival_at(20'000);
  calls.fails(kC, 21'000, 59'000);
  calls.run.turns[0].extends = {{in_ms(5'000), in_ms(20'500), true}};
  EXPECT_EQ(calls.verdict(), "");
  calls.run.turns[0].extends = {{in_ms(5'000), in_ms(20'500), false}};
  EXPECT_EQ(calls.verdict(), "progress");
  calls.run.turns[0].extends = {{in_ms(5'000), in_ms(5'001), true}};
  EXPECT_EQ(calls.verdict(), "progress");
}

TEST(Contract, ConsecutiveTriesOfOneCallerCountAsOneWait) {
  const auto tries_again = [](ActorId client, Nanos gap) {
    Calls calls;
    calls.fails(kA, 0, 15'000);
    calls.fails(client, 15'000 + gap, 30'000);
    // The crash may have left a key, which excuses the refusal of the first try.
    return calls.with(FaultType::crash, 0, 0, kC);
  };
  // A waiter may pause for a 25th of the TTL, and a message takes up to 50 ms.
  EXPECT_EQ(tries_again(kA, 450).verdict(), "progress");
  EXPECT_EQ(tries_again(kA, 451).verdict(), "");
  EXPECT_EQ(tries_again(kB, 450).verdict(), "");
}

TEST(Contract, ExtendAndHeldMustReturnWithinTheirBounds) {
  for (const auto kind : {&Turn::extends, &Turn::checks}) {
    Calls calls;
    Turn& holder = calls.holds(kA, 0, 5'000);
    holder.*kind = {{in_ms(1'000), in_ms(1'515), true, in_ms(500)}};  // 1 % and 10 ms late.
    EXPECT_EQ(calls.verdict(), "");
    holder.*kind = {{in_ms(1'000), in_ms(1'516), true, in_ms(500)}};
    EXPECT_EQ(calls.verdict(), "bounded-calls in renewal");
  }
}

TEST(Contract, OutageStopsExcusingAFailedCallUnlessAConnectionBroke) {
  for (const Nanos wait : {0, 8'000}) {
    Calls calls;
    calls.fails(kA, 400'000, 401'000).wait = in_ms(wait);
    const std::string_view bug = wait == 0 ? "progress" : "gives-up-early";
    EXPECT_EQ(calls.with(FaultType::silence, 0, 99'000, kA, 1).verdict(), bug);
    EXPECT_EQ(calls.with(FaultType::silence, 0, 101'000, kA, 1).verdict(), "");
    EXPECT_EQ(calls.with(FaultType::cut, 0, 100, kA, 1).verdict(), "");
  }
}

TEST(Contract, WatchdogMustWorkWithoutAMinorityUnlessItHadABareMajority) {
  Calls calls = rival_at(30'000);
  calls.run.locks[0].masters = 3;
  calls.run.turns[0].watchdog = true;
  Calls one_down = calls.with(FaultType::cut, 100, 90'000, 0, 1);
  EXPECT_EQ(one_down.verdict(), "mutual-exclusion");
  EXPECT_EQ(one_down.with(FaultType::cut, 100, 90'000, 0, 2).verdict(), "");
  EXPECT_EQ(calls.with(FaultType::silence, 100, 90'000, 0, 1).verdict(), "watchdog-gives-up");

  one_down.run.turns[1].acquire.begin = 0;
  EXPECT_EQ(one_down.verdict(), "");
}

TEST(Contract, UndisturbedWriterMustReenterWithinItsLease) {
  Calls calls;
  Turn& holder = calls.holds(kA, 0, 20'000);
  holder.failed_reentry = {in_ms(11'000), in_ms(11'001)};
  EXPECT_EQ(calls.verdict(), "");
  holder.failed_reentry = {in_ms(1'000), in_ms(1'001)};
  EXPECT_EQ(calls.verdict(), "undisturbed-hold in reentry");
  EXPECT_EQ(calls.with(FaultType::cut, 500, 500, kA, 1).verdict(), "");
  holder.reads = true;
  EXPECT_EQ(calls.verdict(), "");
}

TEST(Contract, FailoverExcusesOnlyTheHoldsThatBeganBeforeItsEnd) {
  Calls calls;
  calls.holds(kA, 20'000, 30'000).extends = {{in_ms(28'000), in_ms(28'001), true}};
  calls.holds(kB, 29'000, 29'100);
  EXPECT_EQ(calls.with(FaultType::failover, 100, 10'000, 0, 2).verdict(), "mutual-exclusion");
  EXPECT_EQ(calls.with(FaultType::failover, 100, 21'000, 0, 2).verdict(), "");
}

}  // namespace
}  // namespace holdfast::contract
