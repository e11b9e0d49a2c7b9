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
  static constexpr const char* kSaved = "my-lock.findings/deleted-by-non-owner.json";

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

TEST_F(Workflow, TestIsRedUntilTheBugIsGone) {
  write_lock("get-then-del");
  const Outcome found = expect("test", 1, "BUG: deleted-by-non-owner causes two holders");
  EXPECT_LE(std::ranges::count(found.out + found.err, '\n'), 30) << found.out;
  EXPECT_TRUE(found.out.ends_with("delete only its key, in one script.\n")) << found.out;
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/explore/annotations.txt"),
                       "::error file=my-lock.json,line=1,title=deleted-by-non-owner"));

  // The saved finding fails at once, and is not written again.
  const std::string saved = contents(sandbox.work() / kSaved);
  EXPECT_FALSE(has_text(expect("test", 1, "Replayed 1 saved finding").out, "Covered"));
  EXPECT_EQ(contents(sandbox.work() / kSaved), saved);
  EXPECT_TRUE(expect(std::string("run --explain ") + kSaved, 0)
                  .out.starts_with("VIOLATED  my-lock-bug-deleted"));

  // Neither a longer TTL nor another bug is a fix.
  expect("test --set lock.ttl=20s", 1, "BUG: deleted-by-non-owner");
  EXPECT_TRUE(fs::exists(sandbox.work() / "my-lock.findings/deleted-by-non-owner-2.json"));
  expect("test --set lock.protocol=setnx-only", 1, "BUG: key-without-ttl");

  write_lock("set-nx-px");
  expect("test my-lock.json --junit junit.xml", 0, "Found 0 bugs");
  EXPECT_TRUE(has_text(contents(sandbox.work() / "junit.xml"), R"(file="my-lock.json" time=")"));
  expect("test --budget 20runs", 1, "Incomplete");
}

TEST_F(Workflow, AcceptedFindingNeedsAReasonAndHidesNoOther) {
  write_lock("get-then-del");
  expect("test", 1);
  const std::string accepting = "test --set accept.deleted-by-non-owner=known";
  expect(accepting, 0, "Accepted deleted-by-non-owner: known");
  expect(accepting + " --set lock.protocol=setnx-only", 1, "BUG: key-without-ttl");
  expect(accepting + " --set lock.protocol=set-nx-px", 0, "you can remove it");
  expect("test --set accept.deleted-by-non-owner=true", 2, "needs a reason");
  expect("test --set accept.deleted-by-nonowner=known", 2,
         R"(did you mean "deleted-by-non-owner")");
}

TEST_F(Workflow, TestFindsOnlyTheProjectsLockFiles) {
  expect("test", 2, "has no lock file");
  for (const char* folder : {"src", "node_modules", "vendor", "env/site-packages"}) {
    fs::create_directories(sandbox.work() / folder);
    write_lock(folder[0] == 's' ? "set-nx-px" : "bare-del", folder + std::string("/lock.json"));
  }
  sandbox.write("tsconfig.json", R"({ "strict": true, })");
  sandbox.write("pause.json", contents(catalogue("gc-pause")));
  EXPECT_TRUE(expect("test", 0, "Skipped 1 scenario").out.starts_with("Testing src/lock.json\n"));

  sandbox.write("lock.py", "");
  expect("test lock.py", 2, "lock.py is a driver");
  fs::create_directory(sandbox.work() / "src/lock.findings");
  sandbox.write("src/lock.findings/notes.json", "{}");
  expect("test", 2, "notes.json:1:1: a saved finding needs");
  sandbox.write("typo.json", R"({ "servers": { "n1": {} } "lock": {} })");
  expect("test", 2, "typo.json:1:");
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

TEST_F(Workflow, BaselineRejectsABugThatLostItsGuard) {
  write_lock("get-then-del");
  const std::string search =
      "explore my-lock.json --keep-going --budget 400runs --invariant mutual-exclusion";
  expect(search, 1);
  fs::copy(sandbox.work() / "reports-out/findings", sandbox.work() / "known");
  expect(search + " --baseline known", 0, "known  my-lock-bug-deleted-by-non-owner");
  write_lock("bare-del");
  expect(search + " --baseline known", 1, "NEW    my-lock-bug-deleted-by-non-owner now ");
}

TEST_F(Workflow, BaselineRejectsFewerFaultsAndAnotherCommand) {
  write_lock("bare-del");
  expect("explore my-lock.json --budget sites --max-faults 0", 1, "no fault");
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
  const Outcome first = expect("explore . --budget sites --max-faults 0 --keep-going", 1,
                               "Explored 2 files: 1 failed.");
  EXPECT_EQ(expect("explore . --budget sites --max-faults 0 --keep-going", 1).out, first.out);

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
