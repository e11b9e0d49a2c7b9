// Tests which command patterns count as locks. A flush between two clients' acquisitions produces
// an overlap only if the pattern is recognized.
#include <gtest/gtest.h>

#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using test::Client;

const std::string kFirstToken = "a-0123456789abcdef";
const std::string kSecondToken = "b-0123456789abcdef";

// Redisson's scripts, which store the holder in the hash field "client:thread".
constexpr const char* kLockHash =
    "if ((redis.call('exists', KEYS[1]) == 0) or (redis.call('hexists', KEYS[1], ARGV[2]) == 1)) "
    "then redis.call('hincrby', KEYS[1], ARGV[2], 1); redis.call('pexpire', KEYS[1], ARGV[1]); "
    "return nil; end; return redis.call('pttl', KEYS[1]);";
constexpr const char* kUnlockHash =
    "if (redis.call('hexists', KEYS[1], ARGV[3]) == 0) then return nil; end; "
    "local counter = redis.call('hincrby', KEYS[1], ARGV[3], -1); "
    "if (counter > 0) then redis.call('pexpire', KEYS[1], ARGV[2]); return 0; "
    "else redis.call('del', KEYS[1]); redis.call('publish', KEYS[2], ARGV[1]); return 1; end; "
    "return nil;";

class LockPatterns : public testing::Test {
 protected:
  std::string overlaps() {
    std::string text;
    for (const auto& line : server.possible_overlaps()) text += line + "\n";
    return text;
  }
  static std::string lock_hash(Client& client, const std::string& owner) {
    return client.call({"EVAL", kLockHash, "1", "RL", "30000", owner});
  }
  static std::string unlock_hash(Client& client, const std::string& owner) {
    return client.call({"EVAL", kUnlockHash, "2", "RL", "ch", "0", "30000", owner});
  }
  // Runs the commands on both clients, with a flush in between.
  void both(const std::vector<std::vector<std::string>>& commands) {
    for (Client* const client : {&a, &b}) {
      for (const auto& command : commands) {
        const std::string reply = client->call(command);
        ASSERT_FALSE(reply.starts_with("-")) << reply;
      }
      if (client == &a) server.fault("flush n1");
    }
  }

  LoopbackServer server;
  Client a{server.port()}, b{server.port()}, c{server.port()};
};

TEST_F(LockPatterns, DetectsLocksInAnyDatabase) {
  for (Client* const client : {&a, &b}) {
    ASSERT_EQ(client->call({"SELECT", "1"}), "OK");
    ASSERT_EQ(client->acquire("lk", client == &a ? kFirstToken : kSecondToken, "30000"), "OK");
    if (client == &a) server.fault("flush n1");
  }
  EXPECT_NE(overlaps().find("of lk (database 1): client 1"), std::string::npos);
}

TEST_F(LockPatterns, DatabasesAreIndependent) {
  ASSERT_EQ(a.acquire("lk", kFirstToken), "OK");
  ASSERT_EQ(b.call({"SELECT", "1"}), "OK");
  ASSERT_EQ(b.acquire("lk", kSecondToken), "OK");
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, DetectsLocksAfterSeventyThousandKeys) {
  ASSERT_EQ(c.call({"EVAL",
                    "for i = 1, 70000 do redis.call('set', 'order:' .. i, 'token-' .. i, 'NX', "
                    "'PX', 1) end return 1",
                    "0"}),
            ":1");
  ASSERT_EQ(a.acquire("lk", kFirstToken), "OK");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire("lk", kSecondToken), "OK");
  EXPECT_NE(overlaps().find("possible overlap of lk"), std::string::npos);
}

TEST_F(LockPatterns, OwnershipCheckIsNotARelease) {
  ASSERT_EQ(a.acquire("lk", kFirstToken), "OK");
  ASSERT_EQ(a.call({"EVAL",
                    "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('set',KEYS[2],5) "
                    "end",
                    "2", "lk", "data", kFirstToken}),
            "OK");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire("lk", kSecondToken), "OK");
  EXPECT_NE(overlaps().find("possible overlap of lk"), std::string::npos);
}

TEST_F(LockPatterns, FailedReleaseEndsTheLease) {
  ASSERT_EQ(a.acquire("lk", kFirstToken), "OK");
  server.fault("flush n1");
  ASSERT_EQ(a.release("lk", kFirstToken), ":0");
  ASSERT_EQ(b.acquire("lk", kSecondToken), "OK");
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, DetectsWatchAndMulti) {
  for (Client* const client : {&a, &b}) {
    const std::string token = client == &a ? kFirstToken : kSecondToken;
    ASSERT_EQ(client->call({"WATCH", "lk"}), "OK");
    ASSERT_EQ(client->call({"GET", "lk"}), "(nil)");
    ASSERT_EQ(client->call({"MULTI"}), "OK");
    ASSERT_EQ(client->call({"SET", "lk", token, "PX", "30000"}), "QUEUED");
    ASSERT_EQ(client->call({"EXEC"}), "(1 elements)");
    if (client == &a) server.fault("flush n1");
  }
  EXPECT_NE(overlaps().find("possible overlap of lk"), std::string::npos);
}

TEST_F(LockPatterns, DetectsLocksInFunctions) {
  ASSERT_EQ(c.call({"FUNCTION", "LOAD",
                    "#!lua name=locks\nredis.register_function('lock', function(keys, args) return "
                    "redis.call('set', keys[1], args[1], 'NX', 'PX', args[2]) end)"}),
            "locks");
  ASSERT_EQ(a.call({"FCALL", "lock", "1", "lk", kFirstToken, "30000"}), "OK");
  server.fault("flush n1");
  ASSERT_EQ(b.call({"FCALL", "lock", "1", "lk", kSecondToken, "30000"}), "OK");
  EXPECT_NE(overlaps().find("possible overlap of lk"), std::string::npos);
}

