// Tests the workload checks: lost-update, oversold, sum and runs-once.
#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr std::uint8_t kWrite = 3;

HistoryBuilder declared(history::DataChecks workload) {
  HistoryBuilder h;
  workload.resource = h.resource("stock");
  h.setup().workloads.push_back(workload);
  return h;
}

void holds(HistoryBuilder& h, const std::string& client, std::int64_t ms) {
  h.at(ms).acquires(client, client + std::to_string(ms), 1'000);
}
void leaves(HistoryBuilder& h, const std::string& client, std::int64_t ms) {
  h.at(ms).does(Kind::section_left, client).does(Kind::release_called, client);
}

TEST(Workload, NotCheckedUnlessDeclared) {
  HistoryBuilder h;
  holds(h, "A", 0);
  h.at(1).reads("A").writes("A").ends(100);
  for (const auto check : {Check::lost_update, Check::oversold, Check::sum, Check::runs_once}) {
    EXPECT_EQ(state(h.check(), check), "not checked: not declared");
  }
}

TEST(LostUpdate, DetectsWriteBasedOnOutdatedRead) {
  HistoryBuilder h = declared({.checks = {"lost-update"}});
  holds(h, "A", 0);
  h.at(1).reads("A");
  holds(h, "B", 1'100);
  h.at(1'101).reads("B").at(1'102).writes("B");
  h.at(1'200).writes("A").ends(1'500);
  const CheckResult check_result = h.check();
  ASSERT_EQ(state(check_result, Check::lost_update), "violated");
  const auto& finding = check_result[Check::lost_update].findings.at(0);
  EXPECT_EQ(h.history.actors[finding.first_actor], "A");
  EXPECT_EQ(h.history.actors[finding.second_actor], "B");
  EXPECT_EQ(finding.overlap.begin, 1'200 * kMs);
}

TEST(LostUpdate, AllowsRefusedWritesAndFreshReads) {
  for (const bool refused : {true, false}) {
    HistoryBuilder h = declared({.checks = {"lost-update"}});
    holds(h, "A", 0);
    h.at(1).reads("A");
    holds(h, "B", 1'100);
    h.at(1'101).reads("B").at(1'102).writes("B");
    if (!refused) h.at(1'150).reads("A");
    h.at(1'200).writes("A", !refused).ends(1'500);
    EXPECT_EQ(state(h.check(), Check::lost_update), "held");
  }
}

TEST(LostUpdate, ChecksCounterWithoutExecutionOrder) {
  using enum history::AccessOutcome;
  struct Update {
    std::string client;
    std::int64_t from, to;
    history::AccessOutcome outcome = accepted;
  };
  const auto result_of = [](const std::vector<Update>& updates) {
    HistoryBuilder h = declared({.checks = {"lost-update"}});
    h.setup().evidence.resource = false;
    for (const auto& [client, from, to, outcome] : updates) {
      h.does(Kind::read_sent, client).does(Kind::access_returned, client, 1, from);
      h.does(Kind::write_sent, client, to);
      h.does(Kind::access_returned, client, static_cast<std::int64_t>(outcome));
    }
    for (history::Event& event : h.history.events) event.resource = h.resource("stock");
    h.ends(100);
    return h.check()[Check::lost_update].state;
  };
  EXPECT_EQ(result_of({{"A", 0, 1}, {"B", 0, 5}}), check::State::violated);
  EXPECT_EQ(result_of({{"A", 0, 1}, {"A", 0, 1}}), check::State::violated);
  EXPECT_EQ(result_of({{"B", 1, 2}, {"A", 0, 1}}), check::State::held);
  EXPECT_EQ(result_of({{"A", 0, 1}, {"B", 0, 1, refused}}), check::State::held);
  EXPECT_EQ(result_of({{"A", 0, 1, unknown}, {"B", 0, 1}}), check::State::held);
  EXPECT_EQ(result_of({{"A", 0, 1}, {"B", 1, 0}, {"A", 0, 1}}), check::State::not_checked);
}

TEST(LostUpdate, AllowsConsecutiveWritesByOneClient) {
  HistoryBuilder h = declared({.checks = {"lost-update"}});
  holds(h, "A", 0);
  h.at(1).reads("A").at(2).writes("A").at(3).writes("A").ends(100);
  EXPECT_EQ(state(h.check(), Check::lost_update), "held");
}

// A reads before acquiring or under an earlier grant. A read before a crash does not count.
TEST(LostUpdate, CountsReadsOutsideCriticalSection) {
  for (const std::string when : {"before", "earlier", "before a crash"}) {
    HistoryBuilder h = declared({.checks = {"lost-update"}});
    if (when != "before") holds(h, "A", 0);
    h.at(1).reads("A");
    if (when == "before a crash") h.at(2).does(Kind::process_crashed, "A");
    if (when == "earlier") leaves(h, "A", 2);
    holds(h, "B", 1'100);
    h.at(1'101).reads("B").at(1'102).writes("B");
    leaves(h, "B", 1'103);
    holds(h, "A", 1'200);
    h.at(1'201).writes("A").ends(1'500);
    EXPECT_EQ(state(h.check(), Check::lost_update), when == "before a crash" ? "held" : "violated")
        << when;
  }
}

TEST(LostUpdate, NotCheckedForBlindWrites) {
  HistoryBuilder h = declared({.checks = {"lost-update"}});
  holds(h, "A", 0);
  h.at(1).writes("A").ends(100);
  EXPECT_EQ(state(h.check(), Check::lost_update),
            "not checked: nothing was written after it had been read");
}

TEST(Oversold, DetectsMoreWritesThanItems) {
  for (const int sold : {2, 3}) {
    HistoryBuilder h = declared({.start = 2, .checks = {"oversold"}});
    for (int i = 0; i < sold; ++i) {
      const std::string client = i % 2 == 0 ? "A" : "B";
      holds(h, client, 100 * i);
      h.at(100 * i + 1).writes(client);
      leaves(h, client, 100 * i + 2);
    }
    h.ends(1'000);
    EXPECT_EQ(state(h.check(), Check::oversold), sold > 2 ? "violated" : "held");
  }
}

TEST(RunsOnce, DetectsSecondRunByAnyClient) {
  for (const std::string second : {"", "refused", "again", "A", "B"}) {
    HistoryBuilder h = declared({.checks = {"runs-once"}});
    holds(h, "A", 0);
    h.at(1).writes("A");
    if (second == "again") h.writes("A");  // within the same grant
    leaves(h, "A", 2);
    if (!second.empty() && second != "again") {
      const std::string client = second == "refused" ? "B" : second;
      holds(h, client, 100);
      h.at(101).writes(client, second != "refused");
    }
    h.ends(1'000);
    const bool twice = !second.empty() && second != "refused";
    EXPECT_EQ(state(h.check(), Check::runs_once), twice ? "violated" : "held") << second;
  }
}

// Two accounts start at 100. A withdraws 30 from one and deposits `put` in the other.
HistoryBuilder transfer(std::int64_t put, bool done) {
  HistoryBuilder h = declared({.start = 100, .checks = {"sum"}});
  h.setup().workloads.push_back({.resource = h.resource("other"), .start = 100, .checks = {"sum"}});
  holds(h, "A", 0);
  h.at(1).accesses("A", "stock", kWrite, 70);
  if (put != 0) h.at(2).accesses("A", "other", kWrite, 100 + put);
  if (done) h.at(3).does(Kind::client_done, "A");
  h.ends(100);
  return h;
}

TEST(Sum, DetectsChangedTotal) {
  EXPECT_EQ(state(transfer(30, true).check(), Check::sum), "held");
  EXPECT_EQ(state(transfer(29, true).check(), Check::sum), "violated");
  EXPECT_EQ(state(transfer(0, true).check(), Check::sum), "violated");
  EXPECT_EQ(state(transfer(0, false).check(), Check::sum),
            "not checked: a client was still running at the end");
}

}  // namespace
}  // namespace holdfast::check
