// Tests that each catalogue scenario meets its expectations in simulation and that its negative
// controls fail.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <string>
#include <vector>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/replay/recorded_runs.h"
#include "scenarios/src/run/expectations.h"
#include "scenarios/src/run/negative_controls.h"
#include "scenarios/src/run/scenario_runs.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast {
namespace {

using model::Scenario;

// Lists the files without reading them, because each of the hundreds of test processes calls it.
std::vector<std::string> catalogue() {
  std::vector<std::string> files;
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator(HOLDFAST_SOURCE_DIR "/scenarios/catalogue")) {
    if (entry.path().extension() == ".json") files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

Scenario parse(const std::string& file) {
  auto parsed = model::parse_file(file);
  if (auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    ADD_FAILURE() << errors->front().text();
    return {};
  }
  return std::move(std::get<Scenario>(parsed));
}

std::string summary(const report::ScenarioResult& result) {
  std::string text = result.verdict_text + "; " + result.not_met_reason;
  if (!result.vacuous_reason.empty()) text += "; vacuous: " + result.vacuous_reason;
  return text;
}

class Catalogue : public testing::TestWithParam<std::string> {};

TEST_P(Catalogue, MeetsItsExpectationsInTheSimulatedWorld) {
  Scenario scenario = parse(GetParam());
  // A phrase also allows the steps that lead to its harm. The catalogue must name each of them.
  scenario.outcome_text.clear();
  if (!scenario.sim) return;
  const auto tally = run::tally_seeds(scenario, {1, 50});
  const auto result = run::conclude(scenario, history::World::sim, 1, tally);
  EXPECT_TRUE(result.met) << summary(result);
}

TEST_P(Catalogue, NegativeControlsFail) {
  Scenario scenario = parse(GetParam());
  scenario.seeds = 50;
  EXPECT_EQ(run::uncaught_control(scenario), "");
}

TEST_P(Catalogue, IsAPureFunctionOfScenarioAndSeed) {
  const Scenario scenario = parse(GetParam());
  if (!scenario.sim) return;
  simulated::SimRun fresh(scenario);
  simulated::SimRun used(scenario);
  used.run(1);
  used.run(2);
  for (const std::uint64_t seed : {3U, 4U}) {
    fresh.run(seed);
    used.run(seed);
    EXPECT_EQ(fresh.history().fingerprint, used.history().fingerprint) << "seed " << seed;
    EXPECT_EQ(fresh.history().events, used.history().events) << "seed " << seed;
  }
  const std::uint64_t third = fresh.history().fingerprint;
  fresh.run(5);
  EXPECT_NE(fresh.history().fingerprint, third) << "different seeds gave the same run";
}

INSTANTIATE_TEST_SUITE_P(All, Catalogue, testing::ValuesIn(catalogue()), [](const auto& file) {
  std::string name = std::filesystem::path(file.param).stem().string();
  std::replace_if(
      name.begin(), name.end(), [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
  return name;
});

}  // namespace
}  // namespace holdfast
