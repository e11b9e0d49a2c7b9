// Tests --shard and `holdfast merge`. tests/project/slurm runs them on a real scheduler.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <nlohmann/json.hpp>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class Shards : public testing::Test {
 protected:
  Shards() {
    sandbox_.write("mine.json", contents(HOLDFAST_SOURCE_DIR "/scenarios/protocols/bare-del.json"));
    sandbox_.write("s.json", R"({
      "holdfast": 1, "name": "s", "description": "Only some seeds fail",
      "servers": { "n1": {} }, "lock": { "protocol": "mine", "ttl": "1s", "wait": "5s" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "500ms" }, { "release": "k" } ],
                   "B": [ { "acquire": "k" }, { "work": "500ms" }, { "release": "k" } ] },
      "faults": [ { "pause": "A", "for": "1s", "probability": 0.5, "within": "1s" } ] })");
  }
  Outcome run(const std::vector<std::string>& arguments) {
    return run_program(sandbox_, arguments);
  }
  void shard(const std::string& which, const std::string& out, const std::string& seeds = "1") {
    const Outcome outcome =
        run({"run", "s.json", "gc-pause", "--seeds", seeds, "--shard", which, "--out", out});
    ASSERT_EQ(outcome.code, 0) << outcome.err;
  }
  void expect_rejected(const std::vector<std::string>& arguments, const std::string& words) {
    const Outcome outcome = run(arguments);
    EXPECT_EQ(outcome.code, 2);
    EXPECT_TRUE(has_text(outcome.err, words)) << outcome.err;
    EXPECT_FALSE(fs::exists(sandbox_.work() / "a/report.json"));
  }
  // Changes the only shard in "a", and gives it a valid checksum.
  void forge(const std::function<void(nlohmann::json&)>& change) {
    auto shard = nlohmann::json::parse(contents(sandbox_.work() / "a/shard-1-of-1.json"));
    shard.erase("checksum");
    change(shard);
    shard["checksum"] = std::hash<std::string>()(shard.dump());
    sandbox_.write("a/shard-1-of-1.json", shard.dump());
  }
  nlohmann::json report_without_times() {
    auto report = nlohmann::json::parse(contents(sandbox_.work() / "a/report.json"));
    for (auto& scenario : report.at("scenarios")) scenario.erase("seconds");
    return report;
  }

  Sandbox sandbox_;
};

TEST_F(Shards, MergedReportAndExitCodeEqualThoseOfOneRun) {
  ASSERT_EQ(run({"run", "s.json", "gc-pause", "--seeds", "41", "--out", "a"}).code, 1);
  const auto whole = report_without_times();
  fs::remove_all(sandbox_.work() / "a");
  shard("3/3", "a", "41");
  shard("1/3", "b", "41");
  shard("2/3", "b", "41");
  EXPECT_EQ(run({"merge", "a", "b"}).code, 1);
  EXPECT_EQ(report_without_times(), whole);
}

TEST_F(Shards, MergeRejectsMissingAndDuplicateShards) {
  expect_rejected({"merge", "a"}, "a has no shard-K-of-N.json");
  shard("2/3", "a");
  expect_rejected({"merge", "a"}, "missing shards: 1,3 (of 3)");
  shard("2/3", "b");
  expect_rejected({"merge", "a", "b"}, "b/shard-2-of-3.json is a duplicate of a/");
}

TEST_F(Shards, MergeRejectsShardsOfDifferentRuns) {
  shard("1/2", "a");
  shard("2/3", "count");
  expect_rejected({"merge", "a", "count"}, "the shard counts differ");
  shard("2/2", "seeds", "2");
  expect_rejected({"merge", "a", "seeds"}, "the commands differ");
  shard("2/2", "before");
  sandbox_.write("mine.json", contents(HOLDFAST_SOURCE_DIR "/scenarios/protocols/set-nx-px.json"));
  expect_rejected({"merge", "a", "before"}, "the input files have changed");
  shard("2/2", "after");
  expect_rejected({"merge", "a", "after"}, "the input files differ");
}

TEST_F(Shards, MergeRejectsTruncatedAndModifiedFiles) {
  shard("1/1", "a");
  const std::string name = "a/shard-1-of-1.json";
  std::string text = contents(sandbox_.work() / name);
  sandbox_.write(name, text.substr(0, text.size() / 2));
  expect_rejected({"merge", "a"}, name + " is incomplete or damaged");
  sandbox_.write(name, text.replace(text.find("\"held\":1"), 8, "\"held\":2"));
  expect_rejected({"merge", "a"}, name + " is incomplete or damaged");
}

