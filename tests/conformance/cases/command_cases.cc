// Edge cases of individual commands. Each uses the id of the most closely related behaviour.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

// The DUMP payload of the string "10".
const std::string kTen = R"("\x00\xc0\x0a\x0a\x00\x6e\x9f\x57\x45\x0e\xae\x63\xbb")";

const std::string kLoadSeven =
    "FUNCTION LOAD \"#!lua name=one\\nredis.register_function{function_name = 'f', callback = "
    "function() return 7 end, flags = {'no-writes'}}\"";

const Case kCommandCases[] = {
    {"X6",
     "OverlappingPausesUseTheStricterModeAndLaterEnd",
     Label::ci,
     kRunning,
     {ask("CLIENT PAUSE 300 WRITE", "+OK"), ask("CLIENT PAUSE 20 ALL", "+OK"),
      ask(B, "GET k", "nil", between(290ms, 402ms))}},

    {"X4",
     "RestoreAcceptsIdletimeAndValidatesKeyAndPayload",
     Label::ci,
     kRunning,
     {ask("RESTORE k 0 " + kTen + " IDLETIME 1000", "+OK"), ask("GET k", "'10'"),
      ask("RESTORE k 0 x", "-BUSYKEY Target key name already exists."),
      ask("RESTORE k 0 x REPLACE", "-ERR DUMP payload version or checksum are wrong")}},

    {"X4",
     "RestoreTtlWrapsAroundAt64Bits",
     Label::ci,
     kRunning,
     {ask("RESTORE k 9223372036854775807 " + kTen, "+OK"), ask("EXISTS k", ":0"),
      ask("RESTORE k 9223372036854775807 " + kTen + " ABSTTL", "+OK"),
      ask("PEXPIRETIME k", ":9223372036854775807"),
      ask("RESTORE k 9223372036854775808 " + kTen, "-BUSYKEY Target key name already exists."),
      ask("RESTORE k 9223372036854775808 " + kTen + " REPLACE",
          "-ERR value is not an integer or out of range"),
      ask("RESTORE k 0 " + kTen + " REPLACE IDLETIME 16777216", "+OK"),
      ask("RESTORE k 0 " + kTen + " REPLACE IDLETIME 9223372036854776", "+OK")}},

    {"X4",
     "RestoreRejectsANanScore",
     Label::ci,
     kRunning,
     {ask("RESTORE z 0 "
          "\"\\x05\\x01\\x01a\\x00\\x00\\x00\\x00\\x00\\x00\\xf8\\x7f\\x0a\\x00\\xf0\\xf9"
          "\\x29\\xa9\\x06\\x54\\x59\\x27\"",
          "-ERR Bad data format"),
      ask("EXISTS z", ":0")}},

    {"X4",
     "FullSubcommandNameCannotBeCalledDirectly",
     Label::ci,
     kRunning,
     {ask("CONFIG|GET x", "-ERR unknown command 'CONFIG|GET', with args beginning with: 'x' "),
      ask("COMMAND INFO CONFIG|GET", starts_with("[['config|get' :-3 "))}},

    {"X11",
     "ScriptThatReadsNothingDoesNotTrackItsKeys",
     Label::ci,
     kRunning,
     {ask("HELLO 3", any()), ask("CLIENT TRACKING ON", "+OK"), ask("MSET k 1 l 1", "+OK"),
      ask("EVAL_RO \"redis.call('ping')\" 1 k", "_"), ask(B, "SET k 2", "+OK"),
      expect_no_reply(A, 50ms), ask("EVAL_RO \"redis.call('get', 'k')\" 1 k", "_"),
      ask(B, "SET k 3", "+OK"), expect_reply(A, ">['invalidate' ['k']]")}},

    {"X11",
     "TrackedKeysSurviveTurningTrackingOffAndOn",
     Label::ci,
     kRunning,
     {ask("HELLO 3", any()), ask("CLIENT TRACKING ON", "+OK"), ask("GET k", "_"),
      ask("CLIENT TRACKING OFF", "+OK"), ask("CLIENT TRACKING ON", "+OK"), ask(B, "SET k 1", "+OK"),
      expect_reply(A, ">['invalidate' ['k']]")}},

    {"X11",
     "UnblockedClientGetsItsReplyBeforeTheInvalidation",
     Label::ci,
     kRunning,
     {ask(B, "HELLO 3", any()), ask(B, "CLIENT TRACKING ON", "+OK"), ask("RPUSH to a", ":1"),
      ask(B, "LRANGE to 0 -1", "['a']"), send(B, {"BLMOVE from to LEFT LEFT 0"}),
      expect_no_reply(B, 50ms), ask("RPUSH from b", ":1"), expect_reply(B, "'b'"),
      expect_reply(B, ">['invalidate' ['to']]")}},

    {"X14",
     "AKeyIsEvictedAsSoonAsTheLimitIsSet",
     Label::ci,
     kRunning,
     {ask("CONFIG SET notify-keyspace-events Een maxmemory-policy allkeys-lru", "+OK"),
      ask(B, "PSUBSCRIBE *", "['psubscribe' '*' :1]"), ask("SET k v", "+OK"),
      expect_reply(B, "['pmessage' '*' '__keyevent@0__:new' 'k']"), ask("SET k w", "+OK"),
      ask("CONFIG SET maxmemory 1", "+OK"),
      expect_reply(B, "['pmessage' '*' '__keyevent@0__:evicted' 'k']")}},

    {"E21",
     "BlockingPopTimesOutAndIgnoresExpiredLists",
     Label::ci,
     kRunning,
     {ask("DEBUG SET-ACTIVE-EXPIRE 0", "+OK"), send(A, {"BRPOP k 0.3"}),
      expect_reply(A, "nil[]", between(300ms, 302ms)), send(A, {"BRPOP m 0"}),
      ask(B, "PING", "+PONG"), ask(B, "MULTI", "+OK"), ask(B, "RPUSH m v", "+QUEUED"),
      ask(B, "PEXPIRE m 10", "+QUEUED"), ask(B, "DEBUG SLEEP 0.05", "+QUEUED"),
      ask(B, "EXEC", "[:1 :1 +OK]"), expect_no_reply(A, 50ms)}},

    {"L9",
     "LoadRejectsBytecode",
     Label::ci,
     kRunning,
     {eval("return loadstring(string.dump(function() return 1 end)) == nil", ":1"),
      eval("return load(function() end) ~= nil", ":1"),
      eval("return loadstring('return 5')()", ":5"),
      eval("local parts = {'return ', '6'} "
           "return load(function() return table.remove(parts, 1) end)()",
           ":6"),
      eval("return load(function() return string.dump(function() end) end) == nil", ":1")}},

    {"L9",
     "LoadStopsReadingAtTheFirstSyntaxError",
     Label::ci,
     kRunning,
     {eval("local asked = 0 load(function() asked = asked + 1 return asked < 100 and ') ' or nil "
           "end) return asked",
           ":1")}},

    {"L4",
     "FunctionsCanBeLoadedCalledReplacedAndDeleted",
     Label::ci,
     kRunning,
     {ask("FCALL f 0", "-ERR Function not found"),
      ask("FUNCTION LOAD \"#!lua name=one\\nredis.register_function('f', function(keys, args) "
          "return {keys[1], args[1]} end)\"",
          "'one'"),
      ask("FCALL f 1 k a", "['k' 'a']"),
      ask("FCALL f 2 k", starts_with("-ERR Number of keys can't be")),
      ask("FCALL_RO f 0", "-ERR Can not execute a script with write flag using *_ro command."),
      ask("FUNCTION LOAD \"#!lua name=one\\nreturn\"", "-ERR Library 'one' already exists"),
      ask("FUNCTION LOAD REPLACE \"#!lua name=one\\nreturn\"", "-ERR No functions registered"),
      ask("FUNCTION LOAD \"#!lua name=two\\nredis.register_function('f', function() end)\"",
          "-ERR Function f already exists"),
      ask("FUNCTION LOAD \"#!lua name=two\\nwhile true do end\"",
          "-ERR Error registering functions: ERR FUNCTION LOAD timeout"),
      ask("FUNCTION LOAD REPLACE \"#!lua name=one\\nredis.register_function{function_name = 'g', "
          "callback = function() return redis.call('set', 'k', 1) end, flags = {'no-writes'}}\"",
          "'one'"),
      ask("FCALL f 0", "-ERR Function not found"),
      ask("FCALL_RO g 0",
          "-ERR Write commands are not allowed from read-only scripts. script: g, on "
          "@user_function:2."),
      ask("FUNCTION LIST",
          "[['library_name' 'one' 'engine' 'LUA' 'functions' [['name' 'g' 'description' nil "
          "'flags' [+no-writes]]]]]"),
      ask("FUNCTION DELETE one", "+OK"), ask("FUNCTION LIST", "[]")}},

    {"L4",
     "RdbSnapshotsIncludeFunctions",
     Label::ci,
     persistent(Persistence::rdb),
     {ask(kLoadSeven, "'one'"), ask("DEBUG RELOAD", "+OK"), ask("FCALL_RO f 0", ":7"),
      ask("FLUSHALL", "+OK"), ask("FCALL_RO f 0", ":7"), ask("SAVE", "+OK"), kill("n1"),
      restart("n1", Persistence::rdb), ask(B, "FCALL_RO f 0", ":7")}},

    {"L4",
     "FullSyncReplacesTheReplicasFunctions",
     Label::ci,
     kReplica,
     {ask("FUNCTION LOAD \"#!lua name=old\\nredis.register_function('g', function() end)\"",
          "'old'"),
      ask("WAIT 1 5000", ":1"), break_replication("r1"), ask("DEBUG CHANGE-REPL-ID", "+OK"),
      ask("FUNCTION FLUSH", "+OK"), ask(kLoadSeven, "'one'"), heal_replication("r1"), mark(),
      poll_until(R, "FCALL_RO f 0", ":7", between(0ms, 1200ms)),
      ask(R, "FCALL g 0", "-ERR Function not found")}},

    {"L4",
     "FunctionsCannotAccessKeysOrArgvGlobals",
     Label::ci,
     kRunning,
     {ask("EVAL \"return #KEYS + #ARGV\" 1 k a", ":2"),
      ask("FUNCTION LOAD \"#!lua name=one\\nlocal keys = KEYS\"",
          "-ERR Error registering functions: ERR user_function:2: Script attempted to access "
          "nonexistent global variable 'KEYS'"),
      ask("FUNCTION LOAD \"#!lua name=one\\nredis.register_function('f', function() return ARGV "
          "end)\"",
          "'one'"),
      ask("EVAL \"return #KEYS + #ARGV\" 1 k a", ":2"),
      ask("FCALL f 0",
          "-ERR user_function:2: Script attempted to access nonexistent global variable 'ARGV' "
          "script: f, on @user_function:2.")}},

    {"X4",
     "MonitorShowsScriptCallsInOrderAndRedactsAuth",
     Label::ci,
     kRunning,
     {ask(B, "MONITOR", "+OK"), ask("AUTH secret", starts_with("-ERR AUTH")),
      eval("return redis.call('get', 'a\\n\\1\\\"')", "nil"), ask("MULTI", "+OK"),
      ask("SET k v", "+QUEUED"), ask("EXEC", "[+OK]"), ask("CONFIG GET x", "[]"),
      expect_reply(B, contains(" \"AUTH\" \"(redacted)\"")),
      expect_reply(B, contains(" \"EVAL\" ")),
      expect_reply(B, contains(" [0 lua] \"get\" \"a\\n\\x01\\\"\"")),
      expect_reply(B, contains(" \"MULTI\"")), expect_reply(B, contains(" \"SET\" \"k\" \"v\"")),
      expect_reply(B, contains(" \"EXEC\"")), expect_no_reply(B, 50ms)}},
};

}  // namespace

std::span<const Case> command_cases() { return kCommandCases; }

}  // namespace holdfast::conformance
