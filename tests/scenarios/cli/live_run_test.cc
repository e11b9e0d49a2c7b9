// End-to-end tests of fault verification and retries in live runs.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;

// Returns a single-server scenario in which A releases at once and B holds the lock for 500 ms.
std::string short_live(const std::string& name, const std::string& faults,
                       const std::string& more = R"("requires": [])") {
  return R"({ "holdfast": 1, "name": ")" + name + R"(", "description": "x", "worlds": ["live"],
    "servers": { "n1": {} }, "guarded": { "stock": {} },
    "lock": { "nodes": ["n1"], "ttl": "1s", "watchdog": false, "retry": "50ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k", "wait": "2s" }, { "release": "k" } ],
                 "B": [ { "sleep": "50ms" }, { "acquire": "k", "wait": "2s" }, { "work": "500ms" },
                        { "release": "k" } ] },
    "faults": [ )" +
         faults + R"( ], "until": "10s", )" + more + " }";
}

// Returns a PATH with a redis-server wrapper that runs the bash command `at_first` on its first
// start.
std::string path_with_server(const Sandbox& sandbox, const std::string& at_first) {
  fs::create_directories(sandbox.path("bin"));
  const fs::path server = sandbox.path("bin") / "redis-server";
  std::ofstream(server) << "#!/bin/bash\n"
                           "real=$(PATH=${PATH#*:}; command -v redis-server redis-check-rdb)\n"
                           "[ \"$1\" = --version ] || ! mkdir \"${0%/*}/started\" 2>/dev/null || "
                        << at_first << "\nexec -a redis-server ${real%%$'\\n'*} \"$@\" $more\n";
  fs::permissions(server, fs::perms::owner_all);
  return server.parent_path().string() + ":" + getenv("PATH");
}

TEST(LiveRun, VerifiesFaultsByTheirEffect) {
  const Sandbox sandbox;
  fs::create_directories(sandbox.work() / "all");
  const auto write = [&](const std::string& name, const std::string& faults) {
    sandbox.write("all/" + name + ".json", short_live(name, faults));
  };
  write("a-dropped", R"({ "drop_reply": ["B", "n1"], "reset": true, "at": "0s" })");
  write("b-done", R"({ "partition": ["A", "n1"], "at": "250ms", "for": "100ms" })");
  write("c-empty", R"({ "flush": "n1", "at": "0s" })");
  run_program(sandbox, {"run", "all", "--world", "live", "--jobs", "3", "--json", "all.json"});
  const Json all = Json::parse(contents(sandbox.work() / "all.json"));
  const auto because = [&](std::size_t i) {
    return all.at("scenarios").at(i).at("vacuous_reason").get<std::string>();
  };
  EXPECT_EQ(because(0), "");
  EXPECT_TRUE(has_text(because(1), "could not be verified")) << because(1);
  EXPECT_TRUE(has_text(because(2), "(flush n1 at 0 s) could not be verified")) << because(2);
}

// B crashes at its first acquire. The second fault needs hits from both of B's incarnations.
TEST(LiveRun, FailpointCountsSurviveClientRestart) {
  const Sandbox sandbox;
  sandbox.write(
      "restart.json",
      short_live("restart", R"(
    { "crash": "B", "restart_after": "10ms", "on": { "client": "B", "point": "acquired" } },
    { "pause": "B", "for": "50ms", "on": { "client": "B", "point": "quorum_counted", "nth": 2 } })",
                 R"("requires": ["B released"], "expect": { "key-left-behind": "holds" })"));
  const Outcome outcome = run_program(sandbox, {"run", "restart.json", "--world", "live"});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
}

