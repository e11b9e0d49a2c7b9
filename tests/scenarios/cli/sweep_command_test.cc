// End-to-end tests of `holdfast sweep` and --set.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

const std::string kPausedWorkers = HOLDFAST_SOURCE_DIR
    "/tests/fixtures/scenarios/regressions/workloads/recurring-short-pauses.json";

TEST(SweepCommand, ResultsAreIdenticalForAnyJobsAndShards) {
  const Sandbox sandbox;
  const auto sweep = [&](const std::string& out, const std::string& option) {
    const Outcome outcome =
        run_program(sandbox, {"sweep", kPausedWorkers, "--vary", "faults.0.for=100ms,3s", "--set",
                              "faults.0.pause=worker1", "--set", "until=9s", "--seeds", "10",
                              "--out", out, option});
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    return outcome.out;
  };
  EXPECT_TRUE(has_text(sweep("one", "--jobs=1"), "missed by 3s"));
  sweep("three", "--jobs=3");
  for (const char* shard : {"--shard=3/3", "--shard=1/3", "--shard=2/3"}) sweep("shards", shard);
  EXPECT_EQ(run_program(sandbox, {"merge", "shards", "--out", "merged"}).code, 0);
  for (const char* file : {"sweep.csv", "sweep.html"}) {
    const std::string expected = contents(sandbox.work() / "one" / file);
    EXPECT_TRUE(has_text(expected, "faults.0.for"));
    EXPECT_EQ(contents(sandbox.work() / "three" / file), expected);
    EXPECT_EQ(contents(sandbox.work() / "merged" / file), expected);
  }
}

// Returns the arguments for a scenario that is boosted at a TTL of 60 s, but not at 1 s.
std::vector<std::string> rare_sweep(const Sandbox& sandbox, std::vector<std::string> options) {
  sandbox.write("rare.json", R"({
    "holdfast": 1, "name": "rare", "description": "Workers with GC pauses", "servers": {"n1": {}},
    "lock": {"wait": "1m"}, "until": "20m",
    "clients": {"worker": {"count": 4, "steps": [{"repeat": "forever", "steps": [
      {"sleep": {"exponential": "30s"}},
      {"acquire": "job"}, {"work": "1s"}, {"release": "job"}]}]}},
    "faults": [{"pause": "each worker", "every": {"exponential": "30s"},
                "for": {"lognormal": {"median": "500ms", "p99": "8s"}}}]})");
  options.insert(options.begin(), {"sweep", "rare.json", "--vary=lock.ttl=1s,60s"});
  return options;
}

TEST(SweepCommand, RunBudgetGivesTheSameResultsForAnyJobsAndShards) {
  const Sandbox sandbox;
  const auto sweep = [&](const std::string& out, const std::string& option) {
    return run_program(
        sandbox, rare_sweep(sandbox, {"--budget=160runs", "--target=5", "--out", out, option}));
  };
  const Outcome whole = sweep("one", "--jobs=1");
  EXPECT_TRUE(has_text(whole.out, "Use a TTL of 60s.")) << whole.out;
  EXPECT_TRUE(has_text(whole.out, "met by 60s*; missed by 1s")) << whole.out;
  sweep("three", "--jobs=3");
  for (const char* shard : {"--shard=2/2", "--shard=1/2"}) sweep("shards", shard);
  EXPECT_EQ(run_program(sandbox, {"merge", "shards", "--out", "merged"}).code, 0);
  for (const char* file : {"sweep.csv", "sweep.html", "sweep-junit.xml"}) {
    const std::string expected = contents(sandbox.work() / "one" / file);
    EXPECT_TRUE(has_text(expected, "lock.ttl"));
    EXPECT_EQ(contents(sandbox.work() / "three" / file), expected);
    EXPECT_EQ(contents(sandbox.work() / "merged" / file), expected);
  }
}

TEST(SweepCommand, ExplicitTargetFailsUnlessAValueIsShownToMeetIt) {
  const Sandbox sandbox;
  const auto junit = sandbox.work() / "reports-out/sweep-junit.xml";
  EXPECT_EQ(run_program(sandbox, rare_sweep(sandbox, {"--seeds=4", "--brute-force"})).code, 0);
  EXPECT_FALSE(fs::exists(junit));

  const Outcome open =
      run_program(sandbox, rare_sweep(sandbox, {"--seeds=4", "--target=5", "--brute-force"}));
  EXPECT_EQ(open.code, 1);
  EXPECT_TRUE(has_text(open.out, "60s (needs about --seeds ")) << open.out;
  EXPECT_TRUE(has_text(open.out, "because --brute-force was given")) << open.out;
  EXPECT_TRUE(has_text(contents(junit), "<failure message=\"Target of at most 5 per day"));

  EXPECT_EQ(run_program(sandbox, rare_sweep(sandbox, {"--seeds=4", "--target=5"})).code, 0);
  EXPECT_TRUE(has_text(contents(junit), "tests=\"1\" failures=\"0\""));

  EXPECT_EQ(run_program(sandbox, rare_sweep(sandbox, {"--seeds=2"})).code, 0);
  EXPECT_FALSE(fs::exists(junit)) << "the verdict of the earlier sweep remains";
}

