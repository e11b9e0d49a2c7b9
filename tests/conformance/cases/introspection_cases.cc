// Cases for FUNCTION, COMMAND and INFO. Each uses the id of the most closely related behaviour.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

// Loads `code` as the function library `name`.
Step load(const std::string& name, const std::string& code, Expectation reply) {
  return ask("FUNCTION LOAD REPLACE \"#!lua name=" + name + "\\n" + code + "\"", std::move(reply));
}

const Case kIntrospectionCases[] = {
    {"L9",
     "FunctionNamesIgnoreCase",
     Label::ci,
     kFrozen,
     {load("one", "redis.register_function('Take', function(keys) return keys end)", "'one'"),
      ask("FCALL tAKE 1 k", "['k']"),
      load("two", "redis.register_function('TAKE', function() end)",
           "-ERR Function TAKE already exists"),
      ask("FUNCTION LIST LIBRARYNAME O* WITHCODE", contains("register_function('Take'")),
      ask("FUNCTION LIST LIBRARYNAME", "-ERR library name argument was not given"),
      ask("FUNCTION LIST WITHCODE WITHCODE", "-ERR Unknown argument WITHCODE")}},

    {"L9",
     "LibraryCodeSeesOnlyTheRegistrationApiWhileLoading",
     Label::ci,
     kFrozen,
     {load("one", "return math.random()",
           "-ERR Error registering functions: ERR user_function:2: Script attempted to access "
           "nonexistent global variable 'math'"),
      load("one", "redis.call('ping')",
           "-ERR Error registering functions: ERR user_function:2: Script attempted to access "
           "nonexistent global variable 'call'"),
      load("one", "redis.log = 1",
           "-ERR Error registering functions: ERR user_function:2: Attempt to modify a readonly "
           "table"),
      load("one",
           "local mine = redis redis.register_function('f', function() return "
           "{tostring(redis.register_function), type(math), type(mine.log)} end) "
           "redis.register_function('g', function() mine.register_function('h', g) end)",
           "'one'"),
      ask("FCALL f 0", "['nil' 'table' 'function']"),
      ask("FCALL g 0",
          starts_with("-ERR user_function:2: Script attempted to access nonexistent global "
                      "variable 'g'")),
      eval("return type(redis.register_function)", "'nil'")}},

    {"L9",
     "FunctionListShowsDescriptionAndFlags",
     Label::ci,
     kFrozen,
     {load("one",
           "redis.register_function{function_name='f', callback=function() end, "
           "description='takes nothing', flags={'no-writes'}}",
           "'one'"),
      ask("FUNCTION LIST",
          "[['library_name' 'one' 'engine' 'LUA' 'functions' [['name' 'f' 'description' 'takes "
          "nothing' 'flags' [+no-writes]]]]]"),
      load("one",
           "redis.register_function{function_name='f', callback=function() end, description={}}",
           "-ERR Error registering functions: ERR description argument given to "
           "redis.register_function must be a string"),
      ask("FUNCTION LOAD \"#!lua name=\\nreturn\"",
          starts_with("-ERR Library names can only contain letters, numbers, or underscores(_)")),
      ask("FUNCTION FLUSH SYNC NOW",
          "-ERR unknown subcommand or wrong number of arguments for 'FLUSH'. Try FUNCTION HELP.")}},

    {"L12",
     "FunctionStatsAndKillWorkWhileAFunctionIsBusy",
     Label::ci,
     kRunning,
     {ask("CONFIG SET busy-reply-threshold 20", "+OK"),
      load("one", "redis.register_function('f', function() while true do end end)", "'one'"),
      send(A, {"FCALL f 1 k"}), sleep(100ms),
      ask(B, "PING",
          "-BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN "
          "NOSAVE."),
      ask(B, "FUNCTION STATS",
          starts_with("['running_script' ['name' 'f' 'command' ['FCALL' 'f' '1' "
                      "'k'] 'duration_ms' :")),
      ask(B, "SCRIPT KILL",
          "-BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN "
          "NOSAVE."),
      ask(B, "FUNCTION KILL", "+OK"), expect_reply(A, starts_with("-ERR ")),
      send(A, {"EVAL \"while true do end\" 0"}), sleep(100ms),
      ask(B, "FUNCTION STATS",
          "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN "
          "NOSAVE."),
      ask(B, "SCRIPT KILL", "+OK"), expect_reply(A, starts_with("-ERR "))}},

    {"X4",
     "OnlyReadsCountAsKeyspaceHitsOrMisses",
     Label::ci,
     kFrozen,
     {ask("SET k v", "+OK"), ask("INCR n", ":1"), ask("GET k", "'v'"), ask("TTL k", ":-1"),
      ask("GET none", "nil"), ask("SET k w GET", "'v'"), ask("DEL none", ":0"),
      ask("INFO stats", contains("keyspace_hits:3\r\nkeyspace_misses:1\r\n")),
      ask("CONFIG RESETSTAT", "+OK"),
      ask("INFO stats", contains("keyspace_hits:0\r\nkeyspace_misses:0\r\n")),
      ask("CONFIG SET notify-keyspace-events Em", "+OK"),
      ask(B, "PSUBSCRIBE *", "['psubscribe' '*' :1]"), ask("INCR m", ":1"), ask("GET k", "'w'"),
      ask("EXISTS k none", ":1"),
      expect_reply(B, "['pmessage' '*' '__keyevent@0__:keymiss' 'none']"),
      expect_no_reply(B, 50ms)}},

    {"X4",
     "ResetstatClearsTheInfoCounters",
     Label::ci,
     kReplica,
     {ask("SET k v PX 5", "+OK"), sleep(20ms), ask("GET k", "nil"), ask("SET k v", "+OK"),
      ask("CONFIG SET maxmemory-policy allkeys-random maxmemory 1", "+OK"),
      ask("INFO stats", contains("\r\nsync_full:1\r\n")),
      ask("INFO stats", contains("\r\nexpired_keys:1\r\n")),
      ask("INFO stats", contains("\r\nevicted_keys:1\r\n")), ask("CONFIG RESETSTAT", "+OK"),
      ask("INFO stats", contains("\r\ntotal_connections_received:0\r\n")),
      ask("INFO stats", contains("\r\nsync_full:0\r\n")),
      ask("INFO stats", contains("\r\nexpired_keys:0\r\n")),
      ask("INFO stats", contains("\r\nevicted_keys:0\r\n"))}},

    {"X4",
     "SpopOfAWholeSetCountsAsAKeyspaceHit",
     Label::ci,
     kFrozen,
     {ask("SADD s a b c", ":3"), ask("SPOP s", any()), ask("SPOP s 1", any()),
      ask("INFO stats", contains("keyspace_hits:0\r\nkeyspace_misses:0\r\n")),
      ask("SPOP s 1", any()),
      ask("INFO stats", contains("keyspace_hits:1\r\nkeyspace_misses:0\r\n"))}},

    {"X4",
     "NewKeyEventsCanBeEnabledTogetherWithClassA",
     Label::ci,
     kFrozen,
     {ask("CONFIG SET notify-keyspace-events AEn", "+OK"),
      ask("CONFIG GET notify-keyspace-events", "['notify-keyspace-events' 'AE']"),
      ask(B, "PSUBSCRIBE *", "['psubscribe' '*' :1]"), ask("SET k v", "+OK"),
      expect_reply(B, "['pmessage' '*' '__keyevent@0__:new' 'k']"),
      expect_reply(B, "['pmessage' '*' '__keyevent@0__:set' 'k']")}},

    {"X4",
     "ClusterSubcommandsAreListedButRejectedOnAStandaloneServer",
     Label::ci,
     kFrozen,
     {ask("COMMAND LIST", contains("'cluster|myid'")),
      ask("CLUSTER MYID", "-ERR This instance has cluster support disabled"),
      ask("CLUSTER MYID x", "-ERR wrong number of arguments for 'cluster|myid' command"),
      ask("CLUSTER NOPE", "-ERR unknown subcommand 'NOPE'. Try CLUSTER HELP."),
      eval("return redis.call('cluster', 'reset')",
           starts_with("-ERR This Redis command is not allowed from script script: "))}},

};

}  // namespace

std::span<const Case> introspection_cases() { return kIntrospectionCases; }

}  // namespace holdfast::conformance
