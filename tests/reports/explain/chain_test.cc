// Tests how the chain of causes merges, attributes and drops steps.
#include "reports/explain/chain.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/reports/sample_histories.h"

namespace holdfast::report {
namespace {

HistoryBuilder five_nodes() { return sample_history({"n1", "n2", "n3", "n4", "n5"}, "five"); }

Chain::Result chain_of_all(const HistoryBuilder& h, int weight) {
  const Record record(h.history);
  Chain chain(record);
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    if (record.event(i).kind != Kind::fault_fired) chain.add_effect(i, weight);
  }
  return chain.build();
}

TEST(Chain, MergesSimultaneousPartitions) {
  HistoryBuilder h = five_nodes();
  for (int i = 1; i <= 5; ++i) {
    const std::string node = fmt::format("n{}", i);
    fault(h, fmt::format("cut A from {} both ways", node));
    inject_fault(h, i, 1'000);
    h.link(Kind::link_down, "A", node, 1);
  }
  fault(h, "cut A from n1 both ways");
  inject_fault(h, 6, 5'000);
  h.link(Kind::link_down, "A", "n1", 1);
  const Chain::Result result = chain_of_all(h, weight::kFault);
  ASSERT_EQ(result.causes.size(), 2U);
  EXPECT_EQ(
      result.causes[0].text,
      "the links A-n1, A-n2, A-n3, A-n4 and A-n5 stopped delivering data (F1, F2, F3, F4 and F5)");
  EXPECT_EQ(result.causes[0].at, 1'000 * kMs);
  EXPECT_EQ(result.causes[1].text,
            "the link between A and n1 stopped delivering data (F6: cut A from n1 both ways)");
  EXPECT_EQ(result.other_faults, "");
}

TEST(Chain, MergesSimilarUnexplainedFaults) {
  HistoryBuilder h = five_nodes();
  for (const char* other : {"n1", "n2", "n4"}) {
    fault(h, fmt::format("hold back traffic between n3 and {}", other));
  }
  fault(h, "pause n5 for 1 s");
  for (int i = 1; i <= 4; ++i) inject_fault(h, i, 1'000);
  const Record record(h.history);
  Chain chain(record, Redundancy());  // No fault is redundant.
  chain.add_remaining_faults(kNoEvent, kNoEvent);
  const Chain::Result result = chain.build();
  ASSERT_EQ(result.causes.size(), 2U);
  EXPECT_EQ(result.causes[0].text,
            "faults F1, F2 and F3: hold back traffic between n3 and n1, and similar");
  EXPECT_EQ(result.causes[1].text, "fault F4: pause n5 for 1 s");
}

TEST(Chain, UnexplainedFaultIsCauseOnlyIfReplayNeedsIt) {
  HistoryBuilder h = five_nodes();
  fault(h, "delay traffic between C and guarded by 50 ms");
  fault(h, "flush n2");
  for (int i = 1; i <= 2; ++i) inject_fault(h, i, 1'000);
  const Record record(h.history);
  const auto result = [&record](const RedundantFaults& redundant_faults) {
    Chain chain(record, redundant_faults);
    chain.add_remaining_faults(kNoEvent, kNoEvent);
    return chain.build();
  };
  const Chain::Result live = result(std::nullopt);
  EXPECT_EQ(text_of(live.causes), "");
  EXPECT_EQ(live.other_faults,
            "other faults: F1: delay traffic between C and guarded by 50 ms; F2: flush n2");
  const Chain::Result simulated = result(Redundancy{.faults = {1}});
  EXPECT_EQ(text_of(simulated.causes), "fault F2: flush n2\n");
  EXPECT_EQ(simulated.other_faults,
            "not needed for the violation: F1: delay traffic between C and guarded by 50 ms");
}

// The clock fault is more recent and names the same server.
TEST(Chain, AttributesCrashToCrashFault) {
  HistoryBuilder h = sample_history({"n1"}, "crash");
  fault(h, "crash n1 and restart it 3 s later, at 2 s");
  fault(h, "step the clock of n1 forward by 1 ms at 4 s");
  inject_fault(h, 1, 2'000);
  inject_fault(h, 2, 4'000);
  h.at(5'000).at_node(Kind::node_crashed, "n1");
  const std::vector<CausalStep> causes = chain_of_all(h, weight::kFault).causes;
  ASSERT_EQ(causes.size(), 1U);
  EXPECT_EQ(causes[0].fault, 1U);
}

TEST(Chain, NamesResetOfHolderIfServerStateIsNotObserved) {
  HistoryBuilder h = sample_history({"n1"}, "session");
  h.setup().evidence.server_keys = false;
  fault(h, "reset A and n1");
  acquires(h.at(100).calls("A"), "A", "a1", 100);
  h.at(1'000).link(Kind::fault_fired, "A", "n1");
  h.history.events.back().set_fault_number(1).set_symptom(history::Symptom::disconnected);
  h.link(Kind::connection_lost, "A", "n1");
  acquires(h.at(1'200).calls("B"), "B", "b1", 1'200);
  const Explanation why = explained(h.ends(2'000));
  EXPECT_EQ(fault_at(h, why, Kind::connection_lost, "n1"), 1);
  EXPECT_EQ(why.other_faults, "");
}

TEST(Chain, NamesPauseOfGuardedResource) {
  HistoryBuilder h = sample_history({"n1"}, "hung-write");
  fault(h, "pause guarded for 14 s at 1 s");
  acquires(h.at(100).calls("A"), "A", "a1", 100);
  inject_fault(h, 1, 1'000);
  h.at_node(Kind::node_paused, "guarded");
  access(h, "A", 1, 0, kAcceptedWrite, 2'000);
  h.history.events.pop_back();  // The paused resource does not execute the write.
  h.at(10'100).key(Kind::key_expired, "n1", "", "a1");
  acquires(h.at(10'200).calls("B"), "B", "b1", 10'200);
  h.at(15'000).at_node(Kind::node_resumed, "guarded");
  const Explanation why = explained(h.ends(16'000));
  EXPECT_EQ(fault_at(h, why, Kind::node_paused, "guarded"), 1);
  const std::string causes = text_of(why.causes);
  EXPECT_NE(causes.find("and was still waiting for the reply when B acquired the lock"),
            std::string::npos);
  EXPECT_EQ(why.other_faults, "");
}

TEST(Chain, MergesPausesOfEqualLength) {
  HistoryBuilder h = five_nodes();
  fault(h, "pause n1 for 2 s");
  fault(h, "pause n2 for 2 s");
  fault(h, "pause n3 for 1 s");
  for (int i = 1; i <= 3; ++i) {
    inject_fault(h, i, 1'000);
    h.at_node(Kind::node_paused, fmt::format("n{}", i));
  }
  h.at(2'000).at_node(Kind::node_resumed, "n3");
  h.at(3'000).at_node(Kind::node_resumed, "n1").at_node(Kind::node_resumed, "n2");
  const Record record(h.history);
  Chain chain(record);
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    if (record.event(i).kind == Kind::node_paused) chain.add_effect(i, weight::kFault);
  }
  const Chain::Result result = chain.build();
  ASSERT_EQ(result.causes.size(), 2U);
  EXPECT_EQ(result.causes[0].text, "n1 and n2 were paused until 3.000 s (F1 and F2)");
  EXPECT_EQ(result.causes[1].text, "n3 was paused until 2.000 s (F3: pause n3 for 1 s)");
}

// Nine separate crashes exceed the step limit by two.
TEST(Chain, ListsFaultsOfDroppedSteps) {
  HistoryBuilder h = five_nodes();
  for (int i = 1; i <= 9; ++i) {
    fault(h, fmt::format("crash n{}", i % 5 + 1));
    inject_fault(h, i, i * 1'000);
    h.at_node(Kind::node_crashed, fmt::format("n{}", i % 5 + 1));
  }
  const Chain::Result result = chain_of_all(h, weight::kFault);
  EXPECT_EQ(result.causes.size(), Chain::kMaxSteps);
  EXPECT_EQ(result.other_faults, "other faults: F8: crash n4; F9: crash n5");
  // Dropped context steps are not listed.
  EXPECT_EQ(chain_of_all(h, weight::kContext).other_faults, "");
}

// The simulator records the lost key at the crash. A live run records it after the restart.
TEST(Chain, DatesKeyLossAtRestartInBothWorlds) {
  for (const bool live : {false, true}) {
    HistoryBuilder h = sample_history({"n1"}, "amnesia");
    fault(h, "crash n1 and restart it 1 s later, at 2 s");
    h.at(0).at_node(Kind::node_started, "n1", 0, 1);
    h.at(100).calls("A", 1'000);
    acquires(h, "A", "A1:1", 100);
    const auto drop = static_cast<std::int64_t>(history::DropCause::restart);
    inject_fault(h, 1, 2'000);
    h.at_node(Kind::node_crashed, "n1");
    if (!live) h.key(Kind::key_dropped, "n1", "", "A1:1", drop);
    h.at(3'000).at_node(Kind::node_started, "n1", 0, 2);
    if (live) h.at(3'010).key(Kind::key_dropped, "n1", "", "A1:1", drop);
    h.at(3'100).calls("B", 1'000);
    acquires(h, "B", "B1:1", 3'100);
    h.at(5'000).releases("B").released("B").releases("A").released("A", 2).ends(6'000);
    const check::CheckResult check_result = h.check();
    const Explanation why = explain(h.history, check_result);
    ASSERT_EQ(why.causes.size(), 4U) << why.sentence << live;
    EXPECT_EQ(why.finding.excuse, contract::Excuse::restart);
    EXPECT_EQ(fault_at(h, why, Kind::node_crashed, "n1"), 1);
    EXPECT_EQ(why.causes[2].text, "n1 restarted without A's key");
    EXPECT_EQ(why.causes[2].at, 3'000 * kMs) << live;
  }
}

TEST(Chain, NamesEveryCrashThatLostKey) {
  HistoryBuilder h = sample_history({"n1", "n2", "n3"}, "amnesia3");
  for (const char* node : {"n1", "n2", "n3"}) fault(h, fmt::format("crash {}", node));
  acquires(h.at(100).calls("A", 1'000), "A", "A1:1", 100);
  for (int i = 1; i <= 3; ++i) {
    inject_fault(h, i, 2'000);
    h.at_node(Kind::node_crashed, fmt::format("n{}", i));
    h.key(Kind::key_dropped, fmt::format("n{}", i), "", "A1:1",
          static_cast<std::int64_t>(history::DropCause::restart));
  }
  h.at(3'000);
  for (const char* node : {"n1", "n2", "n3"}) h.at_node(Kind::node_started, node, 0, 2);
  acquires(h.at(3'100).calls("B", 1'000), "B", "B1:1", 3'100);
  const std::string causes = text_of(explained(std::move(h.ends(6'000))).causes);
  EXPECT_NE(causes.find("n1, n2 and n3 crashed (F1, F2 and F3)\n"), std::string::npos) << causes;
}

// This models PXAT: the server's clock is correct, but the client sends a wrong deadline.
TEST(Chain, BlamesClientClockForAbsoluteDeadline) {
  HistoryBuilder h = sample_history({"n1"}, "pxat");
  fault(h, "step the clock of A back by 8 s");
  h.at(0).at_node(Kind::node_started, "n1", 0, 1);
  inject_fault(h, 1, 0);
  h.does(Kind::clock_stepped, "A", -8'000 * kMs);
  h.at(1'000).calls("A", 1'000).sends("A", "A1").at(1'001).sets("A", "A1", 2'000);
  h.does(Kind::validity_checked, "A", 10'898 * kMs, 0, "A1").returns("A");
  h.at(3'001).key(Kind::key_expired, "n1", "", "A1");
  h.calls("B", 1'000);
  acquires(h, "B", "B1", 3'002);
  h.at(5'000).releases("B").released("B").releases("A").released("A", 2).ends(6'000);
  const check::CheckResult check_result = h.check();
  const Explanation why = explain(h.history, check_result);
  std::string chain;
  for (const CausalStep& cause : why.causes) chain += cause.text + "\n";
  EXPECT_NE(chain.find(
                "before the end of its TTL of 10 s: A had set that deadline using its own clock\n"),
            std::string::npos)
      << chain;
}

// The watchdog keeps renewing while the application thread hangs, until max_hold is reached.
TEST(Chain, DoesNotBlameHungWorkerForExpiry) {
  constexpr std::int64_t kWorkerAlone = 1;
  constexpr std::int64_t kMaxHold = 3;
  for (const bool given_up : {true, false}) {
    HistoryBuilder h = sample_history({"n1"}, "hung");
    h.lock().watchdog = true;
    acquires(h.calls("A"), "A", "a1", 200);
    h.at(500).does(Kind::process_paused, "A", kWorkerAlone);
    h.at(3'500).key(Kind::key_ttl_changed, "n1", "A", "a1", 13'500 * kMs);
    if (given_up) h.at(6'000).does(Kind::loss_notified, "A", kMaxHold);
    h.at(13'500).key(Kind::key_expired, "n1", "", "a1");
    acquires(h.calls("B"), "B", "b1", 14'000);
    h.ends(20'000);
    const check::CheckResult check_result = h.check();
    const Explanation why = explain(h.history, check_result);
    ASSERT_EQ(why.causes.size(), given_up ? 5U : 4U);
    EXPECT_EQ(
        why.causes[why.causes.size() - 2].text,
        std::string("A's key expired on n1 at the end of its TTL of 10 s; ") +
            (given_up ? "max_hold had ended its renewals" : "no later renewal had extended it"));
  }
}

// The acquire overrides the lock's TTL. Without a watchdog, a pause that ended before the expiry is
// irrelevant.
TEST(Chain, MentionsPauseOnlyIfItLastedUntilExpiry) {
  for (const bool goes_on : {true, false}) {
    HistoryBuilder h = sample_history({"n1"}, "own-ttl");
    h.at(1'000).calls("A", 1'000);
    h.history.events.back().set_ttl_override(5'000 * kMs);
    h.sends("A", "A1").at(1'001).sets("A", "A1", 5'000).returns("A");
    h.at(2'000).does(Kind::process_paused, "A");
    if (goes_on) h.at(3'000).does(Kind::process_resumed, "A");
    h.at(5'950).does(Kind::valid_until_reached, "A", 5'950 * kMs);
    h.at(6'002).key(Kind::key_expired, "n1", "", "A1");
    acquires(h.calls("B"), "B", "B1", 6'100);
    const Explanation why = explained(std::move(h.ends(20'000)));
    EXPECT_EQ(why.finding.excuse, goes_on ? contract::Excuse::long_work : contract::Excuse::pause);
    EXPECT_NE(text_of(why.causes).find("TTL of 5 s"), std::string::npos) << text_of(why.causes);
  }
}

// The release uses separate GET and DEL commands. The delayed DEL removes the next holder's key.
TEST(Chain, BlamesDelayForDeletionOfOtherClientsKey) {
  HistoryBuilder h = sample_history({"n1"}, "late-del");
  h.actor("C");
  h.setup().claims.claim = history::Claim::until_lost;
  fault(h, "delay traffic from A to n1 by 8 s for 1 s before its first release");
  acquires(h.at(100).calls("A"), "A", "a1", 100);
  h.at(5'000).releases("A");
  inject_fault(h, 1, 5'000);
  h.link(Kind::node_impaired, "A", "n1", 1);
  h.history.events.back().set_impaired(true);
  h.at(10'100).key(Kind::key_expired, "n1", "", "a1");
  acquires(h.at(10'200).calls("B"), "B", "b1", 10'200);
  h.at(13'000).key(Kind::key_deleted, "n1", "A", "b1");
  acquires(h.at(13'100).calls("C"), "C", "c1", 13'100);
  const Explanation why = explained(h.ends(15'000));
  EXPECT_EQ(why.finding.cause, Cause::deleted_by_non_owner);
  EXPECT_EQ(fault_at(h, why, Kind::node_impaired, "n1"), 1);
  EXPECT_EQ(why.other_faults, "");
}

}  // namespace
}  // namespace holdfast::report