// Redisson sends each command on any free pooled connection.
TEST_F(LockPatterns, HashFieldIdentifiesTheHolder) {
  ASSERT_EQ(lock_hash(a, "uuid-of-one:31"), "(nil)");
  ASSERT_EQ(lock_hash(c, "uuid-of-one:31"), "(nil)");  // A reentrant acquire.
  ASSERT_EQ(unlock_hash(b, "uuid-of-one:31"), ":0");
  ASSERT_EQ(unlock_hash(c, "uuid-of-one:31"), ":1");
  ASSERT_EQ(lock_hash(b, "uuid-of-two:31"), "(nil)");
  ASSERT_EQ(unlock_hash(a, "uuid-of-two:31"), ":1");
  ASSERT_EQ(lock_hash(c, "uuid-of-one:31"), "(nil)");
  EXPECT_EQ(overlaps(), "");
  server.fault("flush n1");
  ASSERT_EQ(lock_hash(a, "uuid-of-two:31"), "(nil)");
  EXPECT_NE(overlaps().find("(value uuid-of-one:31), and client 1"), std::string::npos)
      << overlaps();
}

TEST_F(LockPatterns, DetectsSetnxAndExpireWithAConstantValue) {
  both({{"SETNX", "lk", "1"}, {"EXPIRE", "lk", "60"}, {"SETNX", "without-ttl", "1"}});
  EXPECT_EQ(server.possible_overlaps().size(), 1U) << overlaps();
}

TEST_F(LockPatterns, FailedAttemptOfAnExpiredHolderIsNotALateRelease) {
  ASSERT_EQ(lock_hash(a, "uuid-of-one:31"), "(nil)");
  server.advance(std::chrono::seconds(31));
  ASSERT_EQ(lock_hash(b, "uuid-of-two:31"), "(nil)");
  const std::string sha = a.call({"SCRIPT", "LOAD", kLockHash});
  ASSERT_TRUE(a.call({"EVALSHA", sha, "1", "RL", "30000", "uuid-of-one:31"}).starts_with(":"));
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, ReleaseAfterAnotherClientsOverwriteShowsAnOverlap) {
  ASSERT_EQ(a.acquire("lk", "token-of-a"), "OK");
  ASSERT_EQ(b.call({"SET", "lk", "token-of-b", "PX", "30000"}), "OK");
  EXPECT_EQ(overlaps(), "");  // It may have been a hand-over.
  ASSERT_EQ(a.release("lk", "token-of-a"), ":0");
  EXPECT_NE(overlaps(), "");
}

TEST_F(LockPatterns, JsonValueIsALockOnceAScriptReleasesItByItsValue) {
  ASSERT_EQ(a.acquire("lk", R"({"owner":"a"})"), "OK");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire("lk", R"({"owner":"b"})"), "OK");
  EXPECT_EQ(overlaps(), "");
  ASSERT_EQ(a.release("lk", R"({"owner":"a"})"), ":0");
  EXPECT_NE(overlaps(), "");
}

TEST_F(LockPatterns, IgnoresCacheInvalidation) {
  ASSERT_EQ(a.acquire("price", "100"), "OK");
  server.advance(std::chrono::seconds(11));
  ASSERT_EQ(b.acquire("price", "120"), "OK");
  ASSERT_EQ(a.call({"DEL", "price"}), ":1");
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, IgnoresSessionHashes) {
  both({{"MULTI"},
        {"HSET", "session:7", "user-name", "ada"},
        {"EXPIRE", "session:7", "60"},
        {"EXEC"}});
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, IgnoresSets) {
  both({{"MULTI"}, {"SADD", "online", "ada-lovelace"}, {"EXPIRE", "online", "60"}, {"EXEC"}});
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, IgnoresRateLimiters) {
  both({{"EVAL",
         "redis.call('zremrangebyscore', KEYS[1], 0, ARGV[1]) redis.call('zadd', KEYS[1], ARGV[2], "
         "ARGV[2]) return redis.call('pexpire', KEYS[1], 60000)",
         "1", "limit:7", "100", "123456789"},
        {"EVAL",
         "if redis.call('exists', KEYS[1]) == 0 then redis.call('set', KEYS[1], ARGV[1], 'PX', "
         "60000) end return redis.call('incr', KEYS[1])",
         "1", "count:7", "0"}});
  EXPECT_EQ(overlaps(), "");
}

TEST_F(LockPatterns, IgnoresSemaphores) {
  for (Client* const client : {&a, &b, &c}) {
    const std::string holder = "holder-of-one-" + client->call({"CLIENT", "ID"});
    ASSERT_EQ(
        client->call({"EVAL",
                      "if redis.call('exists', KEYS[1]) == 0 or redis.call('hlen', KEYS[1]) < "
                      "3 then redis.call('hset', KEYS[1], ARGV[1], 1) "
                      "redis.call('pexpire', KEYS[1], 60000) return 1 end return 0",
                      "1", "semaphore", holder}),
        ":1");
  }
  server.fault("flush n1");
  ASSERT_EQ(a.call({"EVAL",
                    "if redis.call('zcard', KEYS[1]) < 3 then redis.call('zadd', KEYS[1], 1, "
                    "ARGV[1]) redis.call('pexpire', KEYS[1], 60000) return 1 end return 0",
                    "1", "semaphore", "holder-of-one-7"}),
            ":1");
  EXPECT_EQ(overlaps(), "");
}

}  // namespace
}  // namespace holdfast::serve
