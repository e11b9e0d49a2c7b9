// Tests the scenario format for etcd, ZooKeeper and PostgreSQL.
#include "tests/scenarios/model/format_testing.h"

namespace holdfast::model {
namespace {

const std::string kEtcdFile = R"({ "holdfast": 1, "name": "x", "description": "x",
"backend": "etcd", "worlds": ["live"], "servers": { "n1": {}, "n2": {}, "n3": {} },
"lock": { "driver": "any" }, "guarded": { "stock": {} },
"clients": { "A": [ { "acquire": "k" } ] },
"faults": [ { "crash": "leader", "at": "1s" } ] })";

// Expects exactly one error, which points into the changed value.
void expect_backend_error(const std::string& pointer, const std::string& value,
                          const std::string& text, std::map<std::string, std::string> set = {}) {
  set[pointer] = value;
  EXPECT_THAT(errors_of(kEtcdFile, set),
              testing::ElementsAre(testing::AllOf(testing::StartsWith("set " + pointer + ":1:"),
                                                  testing::HasSubstr(text))));
}

TEST(Backends, LeaderIsATargetExceptOnRedis) {
  EXPECT_TRUE(scenario_of(kEtcdFile).faults.at(0).on_leader);
  EXPECT_THAT(errors_of(kEtcdFile, {{"/backend", R"("redis")"}}),
              testing::ElementsAre(testing::HasSubstr("\"leader\"")));
}

TEST(Backends, CannotBeSimulated) {
  EXPECT_EQ(errors_of(kEtcdFile, {{"/worlds", R"(["sim", "live"])"}}),
            Texts{R"(2:12: etcd cannot be simulated; set "worlds": ["live"] and )"
                  "use holdfast run --world live"});
  EXPECT_FALSE(std::holds_alternative<Scenario>(parse_text(kEtcdFile, "f", {}, Worlds::sim_only)));
}

TEST(Backends, RejectRedisSettingsAndFaults) {
  expect_backend_error("/backend", R"("etdc")", "etcd");
  expect_backend_error("/lock", "{}", "requires the key \"driver\"");
  expect_backend_error("/lock/nodes", R"(["n1"])", "\"nodes\" is not supported");
  expect_backend_error("/servers", R"({"n1": {}})", "list three servers");
  expect_backend_error("/servers/n2", R"({"persistence": "rdb"})", "\"persistence\"");
  expect_backend_error("/servers/n2", R"({"replica_of": "n1"})", "\"replica_of\"");
  expect_backend_error("/lock", R"({"driver": "any", "fencing": true})", "up to the driver");
  expect_backend_error("/faults/0", R"({"partition": ["n1", "n2"], "at": "1s"})", "pause a member");
  expect_backend_error("/cluster", "{}", "\"cluster\"");
  expect_backend_error("/expect", R"({"key-left-behind": "holds"})", "\"key-left-behind\"");
  expect_backend_error("/requires", R"(["n1 expired"])", "only on Redis");
  for (const std::string fault :
       {R"("flush": "leader")", R"("clock": "n1", "step": "1s")", R"("drop_reply": ["A", "n1"])",
        R"("crash": "n1", "power_loss": true)", R"("restart": "n1", "persistence": "none")"}) {
    expect_backend_error("/faults/0", "{" + fault + R"(, "at": "1s"})", R"("backend": "etcd")");
  }
}

TEST(Backends, SplitCannotSeparateMembers) {
  expect_backend_error("/faults/0", R"({"partition": [["A", "n1"], ["n2"]], "at": "1s"})",
                       "links between members");
}

TEST(Backends, PostgresqlHasOnePrimaryAndOneStandby) {
  const std::string pair = R"({"n1": {}, "n1r": {"replica_of": "n1", "synchronous": true}})";
  const std::map<std::string, std::string> set{{"/backend", R"("postgresql")"}, {"/servers", pair}};
  EXPECT_TRUE(scenario_of(kEtcdFile, set).servers.at(1).synchronous);
  expect_backend_error("/servers", R"({"n1": {}, "n2": {}})", "one primary", set);
  expect_backend_error("/servers", R"({"n1": {"synchronous": true}})", "\"replica_of\"", set);
  expect_backend_error("/faults/0", R"({"pause": "leader", "at": "1s"})", "pausing", set);
  expect_backend_error("/servers", pair, "\"synchronous\"",
                       {{"/backend", R"("redis")"}, {"/faults", "[]"}});
}

}  // namespace
}  // namespace holdfast::model
