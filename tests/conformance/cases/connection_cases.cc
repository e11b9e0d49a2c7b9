// Cases X1 to X5: command order, and closed, delayed or refused connections.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

const Case kConnectionCases[] = {
    {"X1",
     "ReceivedCommandsStillRunAfterFin",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), ask(B, "PING", "+PONG"), pause_node("n1"),
      send(A, {"SET a 1", "SET b 1", "SET c 1", "SET d 1", "SET e 1"}), sleep(50ms), close(A),
      resume_node("n1"), sleep(50ms), ask(B, "EXISTS a b c d e", ":5")}},

    {"X1",
     "ReceivedCommandsStillRunAfterRst",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), ask(B, "PING", "+PONG"), pause_node("n1"),
      send(A, {"SET a 1", "SET b 1", "SET c 1", "SET d 1", "SET e 1"}), sleep(50ms), reset(A),
      resume_node("n1"), sleep(50ms), ask(B, "EXISTS a b c d e", ":5")}},

    {"X1",
     "PartialCommandNeverRuns",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), send_partial(A, "SET a 1"), sleep(20ms), close(A), sleep(20ms),
      ask(B, "EXISTS a", ":0")}},

    {"X1",
     "TheTtlStartsAtExecution",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), ask(B, "PING", "+PONG"), pause_node("n1"),
      send(A, {"SET k v PX 600"}), sleep(500ms), resume_node("n1"), expect_reply(A, "+OK"), mark(),
      poll_until(B, "EXISTS k", ":0", between(590ms, 602ms))}},

    {"X2",
     "SetNxRetryAfterALostReplyFindsItsOwnKey",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), drop_reply(A), ask(A, "SET lock a NX PX 60000", closed()),
      ask(A, "SET lock a NX PX 60000", "nil"), ask(A, "GET lock", "'a'")}},

    {"X3",
     "ADelayedRequestIsExecutedWheneverItArrives",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), ask(B, "PING", "+PONG"), hold_requests(A),
      send(A, {"SET lock a NX PX 60000"}), expect_no_reply(A, 200ms), ask(B, "EXISTS lock", ":0"),
      release(A), sleep(50ms), ask(B, "GET lock", "'a'"), expect_reply(A, "+OK")}},

    {"X4",
     "PipelinedRepliesArriveInOrder",
     Label::ci,
     kRunning,
     {send(A, {"SET n 1", "INCR n", "GET n", "DEL n", "GET n"}), expect_reply(A, "+OK"),
      expect_reply(A, ":2"), expect_reply(A, "'2'"), expect_reply(A, ":1"),
      expect_reply(A, "nil")}},

    {"X4",
     "WaitBlocksOnlyItsOwnConnection",
     Label::ci,
     kRunning,
     {send(A, {"SET k 1", "WAIT 1 300", "GET k"}), expect_reply(A, "+OK"), ask(B, "SET k 2", "+OK"),
      expect_reply(A, ":0", after(301ms)), expect_reply(A, "'2'")}},

    {"X4",
     "MonitorShowsQueuedCommandsOnlyAtExec",
     Label::ci,
     kFrozen,
     {ask(B, "MONITOR", "+OK"), ask("SET k \"a\\n\\x01\\\"\"", "+OK"),
      expect_reply(B, starts_with("+1700000000.000000 [0 127.0.0.1:")), ask("MULTI", "+OK"),
      expect_reply(B, any()), eval("return redis.call('set', 'k', 'a\\n\\1\\\"')", "+QUEUED"),
      expect_no_reply(B, 20ms), ask("EXEC", "[+OK]"),
      expect_reply(B, starts_with("+1700000000.000000 [0 127.0.0.1:")),
      expect_reply(B, "+1700000000.000000 [0 lua] \"set\" \"k\" \"a\\n\\x01\\\"\""),
      expect_reply(B, starts_with("+1700000000.000000 [0 127.0.0.1:")), ask("CONFIG GET hz", any()),
      ask("AUTH secret", any()), expect_reply(B, any()), expect_no_reply(B, 20ms),
      send(B, {"MONITOR"}), expect_no_reply(B, 20ms),
      ask(B, "GET k", "-ERR Replica can't interact with the keyspace")}},

    {"X5",
     "PausedServerAcceptsConnectionsButDoesNotReply",
     Label::ci,
     kLinked,
     {ask(A, "PING", "+PONG"), pause_node("n1"), connects(B), send(A, {"PING"}),
      expect_no_reply(A, 200ms), resume_node("n1"), expect_reply(A, "+PONG")}},

    {"X5",
     "KilledServerClosesAndRefusesConnections",
     Label::ci,
     kRunning,
     {ask(A, "PING", "+PONG"), kill("n1"), expect_reply(A, closed()), ask(B, "PING", refused())}},

};

}  // namespace

std::span<const Case> connection_cases() { return kConnectionCases; }

}  // namespace holdfast::conformance
