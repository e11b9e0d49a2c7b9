// Tests hash slots and redirection, with a fixed layout and no cluster bus.
#include "sim/redis/cluster/layout.h"
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {
namespace {

using redis::ClusterLayout;

// n1 to n3 are masters and n4 replicates n1. Slots: a is 15495 (n3), b 3300 (n1), c 7365 (n2).
class RedisCluster : public RedisFixture {
 public:
  RedisCluster() {
    auto layout = std::make_shared<ClusterLayout>();
    for (history::NodeId node = 1; node <= 4; ++node) {
      layout->nodes.push_back(
          {.node = node, .host = "n" + std::to_string(node), .port = 6379, .slots = {}});
    }
    for (std::size_t i = 0; i < 3; ++i) layout->nodes[i].slots = {redis::even_slot_range(i, 3)};
    layout->nodes[3].master = 0;
    for (history::NodeId node = 1; node <= 4; ++node) {
      if (node > 1) add(node, Persistence::none);
      ServerOptions options;
      options.name = "n" + std::to_string(node);
      options.node = node;
      options.cluster = layout;
      servers[node]->reset(options, Clock(milliseconds(kEpochMs), 0));
      sessions[node] = servers[node]->open_session(kActor);
    }
    servers[4]->start_as_replica_of(*servers[1]);
    at_ms(100);
  }
  std::string id(history::NodeId node) { return on(node, {"CLUSTER", "MYID"}); }
  // Starts migrating the slot of {b} from n1 to n2.
  void move_b() {
    ASSERT_EQ(on(1, {"CLUSTER", "SETSLOT", "3300", "MIGRATING", id(2)}), "+OK");
    ASSERT_EQ(on(2, {"CLUSTER", "SETSLOT", "3300", "IMPORTING", id(1)}), "+OK");
  }
};

TEST(HashSlots, MatchRealRedis) {
  EXPECT_EQ(slot_of("123456789"), 0x31C3);
  EXPECT_EQ(slot_of("foo"), 12182);
  EXPECT_EQ(slot_of("{user1000}.following"), slot_of("user1000"));
  EXPECT_EQ(slot_of("foo{}{bar}"), slot_of("foo{}{bar}"));
  EXPECT_NE(slot_of("foo{}{bar}"), slot_of("bar"));
  EXPECT_EQ(slot_of("foo{{bar}}zap"), slot_of("{bar"));
  EXPECT_EQ(slot_of("foo{bar}{zap}"), slot_of("bar"));
  EXPECT_EQ(redis::even_slot_range(0, 3), (redis::SlotRange{0, 5460}));
  EXPECT_EQ(redis::even_slot_range(2, 3), (redis::SlotRange{10923, 16383}));
}

TEST_F(RedisCluster, RedirectsToSlotOwner) {
  EXPECT_EQ(on(1, {"SET", "{b}1", "x"}), "+OK");
  EXPECT_EQ(on(2, {"SET", "{b}1", "x"}), "-MOVED 3300 n1:6379");
  EXPECT_EQ(on(1, {"GET", "a"}), "-MOVED 15495 n3:6379");
  EXPECT_EQ(on(1, {"EVAL", "return 1", "1", "c"}), "-MOVED 7365 n2:6379");
  EXPECT_EQ(on(1, {"EVAL", "return 1", "0"}), ":1");
  EXPECT_EQ(on(1, {"PING"}), "+PONG");
}

TEST_F(RedisCluster, RejectsCrossSlotCommands) {
  EXPECT_EQ(on(1, {"MSET", "a", "1", "b", "2"}),
            "-CROSSSLOT Keys in request don't hash to the same slot");
  EXPECT_EQ(on(1, {"EVAL", "return 1", "2", "b", "a"}),
            "-CROSSSLOT Keys in request don't hash to the same slot");
  EXPECT_EQ(on(1, {"MSET", "{b}1", "1", "{b}2", "2"}), "+OK");
}

TEST_F(RedisCluster, RedirectsWhileQueueingTransaction) {
  on(1, {"MULTI"});
  EXPECT_EQ(on(1, {"SET", "b", "1"}), "+QUEUED");
  EXPECT_EQ(on(1, {"SET", "a", "1"}), "-MOVED 15495 n3:6379");
  EXPECT_EQ(on(1, {"EXEC"}), "-EXECABORT Transaction discarded because of previous errors.");
  on(1, {"MULTI"});
  EXPECT_EQ(on(1, {"SET", "b", "1"}), "+QUEUED");
  EXPECT_EQ(on(1, {"SET", "{3}", "1"}), "+QUEUED") << "slot 1584 also belongs to n1";
  EXPECT_EQ(on(1, {"EXEC"}), "-CROSSSLOT Keys in request don't hash to the same slot");
  EXPECT_EQ(on(1, {"EXEC"}), "-ERR EXEC without MULTI");
}

TEST_F(RedisCluster, RepliesAskForMissingKeysOfMigratingSlot) {
  EXPECT_EQ(on(1, {"SET", "{b}1", "x"}), "+OK");
  move_b();
  EXPECT_EQ(on(1, {"GET", "{b}1"}), "x");
  EXPECT_EQ(on(1, {"SET", "{b}2", "y", "NX"}), "-ASK 3300 n2:6379");
  EXPECT_EQ(on(1, {"MGET", "{b}1", "{b}2"}),
            "-TRYAGAIN Multiple keys request during rehashing of slot");
  EXPECT_EQ(on(1, {"MGET", "{b}2", "{b}3"}), "-ASK 3300 n2:6379");
}

TEST_F(RedisCluster, AskingAllowsOneCommandOnImportingSlot) {
  move_b();
  EXPECT_EQ(on(2, {"SET", "{b}2", "y"}), "-MOVED 3300 n1:6379");
  EXPECT_EQ(on(2, {"ASKING"}), "+OK");
  EXPECT_EQ(on(2, {"SET", "{b}2", "y"}), "+OK");
  EXPECT_EQ(on(2, {"GET", "{b}2"}), "-MOVED 3300 n1:6379");
  on(2, {"ASKING"});
  EXPECT_EQ(on(2, {"MGET", "{b}2", "{b}3"}),
            "-TRYAGAIN Multiple keys request during rehashing of slot");
  on(2, {"ASKING"});
  EXPECT_EQ(on(2, {"EVAL", "return redis.call('get', KEYS[1])", "1", "{b}2"}), "y");
  on(2, {"ASKING"});
  on(2, {"MULTI"});
  EXPECT_EQ(on(2, {"GET", "{b}2"}), "+QUEUED");
  EXPECT_EQ(on(2, {"GET", "{b}2"}), "+QUEUED");
  EXPECT_EQ(on(2, {"EXEC"}), "[y y]");
  EXPECT_EQ(on(2, {"GET", "{b}2"}), "-MOVED 3300 n1:6379");
}

TEST_F(RedisCluster, SetslotNodeCompletesMigration) {
  move_b();
  EXPECT_EQ(on(2, {"CLUSTER", "SETSLOT", "3300", "NODE", id(2)}), "+OK");
  EXPECT_EQ(on(1, {"CLUSTER", "SETSLOT", "3300", "NODE", id(2)}), "+OK");
  EXPECT_EQ(on(1, {"SET", "b", "x"}), "-MOVED 3300 n2:6379");
  EXPECT_EQ(on(2, {"SET", "b", "x"}), "+OK");
}

TEST_F(RedisCluster, UnassignedSlotTakesClusterDown) {
  EXPECT_EQ(on(1, {"CLUSTER", "DELSLOTS", "3300"}), "+OK");
  EXPECT_EQ(on(1, {"SET", "b", "x"}), "-CLUSTERDOWN Hash slot not served");
  EXPECT_EQ(on(1, {"SET", "{3}", "x"}), "-CLUSTERDOWN The cluster is down");
  EXPECT_EQ(on(1, {"EVAL", "return redis.pcall('set', '{3}', 'x').err", "0"}),
            "ERR Script attempted to execute a command while the cluster is down");
  EXPECT_EQ(on(1, {"CLUSTER", "ADDSLOTS", "3300"}), "+OK");
  EXPECT_EQ(on(1, {"SET", "b", "x"}), "+OK");
}

TEST_F(RedisCluster, ScriptCannotAccessNonLocalKey) {
  const std::string refused = on(1, {"EVAL", "return redis.call('get', 'a')", "1", "b"});
  EXPECT_EQ(refused.substr(0, refused.find(" script: ")),
            "-ERR Script attempted to access a non local key in a cluster node");
  EXPECT_EQ(on(1, {"EVAL", "return redis.call('set', '{3}', 'x')", "1", "b"}), "+OK")
      << "a second local slot is allowed";
}

TEST_F(RedisCluster, KeepsAScriptWithFlagsToOneSlot) {
  const std::string body = "\nredis.call('set', '{3}', 'x') return redis.call('set', 'b', 'x')";
  const std::string refused = on(1, {"EVAL", "#!lua" + body, "1", "b"});
  EXPECT_EQ(refused.substr(0, refused.find(" script: ")),
            "-ERR Script attempted to access keys that do not hash to the same slot");
  EXPECT_EQ(on(1, {"EVAL", "#!lua flags=allow-cross-slot-keys" + body, "1", "b"}), "+OK");
  EXPECT_EQ(on(1, {"EVAL", body, "1", "b"}), "+OK") << "a script without a shebang may cross slots";
}

TEST_F(RedisCluster, ReplicaServesReadsOnlyAfterReadonly) {
  EXPECT_EQ(on(1, {"SET", "b", "x"}), "+OK");
  at_ms(200);
  EXPECT_EQ(on(4, {"GET", "b"}), "-MOVED 3300 n1:6379");
  EXPECT_EQ(on(4, {"READONLY"}), "+OK");
  EXPECT_EQ(on(4, {"GET", "b"}), "x");
  EXPECT_EQ(on(4, {"EVAL", "return redis.call('get', KEYS[1])", "1", "b"}), "x");
  EXPECT_EQ(on(4, {"SET", "b", "y"}), "-MOVED 3300 n1:6379");
  EXPECT_EQ(on(4, {"GET", "a"}), "-MOVED 15495 n3:6379");
  const std::string refused = on(4, {"EVAL", "redis.call('set', KEYS[1], 1)", "1", "b"});
  EXPECT_EQ(refused.substr(0, refused.find(" script: ")),
            "-READONLY You can't write against a read only replica.");
  EXPECT_EQ(on(4, {"READWRITE"}), "+OK");
  EXPECT_EQ(on(4, {"GET", "b"}), "-MOVED 3300 n1:6379");
}

TEST_F(RedisCluster, HasOneDatabase) {
  EXPECT_EQ(on(1, {"SELECT", "0"}), "+OK");
  EXPECT_EQ(on(1, {"SELECT", "1"}), "-ERR SELECT is not allowed in cluster mode");
}

TEST_F(RedisCluster, ReportsSlotsAndNodes) {
  EXPECT_EQ(on(1, {"CLUSTER", "KEYSLOT", "b"}), ":3300");
  EXPECT_TRUE(on(2, {"CLUSTER", "SLOTS"}).find("[:0 :5460 [n1 :6379 " + id(1)) != std::string::npos)
      << on(2, {"CLUSTER", "SLOTS"});
  const std::string nodes = on(1, {"CLUSTER", "NODES"});
  EXPECT_NE(nodes.find(id(1) + " n1:6379@16379 myself,master - "), std::string::npos) << nodes;
  EXPECT_NE(nodes.find(id(4) + " n4:6379@16379 slave " + id(1)), std::string::npos) << nodes;
  on(1, {"SET", "b", "x"});
  EXPECT_EQ(on(1, {"CLUSTER", "COUNTKEYSINSLOT", "3300"}), ":1");
  EXPECT_EQ(on(1, {"CLUSTER", "GETKEYSINSLOT", "3300", "10"}), "[b]");
  EXPECT_EQ(on(1, {"CLUSTER", "SETSLOT", "16384", "STABLE"}), "-ERR Invalid or out of range slot");
  EXPECT_EQ(on(1, {"CLUSTER", "NOSUCH"}), "-ERR unknown subcommand 'NOSUCH'. Try CLUSTER HELP.");
}

TEST_F(RedisFixture, StandaloneServerRejectsClusterCommands) {
  EXPECT_EQ(run("CLUSTER", "INFO"), "-ERR This instance has cluster support disabled");
  EXPECT_EQ(run("READONLY"), "-ERR This instance has cluster support disabled");
  EXPECT_EQ(run("SELECT", "1"), "+OK");
  EXPECT_EQ(run("MSET", "a", "1", "b", "2"), "+OK");
}

}  // namespace
}  // namespace holdfast::sim
