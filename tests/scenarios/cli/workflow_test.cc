// Tests the path between the commands: one file for all of them, and findings in CI.
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class Workflow : public testing::Test {
 protected:
  static constexpr const char* kBug = "my-lock-bug-deleted-by-non-owner.json";

  void write_lock(const std::string& protocol, const std::string& file = "my-lock.json") const {
    sandbox.write(file, R"({ "servers": { "n1": {} }, "lock": { "protocol": ")" + protocol +
                            R"(", "ttl": "2s" } })");
  }

  // Runs a command, and expects its exit code and some text in its output.
  Outcome expect(const std::string& command, int code, const std::string& text = "") const {
    std::vector<std::string> arguments;
    std::istringstream words(command);
    for (std::string word; words >> word;) arguments.push_back(word);
    Outcome outcome = run_program(sandbox, arguments);
    EXPECT_EQ(outcome.code, code) << command << "\n" << outcome.out << outcome.err;
    EXPECT_TRUE(has_text(outcome.out + outcome.err, text)) << outcome.out << outcome.err;
    return outcome;
  }

  // Copies a finding of the last search to the folder `known`.
  void keep(const std::string& finding) const {
    fs::create_directories(sandbox.work() / "known");
    fs::copy_file(sandbox.work() / "reports-out/findings" / finding,
                  sandbox.work() / "known" / finding);
  }

  void edit_known(const std::string& finding, const std::string& patch) const {
    auto json =
        nlohmann::json::parse(contents(sandbox.work() / "known" / finding), nullptr, true, true);
    json.merge_patch(nlohmann::json::parse(patch));
    sandbox.write("known/" + finding, json.dump());
  }

  Sandbox sandbox;
};

TEST_F(Workflow, ServersAndLockAreEnoughForEveryCommand) {
  write_lock("get-then-del");
  const Outcome run = expect("run my-lock.json --seeds 20", 0, "runs the default workload");
  EXPECT_TRUE(run.out.starts_with("ok       my-lock ")) << run.out;
  expect("compare my-lock.json --fault holder-pause --seeds 1", 0, "2 holders");
  expect("sweep my-lock.json --vary lock.ttl=1s,2s --seeds 2", 0, "runs the default workload");
  expect("list my-lock.json", 0, "my-lock");
}

TEST_F(Workflow, DefaultWorkloadCatchesALockThatDoesNotExclude) {
  for (const char* protocol : {"set-nx-px", "read-write"}) {
    write_lock(protocol);
    expect("run my-lock.json --seeds 20", 0, "no violation");
  }
  write_lock("semaphore");
  expect("run my-lock.json --seeds 20 --set lock.permits=3", 0, "5 workers");
  write_lock("semaphore-count-then-add");
  expect("run my-lock.json --seeds 20 --set lock.permits=3", 1, "unexpected: too many holders");
}

TEST_F(Workflow, OnlyServeNeedsNoLock) {
  for (const std::string servers :
       {R"("n1": {}, "n1r": { "replica_of": "n1" } })", R"("n1": {}, "n2": {}, "n3": {} })",
        R"("n1": {}, "n2": {}, "n3": {} }, "cluster": {})"}) {
    sandbox.write("servers.json", R"({ "servers": { )" + servers + " }");
    const Outcome refused = expect("run servers.json", 2, "servers.json:1:1: \"lock\" is missing");
    EXPECT_EQ(std::ranges::count(refused.err, '\n'), 1) << refused.err;

    StartedProgram serve(sandbox, {"serve", "servers.json", "--control", "./control.sock"});
    ASSERT_TRUE(serve.reaches([&] { return has_text(contents(sandbox.path("out")), "127.0.0.1"); }))
        << contents(sandbox.path("err"));
    serve.interrupt();
    EXPECT_EQ(serve.wait().code, 4);
  }
}

TEST_F(Workflow, FixedOptionFailsUntilTheBugIsGone) {
  write_lock("get-then-del");
  expect("explore my-lock.json --faults pause --budget sites", 1);
  keep(kBug);
  expect("run known", 0, "as expected");
  expect("run known --fixed", 1, "not fixed; bug (deleted-by-non-owner)");

  // Neither a longer TTL nor another bug is a fix.
  sandbox.write("my-lock.json", R"({ "servers": { "n1": {} },
                                     "lock": { "protocol": "get-then-del", "ttl": "1h" } })");
  expect("run known --fixed", 1, "--set lock.ttl=2s");
  for (const char* protocol : {"bare-del", "setnx-only"}) {
    write_lock(protocol);
    expect("run known --fixed", 1, "not fixed");
  }

  // This lock has no failpoint between two commands, and still has the design limit `pause`.
  write_lock("set-nx-px");
  expect("run known --fixed", 0, "fixed: not found again");
  expect("report reports-out", 0, "fixed");
  expect("run known --fixed --set lock.protocol=bare-del", 1);
  expect("run known gc-pause --fixed --seeds 2", 0, "2 of 2 expectations met");
  expect("run known", 0, "as expected");
}

TEST_F(Workflow, FixedOptionRejectsAPartialFixThatNeedsOtherFaults) {
  write_lock("bare-del");
  expect("explore my-lock.json --budget sites --max-faults 0", 1, "and no fault");
  keep(kBug);
  write_lock("get-then-del");
  expect("run known --fixed", 1, "not fixed: a new search");
}

