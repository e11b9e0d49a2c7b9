// The chain of causes itself: what is told together, and what does not fit.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "reports/explain/chain.h"
#include "tests/reports/stories.h"

namespace holdfast::report {
namespace {

HistoryBuilder five_nodes() { return story({"n1", "n2", "n3", "n4", "n5"}, "five"); }

Chain::Told told_of_all(const HistoryBuilder& h, int weight) {
  const Record record(h.history);
  Chain chain(record);
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    if (record.event(i).kind != Kind::fault_fired) chain.add_effect(i, weight);
  }
  return chain.told();
}

TEST(Chain, TellsCutsThatCameTogetherInOneLine) {
  HistoryBuilder h = five_nodes();
  for (int i = 1; i <= 5; ++i) {
    const std::string node = fmt::format("n{}", i);
    fault(h, fmt::format("cut A from {} both ways", node));
    strikes(h, i, 1'000);
    h.link(Kind::link_down, "A", node, 1);
  }
  fault(h, "cut A from n1 both ways");
  strikes(h, 6, 5'000);
  h.link(Kind::link_down, "A", "n1", 1);
  const Chain::Told told = told_of_all(h, weight::kFault);
  ASSERT_EQ(told.causes.size(), 2U);
  EXPECT_EQ(told.causes[0].text,
            "the links A-n1, A-n2, A-n3, A-n4 and A-n5 hold their data (F1, F2, F3, F4 and F5)");
  EXPECT_EQ(told.causes[0].at, 1'000 * kMs);
  EXPECT_EQ(told.causes[1].text,
            "the link between A and n1 holds its data (F6: cut A from n1 both ways)");
  EXPECT_EQ(told.left_out, "");
}

TEST(Chain, TellsFaultsOfOneKindThatNothingElseNamesInOneLine) {
  HistoryBuilder h = five_nodes();
  for (const char* other : {"n1", "n2", "n4"}) {
    fault(h, fmt::format("hold back what goes between n3 and {}", other));
  }
  fault(h, "pause n5 for 1 s");
  for (int i = 1; i <= 4; ++i) strikes(h, i, 1'000);
  const Record record(h.history);
  Chain chain(record, std::vector<std::uint32_t>());  // each was needed
  chain.add_loose_faults(kNoEvent, kNoEvent);
  const Chain::Told told = chain.told();
  ASSERT_EQ(told.causes.size(), 2U);
  EXPECT_EQ(told.causes[0].text,
            "faults F1, F2 and F3: hold back what goes between n3 and n1, and alike");
  EXPECT_EQ(told.causes[1].text, "fault F4: pause n5 for 1 s");
}

// No line names them: causes only when it is known that the violation needs them.
TEST(Chain, CallsNoFaultACauseThatMayBeNone) {
  HistoryBuilder h = five_nodes();
  fault(h, "delay what goes between C and guarded by 50 ms");
  fault(h, "flush n2");
  for (int i = 1; i <= 2; ++i) strikes(h, i, 1'000);
  const Record record(h.history);
  const auto told = [&record](const Needless& needless) {
    Chain chain(record, needless);
    chain.add_loose_faults(kNoEvent, kNoEvent);
    return chain.told();
  };
  const Chain::Told live = told(std::nullopt);
  EXPECT_EQ(text_of(live.causes), "");
  EXPECT_EQ(live.left_out,
            "besides: F1: delay what goes between C and guarded by 50 ms; F2: flush n2");
  const Chain::Told simulated = told(std::vector<std::uint32_t>{1});
  EXPECT_EQ(text_of(simulated.causes), "fault F2: flush n2\n");
  EXPECT_EQ(simulated.left_out,
            "made no difference: F1: delay what goes between C and guarded by 50 ms");
}

// The clock's fault struck last, and names the server as well.
TEST(Chain, BlamesADeathOnWhatKills) {
  HistoryBuilder h = story({"n1"}, "crash");
  fault(h, "crash n1 and restart it 3 s later, at 2 s");
  fault(h, "step the clock of n1 forward by 1 ms at 4 s");
  strikes(h, 1, 2'000);
  strikes(h, 2, 4'000);
  h.at(5'000).at_node(Kind::node_crashed, "n1");
  EXPECT_EQ(text_of(told_of_all(h, weight::kFault).causes),
            "n1 died (F1: crash n1 and restart it 3 s later, at 2 s)\n");
}

TEST(Chain, TellsWhatStoppedTheResourceThatAHolderWaitedFor) {
  HistoryBuilder h = story({"n1"}, "hung-write");
  fault(h, "pause guarded for 14 s at 1 s");
  acquires(h.at(100).calls("A"), "A", "a1", 100);
  strikes(h, 1, 1'000);
  h.at_node(Kind::node_paused, "guarded");
  access(h, "A", 1, 0, kAcceptedWrite, 2'000);
  h.history.events.pop_back();  // not executed before 15 s
  h.at(10'100).key(Kind::key_expired, "n1", "", "a1");
  acquires(h.at(10'200).calls("B"), "B", "b1", 10'200);
  h.at(15'000).at_node(Kind::node_resumed, "guarded");
  const Explanation why = explained(std::move(h.ends(16'000)));
  const std::string causes = text_of(why.causes);
  EXPECT_NE(causes.find("guarded stopped running until 15.000 s (F1: "), std::string::npos)
      << causes;
  EXPECT_NE(causes.find("and still waited for the answer when B came in"), std::string::npos);
  EXPECT_EQ(why.left_out, "");
}

TEST(Chain, TellsServersThatStoppedForAsLongInOneLine) {
  HistoryBuilder h = five_nodes();
  fault(h, "pause n1 for 2 s");
  fault(h, "pause n2 for 2 s");
  fault(h, "pause n3 for 1 s");
  for (int i = 1; i <= 3; ++i) {
    strikes(h, i, 1'000);
    h.at_node(Kind::node_paused, fmt::format("n{}", i));
  }
  h.at(2'000).at_node(Kind::node_resumed, "n3");
  h.at(3'000).at_node(Kind::node_resumed, "n1").at_node(Kind::node_resumed, "n2");
  const Record record(h.history);
  Chain chain(record);
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    if (record.event(i).kind == Kind::node_paused) chain.add_effect(i, weight::kFault);
  }
  const Chain::Told told = chain.told();
  ASSERT_EQ(told.causes.size(), 2U);
  EXPECT_EQ(told.causes[0].text, "n1 and n2 stopped running until 3.000 s (F1 and F2)");
  EXPECT_EQ(told.causes[1].text, "n3 stopped running until 2.000 s (F3: pause n3 for 1 s)");
}

// Nine crashes, one after the other: two do not fit, and are not passed over in silence.
TEST(Chain, NamesTheFaultsOfTheLinesThatItLeavesOut) {
  HistoryBuilder h = five_nodes();
  for (int i = 1; i <= 9; ++i) {
    fault(h, fmt::format("crash n{}", i % 5 + 1));
    strikes(h, i, i * 1'000);
    h.at_node(Kind::node_crashed, fmt::format("n{}", i % 5 + 1));
  }
  const Chain::Told told = told_of_all(h, weight::kFault);
  EXPECT_EQ(told.causes.size(), Chain::kMost);
  EXPECT_EQ(told.left_out, "besides: F8: crash n4; F9: crash n5");
  // What only sets the scene is not missed.
  EXPECT_EQ(told_of_all(h, weight::kContext).left_out, "");
}

// A simulation tells of the lost key at the death, a live run after the restart.
TEST(Chain, DatesAKeyThatARestartLostAtTheRestartInBothWorlds) {
  for (const bool live : {false, true}) {
    HistoryBuilder h = story({"n1"}, "amnesia");
    fault(h, "crash n1 and restart it 1 s later, at 2 s");
    h.at(0).at_node(Kind::node_started, "n1", 0, 1);
    h.at(100).calls("A", 1'000);
    acquires(h, "A", "A1:1", 100);
    const auto drop = static_cast<std::int64_t>(history::DropCause::restart);
    strikes(h, 1, 2'000);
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
    EXPECT_EQ(why.causes[1].text, "n1 died (F1: crash n1 and restart it 1 s later, at 2 s)");
    EXPECT_EQ(why.causes[2].text, "n1 started again without A's key");
    EXPECT_EQ(why.causes[2].at, 3'000 * kMs) << live;
  }
}

// Each of them was needed: none is told as a fault that struck besides.
TEST(Chain, NamesEveryServerWhoseDeathLostAKey) {
  HistoryBuilder h = story({"n1", "n2", "n3"}, "amnesia3");
  for (const char* node : {"n1", "n2", "n3"}) fault(h, fmt::format("crash {}", node));
  acquires(h.at(100).calls("A", 1'000), "A", "A1:1", 100);
  for (int i = 1; i <= 3; ++i) {
    strikes(h, i, 2'000);
    h.at_node(Kind::node_crashed, fmt::format("n{}", i));
    h.key(Kind::key_dropped, fmt::format("n{}", i), "", "A1:1",
          static_cast<std::int64_t>(history::DropCause::restart));
  }
  h.at(3'000);
  for (const char* node : {"n1", "n2", "n3"}) h.at_node(Kind::node_started, node, 0, 2);
  acquires(h.at(3'100).calls("B", 1'000), "B", "B1:1", 3'100);
  const std::string causes = text_of(explained(std::move(h.ends(6'000))).causes);
  EXPECT_NE(causes.find("n1, n2 and n3 died (F1, F2 and F3)\n"), std::string::npos) << causes;
}

// As by PXAT: the server's clock is right, and the key's end was wrong when it was set.
TEST(Chain, BlamesTheOwnersClockForAnEndThatTheOwnerHadSaid) {
  HistoryBuilder h = story({"n1"}, "pxat");
  fault(h, "step the clock of A back by 8 s");
  h.at(0).at_node(Kind::node_started, "n1", 0, 1);
  strikes(h, 1, 0);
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
  for (const Cause& cause : why.causes) chain += cause.text + "\n";
  EXPECT_NE(chain.find("before its TTL of 10 s was over: A had said when, by its own clock\n"),
            std::string::npos)
      << chain;
}

// The watchdog goes on while its worker hangs, until the lock has been held for too long.
TEST(Chain, AHungWorkerIsNotWhyItsKeyExpired) {
  constexpr std::int64_t kWorkerAlone = 1;
  constexpr std::int64_t kMaxHold = 3;
  for (const bool given_up : {true, false}) {
    HistoryBuilder h = story({"n1"}, "hung");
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
        std::string("A's key expired on n1 when its TTL of 10 s was over; ") +
            (given_up ? "max_hold had ended its renewals" : "no later renewal had reached it"));
  }
}

// By an acquire's own TTL, which is not the lock's. A stop that was over explains nothing where
// nobody would have renewed anyway.
TEST(Chain, AStopIsToldWhereItLastedUntilTheKeyExpired) {
  for (const bool goes_on : {true, false}) {
    HistoryBuilder h = story({"n1"}, "own-ttl");
    h.at(1'000).calls("A", 1'000);
    h.history.events.back().b = 5'000 * kMs;
    h.sends("A", "A1").at(1'001).sets("A", "A1", 5'000).returns("A");
    h.at(2'000).does(Kind::process_paused, "A");
    if (goes_on) h.at(3'000).does(Kind::process_resumed, "A");
    h.at(6'002).key(Kind::key_expired, "n1", "", "A1");
    acquires(h.calls("B"), "B", "B1", 6'100);
    const Explanation why = explained(std::move(h.ends(20'000)));
    const std::string causes = text_of(why.causes);
    EXPECT_NE(causes.find(std::string("A's key expired on n1 when its TTL of 5 s was over; ") +
                          "no watchdog renewed it" + (goes_on ? "\n" : ", and A was stopped\n")),
              std::string::npos)
        << causes;
  }
}

// GET and DEL, one after the other: the delay is why the DEL met the key of another.
TEST(Chain, ADelayIsWhyAReleaseDeletedAnothersKey) {
  HistoryBuilder h = story({"n1"}, "late-del");
  h.actor("C");
  h.lock().belief = history::Belief::until_release;
  fault(h, "delay what goes from A to n1 by 8 s for 1 s when it passes before_release");
  acquires(h.at(100).calls("A"), "A", "a1", 100);
  h.at(5'000).releases("A");
  strikes(h, 1, 5'000);
  h.link(Kind::node_impaired, "A", "n1", 1);
  h.history.events.back().a = 1;
  h.at(10'100).key(Kind::key_expired, "n1", "", "a1");
  acquires(h.at(10'200).calls("B"), "B", "b1", 10'200);
  h.at(13'000).key(Kind::key_deleted, "n1", "A", "b1");
  acquires(h.at(13'100).calls("C"), "C", "c1", 13'100);
  const Explanation why = explained(std::move(h.ends(15'000)));
  const std::string causes = text_of(why.causes);
  EXPECT_NE(causes.find("A began to release jobs/42\nwhat goes between A and n1 comes late (F1: "),
            std::string::npos)
      << causes;
  EXPECT_EQ(why.left_out, "");
}

}  // namespace
}  // namespace holdfast::report
