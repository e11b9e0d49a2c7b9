// End-to-end tests of live runs with real Sentinels: faults, failover and cleanup.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/support/started_program.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;

// Returns a scenario with a master, a replica, three Sentinels and a client that idles for
// `length`.
std::string watched_master(const std::string& faults, const std::string& requirement,
                           const std::string& length) {
  return R"({ "holdfast": 1, "name": "watched", "description": "x", "worlds": ["live"],
    "servers": { "n1": { "sentinels": 3, "down_after": "1s" }, "n1r": { "replica_of": "n1" } },
    "guarded": { "stock": {} },
    "lock": { "nodes": ["n1"], "ttl": "1s", "watchdog": false, "retry": "50ms",
              "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "release": "k" }, { "sleep": ")" +
         length + R"(" } ] },
    "faults": [ )" +
         faults + R"( ], "requires": [ ")" + requirement + R"(" ], "until": "20s" })";
}

constexpr const char* kKilled = R"({ "crash": "n1", "at": "500ms" })";

// Runs the scenario. Returns an empty string if every fault was verified and the required events
// occurred, and otherwise the reason.
std::string vacuous_reason(const Sandbox& place, const std::string& scenario) {
  place.write("watched.json", scenario);
  const Outcome outcome =
      run_program(place, {"run", "watched.json", "--world", "live", "--json", "all.json"});
  if (outcome.code > 1) return outcome.out + outcome.err;
  const Json all = Json::parse(contents(place.work() / "all.json"));
  EXPECT_TRUE(place.tmp_is_empty());
  return all.at("scenarios").at(0).at("vacuous_reason").get<std::string>();
}

TEST(LiveSentinels, PromoteTheReplicaOfAKilledMaster) {
  const Sandbox place;
  EXPECT_EQ(vacuous_reason(place, watched_master(kKilled, "n1r promoted after 1400ms", "5s")), "");
}

TEST(LiveSentinels, FailOverWhenPartitionedFromMaster) {
  const Sandbox place;
  const std::string cut = R"({ "partition": ["s1", "n1"], "at": "500ms" },
                             { "partition": ["s2", "n1"], "mode": "refuse", "at": "500ms" })";
  EXPECT_EQ(vacuous_reason(place, watched_master(cut, "n1r promoted", "6s")), "");
}

TEST(LiveSentinels, DoNotFailOverWhenPartitionedFromEachOther) {
  const Sandbox place;
  const std::string cut = std::string(kKilled) + R"(,
    { "partition": ["s1", "s2"], "at": "0s" }, { "partition": ["s3", "s1"], "at": "0s" },
    { "partition": ["s2", "s3"], "mode": "refuse", "at": "0s" })";
  EXPECT_EQ(vacuous_reason(place, watched_master(cut, "n1r never promoted", "5s")), "");
}

TEST(LiveSentinels, DoNotFailOverWithoutQuorum) {
  const Sandbox place;
  const std::string dead = std::string(kKilled) + R"(,
    { "crash": "s1", "at": "100ms" }, { "crash": "s3", "at": "100ms" })";
  EXPECT_EQ(vacuous_reason(place, watched_master(dead, "n1r never promoted", "5s")), "");
}

TEST(LiveSentinels, EverySentinelFaultIsVerified) {
  const Sandbox place;
  const std::string faults = R"({ "pause": "s1", "at": "100ms", "for": "200ms" },
    { "crash": "s2", "at": "100ms", "restart_after": "300ms" },
    { "clock": "s3", "step": "10s", "at": "100ms" },
    { "restart": "s1", "at": "1500ms" },
    { "reset": ["s3", "n1"], "at": "200ms" },
    { "delay": ["s3", "n1r"], "by": "10ms", "at": "200ms", "for": "200ms" },
    { "drop_reply": ["s3", "n1"], "reset": true, "at": "500ms" },
    { "delay": ["A", "s1"], "by": "1ms", "at": "0s", "for": "200ms" },
    { "partition": ["n1", "n1r"], "mode": "hold", "at": "100ms", "for": "200ms" })";
  EXPECT_EQ(vacuous_reason(place, watched_master(faults, "A released", "3s")), "");
}

TEST(LiveSentinels, LinkFaultsThatMeetNoTrafficDoNotCount) {
  const Sandbox place;
  // A has released its lock by then, and never connects to the replica.
  for (const char* fault : {R"({ "partition": ["A", "n1"], "at": "600ms", "for": "100ms" })",
                            R"({ "delay": ["A", "n1r"], "by": "10ms", "at": "0s" })"}) {
    EXPECT_NE(vacuous_reason(place, watched_master(fault, "A released", "1s")), "") << fault;
  }
}

// A clock jump puts a Sentinel into TILT mode. With two of three in TILT there is no quorum.
TEST(LiveSentinels, DoNotFailOverInTiltMode) {
  const Sandbox place;
  const std::string jumps = std::string(kKilled) + R"(,
    { "clock": "s1", "step": "-10s", "at": "400ms" },
    { "clock": "s2", "step": "-10s", "at": "400ms" })";
  EXPECT_EQ(vacuous_reason(place, watched_master(jumps, "n1r never promoted", "5s")), "");
}

TEST(LiveSentinels, AreStoppedOnInterrupt) {
  const Sandbox place;
  place.write("watched.json", watched_master("", "A released", "15s"));
  StartedProgram program(place, {"run", "watched.json", "--world", "live"});
  std::vector<pid_t> children;
  constexpr std::size_t kServersSentinelsAndClient = 3 + 3 + 1;
  ASSERT_TRUE(program.reaches([&] {
    children = program.children();
    return children.size() == kServersSentinelsAndClient;
  }));
  program.interrupt();
  EXPECT_EQ(program.wait().code, 130);
  for (const pid_t child : children) {
    EXPECT_FALSE(fs::exists("/proc/" + std::to_string(child))) << "process " << child << " leaked";
  }
  EXPECT_TRUE(place.tmp_is_empty());
}

// The third Sentinel fails to start. The other two and the servers must be stopped.
TEST(LiveSentinels, AreStoppedWhenOneFailsToStart) {
  const Sandbox place;
  fs::create_directories(place.path("bin"));
  const fs::path server = place.path("bin") / "redis-server";
  std::ofstream(server) << "#!/bin/bash\n"
                           "real=$(PATH=${PATH#*:}; command -v redis-server redis-check-rdb)\n"
                           "[[ \"$1\" == */s3.conf ]] && { echo no third >&2; exit 1; }\n"
                           "[ \"$1\" = --version ] || echo $$ >>\"${0%/*}/started\"\n"
                           "exec -a redis-server ${real%%$'\\n'*} \"$@\"\n";
  fs::permissions(server, fs::perms::owner_all);
  place.write("watched.json", watched_master("", "A released", "1s"));
  const std::string path = server.parent_path().string() + ":" + getenv("PATH");
  const Outcome outcome = run_program(place, {"run", "watched.json", "--world", "live"}, path);
  EXPECT_EQ(outcome.code, 3);
  EXPECT_NE(outcome.out.find("no third"), std::string::npos) << outcome.out << outcome.err;
  std::ifstream started(place.path("bin") / "started");
  std::size_t processes = 0;
  for (std::string process; started >> process; ++processes) {
    EXPECT_FALSE(fs::exists("/proc/" + process)) << "process " << process << " leaked";
  }
  EXPECT_EQ(processes, 3U * 5U);  // The run is attempted three times, with five processes each.
  EXPECT_TRUE(place.tmp_is_empty());
}

}  // namespace
}  // namespace holdfast::test