TEST(LiveRun, RetriesAfterEnvironmentFailure) {
  const Sandbox sandbox;
  sandbox.write("short.json",
                short_live("short", "", R"("expect": { "key-left-behind": "holds" })"));
  const std::string path = path_with_server(sandbox, "exit 1");
  const Outcome outcome =
      run_program(sandbox, {"run", "short.json", "--world", "live", "--json", "all.json"}, path);
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  const Json all = Json::parse(contents(sandbox.work() / "all.json"));
  const auto& result = all.at("scenarios").at(0);
  EXPECT_EQ(result.at("runs"), 1);
  EXPECT_EQ(result.at("environment_failures"), 0);
  EXPECT_NE(result.at("retry_reason"), "") << outcome.out;
  EXPECT_TRUE(sandbox.tmp_is_empty());
}

// Imitates the OOM killer. If the exit went unnoticed, the checker would report that A outlived its
// lease or that B never got the lock.
TEST(LiveRun, FailsIfClientExitsUnexpectedly) {
  for (const char* victim : {"A", "B"}) {
    const Sandbox sandbox;
    sandbox.write("short.json", R"({ "holdfast": 1, "name": "short", "description": "x",
      "worlds": ["live"], "servers": { "n1": {} },
      "lock": { "nodes": ["n1"], "ttl": "2s", "watchdog": false, "retry": "50ms",
                "request_timeout": "100ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "1500ms" }, { "release": "k" } ],
                   "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "9s" } ] },
      "until": "20s" })");
    StartedProgram program(sandbox, {"run", "short.json", "--world", "live"});
    const std::string log = std::string("/") + victim + ".log";
    const bool killed = program.reaches([&] {
      for (const pid_t child : program.children()) {
        const fs::path process = "/proc/" + std::to_string(child);
        std::error_code error;
        const std::string output = fs::read_symlink(process / "fd/1", error);
        if (output.ends_with(log)) return kill(child, SIGKILL) == 0;
      }
      return false;
    });
    EXPECT_TRUE(killed);
    const Outcome outcome = program.wait();
    EXPECT_EQ(outcome.code, 3) << outcome.out << outcome.err;
    const std::string why = std::string("client ") + victim + " exited unexpectedly: signal 9";
    EXPECT_TRUE(has_text(outcome.out + outcome.err, why)) << outcome.out << outcome.err;
  }
}

// All processes stall for 1.5 s during B's 1 s wait, so B's acquire returns late.
TEST(LiveRun, RetriesAfterHostStall) {
  const Sandbox sandbox;
  sandbox.write("short.json",
                R"({ "holdfast": 1, "name": "short", "description": "x", "worlds": ["live"],
    "servers": { "n1": {} },
    "lock": { "nodes": ["n1"], "ttl": "9s", "watchdog": false, "retry": "50ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "3s" }, { "release": "k" } ],
                 "B": [ { "sleep": "200ms" }, { "acquire": "k", "wait": "1s" } ] },
    "until": "20s" })");
  StartedProgram program(sandbox, {"run", "short.json", "--world", "live"});
  constexpr std::size_t kAll = 4;  // Two servers and two clients.
  ASSERT_TRUE(program.reaches([&] { return program.children().size() == kAll; }));
  usleep(900'000);  // Let B start waiting.
  const std::vector<pid_t> children = program.children();
  program.send(SIGSTOP);
  for (const pid_t child : children) kill(child, SIGSTOP);
  usleep(1'500'000);
  for (const pid_t child : children) kill(child, SIGCONT);
  program.send(SIGCONT);
  const Outcome outcome = program.wait();
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_TRUE(has_text(outcome.out, "the host stalled for 1.")) << outcome.out;
}

