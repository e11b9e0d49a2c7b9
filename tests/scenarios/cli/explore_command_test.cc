// End-to-end tests of `holdfast explore`.
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class ExploreCommand : public testing::Test {
 protected:
  ExploreCommand() {
    sandbox.write("lock.json", R"({ "servers": { "n1": {} },
                                    "lock": { "protocol": "bare-del", "ttl": "1s" } })");
  }
  Outcome explore(const std::string& options) const {
    std::vector<std::string> arguments{"explore", "lock.json"};
    std::istringstream words(options);
    for (std::string word; words >> word;) arguments.push_back(word);
    return run_program(sandbox, arguments);
  }
  // Returns the text of each finding by file name, and deletes the output folder.
  std::map<std::string, std::string> take_findings() const {
    std::map<std::string, std::string> texts;
    for (const auto& file : fs::directory_iterator(sandbox.work() / "reports-out/findings")) {
      if (file.is_regular_file()) texts[file.path().filename()] = contents(file.path());
    }
    fs::remove_all(sandbox.work() / "reports-out");
    return texts;
  }

  Sandbox sandbox;
};

TEST_F(ExploreCommand, EndsWithTheBugAndWritesScenariosThatPass) {
  const Outcome found = explore("--budget 60runs --faults pause --keep-going");
  EXPECT_EQ(found.code, 1) << found.err;
  EXPECT_GT(found.out.find("BUG: deleted-by-non-owner"), found.out.find("Design limits"));
  EXPECT_TRUE(has_text(found.out, "Found 1 bug, 1 weakness and")) << found.out;
  EXPECT_TRUE(has_text(found.out, "Compare the caller's own token and delete"));
  EXPECT_TRUE(has_text(found.out, "which a correct lock shares: pause, long-work"));
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/explore/junit.xml"),
                       R"(<failure message="bug (deleted-by-non-owner))"));
  const Outcome replay = run_program(sandbox, {"run", "reports-out/findings"});
  EXPECT_EQ(replay.code, 0) << replay.out << replay.err;
  EXPECT_TRUE(has_text(replay.out, " 10 runs")) << replay.out;
}

TEST_F(ExploreCommand, StopsAtTheSameFirstBugWithAnyNumberOfJobs) {
  const Outcome one = explore("--set lock.protocol=get-then-del --budget 1h --jobs 1");
  EXPECT_TRUE(has_text(one.out, "Stopped at the first bug")) << one.out;
  EXPECT_FALSE(has_text(one.out, "Incomplete")) << one.out;
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/explore/findings.json"),
                       R"("complete": false)"));
  const auto findings = take_findings();
  EXPECT_EQ(explore("--set lock.protocol=get-then-del --budget 1h --jobs 8").out, one.out);
  EXPECT_EQ(take_findings(), findings);
}

TEST_F(ExploreCommand, AcceptedBugDoesNotStopTheSearch) {
  const Outcome found = explore("--budget sites --set accept.deleted-by-non-owner=known");
  EXPECT_FALSE(has_text(found.out, "Stopped")) << found.out;
  EXPECT_TRUE(has_text(found.out, "server-clock")) << found.out;  // The last trials have that.
}

TEST_F(ExploreCommand, DesignLimitIsExplainedOnlyOnRequest) {
  const std::string search = "--set lock.protocol=set-nx-px --budget sites --faults pause ";
  const fs::path page = sandbox.work() / "reports-out/explore/lock-limit-pause.html";
  EXPECT_EQ(explore(search).code, 0);
  EXPECT_FALSE(fs::exists(page));
  const Outcome replay =
      run_program(sandbox, {"run", "reports-out/findings/lock-limit-pause.json", "--explain"});
  EXPECT_EQ(replay.code, 0) << replay.out;
  EXPECT_TRUE(has_text(replay.out, "design limit (pause)")) << replay.out;

  EXPECT_EQ(explore(search + "--explain").code, 0);
  EXPECT_TRUE(fs::exists(page));
}

