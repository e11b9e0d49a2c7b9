// Cases N1 to N5 (min-replicas-to-write), and the R cases on sync, loading and shutdown.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

constexpr Topology kChain{{kN1, kR1, NodePlan{"r2", "r1"}}};
constexpr auto kNoReplicas = "-NOREPLICAS Not enough good replicas to write.";
constexpr auto kMasterDown =
    "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
constexpr auto kLoadingError = "-LOADING Redis is loading the dataset in memory";

// Writes 100,000 keys of 200 bytes each.
Step fill(int hundred_thousands) {
  const std::string first = std::to_string(hundred_thousands) + "00000";
  return eval("local v = string.rep('x', 200) for i = " + first + ", " + first +
                  " + 99999 do redis.call('set', i, v) end",
              "nil");
}

const Case kReplicaCases[] = {
    {"N1",
     "TooFewReplicasRejectsWritesAlsoInMultiAndScripts",
     Label::ci,
     kReplica,
     {ask("CONFIG SET min-replicas-to-write 2", "+OK"), ask("SET k v", kNoReplicas),
      ask("DEL none", kNoReplicas), ask("GET k", "nil"), ask("PUBLISH c m", ":0"),
      ask("MULTI", "+OK"), ask("SET k v", kNoReplicas),
      ask("EXEC", "-EXECABORT Transaction discarded because of previous errors."),
      eval("return redis.call('set', 'k', 'v')",
           "-NOREPLICAS Not enough good replicas to write. script: "
           "2d991be581da74a0c0c441c4beb92ae41c2e1eb9, on @user_script:1."),
      eval("return redis.pcall('set', 'k', 'v').err",
           "'NOREPLICAS Not enough good replicas to write.'"),
      eval("return redis.call('exists', 'k')", ":0"),
      ask("CONFIG SET min-replicas-to-write 1", "+OK"), ask("SET k v", "+OK")}},

    {"N2",
     "DisconnectedReplicaStopsCountingImmediately",
     Label::ci,
     kReplica,
     {ask("CONFIG SET min-replicas-to-write 1", "+OK"), ask("SET k v", "+OK"),
      break_replication("r1"), mark(), poll_until(A, "SET k v", kNoReplicas, between(0ms, 0ms)),
      heal_replication("r1"), mark(), poll_until(A, "SET k v", "+OK", between(0ms, 1100ms))}},

    {"N2",
     "SilentReplicaCountsForMaxLagPlusUpToTwoSeconds",
     Label::slow,
     kReplica,
     {ask("CONFIG SET min-replicas-max-lag 2 min-replicas-to-write 1", "+OK"), sleep(1s),
      ask("SET k v", "+OK"), pause_node("r1"), mark(),
      poll_until(A, "SET k v", kNoReplicas, between(1900ms, 4s)), resume_node("r1"), mark(),
      poll_until(A, "SET k v", "+OK", between(0ms, 2100ms))}},

    {"N3",
     "WriteWithinMaxLagIsAcknowledgedAndCanBeLost",
     Label::ci,
     kReplica,
     {ask("CONFIG SET min-replicas-to-write 1", "+OK"), hold_stream("r1"), ask("SET lock a", "+OK"),
      kill("n1"), promote("r1"), ask(R, "GET lock", "nil")}},

    {"N4",
     "ClockJumpBeyondMaxLagRejectsWritesForASecond",
     Label::slow,
     kReplica,
     {ask("CONFIG SET min-replicas-max-lag 2 min-replicas-to-write 1", "+OK"),
      ask("SET k v", "+OK"), sleep(1s), step_clock("n1", 5s), mark(),
      poll_until(A, "SET k v", kNoReplicas, between(0ms, 1100ms)),
      poll_until(A, "SET k v", "+OK", between(0ms, 2200ms))}},

    {"N4",
     "LargeClockJumpOnTheMasterCausesAPartialResync",
     Label::slow,
     kReplica,
     {ask("SET k v", "+OK"), sleep(1s), save_info(A, "stats", "sync_full"),
      save_info(A, "stats", "sync_partial_ok"), step_clock("n1", 120s), sleep(2s),
      info_changed(A, "stats", "sync_partial_ok"), info_unchanged(A, "stats", "sync_full"),
      ask("SET k w", "+OK"), mark(), poll_until(R, "GET k", "'w'", between(0ms, 1100ms))}},

    {"N4",
     "LargeClockJumpOnTheReplicaCausesAPartialResync",
     Label::slow,
     kReplica,
     {ask("SET k v", "+OK"), sleep(1s), save_info(A, "stats", "sync_full"),
      save_info(A, "stats", "sync_partial_ok"), step_clock("r1", 120s), sleep(2s),
      info_changed(A, "stats", "sync_partial_ok"), info_unchanged(A, "stats", "sync_full"),
      ask("SET k w", "+OK"), mark(), poll_until(R, "GET k", "'w'", between(0ms, 1100ms))}},

    {"N5",
     "ReplicaUnderClientPauseStillCountsForMinReplicas",
     Label::slow,
     kReplica,
     {ask("CONFIG SET min-replicas-max-lag 2 min-replicas-to-write 1", "+OK"),
      ask(R, "CLIENT PAUSE 60000 WRITE", "+OK"), ask("SET k v", "+OK"),
      ask("WAIT 1 5000", ":0", after(5001ms)), ask("SET l v", "+OK"), ask(R, "GET k", "nil"),
      ask(R, "CLIENT UNPAUSE", "+OK"), mark(), poll_until(R, "GET l", "'v'", between(0ms, 100ms))}},

    {"R10",
     "ADisklessSyncWaitsForMoreReplicas",
     Label::slow,
     kTwoMasters,
     {ask("CONFIG SET repl-diskless-sync-delay 5", "+OK"), ask("SET k v", "+OK"),
      follow("r1", "n1"), mark(), poll_until(R, "GET k", "'v'", between(4s, 6100ms))}},

    {"R15",
     "DisconnectedReplicaServesStaleDataOrRepliesMasterdown",
     Label::ci,
     kReplica,
     {ask("SET k v", "+OK"),
      ask("WAIT 1 5000", ":1"),
      break_replication("r1"),
      mark(),
      poll_until(R, "ROLE", starts_with("['slave'"), between(0ms, 0ms)),
      ask(R, "GET k", "'v'"),
      ask(R, "CONFIG SET replica-serve-stale-data no", "+OK"),
      mark(),
      poll_until(R, "GET k", kMasterDown, between(0ms, 100ms)),
      ask(R, "PING", kMasterDown),
      eval(R, "return 1", kMasterDown),
      ask(R, "SET k w", "-READONLY You can't write against a read only replica."),
      ask(R, "TIME", any()),
      ask(R, "CONFIG GET hz", any()),
      ask(R, "SCRIPT LOAD 'return 1'", any()),
      ask(R, "MULTI", "+OK"),
      ask(R, "GET k", kMasterDown),
      ask(R, "EXEC", "-EXECABORT Transaction discarded because of previous errors."),
      heal_replication("r1"),
      mark(),
      poll_until(R, "GET k", "'v'", between(0ms, 1100ms))}},

    {"R16",
     "ReplicaRepliesLoadingDuringALargeFullSync",
     Label::slow,
     kTwoMasters,
     {ask("CONFIG SET rdbcompression no", "+OK"),  // While loading, Redis replies every 2 MB.
      fill(1),
      fill(2),
      fill(3),
      fill(4),
      fill(5),
      follow("r1", "n1"),
      mark(),
      poll_until(R, "PING", kLoadingError, between(0ms, 5s)),
      ask(R, "GET 100001", kLoadingError),
      ask(R, "EXISTS 100001", kLoadingError),
      eval(R, "return 1", kLoadingError),
      ask(R, "SET 100001 x", "-READONLY You can't write against a read only replica."),
      ask(R, "ROLE", starts_with("['slave'")),
      ask(R, "CLIENT ID", any()),
      ask(R, "MULTI", "+OK"),
      ask(R, "GET 100001", kLoadingError),
      ask(R, "EXEC", "-EXECABORT Transaction discarded because of previous errors."),
      mark(),
      poll_until(R, "EXISTS 100001 399999", ":2", between(0ms, 8s))}},

    {"R17",
     "PublishOnTheMasterReachesSubscribersOnReplicas",
     Label::ci,
     kReplica,
     {ask(R, "SUBSCRIBE unlock", "['subscribe' 'unlock' :1]"), ask("PUBLISH unlock k", ":0"),
      expect_reply(R, "['message' 'unlock' 'k']")}},

    {"R18",
     "ShutdownCompletesOnceReplicasHaveCaughtUp",
     Label::ci,
     kReplica,
     {ask("SHUTDOWN ABORT", "-ERR No shutdown in progress."), ask("SET k v", "+OK"),
      send(A, {"SHUTDOWN NOSAVE"}), expect_reply(A, closed(), between(0ms, 1100ms)),
      ask(R, "GET k", "'v'")}},

    {"R18",
     "AShutdownWaitsForReplicasThatLag",
     Label::slow,
     kReplica,
     {ask("CONFIG SET shutdown-timeout 3", "+OK"), ask("SET k v", "+OK"), ask("WAIT 1 5000", ":1"),
      pause_node("r1"), ask("SET k w", "+OK"), send(A, {"SHUTDOWN NOSAVE"}), ask(B, "GET k", "'w'"),
      send(C, {"SET k x"}), expect_no_reply(C, 1s), ask(B, "SHUTDOWN ABORT", "+OK"),
      expect_reply(A, "-ERR Errors trying to SHUTDOWN. Check logs."), expect_reply(C, "+OK"),
      // Use another client. Redis 7.0.15 fails an assertion on the next command from a client whose
      // SHUTDOWN was aborted.
      send(B, {"SHUTDOWN NOSAVE"}), expect_reply(B, closed(), between(2900ms, 3100ms))}},

    {"R18",
     "AShutdownEndsAScriptThatHasWritten",
     Label::ci,
     kReplica,
     {ask("CONFIG SET busy-reply-threshold 50", "+OK"), ask("SET k v", "+OK"),
      ask("WAIT 1 5000", ":1"), sleep(1100ms),  // Lets the replica acknowledge the GETACK too.
      send(A, {"EVAL \"redis.call('set','k','w') while true do end\" 0"}),
      ask(B, "PING", starts_with("-BUSY ")), ask(B, "SCRIPT KILL", starts_with("-UNKILLABLE ")),
      mark(), send(B, {"SHUTDOWN NOSAVE"}), expect_reply(B, closed(), between(0ms, 100ms))}},

    {"R2",
     "ScriptWritesAreReplicatedOnlyWhenTheScriptEnds",
     Label::ci,
     kReplica,
     {ask("CONFIG SET busy-reply-threshold 150", "+OK"), ask("MSET a 1 b 1", "+OK"),
      ask("WAIT 1 5000", ":1"), ask(C, "SUBSCRIBE c", "['subscribe' 'c' :1]"),
      send(A, {"EVAL \"redis.call('set','a',2) redis.call('publish','c','m') "
               "redis.call('set','b',2) while true do end\" 0"}),
      expect_no_reply(C, 80ms), ask(R, "MGET a b", "['1' '1']"),
      ask(B, "PING", starts_with("-BUSY ")), expect_reply(C, "['message' 'c' 'm']"),
      ask(R, "MGET a b", "['1' '1']"), kill("n1"), promote("r1"), ask(R, "MGET a b", "['1' '1']")}},

    {"R2",
     "TransactionIsReplicatedOnlyWhenExecEnds",
     Label::ci,
     kReplica,
     {ask("SET a 1", "+OK"), ask("WAIT 1 5000", ":1"),
      ask(C, "SUBSCRIBE c", "['subscribe' 'c' :1]"), ask("SET a 1", "+OK"), save_offset("n1"),
      send(B, {"MULTI", "SET a 2", "PUBLISH c m", "DEBUG SLEEP 0.2", "SET b 2", "EXEC"}),
      expect_no_reply(C, 100ms), ask(R, "GET a", "'1'"), expect_reply(C, "['message' 'c' 'm']"),
      expect_reply(B, "+OK"), expect_reply(B, "+QUEUED"), expect_reply(B, "+QUEUED"),
      expect_reply(B, "+QUEUED"), expect_reply(B, "+QUEUED"), expect_reply(B, "[+OK :1 +OK +OK]"),
      expect_propagated("n1", {"MULTI", "SET a 2", "PUBLISH c m", "SET b 2", "EXEC"})}},

    {"X4",
     "ServingABlockedClientDeletesAnExpiredKey",
     Label::ci,
     kReplica,
     {ask("DEBUG SET-ACTIVE-EXPIRE 0", "+OK"), ask("SET other 1", "+OK"), save_offset("n1"),
      send(A, {"BRPOP m 0"}),
      send(B, {"MULTI", "RPUSH m v", "PEXPIRE m 10", "DEBUG SLEEP 0.05", "EXEC"}),
      expect_no_reply(A, 150ms), ask(C, "DBSIZE", ":1"),
      expect_propagated("n1",
                        {"MULTI", "RPUSH m v", "PEXPIREAT m 1700000000000", "EXEC", "DEL m"})}},

    {"X11",
     "ClientListAndKillIncludeReplicationLinks",
     Label::ci,
     kReplica,
     {ask("SET k v", "+OK"), ask("WAIT 1 5000", ":1"),
      ask("CLIENT LIST TYPE replica", contains(" flags=S ")),
      ask("CLIENT LIST TYPE normal", starts_with("'id=")),
      ask(R, "CLIENT LIST TYPE master", contains(" flags=M ")),
      save_info(A, "stats", "sync_partial_ok"), ask("CLIENT KILL TYPE replica", ":1"), mark(),
      poll_until(A, "CLIENT LIST TYPE replica", contains(" flags=S "), between(0ms, 2s)),
      info_changed(A, "stats", "sync_partial_ok"), save_info(A, "stats", "sync_partial_ok"),
      ask(R, "CLIENT KILL TYPE master", ":1"), mark(),
      poll_until(R, "CLIENT LIST TYPE master", contains(" flags=M "), between(0ms, 2s)),
      poll_until(A, "WAIT 1 1000", ":1"), info_changed(A, "stats", "sync_partial_ok")}},

    {"R7",
     "PromotedReplicaKeepsItsOwnReplicas",
     Label::ci,
     kChain,
     {ask("SET k v", "+OK"), mark(), poll_until(R2, "GET k", "'v'", between(0ms, 2s)),
      ask("SET l v", "+OK"), mark(), poll_until(R2, "GET l", "'v'", between(0ms, 100ms)),
      save_info(R2, "replication", "master_replid"), promote("r1"), ask(R, "SET k w", "+OK"),
      mark(), poll_until(R2, "GET k", "'w'", between(0ms, 1100ms)),
      info_changed(R2, "replication", "master_replid"),
      info_equals_saved(R2, "replication", "master_replid2", "master_replid")}},
};

}  // namespace

std::span<const Case> replica_cases() { return kReplicaCases; }

}  // namespace holdfast::conformance
