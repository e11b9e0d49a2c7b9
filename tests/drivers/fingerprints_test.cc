// Checks that a run with real libraries depends only on its seed, although driver processes are
// reused. HOLDFAST_DRIVER_SEEDS sets the number of seeds for each driver.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/plan/random_faults.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::external {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> simulated_drivers() {
  std::vector<std::string> names = {HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/node-redis.cjs"};
  for (const char* folder : {"node", "python", "php", "go", "java", "cpp"}) {
    for (const auto& entry : fs::directory_iterator(drivers_folder() / folder / "drivers")) {
      const std::string stem = entry.path().stem();
      // These servers are not simulated. Old versions of a library add nothing here.
      if (stem == "etcd" || stem == "curator" || stem.starts_with("pg-")) continue;
      if (stem.find('.') != std::string::npos) continue;
      if (entry.is_regular_file()) names.push_back(entry.path().stem().string());
    }
  }
  std::ranges::sort(names);
  return names;
}

// Returns each combination of servers and watchdog that the driver supports.
std::vector<plan::Subject> supported_subjects(const std::string& name) {
  const auto topologies = nlohmann::json::parse(R"([
      { "n1": {} },
      { "n1": {}, "n2": {}, "n3": {} },
      { "n1": { "sentinels": 3, "down_after": "1s" }, "n1r": { "replica_of": "n1" } } ])");
  std::vector<plan::Subject> subjects;
  for (const auto& servers : topologies) {
    for (const bool watchdog : {false, true}) {
      const nlohmann::json file = {
          {"servers", servers},
          {"lock", {{"driver", name}, {"ttl", "2s"}, {"watchdog", watchdog}}}};
      try {
        auto subject = std::get<plan::Subject>(plan::parse_subject(file.dump(), "test.json"));
        check_drivers(subject.scenario);
        external::check_drivers(subject.scenario);
        subjects.push_back(std::move(subject));
      } catch (const Failure& failure) {
        if (failure.exit_code != Failure::kRejected) throw;
      }
    }
  }
  return subjects;
}

class DriverFingerprints : public testing::TestWithParam<std::string> {
 protected:
  // Runs the seeds from `first` up to `end` forwards and backwards, each with its own random
  // faults. Only the first order may use the step cache.
  void compare_orders(const plan::Subject& subject, std::uint64_t first, std::uint64_t end) {
    std::vector<std::uint64_t> forwards;
    for (std::uint64_t seed = first; seed < end; ++seed)
      forwards.push_back(fingerprint(subject, seed, /*uses_cache=*/true));
    for (std::uint64_t seed = end; seed-- > first;) {
      EXPECT_EQ(fingerprint(subject, seed, /*uses_cache=*/false), forwards[seed - first])
          << "seed " << seed << " of "
          << subject.file_text(plan::trial_text(trial(subject, seed))).plain;
    }
  }

  std::uint64_t runs_with_grant_and_fault_ = 0;

 private:
  static model::Scenario trial(const plan::Subject& subject, std::uint64_t seed) {
    return subject.scenario_of(random_trial(subject, {}, seed, 0)).value();
  }

  std::uint64_t fingerprint(const plan::Subject& subject, std::uint64_t seed, bool uses_cache) {
    const model::Scenario model = trial(subject, seed);
    simulated::SimRun run(model);
    if (!uses_cache) run.bypass_step_cache();
    run.run(seed);
    const auto has = [&](history::Kind kind) {
      return std::ranges::count(run.history().events, kind, &history::Event::kind) > 0;
    };
    if (has(history::Kind::release_called) && has(history::Kind::fault_fired))
      ++runs_with_grant_and_fault_;
    return run.history().fingerprint;
  }
};

TEST_P(DriverFingerprints, DoNotDependOnEarlierRuns) {
  model::allow_exec();
  const char* const setting = std::getenv("HOLDFAST_DRIVER_SEEDS");
  // A Java run costs ten times as much. Six seeds still cover each topology.
  const bool is_java = fs::exists(drivers_folder() / "java/drivers" / (GetParam() + ".java"));
  const std::uint64_t usual_seeds = is_java ? 6 : 30;
  const std::uint64_t seeds = setting != nullptr ? std::stoull(setting) : usual_seeds;
  const auto subjects = supported_subjects(GetParam());
  for (std::size_t i = 0; i < subjects.size(); ++i) {
    compare_orders(subjects[i], 1 + seeds * i / subjects.size(),
                   1 + seeds * (i + 1) / subjects.size());
  }
  EXPECT_GE(runs_with_grant_and_fault_, seeds) << "most runs did not exercise the library";
}

std::string driver_test_name(const testing::TestParamInfo<std::string>& test) {
  std::string name = fs::path(test.param).stem().string();
  std::ranges::replace(name, '-', '_');
  return name;
}

INSTANTIATE_TEST_SUITE_P(All, DriverFingerprints, testing::ValuesIn(simulated_drivers()),
                         driver_test_name);

}  // namespace
}  // namespace holdfast::external
