// Cases K1 to K7: Redis Cluster.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

constexpr const char* kDown = "-CLUSTERDOWN The cluster is down";
constexpr const char* kMoved = "-MOVED 3300 127.0.0.1:{r1}";
constexpr Connection kReader{"P", "n1"};

constexpr Duration ms_of(int count) { return std::chrono::milliseconds(count); }

// Kills a master. The cluster must go down by `fails_by`, and the replica must accept writes by
// `writable_by`. The bounds are in milliseconds and were measured on real Redis. Both events vary
// by up to half a node timeout, depending on when the last PONG arrived.
std::vector<Step> replica_takes_over(int node_timeout, int fails_by, int writable_by) {
  return {sleep(3s),
          ask("SET b v", "+OK"),
          ask("WAIT 1 5000", ":1"),
          kill("n1"),
          mark(),
          poll_until(N2, "SET c v", kDown, between(ms_of(node_timeout), ms_of(fails_by))),
          poll_until(R, "SET b w", "+OK", between(ms_of(node_timeout + 500), ms_of(writable_by))),
          ask(R, "GET b", "'w'"),
          poll_until(N2, "SET b w", kMoved),
          poll_until(N2, "SET c v", "+OK")};
}

// Isolates a master, which must stop accepting writes after 1 to 1.5 node timeouts.
std::vector<Step> isolated_master_stops(int node_timeout, int taken_over_by) {
  return {
      sleep(3s),
      isolate("n1"),
      mark(),
      poll_while(A, "SET b zombie", "+OK",
                 between(ms_of(node_timeout), ms_of(node_timeout * 3 / 2 + 200))),
      ask("SET b zombie", kDown),
      poll_until(R, "SET b new", "+OK", between(ms_of(node_timeout + 500), ms_of(taken_over_by))),
      ask("SET b zombie", kDown),
      sleep(2s),
      mark(),
      rejoin("n1"),
      poll_while(A, "SET b zombie", kDown, between(0s, 1500ms)),
      ask("SET b zombie", kMoved),
      poll_until(N2, "SET c v", "+OK")};
}

