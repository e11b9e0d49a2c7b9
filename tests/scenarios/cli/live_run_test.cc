// Live runs of the program: what proves a fault, what a second attempt is for, whom a refusal is
// laid to.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;

// A scenario of half a second on one server: A is done at once, B after a while.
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

// The PATH with a redis-server in it whose first start goes as `at_first` says, in bash.
std::string path_with_server(const Workplace& place, const std::string& at_first) {
  fs::create_directories(place.path("bin"));
  const fs::path server = place.path("bin") / "redis-server";
  std::ofstream(server) << "#!/bin/bash\n"
                           "real=$(PATH=${PATH#*:}; command -v redis-server redis-check-rdb)\n"
                           "[ \"$1\" = --version ] || ! mkdir \"${0%/*}/started\" 2>/dev/null || "
                        << at_first << "\nexec -a redis-server ${real%%$'\\n'*} \"$@\" $more\n";
  fs::permissions(server, fs::perms::owner_all);
  return server.parent_path().string() + ":" + getenv("PATH");
}

TEST(LiveRun, ProvesAFaultByWhatItDid) {
  const Workplace place;
  fs::create_directories(place.work() / "all");
  const auto write = [&](const std::string& name, const std::string& faults) {
    place.write("all/" + name + ".json", short_live(name, faults));
  };
  write("a-dropped", R"({ "drop_reply": ["B", "n1"], "reset": true, "at": "0s" })");
  write("b-done", R"({ "partition": ["A", "n1"], "at": "250ms", "for": "100ms" })");
  write("c-empty", R"({ "flush": "n1", "at": "0s" })");
  run_program(place, {"run", "all", "--world", "live", "--jobs", "3", "--json", "all.json"});
  const Json all = Json::parse(contents(place.work() / "all.json"));
  const auto because = [&](std::size_t i) {
    return all.at("scenarios").at(i).at("vacuous_because").get<std::string>();
  };
  EXPECT_EQ(because(0), "");
  EXPECT_TRUE(says(because(1), "was not proved to have taken effect")) << because(1);
  EXPECT_TRUE(says(because(2), "(flush n1 at 0 s) was not proved")) << because(2);
}

TEST(LiveRun, IsTriedOnceMoreInAFreshLabWhenItsEnvironmentFailed) {
  const Workplace place;
  place.write("short.json", short_live("short", "", R"("expect": { "leak": "holds" })"));
  const std::string path = path_with_server(place, "exit 1");
  const Outcome outcome =
      run_program(place, {"run", "short.json", "--world", "live", "--json", "all.json"}, path);
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  const Json all = Json::parse(contents(place.work() / "all.json"));
  const auto& result = all.at("scenarios").at(0);
  EXPECT_EQ(result.at("runs"), 1);
  EXPECT_EQ(result.at("environment_failures"), 0);
  EXPECT_NE(result.at("second_attempt"), "") << outcome.out;
  EXPECT_TRUE(place.nothing_temporary());
}

// As the kernel does when memory runs out. B, which is killed, would never have got the lock; of A
// a judge would say that it went on in its section when its lease was over.
TEST(LiveRun, FailsWhenAClientDiesThatNoFaultHasStruck) {
  for (const char* victim : {"A", "B"}) {
    const Workplace place;
    place.write("short.json", R"({ "holdfast": 1, "name": "short", "description": "x",
      "worlds": ["live"], "servers": { "n1": {} },
      "lock": { "nodes": ["n1"], "ttl": "2s", "watchdog": false, "retry": "50ms",
                "request_timeout": "100ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "1500ms" }, { "release": "k" } ],
                   "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "9s" } ] },
      "until": "20s" })");
    StartedProgram program(place, {"run", "short.json", "--world", "live"});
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
    const std::string why = std::string("client ") + victim + " ended by itself: signal 9";
    EXPECT_TRUE(says(outcome.out + outcome.err, why)) << outcome.out << outcome.err;
  }
}

// B gives up after a second, of which the machine takes a second and a half.
TEST(LiveRun, SaysNothingOfALockWhenTheMachineStoodStill) {
  const Workplace place;
  place.write("short.json",
              R"({ "holdfast": 1, "name": "short", "description": "x", "worlds": ["live"],
    "servers": { "n1": {} },
    "lock": { "nodes": ["n1"], "ttl": "9s", "watchdog": false, "retry": "50ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "3s" }, { "release": "k" } ],
                 "B": [ { "sleep": "200ms" }, { "acquire": "k", "wait": "1s" } ] },
    "until": "20s" })");
  StartedProgram program(place, {"run", "short.json", "--world", "live"});
  constexpr std::size_t kAll = 4;  // two servers, two clients
  ASSERT_TRUE(program.reaches([&] { return program.children().size() == kAll; }));
  usleep(900'000);  // until B waits
  const std::vector<pid_t> children = program.children();
  program.send(SIGSTOP);
  for (const pid_t child : children) kill(child, SIGSTOP);
  usleep(1'500'000);
  for (const pid_t child : children) kill(child, SIGCONT);
  program.send(SIGCONT);
  const Outcome outcome = program.wait();
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_TRUE(says(outcome.out, "this machine stood still for 1.")) << outcome.out;
}

