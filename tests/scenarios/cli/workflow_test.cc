// Tests the path between the commands: one file for all of them, and findings in CI.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <sstream>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class Workflow : public testing::Test {
 protected:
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

  Sandbox sandbox;
};

TEST_F(Workflow, ServersAndLockAreEnoughForEveryCommand) {
  write_lock("get-then-del");
  const Outcome run = expect("run my-lock.json --seeds 20", 0, "runs the default workload");
  EXPECT_TRUE(run.out.starts_with("ok       my-lock ")) << run.out;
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

TEST_F(Workflow, MissingLockIsOneError) {
  for (const std::string servers :
       {R"("n1": {}, "n1r": { "replica_of": "n1" } })", R"("n1": {}, "n2": {}, "n3": {} })",
        R"("n1": {}, "n2": {}, "n3": {} }, "cluster": {})"}) {
    sandbox.write("servers.json", R"({ "servers": { )" + servers + " }");
    const Outcome refused = expect("run servers.json", 2, "servers.json:1:1: \"lock\" is missing");
    EXPECT_EQ(std::ranges::count(refused.err, '\n'), 1) << refused.err;
  }
}

TEST_F(Workflow, TestIsRedUntilTheBugIsGone) {
  write_lock("get-then-del");
  const Outcome found =
      expect("test --fail-fast", 1, "BUG: deleted-by-non-owner causes two holders");
  EXPECT_LE(std::ranges::count(found.out + found.err, '\n'), 40) << found.out;
  EXPECT_TRUE(found.out.ends_with("\nfailed: my-lock.json: deleted-by-non-owner\n")) << found.out;
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/test/annotations.txt"),
                       "::error file=my-lock.json,line=1,title=deleted-by-non-owner"));

  // The saved finding fails at once, and is not written again.
  const std::string saved = contents(sandbox.work() / kSaved);
  EXPECT_FALSE(has_text(expect("test --fail-fast", 1, "Replayed 1 saved finding").out, "Covered"));
  EXPECT_EQ(contents(sandbox.work() / kSaved), saved);
  const std::string replay = std::string("test ") + kSaved;
  EXPECT_TRUE(has_text(found.out, replay + "\n"));
  expect(replay, 1, "VIOLATED  deleted-by-non-owner");
  expect(replay + " --set accept.deleted-by-non-owner=known", 1);
  expect(replay + " --fail-fast", 2, "--fail-fast has no effect");
  const Outcome whole = expect("test", 1, "Covered");
  EXPECT_EQ(whole.out.find("BUG:"), whole.out.rfind("BUG:")) << whole.out;
  EXPECT_EQ(std::ranges::distance(fs::directory_iterator(sandbox.work() / "my-lock.findings")), 1);

  // Neither a longer TTL nor another bug is a fix.
  expect("test --set lock.ttl=20s", 1, "BUG: deleted-by-non-owner");
  EXPECT_TRUE(fs::exists(sandbox.work() / "my-lock.findings/deleted-by-non-owner-2.json"));
  expect("test --set lock.protocol=setnx-only", 1, "BUG: key-without-ttl");

  write_lock("set-nx-px");
  expect("test my-lock.json --junit junit.xml", 0, "\npassed: no bug found in my-lock.json\n");
  expect(replay, 0, "Covered");  // It needs a second command in the release.
  expect("test my-lock.findings/key-without-ttl.json --set lock.protocol=set-nx-px", 0,
         "passed: the finding no longer reproduces");
  EXPECT_TRUE(has_text(contents(sandbox.work() / "junit.xml"), R"(file="my-lock.json" time=")"));
  expect("test --budget 20runs", 1, "planned runs; raise or remove --budget");
}

TEST_F(Workflow, AcceptedFindingNeedsAReasonAndHidesNoOther) {
  write_lock("get-then-del");
  expect("test", 1);
  const std::string accepting = "test --set accept.deleted-by-non-owner=known";
  expect(accepting, 0, "Accepted deleted-by-non-owner causes two holders (release DEL): known");
  expect(accepting + " --set lock.protocol=setnx-only", 1, "BUG: key-without-ttl");
  expect(accepting + " --set lock.protocol=set-nx-px", 0, "you can remove it");
  expect("test --set accept.deleted-by-non-owner=true", 2, "needs a reason");
  expect("test --set accept.deleted-by-nonowner=known", 2,
         R"(did you mean "deleted-by-non-owner")");
}