const Case kClusterCases[] = {
    {"K1", "AReplicaTakesOverAfterANodeTimeoutOfASecond", Label::slow, cluster(1s),
     replica_takes_over(1000, 2000, 3300)},
    {"K1", "AReplicaTakesOverAfterANodeTimeoutOfTwoSeconds", Label::slow, cluster(2s),
     replica_takes_over(2000, 3500, 4900)},
    {"K1", "AReplicaTakesOverAfterANodeTimeoutOfFiveSeconds", Label::slow, cluster(5s),
     replica_takes_over(5000, 8000, 9300)},

    {"K2",
     "HealthyMastersRejectTheirOwnSlotsWhileTheClusterIsDown",
     Label::slow,
     cluster(1s),
     {ask(N2, "SET c v", "+OK"), kill("r1"), kill("n1"), mark(),
      poll_until(N2, "SET c v", kDown, between(1s, 2s)), ask(N2, "GET c", kDown),
      ask(N3, "SET a v", kDown), ask(N2, "PING", "+PONG"),
      ask(N2, "CONFIG SET cluster-require-full-coverage no", "+OK"), mark(),
      poll_until(N2, "SET c v", "+OK", between(0s, 1s))}},

    {"K2",
     "UnassignedSlotIsNotServed",
     Label::slow,
     cluster(1s),
     {ask("CONFIG SET cluster-require-full-coverage no", "+OK"),
      ask("CLUSTER DELSLOTS 3300", "+OK"), mark(),
      poll_until(A, "SET b v", "-CLUSTERDOWN Hash slot not served", between(0s, 300ms))}},

    {"K3", "AnIsolatedMasterStopsBeforeItsReplicaTakesOver", Label::slow, cluster(1s),
     isolated_master_stops(1000, 3300)},
    {"K3", "AnIsolatedMasterStopsAlsoWithANodeTimeoutOfTwoSeconds", Label::slow, cluster(2s),
     isolated_master_stops(2000, 4900)},

    {"K4",
     "ResumedOldMasterRunsQueuedWritesBeforeRedirecting",
     Label::slow,
     cluster(1s),
     {sleep(3s), ask("SET b old", "+OK"), pause_node("n1"), mark(), send(A, {"SET b waiting"}),
      poll_until(R, "SET b new", "+OK", between(1500ms, 3300ms)), sleep(2s), mark(),
      resume_node("n1"), expect_reply(A, "+OK"),
      poll_until(A, "SET b zombie", kMoved, between(0s, 120ms)), mark(),
      ask(kReader, "READONLY", "+OK"), poll_until(kReader, "GET b", "'new'", between(0s, 3s))}},

    {"K5",
     "ManualFailoverPausesWritesBrieflyAndLosesNone",
     Label::slow,
     cluster(1s),
     {sleep(3s), ask("INCR n{b}", ":1"), save_reply(A, "GET n{b}", "last"), mark(),
      ask(R, "CLUSTER FAILOVER", "+OK"),
      poll_while(A, "INCR n{b}", number(2, 1'000'000), between(0s, 100ms)), mark(),
      poll_until(R, "GET n{b}", "'{last}'", between(0s, 250ms)), ask(R, "SET b w", "+OK"), mark(),
      poll_until(A, "SET b x", kMoved, between(0s, 100ms))}},

    {"K5",
     "ForcedFailoverLosesTheOldMastersLastWrites",
     Label::slow,
     cluster(1s),
     {sleep(3s), hold_stream("r1"), ask("SET b lost", "+OK"), mark(),
      ask(R, "CLUSTER FAILOVER FORCE", "+OK"),
      poll_while(A, "SET b lost", "+OK", between(0s, 250ms)),
      poll_until(A, "SET b w", kMoved, between(0s, 300ms)), ask(R, "GET b", "nil")}},

    {"K5",
     "TakeoverNeedsNoMajority",
     Label::slow,
     cluster(1s),
     {sleep(3s), ask("CLUSTER FAILOVER", "-ERR You should send CLUSTER FAILOVER to a replica"),
      kill("n2"), kill("n3"), sleep(3s), ask(R, "CLUSTER FAILOVER FORCE", "+OK"), sleep(1s),
      ask(R, "ROLE", starts_with("['slave'")), ask(R, "CLUSTER FAILOVER TAKEOVER", "+OK"),
      ask(R, "ROLE", starts_with("['master'"))}},

    {"K6",
     "ForeignKeysGetMovedAndMixedSlotsGetCrossslot",
     Label::slow,
     cluster(1s),
     {ask("SET c v", "-MOVED 7365 127.0.0.1:{n2}"), ask(N2, "GET b", "-MOVED 3300 127.0.0.1:{n1}"),
      ask("MSET b 1 c 1", "-CROSSSLOT Keys in request don't hash to the same slot"),
      ask("MSET b{x} 1 c{x} 1", "-MOVED 16287 127.0.0.1:{n3}"),
      ask("EVAL 'return 1' 1 c", "-MOVED 7365 127.0.0.1:{n2}"),
      ask("EVAL 'return 1' 2 b c", "-CROSSSLOT Keys in request don't hash to the same slot"),
      eval("return redis.call('get', 'c')",
           starts_with(
               "-ERR Script attempted to access a non local key in a cluster node script: ")),
      eval("return redis.call('set', 'b', 'v')", "+OK"), ask("MULTI", "+OK"),
      ask("SET b w", "+QUEUED"), ask("SET c w", "-MOVED 7365 127.0.0.1:{n2}"),
      ask("EXEC", "-EXECABORT Transaction discarded because of previous errors."),
      ask("GET b", "'v'"), ask("CLUSTER KEYSLOT b", ":3300"),
      ask("CLUSTER COUNTKEYSINSLOT 3300", ":1")}},

    {"K6",
     "MigratingSlotRepliesAskForMissingKeys",
     Label::slow,
     cluster(1s),
     {save_reply(A, "CLUSTER MYID", "id1"),
      save_reply(N2, "CLUSTER MYID", "id2"),
      ask("SET b v", "+OK"),
      ask("CLUSTER SETSLOT 3300 MIGRATING {id2}", "+OK"),
      ask(N2, "CLUSTER SETSLOT 3300 IMPORTING {id1}", "+OK"),
      ask("GET b", "'v'"),
      ask("SET {b}1 x NX", "-ASK 3300 127.0.0.1:{n2}"),
      ask("GET {b}1", "-ASK 3300 127.0.0.1:{n2}"),
      ask("MGET b {b}1", "-TRYAGAIN Multiple keys request during rehashing of slot"),
      ask("EVAL 'return 1' 1 {b}1", "-ASK 3300 127.0.0.1:{n2}"),
      ask(N2, "SET {b}1 x NX", "-MOVED 3300 127.0.0.1:{n1}"),
      ask(N2, "ASKING", "+OK"),
      ask(N2, "SET {b}1 x NX", "+OK"),
      ask(N2, "GET {b}1", "-MOVED 3300 127.0.0.1:{n1}"),
      ask(N2, "ASKING", "+OK"),
      ask(N2, "MGET b {b}1", "-TRYAGAIN Multiple keys request during rehashing of slot"),
      ask("DEL b", ":1"),
      ask("GET b", "-ASK 3300 127.0.0.1:{n2}"),
      ask(N2, "CLUSTER SETSLOT 3300 NODE {id2}", "+OK"),
      ask("CLUSTER SETSLOT 3300 NODE {id2}", "+OK"),
      ask("GET {b}1", "-MOVED 3300 127.0.0.1:{n2}"),
      ask(N2, "GET {b}1", "'x'")}},

    {"K7",
     "PublishReachesSubscribersOnAllNodes",
     Label::slow,
     cluster(1s),
     {sleep(200ms),  // The nodes connect in their first cron run.
      ask(R, "SUBSCRIBE c", "['subscribe' 'c' :1]"), ask(N2, "SUBSCRIBE c", "['subscribe' 'c' :1]"),
      ask("PUBLISH c m", ":0"), expect_reply(R, "['message' 'c' 'm']"),
      expect_reply(N2, "['message' 'c' 'm']"),
      ask("EVAL \"return redis.call('publish', 'c', 'n')\" 0", ":0"),
      expect_reply(R, "['message' 'c' 'n']"), expect_reply(N2, "['message' 'c' 'n']")}},

    {"K7",
     "SpublishReachesSubscribersInTheShard",
     Label::slow,
     cluster(1s),
     {sleep(200ms),  // The nodes connect in their first cron run.
      ask(R, "SSUBSCRIBE b", "['ssubscribe' 'b' :1]"),
      ask(B, "SSUBSCRIBE b", "['ssubscribe' 'b' :1]"), ask("SPUBLISH b m", ":1"),
      expect_reply(R, "['smessage' 'b' 'm']"), expect_reply(B, "['smessage' 'b' 'm']")}},

    {"K7",
     "EveryNodeReportsTheSlotMap",
     Label::slow,
     cluster(1s),
     {ask("CLUSTER KEYSLOT b", ":3300"), ask("CLUSTER INFO", contains("cluster_state:ok")),
      ask("CLUSTER INFO", contains("cluster_slots_assigned:16384")),
      ask(N2, "CLUSTER SLOTS", contains("[:0 :5460 ['127.0.0.1' :{n1} ")),
      ask("CLUSTER SHARDS", contains("['slots' [:0 :5460] 'nodes' [[")),
      ask("CLUSTER NODES", contains(":{n1}@")),
      ask("CLUSTER NODES", contains(" myself,master - 0 ")), ask("SET b v", "+OK"),
      ask("CLUSTER COUNTKEYSINSLOT 3300", ":1"), ask("CLUSTER GETKEYSINSLOT 3300 10", "['b']"),
      ask("CLUSTER COUNTKEYSINSLOT x", "-ERR value is not an integer or out of range"),
      ask("CLUSTER COUNTKEYSINSLOT 16384", "-ERR Invalid slot")}},

    {"K7",
     "AReadonlyConnectionReadsOnTheReplica",
     Label::slow,
     cluster(1s),
     {ask("SET b v", "+OK"), ask("WAIT 1 5000", ":1"),
      ask(R, "GET b", "-MOVED 3300 127.0.0.1:{n1}"), ask(R, "READONLY", "+OK"),
      ask(R, "GET b", "'v'"), ask(R, "EVAL \"return redis.call('get', KEYS[1])\" 1 b", "'v'"),
      ask(R, "SET b w", "-MOVED 3300 127.0.0.1:{n1}"),
      ask(R, "GET c", "-MOVED 7365 127.0.0.1:{n2}"), ask(R, "READWRITE", "+OK"),
      ask(R, "GET b", "-MOVED 3300 127.0.0.1:{n1}"),
      ask("SELECT 1", "-ERR SELECT is not allowed in cluster mode"),
      ask("REPLICAOF 127.0.0.1 {n2}", "-ERR REPLICAOF not allowed in cluster mode."),
      ask(R, "REPLICAOF NO ONE", "-ERR REPLICAOF not allowed in cluster mode.")}},
};

}  // namespace

std::span<const Case> cluster_cases() { return kClusterCases; }

}  // namespace holdfast::conformance
