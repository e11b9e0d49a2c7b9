// Tests that the planned and the random trials are valid, and survive being saved.
#include "scenarios/src/plan/plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <set>

#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/scenarios/plan/example_subjects.h"

namespace holdfast::plan {
namespace {

using namespace example_subjects;

std::uint64_t fingerprint_of(const Scenario& scenario) {
  simulated::SimRun run(scenario);
  run.run(kTrialSeed);
  return run.history().fingerprint;
}

// Describes the fields of the faults, including those that the parser derives.
std::vector<std::string> fault_summaries(const Scenario& scenario) {
  std::vector<std::string> all;
  for (const model::FaultSpec& fault : scenario.faults) {
    all.push_back(fault.describe() + (fault.is_recorded ? " in a trace, " : ", ") +
                  std::to_string(fault.duration.value_or(Duration()).count()));
  }
  return all;
}

// Writes the scenario's clients and faults and parses them again. With `simulate`, also expects
// the same run.
void expect_round_trip(const Scenario& scenario, bool simulate) {
  const std::string text = trial_text(scenario);
  SCOPED_TRACE(scenario.name + ": " + text);
  const auto parsed = model::parse_workload(scenario, text);
  const auto* again = std::get_if<Scenario>(&parsed);
  ASSERT_NE(again, nullptr) << std::get<1>(parsed).front().text();

  EXPECT_EQ(trial_text(*again), text);
  EXPECT_EQ(client_names(*again), client_names(scenario));
  EXPECT_EQ(fault_summaries(*again), fault_summaries(scenario));
  if (simulate) {
    EXPECT_EQ(fingerprint_of(*again), fingerprint_of(scenario));
  }
}

TEST(TrialText, RestoresTheClientsAndFaultsOfTheCatalogue) {
  const auto files = model::catalogue_files(kScenarios + "catalogue");
  ASSERT_FALSE(files.empty());
  for (const std::string& file : files) {
    const auto scenario = std::get<Scenario>(model::parse_file(file));
    expect_round_trip(scenario, scenario.sim && !uses_drivers(scenario));
  }
}

TEST(TrialText, KeepsEveryOption) {
  const Json written = Json::parse(R"({
    "clients": {
      "A": { "abort_on_loss": true, "clock": { "offset": "-1s", "rate_ppm": 5 },
             "steps": [ { "acquire": "k", "wait": "1s", "ttl": "1.5s", "on_failure": "skip" },
                        { "read": "data" }, { "write": "data", "add": -1, "if_above": 0 },
                        { "write": "data", "value": 7 }, { "check_held": "k" } ] },
      "B": { "lock": { "driver": "redis-py", "options": { "a": null }, "watchdog": true },
             "steps": [] },
      "w": { "count": 3, "distinct_keys": 2, "steps": [ { "repeat": "forever", "steps": [
               { "acquire_all": ["y", "x"], "on_failure": "stop" },
               { "work": { "exponential": "1s" } }, { "release_all": ["x", "y"] } ] } ] } },
    "faults": [
      { "crash": "each w", "restart_after": { "uniform": ["1s", "2s"] },
        "at": "0s", "every": "9s" },
      { "delay": ["each w", "n1"], "by": "1s", "for": "1s", "at": "1s", "every": "9s" },
      { "clock": "n1", "slew": "-7ns", "rate_ppm": 999999, "at": "1s" },
      { "promote": "n1r", "old_master_returns_after": "1s", "at": "2s" },
      { "restart": "n1", "persistence": "none", "at": "1s", "probability": 0.25, "within": "1s" } ],
    "until": "60s" })");
  const auto scenario = example("replica").parse(written.dump());
  if (!scenario) FAIL() << "the trial is invalid";
  EXPECT_EQ(Json::parse(trial_text(*scenario)), written);
}

// The search does not parse its trials, but a finding must be a valid file with the same run.
TEST(Swarm, GeneratesOnlyTrialsThatTheParserAccepts) {
  for (const std::string& file : model::json_files(kScenarios + "examples/locks")) {
    const Subject subject = example(model::stem(file));
    for (std::uint64_t i = 0; i < 100; ++i) {
      const auto scenario = subject.scenario_of(random_trial(subject, {}, 1, i));
      if (!scenario) FAIL() << file << ": trial " << i << " is invalid";
      expect_round_trip(*scenario, i < 3);
    }
  }
}

// A pair of faults can end both callers while they acquire, so that no lock could give a grant.
bool ends_every_caller(const Scenario& scenario) {
  return std::ranges::all_of(scenario.clients, [&](const model::ClientSpec& client) {
    return std::ranges::any_of(scenario.faults, [&](const model::FaultSpec& fault) {
      return fault.is<model::Crash, model::Cancel>() && fault.target == client.name;
    });
  });
}

TEST(PlannedTrials, AreValidFilesInWhichAClientGetsTheLock) {
  for (const std::string& file : model::json_files(kScenarios + "examples/locks")) {
    const Subject subject = example(model::stem(file));
    const std::vector<PlannedTrial> trials = plan_trials(subject, {});
    EXPECT_GT(trials.size(), 25U);
    for (const PlannedTrial& one : trials) {
      const auto scenario = subject.scenario_of(one.completed().trial);
      if (!scenario) FAIL() << file;
      expect_round_trip(*scenario, /*simulate=*/false);

      // The trials of a site differ only in their fault, and simulating all takes a minute.
      if (!one.site.empty() && (&one - trials.data()) % 13 != 0) continue;
      if (ends_every_caller(*scenario)) continue;
      simulated::SimRun run(*scenario);
      EXPECT_GT(run.run(kTrialSeed).grants, 0U) << trial_text(*scenario);
    }
  }
}

// Builds the trials of a lock on one server, including those for its error paths.
void expect_valid_plan(const Json& lock) {
  SCOPED_TRACE(lock.dump());
  const Subject subject = example("single", {{"/lock", lock.dump()}});
  const std::vector<PlannedTrial> plan = plan_trials(subject, {});
  EXPECT_GT(plan.size(), 25U);
  for (const PlannedTrial& one : plan) {
    std::vector<Trial> trials = one.error_path ? one.error_path() : std::vector<Trial>();
    trials.push_back(one.trial);
    for (const Trial& trial : trials) {
      const auto scenario = subject.scenario_of(trial);
      if (!scenario) FAIL() << one.fault;
      const std::vector<std::string> names = client_names(*scenario);
      ASSERT_EQ(std::set(names.begin(), names.end()).size(), names.size()) << one.fault;
      if (one.site.empty()) expect_round_trip(*scenario, /*simulate=*/false);
    }
  }
}

// Varies the TTL from 30 ms to a day, and the retry delay from a small part of it to a multiple.
void expect_valid_plans(Json lock) {
  for (const int ttl : {30, 30'000, 86'400'000}) {
    for (const int retry : {ttl / 10, ttl / 3, 2 * ttl}) {
      lock["ttl"] = std::to_string(ttl) + "ms";
      lock["retry"] = std::to_string(retry) + "ms";
      expect_valid_plan(lock);
    }
  }
}

Json plain_lock(const Json& options) {
  model::allow_exec();
  setenv("HOLDFAST_PYTHON", "/usr/bin/python3", 1);  // NOLINT(concurrency-mt-unsafe): one thread
  return {{"driver", HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/plain_lock.py"},
          {"options", options}};
}

TEST(PlanGrid, ExtremeTimingsGiveValidTrials) {
  expect_valid_plan({{"reentrant", true}, {"ttl", "30ms"}, {"retry", "60ms"}});
  expect_valid_plan({{"protocol", "semaphore"}, {"permits", 3}, {"ttl", "24h"}, {"retry", "2h"}});
}

TEST(PlanGrid, EveryProtocolAndTimingGivesValidTrials) {
  for (const char* lock :
       {R"({ "reentrant": true })", R"({ "protocol": "get-then-del" })",
        R"({ "protocol": "read-write" })", R"({ "protocol": "semaphore", "permits": 3 })"}) {
    expect_valid_plans(Json::parse(lock));
  }
}

TEST(PlanGrid, EveryDeclarationAndTimingGivesValidTrials) {
  for (const char* options :
       {"{}", R"({ "wait": "once", "extend": true })",
        R"({ "wait": "limited", "read_mode": true })", R"({ "wait": "unlimited" })"}) {
    expect_valid_plans(plain_lock(Json::parse(options)));
  }
}

TEST(PlanGrid, SlowPollerWithAnErrorPathGivesValidTrials) {
  Json lock = plain_lock(Json::object());
  lock.update({{"ttl", "30s"}, {"retry", "10s"}});
  expect_valid_plan(lock);
}

TEST(PlanGrid, SingleAttemptsDoNotMultiplyWithTheTtl) {
  const auto commands = [](const char* ttl) {
    Json lock = plain_lock({{"wait", "once"}});
    lock["ttl"] = ttl;
    const Subject subject = example("single", {{"/lock", lock.dump()}});
    const Scenario crowd =
        subject.scenario_of(plan_trials(subject, {}).front().trial).value_or(Scenario());
    simulated::SimRun run(crowd);
    run.run(kTrialSeed);
    return run.client_commands();
  };
  EXPECT_LT(commands("1h"), 2 * commands("5s"));
}

TEST(Swarm, GivesAllMembersOfAGroupTheSameTiming) {
  const Subject subject = example("single", {{"/clients", R"({ "w": { "count": 3, "steps": [
      { "acquire": "job", "wait": "9s" }, { "work": "1s" }, { "release": "job" } ] } })"}});
  for (std::uint64_t i = 0; i < 10; ++i) {
    const auto scenario = subject.scenario_of(random_trial(subject, {}, 1, i));
    if (!scenario) FAIL() << "trial " << i << " is invalid";
    expect_round_trip(*scenario, true);
  }
}

TEST(Swarm, RejectsTrialsThatNoFileCanHold) {
  const Subject subject = example("single");
  const Workload workload = plan_trials(subject, {}).front().trial.workload;
  const model::FaultSpec crash{
      .effect = model::Crash{.restart_after = Ms(1)}, .target = "A", .when = {.at = Ms(1)}};
  Trial trial{workload, std::vector(model::kMaxClientRestarts, crash)};
  EXPECT_TRUE(subject.scenario_of(trial));
  trial.faults.push_back(crash);
  EXPECT_FALSE(subject.scenario_of(trial));

  Trial too_long{workload};
  too_long.workload.clients[1].steps[0].duration = model::kMaxDuration + Ms(1);
  EXPECT_FALSE(subject.scenario_of(too_long));

  // The server is renamed, so the client B does not collide with it.
  EXPECT_TRUE(
      example("single", {{"/servers/B", R"({ "replica_of": "n1" })"}}).scenario_of({workload}));
}

TEST(Swarm, ObeysTheFaultFilter) {
  const Subject subject = example("sentinel");
  std::set<std::size_t> counts;
  for (std::uint64_t i = 0; i < 100; ++i) {
    const Trial trial = random_trial(subject, {{"pause", "crash"}, 2}, 1, i);
    counts.insert(trial.faults.size());
    for (const model::FaultSpec& fault : trial.faults) {
      EXPECT_TRUE((fault.is<model::Pause, model::Crash>())) << fault.describe();
    }
  }
  EXPECT_EQ(counts, (std::set<std::size_t>{0, 1, 2}));
}

}  // namespace
}  // namespace holdfast::plan
