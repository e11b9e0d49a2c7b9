// Tests that lock metrics give an early warning in a scenario whose work outgrows the lease.
#include <gtest/gtest.h>

#include <algorithm>
#include <variant>

#include "reports/metrics_timeline.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast {
namespace {

using report::MetricsBucket;

// The recommended alert rules, applied to one time slice.
bool long_hold(const MetricsBucket& slice) { return slice.longest_hold > 800; }
bool many_fail(const MetricsBucket& slice) {
  return slice.acquired + slice.failed >= 3 && slice.failed_percent() > 50;
}

TEST(WarningSigns, AlertsFireWellBeforeViolation) {
  auto parsed =
      model::parse_file(HOLDFAST_SOURCE_DIR "/scenarios/catalogue/renewal/work-grows.json", {});
  ASSERT_TRUE(std::holds_alternative<model::Scenario>(parsed));
  simulated::SimRun run(std::get<model::Scenario>(parsed));
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    const check::CheckResult check_result = run.run(seed);
    const check::Status& status = check_result[check::Check::mutual_exclusion];
    ASSERT_EQ(status.state, check::State::violated) << seed;
    const history::Nanos violated = status.findings.front().overlap.begin;
    const auto slices = report::metrics_timeline(report::Record(run.history()));

    // Returns true if the alert fires at least one lease duration (10 s) before the violation.
    const auto seen_in_time = [&](bool (*sign)(const MetricsBucket&)) {
      return std::any_of(slices.begin(), slices.end(), [&](const MetricsBucket& slice) {
        return sign(slice) && slice.end + 10'000'000'000 <= violated;
      });
    };
    EXPECT_TRUE(seen_in_time(long_hold)) << seed;
    EXPECT_TRUE(seen_in_time(many_fail)) << seed;
    // Neither alert may fire while the work is still short.
    for (const MetricsBucket& slice : slices) {
      if (slice.end > 10'000'000'000) break;
      EXPECT_FALSE(long_hold(slice)) << seed << " at " << slice.begin;
      EXPECT_FALSE(many_fail(slice)) << seed << " at " << slice.begin;
    }
  }
}

}  // namespace
}  // namespace holdfast