TEST(SweepCommand, TimeBudgetEndsASweepThatCannotSettle) {
  const Sandbox sandbox;
  const Outcome outcome = run_program(
      sandbox, rare_sweep(sandbox, {"--budget=100ms", "--target=1e-9", "--brute-force"}));
  EXPECT_EQ(outcome.code, 1) << outcome.err;
  for (const char* option : {"--seeds=2", "--shard=1/2"}) {
    EXPECT_EQ(run_program(sandbox, rare_sweep(sandbox, {"--budget=1s", option})).code, 2);
  }
}

TEST(SweepCommand, ReplayCommandKeepsTheOptionsOfTheRuns) {
  const Sandbox sandbox;
  const Outcome outcome = run_program(sandbox, {"sweep", "gc-pause", "--vary=lock.ttl=9s",
                                                "--seeds=2", "--allow-exec", "--max-events=99999"});
  EXPECT_TRUE(has_text(outcome.out, " --allow-exec --max-events 99999 --seed 1")) << outcome.out;
}

TEST(SweepCommand, BadInputGivesOneErrorBeforeAnythingRuns) {
  const Sandbox sandbox;
  sandbox.write("bad.txt", "10ms\n12\n13\n");
  const auto refused = [&](const std::string& vary, const std::string& option, const char* words) {
    const Outcome outcome = run_program(sandbox, {"sweep", kPausedWorkers, "--vary", vary, option});
    EXPECT_EQ(outcome.code, 2) << words;
    EXPECT_TRUE(has_text(outcome.err, words)) << outcome.err;
    EXPECT_EQ(std::ranges::count(outcome.err, '\n'), 1) << outcome.err;
    EXPECT_FALSE(fs::exists(sandbox.work() / "reports-out"));
  };
  refused("lock.ttl=9s..2s", "--jobs=1", "the start (9s) must be below the end (2s)");
  refused("lock.tll=2s..9s", "--jobs=1", "did you mean \"ttl\"?");
  refused("lock.ttl=2s,soon", "--jobs=1", "(with lock.ttl=soon)");
  refused("lock.ttl=2s", "--seeds=1", "--seeds 1: expected 2 to");
  refused("lock.ttl=2s", "--target=nan", "--target nan: expected");
  refused("lock.ttl=2s", "--target=0", "--target 0: expected");
  refused("lock.ttl=2s", "--target=1", "--target needs runs of at least 20 TTLs");
  refused("lock.ttl=2s", "--budget=soon", "--budget soon: expected a positive time");
  refused("lock.ttl=2s,3s", "--budget=3runs", "--budget 3runs: expected 4 to");
  refused("lock.ttl=2s", "--invariant=laek", "no such property");
  refused("lock.ttl=2s", "--set=lock.ttl=3s", "both --set and --vary");
  refused("lock.ttl=2s", "--set=seeds=5", "use --seeds");
  refused("lock.ttl=2s", R"(--set=faults.0.every={"samples":["0s"]})", "is always zero");
  refused("lock.ttl=2s", "--set=until", "expected PATH=VALUE");
  refused("lock.ttl=2s", "--set=faults.0.for.samples=" + (sandbox.work() / "bad.txt").string(),
          "bad.txt\" is outside the scenario's folder");
}

// The client processes parse the file themselves, and would not find a fourth worker in it.
TEST(SetOption, ReachesLiveClients) {
  const Sandbox sandbox;
  const Outcome outcome =
      run_program(sandbox, {"run", kPausedWorkers, "--world", "live", "--set",
                            "clients.worker.count=4", "--set", "requires.0=worker4 acquired"});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
}

// The scenario's live_scale would make this TTL too short, which must not stop a simulation.
TEST(SetOption, IsPartOfTheCommandThatReproducesAViolation) {
  const Sandbox sandbox;
  run_program(sandbox, {"run", "gc-pause", "--seeds", "1", "--set", "lock.ttl=9s"});
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/report.json"),
                       "gc-pause.json --set lock.ttl=9s --seed 1"));
}

}  // namespace
}  // namespace holdfast::test