// These faults must work even though a replica is read-only.
TEST(LiveRun, FlushAndEvictWorkOnReplica) {
  for (const char* fault : {R"({ "flush": "n1r", )", R"({ "evict": "n1r", "key": "k", )"}) {
    const Sandbox sandbox;
    sandbox.write("short.json", std::string(R"({ "holdfast": 1, "name": "short", "description": "x",
      "worlds": ["live"], "servers": { "n1": {}, "n1r": { "replica_of": "n1" } },
      "lock": { "nodes": ["n1"], "ttl": "5s", "watchdog": false, "retry": "50ms",
                "request_timeout": "100ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "2s" }, { "release": "k" } ],
                   "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "9s" },
                          { "release": "k" } ] },
      "faults": [ )") + fault + R"("at": "500ms" }, { "crash": "n1", "at": "600ms" },
                  { "promote": "n1r", "at": "700ms" } ],
      "expect": { "lease-exclusion": "violated", "mutual-exclusion": "violated",
    "key-lost": "violated" },
      "until": "20s" })");
    const Outcome outcome = run_program(sandbox, {"run", "short.json", "--world", "live"});
    EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  }
}

// The first attempt's server rejects all writes. That both misses `requires` and violates progress.
TEST(LiveRun, RetriesUnmetRequiresUnlessViolationIsUnexpected) {
  const auto retry_reason = [](const std::string& expected) {
    const Sandbox sandbox;
    const std::string more = R"("requires": [ "A acquired" ], "expect": {)" + expected + "}";
    sandbox.write("short.json", short_live("short", "", more));
    // A rival would excuse the failure, and so would a call that is long enough to time out.
    const std::string alone =
        R"(clients={"A": [{"acquire": "k", "wait": "0s"}, {"release": "k"}]})";
    run_program(sandbox,
                {"run", "short.json", "--world", "live", "--set", alone, "--json", "all.json"},
                path_with_server(sandbox, "more='--maxmemory 1'"));
    const Json all = Json::parse(contents(sandbox.work() / "all.json"));
    return all.at("scenarios").at(0).at("retry_reason").get<std::string>();
  };
  EXPECT_EQ(retry_reason(R"("progress": "violated")"), "did not occur: A acquired");
  EXPECT_EQ(retry_reason(""), "");
}

// A outlives its lease by 30 ms, which looks like a late wake-up. It happens on every attempt, so
// it is reported as a violation.
TEST(LiveRun, RetriesShortOverlapAndReportsItIfItPersists) {
  const Sandbox sandbox;
  sandbox.write("short.json",
                R"({ "holdfast": 1, "name": "short", "description": "x", "worlds": ["live"],
    "servers": { "n1": {} },
    "lock": { "nodes": ["n1"], "ttl": "1s", "watchdog": false, "retry": "5ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "1030ms" }, { "release": "k" } ],
                 "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "5s" },
                        { "release": "k" } ] }, "until": "9s" })");
  const Outcome outcome = run_program(sandbox, {"run", "short.json", "--world", "live"});
  EXPECT_EQ(outcome.code, 1) << outcome.out << outcome.err;
  EXPECT_TRUE(has_text(outcome.out, "violated in 1 of 1")) << outcome.out;
  EXPECT_TRUE(has_text(outcome.out, "left its critical section less than 50 ms late"))
      << outcome.out;
}

// The replica crashes while A holds the lock. A second later, min-replicas-to-write makes the
// master reject A's release and B's acquire.
TEST(LiveRun, NoReplicasErrorsAreNotViolations) {
  const Sandbox sandbox;
  sandbox.write("short.json",
                R"({ "holdfast": 1, "name": "short", "description": "x", "worlds": ["live"],
    "servers": { "n1": { "min_replicas_to_write": 1, "min_replicas_max_lag": "1s" },
                 "n1r": { "replica_of": "n1" } },
    "lock": { "nodes": ["n1"], "ttl": "5s", "watchdog": false, "retry": "100ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "4s" }, { "release": "k" } ],
                 "B": [ { "sleep": "4s" }, { "acquire": "k", "wait": "5s" } ] },
    "faults": [ { "crash": "n1r", "at": "500ms" } ], "until": "20s" })");
  const Outcome outcome = run_program(sandbox, {"run", "short.json", "--world", "live"});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_TRUE(has_text(outcome.out, "no violation")) << outcome.out;
}

}  // namespace
}  // namespace holdfast::test