TEST_F(ExploreCommand, DesignLimitsFailOnlyOnRequest) {
  const std::string correct = "--set lock.protocol=set-nx-px --budget 20runs --max-faults 0 ";
  EXPECT_EQ(explore(correct).code, 0);
  const Outcome strict = explore(correct + "--strict");
  EXPECT_EQ(strict.code, 1);
  EXPECT_TRUE(has_text(strict.out, "Renew the lease while working")) << strict.out;
  EXPECT_EQ(explore(correct + "--invariant mutual-exclusion").code, 1);
  const Outcome clean = explore(correct + "--invariant non-owner-write");
  EXPECT_EQ(clean.code, 0);
  EXPECT_TRUE(has_text(clean.out, "Covered 20 runs")) << clean.out;
  const Outcome untested = explore(correct + "--invariant token-order");
  EXPECT_EQ(untested.code, 1);
  EXPECT_TRUE(has_text(untested.out, "Nothing was tested")) << untested.out;
}

TEST_F(ExploreCommand, IncompleteSearchIsNotGreen) {
  const Outcome cut = explore("--set lock.protocol=set-nx-px --budget 20runs");
  EXPECT_EQ(cut.code, 1);
  EXPECT_TRUE(has_text(cut.out, "Incomplete: the search ended after 20 of its")) << cut.out;
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/explore/index.html"), "not run"));

  const Outcome whole = explore("--set lock.protocol=set-nx-px --budget sites");
  EXPECT_EQ(whole.code, 0) << whole.out;
  const std::string page = contents(sandbox.work() / "reports-out/explore/index.html");
  EXPECT_TRUE(has_text(page, "<th>late reply</th>"));
  EXPECT_FALSE(has_text(page, "not run"));
}

TEST_F(ExploreCommand, WeaknessesFailOnlyOnRequest) {
  const std::string search =
      "--set lock.protocol=set-nx-px --set lock.ttl=3s --budget sites --faults drop_reply ";
  const Outcome found = explore(search);
  EXPECT_EQ(found.code, 0);
  EXPECT_TRUE(has_text(found.out, "Weakness blocked-by-own-key")) << found.out;
  const Outcome replay = run_program(sandbox, {"run", "reports-out/findings", "--explain"});
  EXPECT_EQ(replay.code, 0) << replay.out;
  EXPECT_TRUE(has_text(replay.out, "weakness (blocked-by-own-key)")) << replay.out;
  EXPECT_EQ(explore(search + "--invariant handover").code, 1);
}

TEST_F(ExploreCommand, BaselineAcceptsOnlyItsOwnFindings) {
  const std::string search = "--budget sites --faults pause ";
  const std::string bug = "lock-bug-deleted-by-non-owner";
  ASSERT_EQ(explore(search + "--out known --keep-going --strict").code, 1);
  const Outcome same = explore(search + "--baseline known --strict");
  EXPECT_EQ(same.code, 0) << same.out << same.err;
  EXPECT_TRUE(has_text(same.out, "known  " + bug)) << same.out;

  // Neither a regression test for the fixed bug nor a milder violation accepts the bug.
  sandbox.write("known/findings/" + bug + ".json", R"({ "name": "lock-bug-deleted-by-non-owner",
    "expect": { "mutual-exclusion": "holds", "non-owner-write": "holds", "leak": "violated" } })");
  const Outcome worse = explore(search + "--baseline known/findings");
  EXPECT_EQ(worse.code, 1);
  EXPECT_TRUE(has_text(worse.out, "NEW    " + bug)) << worse.out;
}

TEST_F(ExploreCommand, BaselineMustBeAnotherFolderOfFindings) {
  fs::create_directories(sandbox.work() / "empty/findings");
  for (const std::string folder : {"missing", "lock.json", ". --out ../out",
                                   "empty/ --out empty/new", "empty/findings --out ./empty"}) {
    const Outcome outcome = explore("--baseline " + folder);
    EXPECT_EQ(outcome.code, 2) << folder;
    EXPECT_TRUE(has_text(outcome.err, "--baseline ")) << outcome.err;
  }
}

TEST_F(ExploreCommand, FixedBugLeavesTheOutputFolder) {
  const std::string search = "--budget sites --faults pause --invariant non-owner-write ";
  const fs::path folder = sandbox.work() / "known/findings";
  ASSERT_EQ(explore(search + "--out known").code, 1);
  fs::copy_file(catalogue("bare-del"), folder / "other-bug-leak.json");
  ASSERT_EQ(explore(search + "--out known --set lock.protocol=set-nx-px").code, 0);
  EXPECT_TRUE(fs::exists(folder / ".previous/lock-bug-deleted-by-non-owner.json"));
  EXPECT_TRUE(fs::exists(folder / "other-bug-leak.json"));
  EXPECT_EQ(explore(search + "--baseline known").code, 1);
}

