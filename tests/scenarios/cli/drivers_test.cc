// Tests how the program treats untrusted and misbehaving drivers. tests/drivers has real libraries.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class FakeDriver : public testing::Test {
 protected:
  FakeDriver() { set_behaviour(""); }

  void TearDown() override {
    unsetenv("HOLDFAST_DRIVER_TIMEOUT");
    std::ifstream pids(sandbox_.work() / "pids");
    for (std::string pid; pids >> pid;) {
      const auto runs = [&] { return fs::exists("/proc/" + pid + "/cwd"); };
      for (int i = 0; i < 500 && runs(); ++i)
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
      EXPECT_FALSE(runs()) << "process " << pid << " was left behind";
    }
  }

  void set_behaviour(const std::string& shell) {
    scenario_["lock"]["driver"] = {
        "bash", HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/fake_driver.sh", shell + " "};
  }
  void on(const std::string& type, const std::string& shell) {
    set_behaviour("if [ $type = " + type + " ]; then " + shell + "; fi");
  }
  void expect(const std::vector<std::string>& arguments, int code, const std::string& words) {
    sandbox_.write("s.json", scenario_.dump(1));
    const Outcome outcome = run_program(sandbox_, arguments);
    const std::string output = outcome.out + outcome.err;
    EXPECT_EQ(outcome.code, code) << output;
    EXPECT_TRUE(has_text(output, words)) << words << " is missing from " << output;
    EXPECT_FALSE(code > 1 && has_text(output, "violated as")) << output;
  }
  void expect_run(const std::string& world, int code, const std::string& words) {
    scenario_["worlds"] = {world};
    expect({"run", "s.json", "--allow-exec", "--world", world}, code, words);
  }

  const Sandbox sandbox_;
  nlohmann::json scenario_ = nlohmann::json::parse(R"({
    "holdfast": 1, "name": "s", "description": "Two holders", "seeds": 1, "until": "2s",
    "servers": { "n1": {} }, "lock": { "ttl": "1s", "wait": "0s" },
    "clients": {
      "A": { "steps": [{ "acquire": "k" }, { "work": "300ms" }, { "check_held": "k" },
                       { "release": "k" }] },
      "B": { "steps": [{ "acquire": "k" }, { "work": "300ms" }, { "release": "k" }] } },
    "expect": { "a bug": "violated", "mutual-exclusion": "violated" } })");
};

TEST_F(FakeDriver, DoesNotStartWithoutPermission) {
  expect({"run", "s.json"}, 2, "pass --allow-exec");
  expect({"sweep", "s.json", "--vary", "lock.ttl=1s,2s"}, 2, "pass --allow-exec");
  scenario_["negative_controls"][0] = {{"name", "hidden"},
                                       {"set", {{"/lock/driver", scenario_["lock"]["driver"]}}},
                                       {"violates", {"key-left-behind"}}};
  scenario_["lock"].erase("driver");
  expect({"run", "s.json"}, 2, "pass --allow-exec");
  scenario_["lock"]["driver"] = "../starter";
  expect({"run", "s.json"}, 2, "is unknown");
  EXPECT_FALSE(sandbox_.files().contains("pids"));
}

TEST_F(FakeDriver, ShardFileCannotGrantPermission) {
  expect({"run", "s.json", "--allow-exec", "--shard=1/1", "--out=shards"}, 0, "shard 1");
  expect({"merge", "shards"}, 2, "pass --allow-exec");
  expect({"merge", "shards", "--allow-exec"}, 0, ", as expected");
}

TEST_F(FakeDriver, OnlyItsClaimIsChecked) {
  expect_run("sim", 0, ", as expected");
  set_behaviour("claim=until_lost");
  expect_run("sim", 1, "unexpected violation: lease-exclusion");
  scenario_["expect"]["lease-exclusion"] = "violated";
  expect_run("sim", 0, ", as expected");  // Without a token, the keys are not checked.
}

TEST_F(FakeDriver, CompetesWithTheBuiltInLockAndReceivesItsSettings) {
  set_behaviour("watchdog=true");
  scenario_["clients"]["B"]["lock"] = {
      {"driver", scenario_["lock"]["driver"]}, {"options", {{"size", 7}}}, {"watchdog", true}};
  scenario_["lock"].erase("driver");
  expect_run("sim", 0, ", as expected");
  const std::string messages = contents(sandbox_.work() / "messages");
  for (const char* part : {R"("size":7)", R"("watchdog":true)", R"("client":"B")"})
    EXPECT_TRUE(has_text(messages, part)) << part;
  EXPECT_FALSE(has_text(messages, R"("client":"A")"));
}

TEST_F(FakeDriver, UnsupportedSettingsAreRejected) {
  const auto rejected = [&](const char* setting, const char* words) {
    expect({"run", "s.json", "--allow-exec", "--set", setting}, 2, words);
  };
  rejected(R"(lock.options={"sise":1})", "has no option \"sise\"");
  rejected("lock.watchdog=true", "does not implement \"watchdog\"");
  rejected(R"(servers={"n1":{},"n2":{},"n3":{}})", "does not implement \"multiple_nodes\"");
  rejected(R"(servers={"n1":{"sentinels":3},"r":{"replica_of":"n1"}})",
           "does not implement \"sentinel\"");
  rejected("lock.drift_ppm=5", "\"drift_ppm\" is up to the driver");
  rejected("lock.driver=missing.py", "does not exist");
  rejected(R"(clients.A.steps.1={"extend":"k"})", "does not implement \"extend\"");
  rejected("clients.B.process=A", "does not implement \"callers\"");
  rejected("lock.reentrant=true", "does not implement \"reentrant\"");
  rejected(R"(clients.A.steps=[{"acquire_all":["k"]}])", "does not implement \"acquire_all\"");
  rejected(R"(clients.A.steps.0={"acquire_all":["k"]})", "cannot release \"k\" alone");
  rejected(R"(faults=[{"cancel":"A","at":"1s"}])", "does not implement \"cancel\"");
  rejected(R"(faults=[{"cancel":"n1","at":"1s"}])", "must name a client");
  rejected("clients.A.process=B", "must name an earlier client");
  rejected(R"(faults=[{"crash":"A","on":{"client":"A","point":"acquire_sent"}}])", "never hits");
}

