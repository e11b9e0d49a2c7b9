// Tests the columns of alternatives.json on hand-written histories.
#include <gtest/gtest.h>

#include <algorithm>

#include "scenarios/src/commands/compare/matrix.h"

namespace holdfast::compare {
namespace {

using history::Kind;

class Alternatives : public testing::Test {
 protected:
  Alternatives() {
    matrix_.faults =
        read_standard_faults(HOLDFAST_SOURCE_DIR "/scenarios/comparisons/alternatives.json");
    run_.setup.locks.emplace_back();
  }
  history::Event& add(history::Nanos ms, Kind kind, const char* key = "") {
    const auto resource = static_cast<history::ResourceId>(run_.resources.intern(key));
    return run_.events.emplace_back(
        history::Event{.at = ms * 1'000'000, .kind = kind, .resource = resource});
  }
  void acquire(history::Nanos ms, const char* key) {
    add(ms, Kind::acquire_returned, key).set_acquire_outcome(history::AcquireOutcome::acquired);
  }
  std::size_t column(const std::string& name) const {
    const auto found = std::ranges::find(matrix_.faults, name, &StandardFault::name);
    return static_cast<std::size_t>(found - matrix_.faults.begin());
  }
  // Evaluates the history as the run of the column `ran`, and returns the cell in `shown`.
  Cell cell(const std::string& ran, const std::string& shown, bool met = true) const {
    LockRow row{"lock", "", std::vector<Cell>(matrix_.faults.size())};
    report::ScenarioResult result;
    result.met = met;
    evaluate_alternative(matrix_, row, column(ran), result, run_);
    return row.cells.at(column(shown));
  }

  Matrix matrix_;
  history::History run_;
};

TEST_F(Alternatives, LatencyAndRateCountOnlyTheirOwnKeys) {
  add(0, Kind::acquire_called, "uncontended");
  acquire(3, "uncontended");
  for (const int ms : {100, 110, 120}) acquire(ms, "contended");
  EXPECT_EQ(cell("no-fault", "latency").figure, "3.00 ms");
  EXPECT_EQ(cell("no-fault", "rate").figure, "100/s");
  EXPECT_EQ(cell("no-fault", "rate", /*met=*/false).figure, "");
}

TEST_F(Alternatives, RecoveryComesOnlyFromTheColumnThatItNames) {
  add(10, Kind::process_crashed);
  add(20, Kind::node_crashed);
  acquire(50, "job");
  acquire(90, "probe");
  EXPECT_EQ(cell("holder-crash", "holder-recovery").figure, "40 ms");
  EXPECT_EQ(cell("failover", "server-recovery").figure, "70 ms");
  EXPECT_EQ(cell("sync-failover", "server-recovery").figure, "");
}

TEST_F(Alternatives, WaitingForAPausedHolderIsAStall) {
  acquire(10, "job");
  add(20, Kind::process_resumed);
  EXPECT_EQ(cell("untimed-pause", "untimed-pause").verdict, Verdict::ok);
  acquire(30, "job");
  EXPECT_EQ(cell("untimed-pause", "untimed-pause").verdict, Verdict::stall);
}

}  // namespace
}  // namespace holdfast::compare