// The generated runs would be longer than a scenario may be.
TEST_F(ExploreCommand, FailsIfNoRunFinishes) {
  const Outcome outcome = explore("--budget 3runs --set lock.ttl=8000h");
  EXPECT_EQ(outcome.code, 1);
  EXPECT_TRUE(has_text(outcome.out, "Lower lock.ttl")) << outcome.out;
  EXPECT_TRUE(has_text(outcome.out, "no run finished")) << outcome.out;
}

TEST_F(ExploreCommand, VariesTheTimingOfTheFilesOwnClients) {
  sandbox.write("lock.json", contents(catalogue("bare-del")));
  const Outcome found = explore("--budget 100runs --invariant non-owner-write");
  EXPECT_TRUE(has_text(found.out, "The search replaces the file's")) << found.out;
  EXPECT_TRUE(has_text(take_findings()["lock-bug-deleted-by-non-owner.json"], "jobs/42"));
}

TEST_F(ExploreCommand, ResultsDoNotDependOnJobsOrShards) {
  for (const std::string budget : {"100runs", "sites"}) {
    const std::string options = "--keep-going --faults pause --budget " + budget;
    const Outcome one = explore(options + " --jobs 1");
    const auto findings = take_findings();
    ASSERT_FALSE(findings.empty());
    EXPECT_EQ(explore(options + " --jobs 3").out, one.out);
    EXPECT_EQ(take_findings(), findings);
    for (const char* shard : {" --shard 1/3", " --shard 2/3", " --shard 3/3"}) {
      EXPECT_EQ(explore(options + shard).code, 0);
    }
    const Outcome merged = run_program(sandbox, {"merge", "reports-out"});
    EXPECT_EQ(merged.code, one.code);
    EXPECT_EQ(merged.out, one.out);
    EXPECT_EQ(take_findings(), findings);
  }
}

TEST_F(ExploreCommand, CtrlCKeepsTheFindings) {
  StartedProgram program(sandbox,
                         {"explore", "lock.json", "--budget", "1h", "--jobs", "1", "--keep-going"});
  ASSERT_TRUE(program.reaches(
      [&] { return has_text(contents(sandbox.path("err")), "Found deleted-by-non-owner"); }));
  program.interrupt();
  EXPECT_EQ(program.wait().code, 130);
  EXPECT_EQ(run_program(sandbox, {"run", "reports-out/findings"}).code, 0);
  EXPECT_TRUE(take_findings().contains("lock-bug-deleted-by-non-owner.json"));
}

TEST_F(ExploreCommand, ConfirmsAFindingOnRealRedis) {
  const Outcome found = explore(
      "--faults pause --budget sites --invariant "
      "non-owner-write --set lock.request_timeout=250ms --confirm-live");
  EXPECT_TRUE(has_text(found.out, "real Redis   confirmed")) << found.out << found.err;
  EXPECT_TRUE(sandbox.tmp_is_empty());
}

TEST_F(ExploreCommand, BadInputGetsOneErrorBeforeAnythingRuns) {
  const std::map<std::string, std::string> errors{
      {"--budget 30", "--budget 30: expected"},
      {"--budget 0runs", "--budget 0runs: expected"},
      {"--budget 0s", "--budget 0s: expected"},
      {"--shard 1/2", "--shard needs --budget"},
      {"--faults pause,crsh", "did you mean \"crash\""},
      {"--faults promote", "\"promote\" is not a fault that this search can inject"},
      {"--budget sites --faults evict", "\"evict\" is not a fault that this search can inject"},
      {"--invariant laek", "did you mean \"leak\""},
      {"--max-faults 51", "expected 0 to 50"},
      {"--budget sites --seed 2", "--seed has no effect"},
      {"--out lock.json", "--out: cannot create"},
      {"--set servers=null", "lock.json:1:1: "},
      {"lock.json", "would have the same names"}};
  for (const auto& [options, message] : errors) {
    const Outcome outcome = explore(options);
    EXPECT_EQ(outcome.code, 2) << options;
    EXPECT_TRUE(has_text(outcome.err, message)) << outcome.err;
    EXPECT_EQ(std::ranges::count(outcome.err, '\n'), 1) << outcome.err;
    EXPECT_EQ(outcome.out, "");
    EXPECT_EQ(sandbox.files().size(), 1U);
  }
}

}  // namespace
}  // namespace holdfast::test