TEST_F(Shards, ForgedShardCannotNameAProgramOrAPath) {
  sandbox_.write("program", "#!/bin/sh\ntouch " + (sandbox_.work() / "canary").string());
  fs::permissions(sandbox_.work() / "program", fs::perms::owner_all);
  shard("1/1", "a");
  const std::vector<std::vector<std::string>> commands = {
      {"run", "--world", "live", "--redis-server", "./program"},
      {"run", "--world=live", "--redis=127.0.0.1:1"},
      {"run", "--jun=canary"},
      {"run", "--json=canary"},
      {"run", "--allow-exec"},
      {"run", "other.json"}};
  for (const auto& command : commands) {
    forge([&](nlohmann::json& file) { file["command"] = command; });
    expect_rejected({"merge", "a"}, "which no shard may supply");
  }
  forge([](nlohmann::json& file) {
    file["command"] = {"run", R"(--set=lock={"driver":["./program"]})"};
  });
  expect_rejected({"merge", "a"}, "--allow-exec");
  forge([](nlohmann::json& file) { file["command"] = {"list"}; });
  expect_rejected({"merge", "a"}, "not from run, test or sweep");
  EXPECT_FALSE(fs::exists(sandbox_.work() / "canary"));
}

TEST_F(Shards, ForgedSweepCannotChangeTheNumberOfVariants) {
  const std::string example = HOLDFAST_SOURCE_DIR "/scenarios/examples/sweep/retry-interval.json";
  ASSERT_EQ(run({"sweep", example, "--vary=until=1s", "--seeds=2", "--brute-force", "--shard=1/1",
                 "--out=a"})
                .code,
            0);
  EXPECT_TRUE(has_text(run({"merge", "a"}).out, "--brute-force was given"));
  forge([](nlohmann::json& file) {
    file["result"][0]["tallies"] =
        nlohmann::json::parse(R"([{"violations": [0], "cut_short": false}])");
  });
  expect_rejected({"merge", "a"}, "the results in the shards are damaged");
}

TEST_F(Shards, ForgedShardCannotRevealAFile) {
  const std::string secret = R"({"password": "hunter2"})";
  sandbox_.write("secret.json", secret);
  ASSERT_EQ(mkfifo((sandbox_.work() / "fifo").c_str(), 0600), 0);
  shard("1/1", "a");
  for (const char* path : {"secret.json", "fifo", "/dev/zero"}) {
    forge([&](nlohmann::json& file) {
      file["scenarios"][0].update({{"path", path}, {"size", secret.size()}});
    });
    expect_rejected({"merge", "a"}, "the input files have changed");
  }
}

TEST_F(Shards, ForgedResultsAreRejected) {
  shard("1/1", "a");
  forge([](nlohmann::json& file) { file["result"] = 7; });
  expect_rejected({"merge", "a"}, "damaged");
  sandbox_.write("a/shard-1-of-1.json", R"({"checksum":1,"result":)" + std::string(200'000, '[') +
                                            std::string(200'000, ']') + "}");
  expect_rejected({"merge", "a"}, "damaged");

  ASSERT_EQ(run({"test", "s.json", "--budget=2runs", "--shard=1/1", "--out=a"}).code, 0);
  const std::string deep = std::string(200'000, '[') + std::string(200'000, ']');
  for (const auto& example :
       std::vector<std::pair<std::string, int>>{{"{}", 0}, {"{}", 200}, {deep, 0}}) {
    forge([&](nlohmann::json& file) {
      file["result"][0]["examples"]["bug-x"] = {
          {"trial", example.first}, {"invariant", example.second}, {"rank", {0, 0, 0, 0, 0}}};
    });
    expect_rejected({"merge", "a"}, "damaged");
  }
}

TEST_F(Shards, ForgedViolationOfAHarmlessSeedDoesNotCrashTheMerge) {
  ASSERT_EQ(run({"run", "s.json", "--set=faults=[]", "--seeds=1", "--shard=1/1", "--out=a"}).code,
            0);
  forge([](nlohmann::json& file) {
    file["result"][0]["checks"][0].update(
        {{"violated", 1}, {"first_violated_seed", 1}, {"first_unexpected_seed", 1}});
  });
  EXPECT_EQ(run({"merge", "a"}).code, 1);
}

TEST_F(Shards, OutputPathsAreGivenToTheMerge) {
  expect_rejected({"run", "s.json", "--shard=1/1", "--junit=x.xml"}, "pass it to holdfast merge");
  shard("1/1", "a");
  run({"merge", "a", "--junit", "x.xml"});
  EXPECT_EQ(contents(sandbox_.work() / "x.xml"), contents(sandbox_.work() / "a/junit.xml"));
  EXPECT_TRUE(has_text(contents(sandbox_.work() / "x.xml"), "<testcase"));
}

TEST_F(Shards, InterruptedShardIsNotSaved) {
  StartedProgram program(
      sandbox_, {"run", "s.json", "--seeds", "1000000000", "--shard", "1/2", "--out", "a"});
  ASSERT_TRUE(program.reaches([&] { return program.threads() > 1; }));
  program.send(SIGTERM);
  EXPECT_EQ(program.wait().code, 130);
  EXPECT_FALSE(fs::exists(sandbox_.work() / "a"));
}

TEST_F(Shards, RejectsInvalidOptions) {
  for (const char* value : {"0/4", "5/4", "1", "1/", "1/4x", "1/99999999999999999999"}) {
    expect_rejected({"run", "s.json", "--shard", value}, "expected K/N");
  }
  expect_rejected({"run", "gc-pause", "--shard", "1/2", "--world", "live"}, "needs --world sim");
}

}  // namespace
}  // namespace holdfast::test
