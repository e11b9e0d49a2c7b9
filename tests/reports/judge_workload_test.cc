// What a workload declares of its guarded resources: lost-update, oversold, sum, runs-once.
#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr std::uint8_t kWrite = 3;

HistoryBuilder declared(history::Workload workload) {
  HistoryBuilder h;
  workload.resource = h.resource("stock");
  h.setup().workloads.push_back(workload);
  return h;
}

void holds(HistoryBuilder& h, const std::string& who, std::int64_t ms) {
  h.at(ms).acquires(who, who + std::to_string(ms), 1'000);
}
void leaves(HistoryBuilder& h, const std::string& who, std::int64_t ms) {
  h.at(ms).does(Kind::section_left, who).does(Kind::release_called, who);
}

TEST(Workload, WhatNobodyDeclaresIsNotJudged) {
  HistoryBuilder h;
  holds(h, "A", 0);
  h.at(1).reads("A").writes("A").ends(100);
  for (const auto invariant :
       {Invariant::lost_update, Invariant::oversold, Invariant::sum, Invariant::runs_once}) {
    EXPECT_EQ(state(h.judged(), invariant), "not judged: not declared");
  }
}

TEST(LostUpdate, AWriteOverWhatHasChangedSinceItWasReadViolatesIt) {
  HistoryBuilder h = declared({.lost_update = true});
  holds(h, "A", 0);
  h.at(1).reads("A");
  holds(h, "B", 1'100);
  h.at(1'101).reads("B").at(1'102).writes("B");
  h.at(1'200).writes("A").ends(1'500);
  const Judgement judgement = h.judged();
  ASSERT_EQ(state(judgement, Invariant::lost_update), "violated");
  const auto& witness = judgement[Invariant::lost_update].witnesses.at(0);
  EXPECT_EQ(h.history.actors[witness.first_actor], "A");
  EXPECT_EQ(h.history.actors[witness.second_actor], "B");
  EXPECT_EQ(witness.overlap.begin, 1'200 * kMs);
}

TEST(LostUpdate, RefusedWritesAndFreshReadsKeepIt) {
  for (const bool refused : {true, false}) {
    HistoryBuilder h = declared({.lost_update = true});
    holds(h, "A", 0);
    h.at(1).reads("A");
    holds(h, "B", 1'100);
    h.at(1'101).reads("B").at(1'102).writes("B");
    if (!refused) h.at(1'150).reads("A");
    h.at(1'200).writes("A", !refused).ends(1'500);
    EXPECT_EQ(state(h.judged(), Invariant::lost_update), "held");
  }
}

TEST(LostUpdate, ItsOwnWritesBetweenAreSeen) {
  HistoryBuilder h = declared({.lost_update = true});
  holds(h, "A", 0);
  h.at(1).reads("A").at(2).writes("A").at(3).writes("A").ends(100);
  EXPECT_EQ(state(h.judged(), Invariant::lost_update), "held");
}

// A reads before it has the lock, or in an earlier hold; or it dies and has read nothing.
TEST(LostUpdate, WhatWasReadOutsideOfTheLockIsOutOfDateToo) {
  for (const std::string when : {"before", "earlier", "in a former life"}) {
    HistoryBuilder h = declared({.lost_update = true});
    if (when != "before") holds(h, "A", 0);
    h.at(1).reads("A");
    if (when == "in a former life") h.at(2).does(Kind::process_crashed, "A");
    if (when == "earlier") leaves(h, "A", 2);
    holds(h, "B", 1'100);
    h.at(1'101).reads("B").at(1'102).writes("B");
    leaves(h, "B", 1'103);
    holds(h, "A", 1'200);
    h.at(1'201).writes("A").ends(1'500);
    EXPECT_EQ(state(h.judged(), Invariant::lost_update),
              when == "in a former life" ? "held" : "violated")
        << when;
  }
}

TEST(LostUpdate, BlindWritesProveNothing) {
  HistoryBuilder h = declared({.lost_update = true});
  holds(h, "A", 0);
  h.at(1).writes("A").ends(100);
  EXPECT_EQ(state(h.judged(), Invariant::lost_update),
            "not judged: nothing was written after it had been read");
}

TEST(Oversold, OneMoreAcceptedWriteThanItemsViolatesIt) {
  for (const int sold : {2, 3}) {
    HistoryBuilder h = declared({.start = 2, .oversold = true});
    for (int i = 0; i < sold; ++i) {
      const std::string who = i % 2 == 0 ? "A" : "B";
      holds(h, who, 100 * i);
      h.at(100 * i + 1).writes(who);
      leaves(h, who, 100 * i + 2);
    }
    h.ends(1'000);
    EXPECT_EQ(state(h.judged(), Invariant::oversold), sold > 2 ? "violated" : "held");
  }
}

TEST(RunsOnce, ASecondAcceptedRunViolatesItWhoeverMakesIt) {
  for (const std::string second : {"", "refused", "again", "A", "B"}) {
    HistoryBuilder h = declared({.runs_once = true});
    holds(h, "A", 0);
    h.at(1).writes("A");
    if (second == "again") h.writes("A");  // within the same grant
    leaves(h, "A", 2);
    if (!second.empty() && second != "again") {
      const std::string who = second == "refused" ? "B" : second;
      holds(h, who, 100);
      h.at(101).writes(who, second != "refused");
    }
    h.ends(1'000);
    const bool twice = !second.empty() && second != "refused";
    EXPECT_EQ(state(h.judged(), Invariant::runs_once), twice ? "violated" : "held") << second;
  }
}

// 100 in each of two accounts; A takes 30 out of one and puts `put` into the other.
HistoryBuilder transfer(std::int64_t put, bool done) {
  HistoryBuilder h = declared({.start = 100, .sum = true});
  h.setup().workloads.push_back({.resource = h.resource("other"), .start = 100, .sum = true});
  holds(h, "A", 0);
  h.at(1).accesses("A", "stock", kWrite, 70);
  if (put != 0) h.at(2).accesses("A", "other", kWrite, 100 + put);
  if (done) h.at(3).does(Kind::client_done, "A");
  h.ends(100);
  return h;
}

TEST(Sum, ValueThatIsMadeOrDestroyedViolatesIt) {
  EXPECT_EQ(state(transfer(30, true).judged(), Invariant::sum), "held");
  EXPECT_EQ(state(transfer(29, true).judged(), Invariant::sum), "violated");
  EXPECT_EQ(state(transfer(0, true).judged(), Invariant::sum), "violated");
  EXPECT_EQ(state(transfer(0, false).judged(), Invariant::sum),
            "not judged: a client was still at work at the end");
}

}  // namespace
}  // namespace holdfast::check