// A replica refuses writes of others than its master; a fault is no such write.
TEST(LiveRun, EmptiesAReplicaAndEvictsFromOne) {
  for (const char* fault : {R"({ "flush": "n1r", )", R"({ "evict": "n1r", "key": "k", )"}) {
    const Workplace place;
    place.write("short.json", std::string(R"({ "holdfast": 1, "name": "short", "description": "x",
      "worlds": ["live"], "servers": { "n1": {}, "n1r": { "replica_of": "n1" } },
      "lock": { "nodes": ["n1"], "ttl": "5s", "watchdog": false, "retry": "50ms",
                "request_timeout": "100ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "2s" }, { "release": "k" } ],
                   "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "9s" },
                          { "release": "k" } ] },
      "faults": [ )") + fault + R"("at": "500ms" }, { "crash": "n1", "at": "600ms" },
                  { "promote": "n1r", "at": "700ms" } ],
      "expect": { "lease-exclusion": "violated", "mutual-exclusion": "violated", "quorum-backed": "violated" },
      "until": "20s" })");
    const Outcome outcome = run_program(place, {"run", "short.json", "--world", "live"});
    EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  }
}

// Nobody acquires on the first server, and nobody gets in: not as forced, and a violation.
TEST(LiveRun, IsTriedOnceMoreWhenItWasNotAsForcedUnlessThatWouldHideAViolation) {
  const auto second_attempt = [](const std::string& expected) {
    const Workplace place;
    const std::string more = R"("requires": [ "A acquired" ], "expect": {)" + expected + "}";
    place.write("short.json", short_live("short", "", more));
    run_program(place, {"run", "short.json", "--world", "live", "--json", "all.json"},
                path_with_server(place, "more='--maxmemory 1'"));
    const Json all = Json::parse(contents(place.work() / "all.json"));
    return all.at("scenarios").at(0).at("second_attempt").get<std::string>();
  };
  EXPECT_EQ(second_attempt(R"("progress": "violated")"), "did not occur: A acquired");
  EXPECT_EQ(second_attempt(""), "");
}

// A's section lasts 30 ms longer than its lease, as if its machine had woken it late. It does so
// each time, and that is a violation.
TEST(LiveRun, IsTriedAgainWhenAClientLeftItsSectionAMomentTooLate) {
  const Workplace place;
  place.write("short.json",
              R"({ "holdfast": 1, "name": "short", "description": "x", "worlds": ["live"],
    "servers": { "n1": {} },
    "lock": { "nodes": ["n1"], "ttl": "1s", "watchdog": false, "retry": "5ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "1030ms" }, { "release": "k" } ],
                 "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "5s" },
                        { "release": "k" } ] }, "until": "9s" })");
  const Outcome outcome = run_program(place, {"run", "short.json", "--world", "live"});
  EXPECT_EQ(outcome.code, 1) << outcome.out << outcome.err;
  EXPECT_TRUE(says(outcome.out, "violated in 1 of 1")) << outcome.out;
  EXPECT_TRUE(says(outcome.out, "a client left its section a moment after")) << outcome.out;
}

// The replica dies while A holds the lock; a second later the master refuses A's release and B.
TEST(LiveRun, BlamesNoLockForWhatAMasterWithoutReplicasRefuses) {
  const Workplace place;
  place.write("short.json",
              R"({ "holdfast": 1, "name": "short", "description": "x", "worlds": ["live"],
    "servers": { "n1": { "min_replicas_to_write": 1, "min_replicas_max_lag": "1s" },
                 "n1r": { "replica_of": "n1" } },
    "lock": { "nodes": ["n1"], "ttl": "5s", "watchdog": false, "retry": "100ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "4s" }, { "release": "k" } ],
                 "B": [ { "sleep": "4s" }, { "acquire": "k", "wait": "5s" } ] },
    "faults": [ { "crash": "n1r", "at": "500ms" } ], "until": "20s" })");
  const Outcome outcome = run_program(place, {"run", "short.json", "--world", "live"});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_TRUE(says(outcome.out, "no violation")) << outcome.out;
}

}  // namespace
}  // namespace holdfast::test