TEST_F(FakeDriver, FailureGivesItsStderrAndNoVerdict) {
  scenario_["lock"]["driver"] = {"no-such-interpreter"};
  expect_run("sim", 3, "exit 127");
  set_behaviour("version=2");
  expect_run("sim", 3, "expected protocol version 1");
  for (const char* world : {"sim", "live"}) {
    on("start", "echo $((6 * 7)) packages >&2; exit 1");
    expect_run(world, 3, "42 packages\n");
    on("release", "sleep 60 & echo $! >>pids; say nonsense");
    expect_run(world, 3, "broke the protocol");
  }
  on("release", "id=99");
  expect_run("sim", 3, "no such call");
  on("release", "exec 4<>/dev/tcp/example.com/6379");
  expect_run("sim", 3, "looks up example.com");
}

TEST_F(FakeDriver, ExceptionInEveryAcquireIsShown) {
  on("acquire", R"(say '{"type":"return","id":1,"ok":false,"error":"typo"}'; continue)");
  expect_run("sim", 1, "refused [typo]");
}

TEST_F(FakeDriver, CommandThatIsNotSimulatedGivesNoVerdict) {
  const auto send = [this](const std::string& command) {
    on("start", "exec 4<>/dev/tcp/n1/6379; echo '" + command + "' >&4");
  };
  for (const char* command :
       {"PFCOUNT log", "EVAL redis.call(ARGV[1]) 0 PFCOUNT", "INFO errorstats", "MEMORY STATS"}) {
    send(command);
    expect_run("sim", 3, "is not simulated");
  }
  send("CLIENT SETINFO lib-name x");  // Clients try this and ignore the error.
  expect_run("sim", 0, ", as expected");
  send("WAITAOF 0 0 0");  // Redis 7.0 lacks this, too.
  expect_run("sim", 0, ", as expected");
}

TEST_F(FakeDriver, HangingProcessIsKilled) {
  setenv("HOLDFAST_DRIVER_TIMEOUT", "300ms", 1);
  on("acquire", "for ((i = 0; ; ++i)); do :; done");
  expect_run("sim", 3, "did not reply within 300ms");
}

TEST_F(FakeDriver, CompilerIsAnnouncedAndHasNoTimeLimit) {
  setenv("HOLDFAST_DRIVER_TIMEOUT", "2s", 1);
  on("hello", R"(if [ ! -e built ]; then say '{"type":"compiling"}'; sleep 3; >built; )"
              R"(say '{"type":"compiled"}'; fi)");
  expect_run("live", 0, "Compiling bash");
}

TEST_F(FakeDriver, UnrepeatableViolationIsNotReported) {
  set_behaviour("token=$(wc -l <messages)");
  expect_run("sim", 3, "is not deterministic");
}

TEST_F(FakeDriver, LibraryCrashIsAFinding) {
  scenario_["expect"]["library-crash"] = "violated";
  for (const char* crash : {"exit 1", R"(say '{"type":"crash","message":"oops"}')"}) {
    on("release", crash);
    for (const char* world : {"sim", "live"}) expect_run(world, 0, "library-crash");
  }
}

TEST_F(FakeDriver, CallThatNeverReturnsIsAFinding) {
  scenario_["expect"]["bounded-calls"] = "violated";
  for (const char* call : {"held", "release"}) {
    on(call, "continue");
    expect_run("sim", 0, "bounded-calls");
  }
}

TEST_F(FakeDriver, SearchSavesAFindingThatRunsFromItsOwnFolder) {
  fs::copy_file(scenario_["lock"]["driver"][1].get<std::string>(), sandbox_.work() / "local.sh");
  scenario_["lock"]["driver"] = {"bash", "local.sh"};
  expect({"test", "s.json", "--budget=4runs", "--max-faults=0", "--jobs=1"}, 1, "BUG: ");
  expect({"run", "s.findings", "--allow-exec"}, 1, "two holders");
}

TEST_F(FakeDriver, SearchTestsFixesOnlyOnRequest) {
  const auto has_fixes = [&] {
    return std::ranges::any_of(
        fs::directory_iterator(sandbox_.work() / "s.findings"), [](const fs::path& file) {
          return fs::is_regular_file(file) && has_text(contents(file), "Tested fixes");
        });
  };
  std::vector<std::string> command{"test", "s.json", "--budget=4runs", "--max-faults=0",
                                   "--jobs=1"};
  expect(command, 1, "BUG: ");
  EXPECT_FALSE(has_fixes());

  fs::remove_all(sandbox_.work() / "s.findings");
  command.emplace_back("--explain");
  expect(command, 1, "BUG: ");
  EXPECT_TRUE(has_fixes());
}

TEST_F(FakeDriver, StarterDoesNotOverwriteFiles) {
  expect({"new", "mine", "--driver", "node"}, 0, "mine.js");
  expect({"run", "mine.json"}, 2, "pass --allow-exec");
  expect({"new", "mine", "--driver", "python"}, 2, "already exists");
  expect({"new", "in-java", "--driver", "java"}, 0, "in-java.java");
  expect({"new", "in-go", "--driver", "go"}, 0, "in-go.go");
}

}  // namespace
}  // namespace holdfast::test
