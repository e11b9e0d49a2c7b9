// Cases X6 to X14: CLIENT PAUSE and KILL, transactions, pub/sub, tracking and resource limits.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

constexpr auto kAborted = "-EXECABORT Transaction discarded because of previous errors.";
constexpr Connection D{"D", "n1"};
constexpr auto kOutOfMemory = "-OOM command not allowed when used memory > 'maxmemory'.";

// Stores a large key without a TTL and a lock, sets maxmemory below their size, and runs `then`.
std::vector<Step> evicted_by(std::string policy, std::vector<Step> then) {
  std::vector<Step> steps = {eval("redis.call('set', 'filler', string.rep('x', 2000000))", "nil"),
                             ask("SET lock a NX PX 30000", "+OK"),
                             ask("CONFIG SET maxmemory-policy " + policy, "+OK"),
                             ask("CONFIG SET maxmemory 1500000", "+OK")};
  steps.insert(steps.end(), then.begin(), then.end());
  return steps;
}

const Case kClientCases[] = {
    {"X6",
     "PauseWriteDelaysWritesPublishAndEval",
     Label::ci,
     kRunning,
     {ask("SET k v", "+OK"), ask(B, "PING", "+PONG"), ask(C, "PING", "+PONG"),
      ask(D, "PING", "+PONG"), ask("CLIENT PAUSE 300 WRITE", "+OK"), send(B, {"SET k w"}),
      send(C, {"PUBLISH c m"}), send(D, {"EVAL 'return 1' 0"}),
      ask("GET k", "'v'", between(0ms, 0ms)), ask("EVAL_RO 'return 1' 0", ":1", between(0ms, 0ms)),
      expect_no_reply(B, 150ms), expect_reply(B, "+OK", between(299ms, 402ms)),
      expect_reply(C, ":0", between(299ms, 402ms)), expect_reply(D, ":1", between(299ms, 402ms)),
      ask("GET k", "'w'")}},

    {"X6",
     "PauseAllDelaysReads",
     Label::ci,
     kRunning,
     {ask(B, "PING", "+PONG"), ask("CLIENT PAUSE 300", "+OK"), send(B, {"GET k"}),
      expect_no_reply(B, 150ms), expect_reply(B, "nil", between(299ms, 402ms)),
      ask("CLIENT PAUSE 100 SOME", "-ERR CLIENT PAUSE mode must be WRITE or ALL"),
      ask("CLIENT PAUSE x", "-ERR timeout is not an integer or out of range")}},

    {"X6",
     "PauseHidesExpiredKeysWithoutDeletingThem",
     Label::ci,
     kFrozen,
     {ask("SET k v PX 100", "+OK"), ask("CLIENT PAUSE 100000 WRITE", "+OK"),
      step_clock("n1", 101ms), ask("GET k", "nil"), ask("DBSIZE", ":1"),
      ask("CLIENT UNPAUSE", "+OK"), ask("GET k", "nil"), ask("DBSIZE", ":0")}},

    {"X7",
     "AKilledClientIsDisconnected",
     Label::ci,
     kRunning,
     {ask(B, "SUBSCRIBE c", "['subscribe' 'c' :1]"), ask("CLIENT KILL ID 100000", ":0"),
      ask("CLIENT KILL 127.0.0.1:1", "-ERR No such client"), ask("CLIENT KILL TYPE pubsub", ":1"),
      expect_reply(B, closed()), ask("PING", "+PONG")}},

    {"X7",
     "AClientIsKilledByItsId",
     Label::ci,
     kRunning,
     {save_reply(B, "CLIENT ID", "victim"), ask("CLIENT KILL ID {victim}", ":1"),
      expect_reply(B, closed()), ask("CLIENT KILL ID {victim}", ":0")}},

    {"X7",
     "UnreadCommandsOfAKilledClientNeverRun",
     Label::ci,
     kRunning,
     {ask("HELLO 3", any()), ask("SUBSCRIBE c", any()), ask(B, "PING", "+PONG"), pause_node("n1"),
      send(B, {"CLIENT KILL TYPE pubsub"}), sleep(20ms), send(A, {"SET k v"}), sleep(20ms),
      resume_node("n1"), expect_reply(B, ":1"), expect_reply(A, closed()),
      ask(B, "EXISTS k", ":0")}},

    {"X4",
     "ServerPausedInDebugSleepRepliesOnlyAfterResuming",
     Label::ci,
     kRunning,
     {send(A, {"BLPOP k 0"}), ask(B, "PING", "+PONG"), mark(),
      send(B, {"MULTI", "RPUSH k v", "DEBUG SLEEP 0.1", "EXEC"}), sleep(30ms), pause_node("n1"),
      expect_no_reply(A, 200ms), resume_node("n1"), expect_reply(B, "+OK"),
      expect_reply(B, "+QUEUED"), expect_reply(B, "+QUEUED"), expect_reply(B, "[:1 +OK]"),
      expect_reply(A, "['k' 'v']")}},

    {"X8",
     "QueueingErrorsAbortExecButRuntimeErrorsDoNot",
     Label::ci,
     kRunning,
     {ask("EXEC", "-ERR EXEC without MULTI"),
      ask("DISCARD", "-ERR DISCARD without MULTI"),
      ask("MULTI", "+OK"),
      ask("MULTI", "-ERR MULTI calls can not be nested"),
      ask("WATCH k", "-ERR WATCH inside MULTI is not allowed"),
      ask("SET k v", "+QUEUED"),
      ask("SET k", "-ERR wrong number of arguments for 'set' command"),
      ask("EXEC", kAborted),
      ask("EXISTS k", ":0"),
      ask("MULTI", "+OK"),
      ask("SET k v", "+QUEUED"),
      ask("INCR k", "+QUEUED"),
      ask("SET l v", "+QUEUED"),
      ask("EXEC", "[+OK -ERR value is not an integer or out of range +OK]"),
      ask("MULTI", "+OK"),
      ask("SET k w", "+QUEUED"),
      ask("DISCARD", "+OK"),
      ask("MULTI", "+OK"),
      ask("SET k x", "+QUEUED"),
      close(A),
      ask(B, "GET k", "'v'")}},

    {"X8",
     "QueueingErrorAbortsExecEvenAfterARoleChange",
     Label::ci,
     kReplica,
     {ask(R, "MULTI", "+OK"), ask(R, "SET k v", starts_with("-READONLY")), promote("r1"),
      ask(R, "SET k v", "+QUEUED"), follow("r1", "n1"), ask(R, "EXEC", kAborted)}},

    {"X9",
     "WriteToAWatchedKeyAbortsExec",
     Label::ci,
     kRunning,
     {ask("SET k v", "+OK"),       ask("WATCH k", "+OK"),        ask(B, "SET k v", "+OK"),
      ask("MULTI", "+OK"),         ask("PING", "+QUEUED"),       ask("EXEC", "nil[]"),
      ask("WATCH k", "+OK"),       ask("PEXPIRE k 60000", ":1"), ask("MULTI", "+OK"),
      ask("PING", "+QUEUED"),      ask("EXEC", "nil[]"),         ask("WATCH n", "+OK"),
      ask(B, "SET n v", "+OK"),    ask(B, "DEL n", ":1"),        ask("MULTI", "+OK"),
      ask("PING", "+QUEUED"),      ask("EXEC", "nil[]"),         ask("WATCH k", "+OK"),
      ask(B, "SET k w NX", "nil"), ask("MULTI", "+OK"),          ask("GET k", "+QUEUED"),
      ask("EXEC", "['v']")}},

    {"X9",
     "ExpiryOfAWatchedKeyAbortsExec",
     Label::ci,
     kFrozen,
     {ask("SET k v PX 100", "+OK"), ask("WATCH k", "+OK"),        step_clock("n1", 101ms),
      ask("MULTI", "+OK"),          ask("PING", "+QUEUED"),       ask("EXEC", "nil[]"),
      ask("SET m v PX 100", "+OK"), step_clock("n1", 101ms),      ask("WATCH m", "+OK"),
      ask(B, "GET m", "nil"),       ask("MULTI", "+OK"),          ask("PING", "+QUEUED"),
      ask("EXEC", "[+PONG]"),       ask("SET n v PX 100", "+OK"), step_clock("n1", 101ms),
      ask("WATCH n", "+OK"),        ask(B, "SET n w", "+OK"),     ask("MULTI", "+OK"),
      ask("PING", "+QUEUED"),       ask("EXEC", "nil[]")}},

    {"X10",
     "PublishReachesOnlyCurrentSubscribers",
     Label::ci,
     kRunning,
     {ask("PUBLISH c early", ":0"), ask(B, "SUBSCRIBE c", "['subscribe' 'c' :1]"),
      ask(C, "PSUBSCRIBE c*", "['psubscribe' 'c*' :1]"), ask("PUBLISH c m", ":2"),
      expect_reply(B, "['message' 'c' 'm']"), expect_reply(C, "['pmessage' 'c*' 'c' 'm']"),
      ask(B, "GET k",
          "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
          "are allowed in this context"),
      ask(B, "UNSUBSCRIBE c", "['unsubscribe' 'c' :0]"), ask(B, "GET k", "nil"),
      ask("PUBLISH c m", ":1")}},

    {"X10",
     "MessageToSelfInMultiAppearsInsideTheExecReply",
     Label::ci,
     kRunning,
     {ask("MULTI", "+OK"), ask("SUBSCRIBE c", "+QUEUED"), ask("PUBLISH c m", "+QUEUED"),
      ask("EXEC", "[['subscribe' 'c' :1] ['message' 'c' 'm']]"), expect_reply(A, ":1")}},

    {"X11",
     "TrackedKeyIsInvalidatedOnDeletionNotAtItsDeadline",
     Label::ci,
     kFrozen,
     {ask("HELLO 3", any()), ask("CLIENT TRACKING ON", "+OK"), ask("SET k v PX 100", "+OK"),
      ask("GET k", "'v'"), ask(B, "DEL k", ":1"), expect_reply(A, ">['invalidate' ['k']]"),
      ask(B, "SET m v PX 100", "+OK"), ask("GET m", "'v'"), step_clock("n1", 101ms),
      expect_no_reply(A, 50ms), ask(B, "GET m", "nil"), expect_reply(A, ">['invalidate' ['m']]")}},

    {"X12",
     "IdleClientIsDisconnectedAfterTheTimeout",
     Label::slow,
     kRunning,
     {ask(B, "PING", "+PONG"), ask("CONFIG SET timeout 1", "+OK"), sleep(900ms),
      ask("PING", "+PONG"), mark(), expect_reply(B, closed(), between(1s, 2100ms))}},

    {"X12",
     "ConnectionBeyondMaxclientsGetsAnErrorAndIsClosed",
     Label::ci,
     kRunning,
     {ask(A, "PING", "+PONG"), ask(B, "CONFIG SET maxclients 1", "+OK"),
      ask(C, "PING", "-ERR max number of clients reached"), expect_reply(C, closed()),
      ask(A, "PING", "+PONG")}},

    {"X13",
     "DebugSleepBlocksAllClientsForItsDuration",
     Label::ci,
     kRunning,
     {ask("DEBUG SLEEP 0.1", "+OK", after(100ms)), send(A, {"DEBUG SLEEP 0.3"}), sleep(10ms),
      ask(B, "PING", "+PONG", between(200ms, 290ms)), expect_reply(A, "+OK", after(300ms))}},

    {"X14", "NoevictionRejectsGrowingWritesAndKeepsLocks", Label::ci, kRunning,
     evicted_by("noeviction",
                {ask("SET k v", kOutOfMemory), ask("HINCRBY h f 1", kOutOfMemory),
                 eval("return redis.call('set', 'k', 'v')",
                      "-OOM command not allowed when used memory > 'maxmemory'. script: "
                      "2d991be581da74a0c0c441c4beb92ae41c2e1eb9, on @user_script:1."),
                 ask("MULTI", "+OK"), ask("GET k", kOutOfMemory), ask("EXEC", kAborted),
                 ask("PEXPIRE lock 60000", ":1"), ask("GET lock", "'a'"), ask("DEL lock", ":1")})},

    {"X14", "VolatileTtlEvictsAHeldLock", Label::ci, kRunning,
     evicted_by("volatile-ttl", {ask("SET k v", kOutOfMemory), ask("EXISTS lock filler", ":1"),
                                 ask("EXISTS lock", ":0")})},

    {"X14", "VolatileLruEvictsAHeldLock", Label::ci, kRunning,
     evicted_by("volatile-lru", {ask("SET k v", kOutOfMemory), ask("EXISTS lock", ":0")})},

    {"X14", "AllkeysRandomEvictsKeysWithoutATtl", Label::ci, kRunning,
     evicted_by("allkeys-random", {ask("SET k v", "+OK"), ask("EXISTS filler", ":0")})},
};

}  // namespace

std::span<const Case> client_cases() { return kClientCases; }

}  // namespace holdfast::conformance
