// Tests when a row of the table counts as tested. cli/baseline_test.py tests the rest.
#include "scenarios/src/search/table.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

constexpr const char* kServers =
    R"("servers": { "n1": { "sentinels": 3, "down_after": "5s" }, "n2": { "replica_of": "n1" } },
       "lock": { "protocol": "set-nx-px", "ttl": "10s" })";

// Returns the state of a run that needs a failover, and cuts the master off for `outage`.
PlannedRun::State state_after_outage(const std::string& outage) {
  const std::string text = fmt::format(
      R"({{ {}, "clients": {{ "A": [ {{ "acquire": "job" }}, {{ "sleep": "60s" }} ] }},
            "faults": [ {{ "pause": "n1", "at": "1s", "for": "{}" }} ] }})",
      kServers, outage);
  const auto scenario = std::get<model::Scenario>(model::parse_text(text, "outage.json"));

  simulated::SimRun run(scenario);
  run.run(1);
  return state_after(scenario, run.history(), /*needs_failover=*/true);
}

TEST(Table, FailoverRunCountsOnlyIfAReplicaWasPromoted) {
  EXPECT_EQ(state_after_outage("30s"), PlannedRun::State::tested);
  EXPECT_EQ(state_after_outage("2s"), PlannedRun::State::no_effect);
}

TEST(Table, RowIsNotTestedIfItsFaultsHadNoEffect) {
  const auto subject =
      std::get<Subject>(parse_subject(fmt::format("{{ {} }}", kServers), "lock.json", {}));
  SearchOptions options{.has_random_runs = false};
  options.filter.kinds = {"partition", "crash"};
  SearchResult result = search(subject, options);

  const auto is_tested = [&] {
    const std::vector<TableRow> rows = make_table(subject, result, options).value_or(Table{}).rows;
    const auto row = std::ranges::find(rows, "split brain", &TableRow::name);
    EXPECT_NE(row, rows.end());
    return row != rows.end() && row->worst.has_value();
  };
  EXPECT_TRUE(is_tested());

  for (PlannedRun& run : result.planned) {
    if (run.needs_failover) run.state = PlannedRun::State::no_effect;
  }
  EXPECT_FALSE(is_tested());
}

}  // namespace
}  // namespace holdfast::search