TEST_F(Workflow, TestFindsOnlyTheProjectsLockFiles) {
  expect("test", 2, "has no lock file");
  for (const char* folder : {"src", "node_modules", "vendor", "third_party", "env/site-packages",
                             "venv/share", "conda/conda-meta"}) {
    fs::create_directories(sandbox.work() / folder);
    write_lock(folder[0] == 's' ? "set-nx-px" : "bare-del", folder + std::string("/lock.json"));
  }
  sandbox.write("venv/pyvenv.cfg", "");
  sandbox.write("conda/conda-meta/history", "");
  sandbox.write("config.json",
                R"({ "servers": { "a": { "url": "x" } }, "app": { "name": "web" } })");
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

TEST_F(Workflow, TypoInAnyKeyOfALockFileIsAnError) {
  write_lock("set-nx-px");
  for (const std::string key : {"servers", "lock", "protocol", "ttl"}) {
    std::string text = contents(sandbox.work() / "my-lock.json");
    sandbox.write("typo.json", text.insert(text.find(key), "x"));
    expect("test", 2, "did you mean \"" + key);
  }
}

TEST_F(Workflow, DamagedFileIsNeverSkipped) {
  write_lock("get-then-del");
  expect("test", 1);
  std::string text = contents(sandbox.work() / kSaved);
  sandbox.write(kSaved, text.insert(text.find("pause\":"), "x"));
  expect(std::string("test ") + kSaved, 2, "a fault must be one of");

  for (const char* typo : {R"({ "servers": { "n1": {} }, "lokc": { "protocol": "bare-del" } })",
                           "{ servers: {}, lock: {} }"}) {
    sandbox.write("typo.json", typo);
    expect("test", 2, "typo.json:1:");
  }
}

TEST_F(Workflow, ExpectedOutcomeHidesNoLaterDamageByOthers) {
  sandbox.write("s.json", R"({ "servers": { "n1": {} }, "expect": "two holders",
    "lock": { "protocol": "set-nx-px", "ttl": "2s" },
    "guarded": { "stock": { "checked_by": ["lost-update"] } },
    "clients": {
      "A": [ { "acquire": "job" }, { "work": "3s" }, { "release": "job" } ],
      "B": [ { "sleep": "1s" }, { "acquire": "job", "wait": "5s" }, { "release": "job" } ],
      "C": [ { "sleep": "20s" }, { "read": "stock" }, { "work": "1s" }, { "write": "stock" } ],
      "D": [ { "sleep": "20s" }, { "read": "stock" }, { "work": "1s" }, { "write": "stock" } ] }
    })");
  expect("run s.json --seeds 1", 1, "a lost update");
}

TEST_F(Workflow, TestsAtTheSameTimeSaveOneFinding) {
  write_lock("get-then-del");
  StartedProgram first(sandbox, {"test", "--out=1"}), second(sandbox, {"test", "--out=2"}),
      third(sandbox, {"test", "--out=3"});
  for (StartedProgram* const one : {&first, &second, &third}) EXPECT_EQ(one->wait().code, 1);
  EXPECT_EQ(std::ranges::distance(fs::directory_iterator(sandbox.work() / "my-lock.findings")), 1);
}

TEST_F(Workflow, FindingThatCannotBeSavedHasNoReplayCommand) {
  write_lock("get-then-del");
  sandbox.write("my-lock.findings", "");
  EXPECT_FALSE(has_text(expect("test", 3, "BUG: ").out, "replay"));
  expect("test --save-in elsewhere", 1, std::string("test elsewhere/") + kSaved);
  expect(std::string("test elsewhere/") + kSaved, 1, "VIOLATED");
}

TEST_F(Workflow, TestSearchesEachLockOfAFolderButNoFinding) {
  write_lock("bare-del", "broken.json");
  write_lock("set-nx-px", "correct.json");
  expect("test . --max-faults 0", 1, "failed: broken.json: deleted-by-non-owner\n");

  const std::string markdown = contents(sandbox.work() / "reports-out/test/report.md");
  EXPECT_TRUE(has_text(markdown, "**failed** broken: Found 1 bug")) << markdown;
  EXPECT_TRUE(has_text(markdown, "**passed** correct: Found 0 bugs")) << markdown;

  fs::remove_all(sandbox.work() / "broken.findings");
  for (const char* shard : {"1/2", "2/2"}) {
    expect(std::string("test . --max-faults 0 --shard ") + shard, 0);
  }
  fs::remove(sandbox.work() / "reports-out/test/report.md");
  expect("merge reports-out", 1, "failed: broken.json: deleted-by-non-owner\n");
  EXPECT_EQ(contents(sandbox.work() / "reports-out/test/report.md"), markdown);
}

