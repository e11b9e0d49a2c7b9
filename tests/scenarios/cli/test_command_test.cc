// End-to-end tests of `holdfast test`.
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class TestCommand : public testing::Test {
 protected:
  TestCommand() {
    sandbox.write("lock.json", R"({ "servers": { "n1": {} },
                                    "lock": { "protocol": "bare-del", "ttl": "1s" } })");
  }
  Outcome test(const std::string& options) const {
    std::vector<std::string> arguments{"test", "lock.json"};
    std::istringstream words(options);
    for (std::string word; words >> word;) arguments.push_back(word);
    return run_program(sandbox, arguments);
  }
  // Returns the text of each finding by file name, and deletes all output.
  std::map<std::string, std::string> take_findings() const {
    std::map<std::string, std::string> texts;
    for (const auto& file : fs::directory_iterator(sandbox.work() / "lock.findings")) {
      if (file.is_regular_file()) texts[file.path().filename()] = contents(file.path());
    }
    fs::remove_all(sandbox.work() / "reports-out");
    fs::remove_all(sandbox.work() / "lock.findings");
    return texts;
  }

  Sandbox sandbox;
};

TEST_F(TestCommand, PrintsTheBugBeforeItFinishesAndSavesOnlyThat) {
  const Outcome found = test("--budget 60runs --faults pause");
  EXPECT_EQ(found.code, 1) << found.err;
  EXPECT_LT(found.out.find("BUG: deleted-by-non-owner"), found.out.find("Some runs met"));
  EXPECT_TRUE(has_text(found.out, "Compare the caller's own token and delete"));
  EXPECT_TRUE(has_text(found.out, "a correct lock: a long pause and work that outlasts\nthe TTL."));
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/test/junit.xml"),
                       R"(<failure message="bug (deleted-by-non-owner))"));
  EXPECT_EQ(take_findings().size(), 1U);
}

TEST_F(TestCommand, WorseRunOfABugReplacesTheFirst) {
  const Outcome found = test("--set lock.ttl=2s --faults pause");
  EXPECT_TRUE(has_text(found.out, "BUG: deleted-by-non-owner causes a failed hold")) << found.out;
  EXPECT_EQ(found.out.find("BUG:"), found.out.rfind("BUG:"));
  EXPECT_TRUE(has_text(found.out, "in a worse run: deleted-by-non-owner causes two holders"));

  const auto findings = take_findings();
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_TRUE(has_text(findings.begin()->second, "two clients held"));
}

TEST_F(TestCommand, StopsAtTheSameFirstBugWithAnyNumberOfJobs) {
  const Outcome one = test("--set lock.protocol=get-then-del --budget 1h --fail-fast --jobs 1");
  EXPECT_TRUE(has_text(one.out, "Stopped at the first bug")) << one.out;
  EXPECT_FALSE(has_text(one.out, "planned runs")) << one.out;
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/test/findings.json"),
                       R"("complete": false)"));
  const auto findings = take_findings();
  EXPECT_EQ(test("--set lock.protocol=get-then-del --budget 1h --fail-fast --jobs 8").out, one.out);
  EXPECT_EQ(take_findings(), findings);
}

TEST_F(TestCommand, AcceptedBugDoesNotStopTheSearch) {
  const Outcome found = run_program(
      sandbox,
      {"test", "lock.json", "--fail-fast", "--set=accept.deleted-by-non-owner (no fault)=known"});
  EXPECT_FALSE(has_text(found.out, "Stopped")) << found.out;
  EXPECT_TRUE(has_text(found.out, "clock error")) << found.out;  // The last trials have that.
}

TEST_F(TestCommand, DesignLimitIsExplainedOnlyOnRequest) {
  const std::string search = "--set lock.protocol=set-nx-px --faults pause ";
  const fs::path page = sandbox.work() / "reports-out/test/lock-limit-pause.html";
  EXPECT_EQ(test(search).code, 0);
  EXPECT_FALSE(fs::exists(page));

  EXPECT_EQ(test(search + "--explain").code, 0);
  EXPECT_TRUE(fs::exists(page));
}

TEST_F(TestCommand, DesignLimitsFailOnlyOnRequest) {
  const std::string correct = "--set lock.protocol=set-nx-px --max-faults 0 ";
  EXPECT_EQ(test(correct).code, 0);
  const Outcome strict = test(correct + "--strict");
  EXPECT_EQ(strict.code, 1);
  EXPECT_TRUE(has_text(strict.out, "Renew the lease while working")) << strict.out;
  EXPECT_EQ(run_program(sandbox, {"test", "lock.findings/long-work.json"}).code, 1);
  EXPECT_EQ(test(correct).code, 0);
}

TEST_F(TestCommand, IncompleteSearchIsNotGreen) {
  const Outcome cut = test("--set lock.protocol=set-nx-px --budget 20runs");
  EXPECT_EQ(cut.code, 1);
  EXPECT_TRUE(has_text(cut.out, "failed: lock.json: the search ended after 20 of its")) << cut.out;
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/test/index.html"), "not run"));

  const Outcome whole = test("--set lock.protocol=set-nx-px");
  EXPECT_EQ(whole.code, 0) << whole.out;
  const std::string page = contents(sandbox.work() / "reports-out/test/index.html");
  EXPECT_TRUE(has_text(page, "<th>late reply</th>"));
  EXPECT_FALSE(has_text(page, "not run"));
}

