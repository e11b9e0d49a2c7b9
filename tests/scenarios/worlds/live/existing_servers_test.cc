// Tests live runs on user-provided servers (--redis).
#include "scenarios/src/worlds/live/backends/redis/existing_servers.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/live/backends/redis/monitor.h"
#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "scenarios/src/worlds/live/backends/redis/server_clock.h"
#include "scenarios/src/worlds/live/client/key_prefix.h"
#include "scenarios/src/worlds/live/network/server_address.h"
#include "sim/os/environment_failure.h"
#include "tests/scenarios/worlds/live/one_redis.h"
#include "tests/support/started_program.h"

namespace holdfast::live {
namespace {

using holdfast::test::catalogue;
using holdfast::test::Outcome;
using holdfast::test::run_program;
using holdfast::test::Sandbox;
using Addresses = std::vector<Endpoint>;

Addresses addresses(std::string_view text) {
  return std::get<Addresses>(parse_server_addresses(text));
}

model::Scenario parsed(const std::string& text) {
  auto result = model::parse_text(text, "x.json");
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
    ADD_FAILURE() << errors->front().text();
    return {};
  }
  return std::get<model::Scenario>(std::move(result));
}

std::string at(const RedisProcess& server) { return "127.0.0.1:" + std::to_string(server.port()); }

TEST(ServerAddresses, ParsesHostPortLists) {
  const Addresses list =
      addresses("127.0.0.1:6379,redis://u:a%2C%FF@redis.example:1/2,[::1]:65535");
  ASSERT_EQ(list.size(), 3u);
  EXPECT_EQ(list[1].name, "redis.example:1");
  EXPECT_EQ(to_url(list[1]), "redis://u:a%2C%FF@redis.example:1/2");
  EXPECT_EQ(list[2].host, "::1");
  EXPECT_EQ(to_url(list[2]), "[::1]:65535");
  for (const char* bad : {"", ",", "sentinel://a/m", ":1", "host:", "host:0", "host:65536",
                          "host:1x", "host:-1", "::1:6379", "a:1,", "a:1,,b:2"}) {
    EXPECT_TRUE(std::holds_alternative<std::string>(parse_server_addresses(bad))) << bad;
  }
}

TEST(KeyPrefix, IsAppliedToLockKeysAndGuardedResources) {
  const auto scenario =
      with_key_prefix(parsed(holdfast::test::contents(catalogue("gc-pause"))), "{mine}:");
  EXPECT_EQ(scenario.guarded.at(0).name, "{mine}:stock");
  for (const auto& client : scenario.clients) {
    for (const auto& step : client.steps) {
      EXPECT_TRUE(step.target.empty() || step.target.starts_with("{mine}:")) << step.target;
    }
  }
}

TEST(KeyPrefix, StrippingDetectsForeignKeys) {
  MonitorLine ours;
  ours.arguments = {"SET", "{mine}:jobs/42", "token", "NX"};
  EXPECT_TRUE(strip_key_prefix(ours, "{mine}:"));
  EXPECT_EQ(ours.arguments[1], "jobs/42");
  MonitorLine others;
  others.arguments = {"SET", "jobs/42", "token", "NX"};
  EXPECT_FALSE(strip_key_prefix(others, "{mine}:"));
}

TEST(ClockReading, AgreesUnlessTheClockJumped) {
  const test::Servers servers;
  const auto node = servers.start("n1");
  CommandConnection commands("127.0.0.1", node->port());
  const ClockReading first = read_clock(commands);
  EXPECT_GT(first.error, Duration::zero());
  EXPECT_TRUE(read_clock(commands).agrees_with(first)) << "the clock has not jumped";
  ClockReading stepped = first;
  stepped.wall_minus_host += std::chrono::hours(1);
  EXPECT_FALSE(read_clock(commands).agrees_with(stepped));
  node->kill_hard();
  EXPECT_THROW(read_clock(commands), os::EnvironmentFailure);
}

std::string refusal(const std::string& text, const std::string& servers) {
  const auto errors = validate_for_existing_servers(parsed(text), addresses(servers));
  return errors.empty() ? "" : errors.front().text();
}

void expect_refused(const std::string& text, const std::string& servers, const std::string& words) {
  const std::string message = refusal(text, servers);
  EXPECT_TRUE(message.starts_with("x.json:")) << message;
  EXPECT_NE(message.find(words), std::string::npos) << message;
}

TEST(ExistingServers, RejectsServerFaults) {
  const auto text = [](const std::string& name) {
    return holdfast::test::contents(catalogue(name));
  };
  EXPECT_EQ(refusal(text("gc-pause"), "a:1,a:2"), "");
  EXPECT_EQ(refusal(text("gc-pause"), "a:1"), "")
      << "the last node can also hold the guarded resource";
  expect_refused(text("redlock-clock-step"), "a:1,a:2,a:3,a:4,a:5", "targets a server");
  expect_refused(text("redlock-amnesia"), "a:1,a:2,a:3,a:4,a:5", "targets a server");
  expect_refused(text("fast-server-clock"), "a:1", "clock");
  expect_refused(text("failover-loses-lock"), "a:1", "replica");
}

// A promotion that restarts the old master expands to two faults with the same source location.
TEST(ExistingServers, ReportsEachErrorOnce) {
  const auto errors = validate_for_existing_servers(
      parsed(holdfast::test::changed("failover-loses-lock", "{ \"promote\": \"n1r\",",
                                     "{ \"promote\": \"n1r\", "
                                     "\"old_master_returns_after\": \"3s\",")),
      addresses("a:1"));
  std::set<std::string> texts;
  for (const auto& error : errors) texts.insert(error.text());
  EXPECT_EQ(texts.size(), errors.size());
  EXPECT_GE(errors.size(), 2u);
}

TEST(ExistingServers, DetectsAliasesOfOneServer) {
  const auto same = [](const std::string& text) {
    const auto two = addresses(text);
    return same_address(two[0], two[1]);
  };
  EXPECT_TRUE(same("a:1,a:1"));
  EXPECT_TRUE(same("127.0.0.1:1,127.1:1"));
  EXPECT_FALSE(same("127.0.0.1:1,127.0.0.1:2"));
  EXPECT_FALSE(same("127.0.0.1:1,127.0.0.2:1"));
  EXPECT_FALSE(same("[::1]:1,127.0.0.1:1"));
}

TEST(ExistingServers, RequiresOneAddressPerNode) {
  const std::string text = holdfast::test::contents(catalogue("gc-pause"));
  expect_refused(text, "a:1,a:2,a:3", "--redis names 3 servers; expected 1 for the lock's nodes");
  const std::string five = holdfast::test::contents(catalogue("redlock-partitioned-holder"));
  expect_refused(five, "a:1,a:2,a:3,a:4", "--redis names 4 servers; expected 5");
}

// The fencing counter has no TTL, so the run must delete it explicitly.
TEST(ExistingServers, UsesKeyPrefixAndCleansUp) {
  const Sandbox place;
  const test::Servers servers;
  const auto node = servers.start("n1");
  const auto guarded = servers.start("guarded");
  node->call({"SET", "jobs/42", "unrelated"});
  const Outcome outcome =
      run_program(place,
                  {"run", catalogue("gc-pause-fenced"), "--world", "live", "--redis",
                   at(*node) + "," + at(*guarded), "--json", "all.json"},
                  place.path("no-redis-server-here"));
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_EQ(node->call({"GET", "jobs/42"}).text, "unrelated");
  EXPECT_TRUE(node->call({"DBSIZE"}).is_integer(1));
  EXPECT_TRUE(guarded->call({"DBSIZE"}).is_integer(0));
  EXPECT_NE(node->info("commandstats", "cmdstat_evalsha").find("calls="), std::string::npos)
      << "the clients must have used this server";
  EXPECT_EQ(holdfast::test::contents(place.work() / "all.json").find("{holdfast:"),
            std::string::npos)
      << "reports do not show the prefix";
  EXPECT_TRUE(place.tmp_is_empty());
}

TEST(ExistingServers, OneServerCanHoldLockAndResource) {
  const Sandbox place;
  const test::Servers servers;
  const auto node = servers.start("n1");
  // Without notifications, a retry that coincides with the expiry leaves the keys unchecked.
  node->call({"CONFIG", "SET", "notify-keyspace-events", "KA"});
  const Outcome outcome =
      run_program(place, {"run", catalogue("gc-pause"), "--world", "live", "--redis", at(*node)});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_NE(outcome.out.find("violated in 1 of 1"), std::string::npos) << outcome.out;
  EXPECT_TRUE(node->call({"DBSIZE"}).is_integer(0));
  const std::string page =
      holdfast::test::contents(place.work() / "reports-out/gc-pause-live-seed-1.html");
  EXPECT_NE(page.find("--redis " + at(*node)), std::string::npos) << "how to run it again";
  const auto all =
      nlohmann::json::parse(holdfast::test::contents(place.work() / "reports-out/report.json"));
  const auto& findings =
      all.at("scenarios").at(0).at("violations").at(0).at("check_result").at("findings");
  EXPECT_EQ(findings.at("key-lost").at("state"), "held")
      << "MONITOR must have provided server-side evidence";
}

// MONITOR's timestamps come from the server's clock, so after a jump they cannot order the events.
TEST(ExistingServers, ClockJumpLeavesKeysUnchecked) {
  const Sandbox place;
  const test::Servers servers;
  ServerClock clock(place.work() / "n1.clock", find_clock_shim());
  RedisOptions options = servers.options("n1");
  options.environment = clock.environment();
  const auto node = servers.start(options);
  holdfast::test::StartedProgram program(
      place, {"run", catalogue("gc-pause"), "--world", "live", "--redis", at(*node)});
  ASSERT_TRUE(program.reaches([&] { return !node->call({"DBSIZE"}).is_integer(0); }));
  clock.step(std::chrono::milliseconds(50), *node);

  const Outcome outcome = program.wait();
  const std::string report = holdfast::test::contents(place.work() / "reports-out/report.json");
  EXPECT_NE(report.find("a server's clock jumped during the run"), std::string::npos)
      << outcome.out << outcome.err;
  EXPECT_EQ(report.find("MONITOR missed"), std::string::npos);
}

TEST(ExistingServers, CleansUpAfterCtrlC) {
  const Sandbox place;
  const test::Servers servers;
  const auto node = servers.start("n1");
  holdfast::test::StartedProgram program(place, {"run", catalogue("gc-pause"), "--world", "live",
                                                 "--scale", "1", "--redis", at(*node)});
  ASSERT_TRUE(program.reaches([&] { return !node->call({"DBSIZE"}).is_integer(0); }));
  program.interrupt();
  EXPECT_EQ(program.wait().code, 130);
  EXPECT_TRUE(node->call({"DBSIZE"}).is_integer(0));
}

TEST(ExistingServers, ServerCrashIsAnEnvironmentFailure) {
  const Sandbox place;
  const test::Servers servers;
  const auto node = servers.start("n1");
  holdfast::test::StartedProgram program(place, {"run", catalogue("gc-pause"), "--world", "live",
                                                 "--scale", "1", "--redis", at(*node)});
  ASSERT_TRUE(program.reaches([&] { return !node->call({"DBSIZE"}).is_integer(0); }));
  node->kill_hard();
  const Outcome outcome = program.wait();
  EXPECT_EQ(outcome.code, 3);
  EXPECT_NE(outcome.out.find("environment failure"), std::string::npos) << outcome.out;
  EXPECT_TRUE(place.tmp_is_empty());
}

TEST(ExistingServers, UnreachableServerIsAnEnvironmentFailure) {
  const Sandbox place;
  const test::Servers servers;
  auto gone = servers.start("n1");
  const std::string address = at(*gone);
  gone.reset();
  const Outcome outcome = run_program(place, {"run", catalogue("gc-pause"), "--world", "live",
                                              "--redis", address, "--json", "all.json"});
  EXPECT_EQ(outcome.code, 3);
  const auto all = nlohmann::json::parse(holdfast::test::contents(place.work() / "all.json"));
  EXPECT_EQ(all.at("scenarios").at(0).at("environment_failure"),
            "cannot reach the Redis server at " + address + ": Connection refused");
  EXPECT_EQ(all.at("scenarios").at(0).at("checked"), 0);
}

TEST(ExistingServers, RejectsReplica) {
  const test::Servers servers;
  const auto master = servers.start("n1");
  RedisOptions options = servers.options("n1r");
  options.replica_of = MasterAddress{"127.0.0.1", master->port()};
  const auto replica = servers.start(options);
  const auto scenario = parsed(holdfast::test::contents(catalogue("gc-pause")));
  EXPECT_NO_THROW(ExistingServers(scenario, addresses(at(*master))));
  EXPECT_THROW(ExistingServers(scenario, addresses(at(*replica))), os::EnvironmentFailure);
}

}  // namespace
}  // namespace holdfast::live