TEST_F(Workflow, ClusterNeedsNoSeedNode) {
  sandbox.write("cluster.json", R"({ "servers": { "n1": {}, "n2": {}, "n3": {} }, "cluster": {},
                                     "lock": { "ttl": "2s" } })");
  expect("run cluster.json --seeds 2", 0, "no violation");
}

TEST_F(Workflow, SearchKeepsTheFindingsOfAFileWithALongerName) {
  write_lock("bare-del", "rate.json");
  write_lock("bare-del", "rate-limit.json");
  expect("explore . --budget sites --max-faults 0", 1);
  EXPECT_FALSE(fs::exists(sandbox.work() / "reports-out/findings/.previous"));
}

TEST_F(Workflow, DesignLimitIsFixedByTheSettingThatPreventsIt) {
  sandbox.write("own.json", R"({ "servers": { "n1": {} }, "lock": { "ttl": "2s" } })");
  expect("explore own.json --budget sites --faults pause,restart", 0);
  for (const auto& [limit, setting] : {std::pair("pause", "lock.fencing=true"),
                                       std::pair("restart", "servers.n1.persistence=aof_always")}) {
    const auto test = "run --fixed reports-out/findings/own-limit-" + std::string(limit) + ".json";
    expect(test, 1, "not fixed; design limit");
    expect(test + " --set " + setting, 0, "fixed");
  }
}

TEST_F(Workflow, FixedOptionRejectsWhatItCannotTest) {
  write_lock("bare-del");
  expect("run my-lock.json --fixed", 2, "none of the scenarios is a finding");
  expect("explore my-lock.json --budget sites --max-faults 0", 1);
  keep(kBug);
  expect("run known --fixed --shard 1/2", 2, "remove --shard");
  expect("run known --fixed --set until=1s", 2, "--set /until has no effect");
  expect("run known --fixed --world live", 2, "--fixed only simulates");

  sandbox.write("my-lock.json", R"({ "servers": { "n1": {} }, "lock": {}, "guarded": {} })");
  edit_known(kBug, R"({ "clients": { "Z": [ { "acquire": "job" }, { "write": "data" } ] } })");
  expect("run known --fixed", 2, "the finding no longer fits");

  // A finding from a stranger reads nothing outside the checkout, and reveals nothing inside it.
  for (const char* file : {"private.json", "work/private.json"}) {
    std::ofstream(sandbox.path(file)) << R"({ "servers": { "db": "hunter2" } })";
  }
  for (const std::string file : {"../private.json", "private.json", "missing.json", "known"}) {
    edit_known(kBug, R"({ "finding": { "file": ")" + file + R"(" } })");
    EXPECT_FALSE(has_text(expect("run known --fixed", 2, "the explored file").err, "hunter2"));
  }
  edit_known(kBug, R"({ "finding": { "cause": "misspelled" } })");
  expect("run known --fixed", 2, "unknown cause");
}

TEST_F(Workflow, BaselineRejectsABugThatLostItsGuard) {
  write_lock("get-then-del");
  const std::string search = "explore my-lock.json --budget 400runs --invariant mutual-exclusion";
  expect(search, 1);
  fs::copy(sandbox.work() / "reports-out/findings", sandbox.work() / "known");
  expect(search + " --baseline known", 0, "known  my-lock-bug-deleted-by-non-owner");
  write_lock("bare-del");
  expect(search + " --baseline known", 1, "NEW    my-lock-bug-deleted-by-non-owner now ");
}

TEST_F(Workflow, BaselineRejectsFewerFaultsAndAnotherCommand) {
  write_lock("bare-del");
  expect("explore my-lock.json --budget sites --max-faults 0", 1, "and no fault");
  keep(kBug);
  const std::string search = "explore my-lock.json --budget sites --max-faults 0 --baseline known";
  expect(search, 0);
  edit_known(kBug, R"({ "finding": { "command": "release DEL after GET" } })");
  expect(search, 1, R"(now comes from "release DEL" instead of "release DEL after GET")");
  edit_known(kBug, R"({ "faults": [ { "pause": "A", "at": "1s" } ] })");
  expect(search, 1, "now needs 0 faults instead of 1");
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/explore/junit.xml"), "now needs 0"));
}

TEST_F(Workflow, ExploreSearchesEachLockOfAFolderButNoFinding) {
  write_lock("bare-del", "broken.json");
  write_lock("set-nx-px", "correct.json");
  const Outcome first =
      expect("explore . --budget sites --max-faults 0", 1, "Explored 2 files: 1 failed.");
  EXPECT_EQ(expect("explore . --budget sites --max-faults 0", 1).out, first.out);

  const std::string markdown = contents(sandbox.work() / "reports-out/explore/report.md");
  EXPECT_TRUE(has_text(markdown, "**NOT MET** | broken-bug-deleted-by-non-owner")) << markdown;
  EXPECT_TRUE(has_text(markdown, "| ok | correct |")) << markdown;

  fs::remove_all(sandbox.work() / "reports-out");
  for (const char* shard : {"1/2", "2/2"}) {
    expect(std::string("explore . --budget sites --max-faults 0 --shard ") + shard, 0);
  }
  EXPECT_EQ(expect("merge reports-out", 1).out, first.out);

  expect("explore reports-out/findings", 2, "all of these files are findings");
  fs::create_directory(sandbox.work() / "more");
  write_lock("bare-del", "more/broken.json");
  expect("explore .", 2, "would have the same names");
}

}  // namespace
}  // namespace holdfast::test