TEST_F(TestCommand, WeaknessesFailOnlyOnRequest) {
  const std::string search =
      "--set lock.protocol=get-then-expire --set lock.ttl=30s --faults pause ";
  const Outcome found = test(search);
  EXPECT_EQ(found.code, 0);
  EXPECT_TRUE(has_text(found.out, "Weakness extended-by-non-owner")) << found.out;
  EXPECT_EQ(test(search + "--strict").code, 1);
  EXPECT_TRUE(take_findings().contains("extended-by-non-owner.json"));
}

// The generated runs would be longer than a scenario may be.
TEST_F(TestCommand, FailsIfNoRunFinishes) {
  const Outcome outcome = test("--budget 3runs --set lock.ttl=8000h");
  EXPECT_EQ(outcome.code, 1);
  EXPECT_TRUE(has_text(outcome.out, "Lower lock.ttl")) << outcome.out;
  EXPECT_TRUE(has_text(outcome.out, "no run finished")) << outcome.out;
}

TEST_F(TestCommand, VariesTheTimingOfTheFilesOwnClients) {
  sandbox.write("lock.json", contents(catalogue("bare-del")));
  const Outcome found = test("--budget 100runs");
  EXPECT_TRUE(has_text(found.out, "The search replaces the file's")) << found.out;
  EXPECT_TRUE(has_text(take_findings()["deleted-by-non-owner.json"], "jobs/42"));
}

TEST_F(TestCommand, ResultsDoNotDependOnJobsOrShards) {
  for (const std::string budget : {" --budget 100runs", ""}) {
    const std::string options = "--faults pause" + budget;
    const Outcome one = test(options + " --jobs 1");
    const fs::path report = sandbox.work() / "reports-out/test/report.md";
    const std::string whole = contents(report);
    const auto findings = take_findings();
    ASSERT_FALSE(findings.empty());
    EXPECT_EQ(test(options + " --jobs 3").out, one.out);
    EXPECT_EQ(take_findings(), findings);
    for (const char* shard : {" --shard 1/3", " --shard 2/3", " --shard 3/3"}) {
      EXPECT_EQ(test(options + shard).code, 0);
    }
    // The merge prints only the worst run of a bug, because it does not see the first one arrive.
    EXPECT_EQ(run_program(sandbox, {"merge", "reports-out"}).code, one.code);
    EXPECT_EQ(contents(report), whole);
    EXPECT_EQ(take_findings(), findings);
  }
}

TEST_F(TestCommand, CtrlCKeepsTheFindings) {
  StartedProgram program(sandbox, {"test", "lock.json", "--budget", "1h", "--jobs", "1"});
  ASSERT_TRUE(program.reaches(
      [&] { return has_text(contents(sandbox.path("err")), "Found deleted-by-non-owner"); }));
  program.interrupt();
  EXPECT_EQ(program.wait().code, 130);
  EXPECT_EQ(run_program(sandbox, {"test", "lock.findings/deleted-by-non-owner.json"}).code, 1);
  EXPECT_TRUE(take_findings().contains("deleted-by-non-owner.json"));
}

TEST_F(TestCommand, ConfirmsAFindingOnRealRedis) {
  const Outcome found = test("--faults pause  --set lock.request_timeout=250ms --confirm-live");
  EXPECT_TRUE(has_text(found.out, "real Redis   confirmed")) << found.out << found.err;
  EXPECT_TRUE(sandbox.tmp_is_empty());
}

TEST_F(TestCommand, BadInputGetsOneErrorBeforeAnythingRuns) {
  const std::map<std::string, std::string> errors{
      {"--budget 30", "--budget 30: expected"},
      {"--budget 0runs", "--budget 0runs: expected"},
      {"--budget 0s", "--budget 0s: expected"},
      {"--shard 1/2 --budget 1s", "--shard needs a count"},
      {"--faults pause,crsh", "did you mean \"crash\""},
      {"--faults promote", "\"promote\" is not a fault that this search can inject"},
      {"--faults slow_fsync", "\"slow_fsync\" is not a fault that this search can inject"},
      {"--max-faults 51", "expected 0 to 50"},
      {"--seed 2", "add --budget"},
      {"--shard 1/2 --fail-fast", "remove --fail-fast"},
      {"--set servers=null", "lock.json:1:1: "},
      {"lock.json", "is given twice"}};
  for (const auto& [options, message] : errors) {
    const Outcome outcome = test(options);
    EXPECT_EQ(outcome.code, 2) << options;
    EXPECT_TRUE(has_text(outcome.err, message)) << outcome.err;
    EXPECT_EQ(std::ranges::count(outcome.err, '\n'), 1) << outcome.err;
    EXPECT_EQ(outcome.out, "");
    EXPECT_EQ(sandbox.files().size(), 1U);
  }
}

}  // namespace
}  // namespace holdfast::test
