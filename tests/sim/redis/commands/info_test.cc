// Tests the state that INFO and ROLE report.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisInfo : public RedisFixture {
 public:
  void expect_info(const char* section, const std::string& line) {
    EXPECT_NE(run("INFO", section).find(line), std::string::npos) << line << "\n"
                                                                  << run("INFO", section);
  }
};

TEST_F(RedisInfo, RestartResetsTheCounters) {
  run("GET", "k");
  expect_info("stats", "keyspace_misses:1\r\n");
  node(1).crash(CrashKind::kill);
  node(1).restart(Persistence::none);
  sessions[1] = node(1).open_session(kActor);
  expect_info("stats", "total_connections_received:1\r\n");
  expect_info("stats", "keyspace_misses:0\r\n");
}

TEST_F(RedisFixture, DirtyCounterIgnoresCommandsWithoutEffect) {
  const auto changes = [this] {
    const std::string info = run("INFO", "persistence");
    const std::string field = "rdb_changes_since_last_save:";
    return std::stoi(info.substr(info.find(field) + field.size()));
  };
  const int before = changes();
  run("SET", "k", "v", "NX");
  EXPECT_EQ(changes(), before + 1);
  run("SET", "k", "w", "NX");
  run("DEL", "none");
  run("EVAL", "return redis.call('del', 'none')", "0");
  EXPECT_EQ(changes(), before + 1);
  run("EVAL", "return redis.call('del', 'k')", "0");
  EXPECT_EQ(changes(), before + 2);
}

TEST_F(RedisFixture, ReplicaOfAnUnknownAddressStaysDisconnected) {
  run("SET", "k", "v");
  EXPECT_EQ(run("REPLICAOF", "localhost", "9999"), "+OK");
  EXPECT_EQ(run("ROLE"), "[slave localhost :9999 connect :-1]");
  EXPECT_EQ(run("SET", "k", "w"), "-READONLY You can't write against a read only replica.");
  EXPECT_EQ(run("GET", "k"), "v");
  run("CONFIG", "SET", "replica-serve-stale-data", "no");
  at_ms(5000);
  EXPECT_EQ(run("GET", "k"),
            "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.");
  EXPECT_EQ(run("REPLICAOF", "elsewhere", "1"), "+OK");
  EXPECT_EQ(run("REPLICAOF", "NO", "ONE"), "+OK");
  EXPECT_EQ(run("SET", "k", "w"), "+OK");
}

TEST_F(RedisInfo, NoMoreKeysAreTrackedThanConfigured) {
  run("HELLO", "3");
  run("CLIENT", "TRACKING", "ON");
  run("MGET", "a", "b", "c");
  EXPECT_NE(run("INFO", "stats").find("tracking_total_keys:3"), std::string::npos);
  run("CONFIG", "SET", "tracking-table-max-keys", "1");
  EXPECT_EQ(host.pushes.size(), 2U);
  EXPECT_NE(run("INFO", "stats").find("tracking_total_keys:1"), std::string::npos);
}

}  // namespace holdfast::sim