TEST_F(Workflow, ReachesLiveServersWithoutFurtherSettings) {
  sandbox.write("s.json", R"({ "servers": { "n1": {}, "n2": {}, "n3": {} },
    "lock": { "algorithm": "redlock" },
    "clients": { "w": { "count": 2, "steps": [
      { "acquire": "job", "wait": "5s" }, { "work": "300ms" }, { "release": "job" } ] } } })");
  expect("run s.json --world both --seeds 2", 0, "2 of 2 expectations met, 3 runs");
}

TEST_F(Workflow, EveryReportSaysWhyALiveRunWasSkipped) {
  sandbox.write("s.json", R"({ "servers": { "n1": {} }, "lock": {}, "expect": "no violation",
    "clients": { "A": [ { "acquire": "k" }, { "release": "k" }, { "sleep": "3s" } ] },
    "faults": [ { "crash": "n1", "power_loss": true, "at": "1s", "restart_after": "1s" } ] })");
  const std::string reason = "power losses are not supported in live mode";
  expect("run s.json --world both --seeds 2", 0, "skipped  s (live): " + reason);
  for (const char* file : {"junit.xml", "report.md", "report.json", "index.html"}) {
    EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out" / file), reason)) << file;
  }
  expect("run s.json --world live", 2, reason);
}

TEST_F(Workflow, OptionsThatDoNotSuitAFileOnlySkipItsLiveRun) {
  write_lock("set-nx-px");
  const std::string both = "run my-lock.json --seeds 1 --world both ";
  expect(both + "--scale 0.1", 0, "(live): at scale 0.1");
  expect(both + R"(--set servers.n1.version="6.2")", 0, R"((live): the "version" of n1)");
  expect(both + R"(--redis 127.0.0.1:1 --set servers.r={"replica_of":"n1"})", 0, "1 skipped");
}

TEST_F(Workflow, NoOldReportSurvivesAFailedCommand) {
  const std::map<std::string, std::vector<std::string>> reports{
      {"test my-lock.json --max-faults 0 --junit copy",
       {"out/test/junit.xml", "out/test/report.md", "out/test/index.html", "copy"}},
      {"run my-lock.json --seeds 2 --json copy", {"out/junit.xml", "out/index.html", "copy"}},
      {"sweep my-lock.json --vary lock.ttl=1s,2s --seeds 2", {"out/sweep.html"}}};
  const std::map<int, std::string> failures{
      {2, "{"}, {3, R"({ "servers": { "n1": {} }, "lock": { "driver": ["false"] } })"}};

  for (const auto& [start, files] : reports) {
    const std::string command =
        start + " --out out" + (start.starts_with("test") ? "" : " --allow-exec");
    for (const auto& [code, broken_file] : failures) {
      write_lock("set-nx-px");
      expect(command, 0);
      for (const auto& file : files) EXPECT_NE(contents(sandbox.work() / file), "") << file;
      sandbox.write("my-lock.json", broken_file);
      expect(command, code);
      for (const auto& file : files) EXPECT_EQ(contents(sandbox.work() / file), "") << file;
    }
  }
}

TEST_F(Workflow, FailedCommandKeepsFilesThatAreNoReports) {
  fs::create_directory(sandbox.work() / "test");
  const auto files = {"index.html", "report.json", "test/index.html", "sweep.csv"};
  for (const char* file : files) sandbox.write(file, "mine");
  expect("run missing.json --out . --json index.html", 2);
  expect("merge .", 2);
  for (const char* file : files) EXPECT_EQ(contents(sandbox.work() / file), "mine") << file;
}

TEST_F(Workflow, CopyOfTheReportMayBeAmongTheScenarios) {
  write_lock("set-nx-px");
  for (int i = 0; i < 2; ++i) expect("run . --seeds 1 --json copy.json", 0);
}

}  // namespace
}  // namespace holdfast::test
