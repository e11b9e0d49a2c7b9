// Runs a sample of the encodings in lock_keys_test.cc on real Redis.
#include "tests/scenarios/worlds/common/encoded_locks.h"

#include <gtest/gtest.h>

#include "tests/scenarios/worlds/live/one_redis.h"
#include "tests/support/started_program.h"

namespace holdfast::test {
namespace {

TEST(EncodedLocks, GetTheSimulatedVerdictsOnRealRedis) {
  const Sandbox sandbox;
  const live::ServerBinary& binary = live::test::server_binary();
  std::vector<std::string> arguments{"run",       "--world", "live",
                                     "--jobs",    "6",       "--redis-server",
                                     binary.path, "--junit", "junit.xml"};
  for (std::size_t i = 0; i < kLockCases.size(); ++i) {
    const Encoding encoding{kDataTypes[(i + 4) % kDataTypes.size()], "l:$key", "'app:' .. KEYS[1]",
                            "'web:' .. ARGV[1]", static_cast<int>(i)};
    arguments.push_back(kLockCases[i].name + ".json");
    nlohmann::json scenario = encoded_lock(kLockCases[i], encoding);
    if (kLockCases[i].name.starts_with("restart")) {
      // The server must be back while A works. On a busy machine, its start takes over a second.
      scenario["lock"]["ttl"] = "8s";
      scenario["clients"]["A"][1]["work"] = "5s";
    }
    sandbox.write(arguments.back(), scenario.dump());
  }
  const Outcome outcome = run_program(sandbox, arguments);
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_TRUE(has_text(outcome.out, binary.version));
  EXPECT_TRUE(has_text(contents(sandbox.work() / "junit.xml"), binary.version));
  for (const auto& file : fs::directory_iterator(sandbox.work() / "reports-out")) {
    if (file.path().extension() == ".svg") continue;
    EXPECT_TRUE(has_text(contents(file), binary.version)) << file.path();
  }
}

TEST(EncodedLocks, AreCheckedAndRemovedOnAnExistingServer) {
  const Sandbox sandbox;
  const live::test::Servers servers;
  const auto server = servers.start("n1");
  server->call({"CONFIG", "SET", "notify-keyspace-events", "KA"});
  const Encoding encoding{kDataTypes[1], "$key", "'app:' .. KEYS[1]", "ARGV[1]", 2};
  sandbox.write("leak.json", encoded_lock(kLockCases[2], encoding).dump());
  const Outcome outcome =
      run_program(sandbox, {"run", "leak.json", "--allow-exec", "--world", "live", "--redis",
                            "127.0.0.1:" + std::to_string(server->port())});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_EQ(server->info("keyspace", "db2"), "");
}

TEST(ServerVersion, BelongsToTheLatestFamilyThatIsNotNewer) {
  using enum model::RedisVersion;
  EXPECT_EQ(live::parse_server_version("redis_version:7.0.15").family, redis_7_0);
  EXPECT_EQ(live::parse_server_version("redis_version:8.2.1").family, redis_8_0);
  EXPECT_EQ(live::parse_server_version("redis_version:8.10.0").family, redis_8_4);
  const auto valkey = live::parse_server_version("redis_version:7.2.4\r\nvalkey_version:9.1.0\r\n");
  EXPECT_EQ(valkey.family, valkey_9);
  EXPECT_EQ(valkey.text, "Valkey 9.1.0");
}

}  // namespace
}  // namespace holdfast::test
