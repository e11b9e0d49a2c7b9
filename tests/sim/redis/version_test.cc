// Tests the differences between the simulated Redis and Valkey versions.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {
namespace {

class RedisVersions : public RedisFixture {
 public:
  void use_version(RedisVersion version, EarlyRelease release = EarlyRelease::none) {
    ServerOptions options;
    options.name = "n1";
    options.node = 1;
    options.version = version;
    options.early = release;
    node(1).reset(options, Clock(milliseconds(kEpochMs), 0));
    sessions[1] = node(1).open_session(kActor);
  }
};

constexpr auto kOk = "+OK";
constexpr auto kSyntaxError = "-ERR syntax error";

TEST_F(RedisVersions, InfoAndHelloReportTheVersion) {
  use_version(RedisVersion::redis_7_2);
  EXPECT_NE(run("INFO", "server").find("redis_version:7.2.6\r\n"), std::string::npos);
  EXPECT_EQ(run("HELLO").find("[server redis version 7.2.6 "), 0U);
  use_version(RedisVersion::valkey_8);
  const std::string info = run("INFO", "server");
  EXPECT_NE(info.find("redis_version:7.2.4\r\n"), std::string::npos);
  EXPECT_NE(info.find("valkey_version:8.1.1\r\n"), std::string::npos);
  EXPECT_EQ(run("HELLO").find("[server valkey version 8.1.1 "), 0U);
}

TEST_F(RedisVersions, ScriptMayCallWaitSince72AndDoesNotBlock) {
  constexpr auto kScript = "return redis.call('WAIT', 1, 0)";
  EXPECT_NE(run("EVAL", kScript, "0").find("not allowed"), std::string::npos);
  for (const auto version : {RedisVersion::redis_7_2, RedisVersion::valkey_9}) {
    use_version(version);
    EXPECT_EQ(run("EVAL", kScript, "0"), ":0");
  }
}

TEST_F(RedisVersions, Redis62ReplicatesRelativeTtls) {
  use_version(RedisVersion::redis_6_2);
  add(2, Persistence::none).start_as_replica_of(node(1));
  node(2).step_wall(milliseconds(60'000));
  at_ms(10);
  run("SET", "a", "v", "NX", "EX", "5");
  run("PSETEX", "b", "5000", "v");
  run("SET", "c", "v");
  run("EVAL", "return redis.call('PEXPIRE', 'c', 5000)", "0");
  run("SET", "absolute", "v", "PXAT", std::to_string(kEpochMs + 5000));
  at_ms(1011);
  for (const char* key : {"a", "b", "c"}) EXPECT_EQ(on(2, Command{"PTTL", key}), ":4000") << key;
  EXPECT_EQ(on(2, Command{"GET", "absolute"}), "nil");
}

TEST_F(RedisVersions, NewerCommandsAndOptionsAreRejectedByOlderVersions) {
  use_version(RedisVersion::redis_6_2);
  run("SET", "k", "v");
  EXPECT_EQ(run("EVAL_RO", "return 1", "0"),
            "-ERR unknown command `EVAL_RO`, with args beginning with: `return 1`, `0`, ");
  EXPECT_EQ(run("PEXPIRE", "k", "1000", "NX"),
            "-ERR wrong number of arguments for 'pexpire' command");
  EXPECT_EQ(run("SET", "k", "w", "NX", "GET"), kSyntaxError);
  EXPECT_EQ(run("SET", "k", "w", "XX", "GET"), "v");
  EXPECT_EQ(
      run("CLIENT", "NO-EVICT", "on"),
      "-ERR Unknown subcommand or wrong number of arguments for 'NO-EVICT'. Try CLIENT HELP.");
  use_version(RedisVersion::redis_7_0);
  run("SET", "k", "v");
  EXPECT_EQ(run("EVAL_RO", "return 1", "0"), ":1");
  EXPECT_EQ(run("PEXPIRE", "k", "1000", "NX"), ":1");
  EXPECT_EQ(run("SET", "k", "w", "NX", "GET"), "v");
  EXPECT_EQ(run("CLIENT", "NO-EVICT", "on"), kOk);
  EXPECT_EQ(run("CLIENT", "SETINFO", "lib-name", "x"),
            "-ERR unknown subcommand 'SETINFO'. Try CLIENT HELP.");
  use_version(RedisVersion::redis_7_2);
  EXPECT_EQ(run("CLIENT", "SETINFO", "lib-name", "x"), kOk);
  EXPECT_EQ(run("CLIENT", "SETINFO", "lib-name", "x y"),
            "-ERR lib-name cannot contain spaces, newlines or special characters.");
  EXPECT_NE(run("CLIENT", "INFO").find(" resp=2 lib-name=x lib-ver="), std::string::npos);
}

TEST_F(RedisVersions, ScriptsCanCallOnlyTheCommandsOfTheirVersion) {
  use_version(RedisVersion::redis_6_2);
  EXPECT_TRUE(eval("return redis.call('expiretime','k')").find("Unknown Redis command") !=
              std::string::npos);
  use_version(RedisVersion::redis_7_0);
  EXPECT_EQ(eval("return redis.call('expiretime','k')"), ":-2");
}

TEST_F(RedisVersions, CommandListsOnlyTheCommandsOfTheVersion) {
  use_version(RedisVersion::redis_7_0);
  const std::string count = run("COMMAND", "COUNT");
  EXPECT_EQ(run("COMMAND", "INFO", "delex"), "[nil]");
  use_version(RedisVersion::redis_8_4);
  EXPECT_NE(run("COMMAND", "COUNT"), count);
  EXPECT_NE(run("COMMAND", "INFO", "delex"), "[nil]");
}

TEST_F(RedisVersions, TimeIsFrozenInScriptsSinceRedis72) {
  constexpr auto kSlow =
      "redis.call('set','k','v','px','1000') local before = redis.call('time')[2] "
      "for i = 1, 5000000 do end "
      "return {before == redis.call('time')[2] and 'frozen' or 'running', redis.call('pttl','k')}";
  for (const auto& [version, seen] :
       {std::pair{RedisVersion::redis_7_0, "running"}, std::pair{RedisVersion::redis_7_2, "frozen"},
        std::pair{RedisVersion::valkey_8, "frozen"}}) {
    use_version(version);
    call(Command{"EVAL", kSlow, "0"});
    const Duration begun = kernel.now().time_since_epoch();
    at(begun + seconds(10));
    ASSERT_FALSE(host.replies.empty());
    const std::string reply = host.replies.back().text;
    EXPECT_EQ(reply.find(std::string("[") + seen), 0U) << reply;
    EXPECT_EQ(reply.ends_with(" :1000]"), std::string_view(seen) == "frozen") << reply;
  }
}

TEST_F(RedisVersions, ADeadlineInThePastDeletesAtOnceInValkey) {
  use_version(RedisVersion::redis_7_0);
  run("SET", "lock", "a");
  EXPECT_EQ(run("SET", "lock", "b", "PXAT", "1"), kOk);
  EXPECT_EQ(run("DBSIZE"), ":1");
  use_version(RedisVersion::valkey_8);
  run("SET", "lock", "a");
  observer.take();
  EXPECT_EQ(run("SET", "lock", "b", "PXAT", "1"), kOk);
  EXPECT_EQ(run("DBSIZE"), ":0");
  EXPECT_EQ(observer.take(), (Lines{"0 n1 deleted a by=3"}));
  run("SET", "lock", "a");
  EXPECT_EQ(run("SET", "lock", "b", "NX", "PXAT", "1"), "nil");
  EXPECT_EQ(run("SET", "lock", "b", "GET", "PXAT", "1"), "a");
  EXPECT_EQ(run("GET", "lock"), "nil");
}

TEST_F(RedisVersions, SetIfeqWritesOnlyIfTheValueMatches) {
  use_version(RedisVersion::redis_7_2);
  EXPECT_EQ(run("SET", "lock", "b", "IFEQ", "a"), kSyntaxError);
  for (const RedisVersion version : {RedisVersion::redis_8_4, RedisVersion::valkey_8}) {
    use_version(version);
    EXPECT_EQ(run("SET", "lock", "b", "IFEQ", "a"), "nil");  // The key does not exist.
    run("SET", "lock", "a");
    EXPECT_EQ(run("SET", "lock", "b", "IFEQ", "x", "PX", "1000"), "nil");
    EXPECT_EQ(run("PTTL", "lock"), ":-1");
    EXPECT_EQ(run("SET", "lock", "b", "IFEQ", "a", "PX", "1000"), kOk);
    EXPECT_EQ(run("PTTL", "lock"), ":1000");
    EXPECT_EQ(run("SET", "lock", "c", "GET", "IFEQ", "b"), "b");
    EXPECT_EQ(run("SET", "lock", "d", "NX", "IFEQ", "c"), kSyntaxError);
    EXPECT_EQ(run("SET", "lock", "d", "IFEQ"), kSyntaxError);
    run("RPUSH", "l", "1");
    EXPECT_TRUE(run("SET", "l", "d", "IFEQ", "1").starts_with("-WRONGTYPE"));
  }
  use_version(RedisVersion::valkey_8);
  EXPECT_EQ(run("SET", "lock", "b", "IFNE", "a"), kSyntaxError);
  use_version(RedisVersion::redis_8_4);
  EXPECT_EQ(run("SET", "lock", "b", "IFNE", "a"), kOk);
  EXPECT_EQ(run("SET", "lock", "c", "IFNE", "b"), "nil");
}

TEST_F(RedisVersions, CompareAndDeleteWithoutAScript) {
  use_version(RedisVersion::valkey_8);
  EXPECT_TRUE(run("DELIFEQ", "lock", "a").starts_with("-ERR unknown command"));
  use_version(RedisVersion::valkey_9);
  run("SET", "lock", "a");
  run("RPUSH", "l", "1");
  EXPECT_EQ(run("DELIFEQ", "lock", "b"), ":0");
  EXPECT_EQ(run("DELIFEQ", "none", "b"), ":0");
  EXPECT_TRUE(run("DELIFEQ", "l", "b").starts_with("-WRONGTYPE"));
  EXPECT_EQ(run("DELIFEQ", "lock", "a"), ":1");
  EXPECT_EQ(run("GET", "lock"), "nil");
  EXPECT_TRUE(run("DELEX", "lock").starts_with("-ERR unknown command"));
  use_version(RedisVersion::redis_8_4);
  run("SET", "lock", "a");
  run("RPUSH", "l", "1");
  EXPECT_EQ(run("DELEX", "lock", "IFEQ", "b"), ":0");
  EXPECT_EQ(run("DELEX", "lock", "IFNE", "a"), ":0");
  EXPECT_EQ(run("DELEX", "lock", "IFEQ"), "-ERR wrong number of arguments for 'delex' command");
  EXPECT_EQ(run("DELEX", "lock", "LIKE", "a"),
            "-ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  EXPECT_EQ(run("DELEX", "l", "IFEQ", "a"),
            "-ERR Key should be of string type if conditions are specified");
  EXPECT_EQ(run("DELEX", "lock", "IFEQ", "a"), ":1");
  EXPECT_EQ(run("DELEX", "l"), ":1");
  EXPECT_EQ(run("DBSIZE"), ":0");
}

// The replies are those of Redis 8.12.2.
TEST_F(RedisVersions, DigestConditionsCompareTheHashOfTheValue) {
  use_version(RedisVersion::redis_8_0);
  EXPECT_EQ(run("SET", "k", "b", "IFDEQ", "e6c632b61e964e1f"), kSyntaxError);
  use_version(RedisVersion::redis_8_4);
  run("SET", "k", "a");
  EXPECT_EQ(run("DIGEST", "k"), "e6c632b61e964e1f");
  EXPECT_EQ(run("DIGEST", "none"), "nil");
  EXPECT_EQ(run("DELEX", "k", "IFDEQ", "x"), "-ERR must be exactly 16 hexadecimal characters");
  EXPECT_EQ(run("DELEX", "none", "IFDEQ", "x"), ":0");
  EXPECT_EQ(run("DELEX", "k", "IFDNE", "e6c632b61e964e1f"), ":0");
  EXPECT_EQ(run("SET", "k", "b", "IFDNE", "E6C632B61E964E1F"), "nil");
  EXPECT_EQ(run("SET", "k", "b", "IFDEQ", "E6C632B61E964E1F"), kOk);
  EXPECT_EQ(run("DELEX", "k", "IFDEQ", "e6c632b61e964e1f"), ":0");
  EXPECT_EQ(run("SET", "new", "a", "IFDNE", "x"), kOk);
  EXPECT_EQ(run("DELEX", "new", "IFDEQ", "e6c632b61e964e1f"), ":1");
}

// The replies are those of Valkey 9.2.2.
TEST_F(RedisVersions, Valkey92HasConditionsButNoDigests) {
  use_version(RedisVersion::valkey_9, EarlyRelease::valkey_9_2);
  run("SET", "k", "a");
  run("RPUSH", "l", "a");
  EXPECT_TRUE(run("DIGEST", "k").starts_with("-ERR unknown command"));
  EXPECT_EQ(run("DELEX", "none", "IFDEQ", "x"), kSyntaxError);
  EXPECT_EQ(run("DELEX", "k"), "-ERR wrong number of arguments for 'delex' command");
  EXPECT_TRUE(run("DELEX", "l", "IFEQ", "a").starts_with("-WRONGTYPE"));
  EXPECT_EQ(run("SET", "k", "c", "IFNE", "a"), "nil");
  EXPECT_EQ(run("DELEX", "k", "IFEQ", "b"), ":0");
  EXPECT_EQ(run("DELEX", "k", "IFEQ", "a"), ":1");
}

TEST_F(RedisVersions, ScriptErrorTextsDependOnTheVersion) {
  struct ErrorTexts {
    RedisVersion version;
    std::string no_script, unknown, arity, not_allowed, no_argument;
  };
  const std::string seven = "-NOSCRIPT No matching script. Please use EVAL.";
  for (const ErrorTexts& expected :
       {ErrorTexts{RedisVersion::redis_6_2, seven,
                   "-@user_script: 1: Unknown Redis command called from Lua script",
                   "-@user_script: 1: Wrong number of args calling Redis command From Lua script",
                   "-@user_script: 1: This Redis command is not allowed from scripts",
                   "-@user_script: 1: Please specify at least one argument for redis.call()"},
        ErrorTexts{RedisVersion::redis_8_4, seven, "-ERR Unknown Redis command called from script",
                   "-ERR Wrong number of args calling Redis command from script",
                   "-ERR This Redis command is not allowed from script",
                   "-ERR Please specify at least one argument for this redis lib call"},
        ErrorTexts{RedisVersion::valkey_9, "-NOSCRIPT No matching script.",
                   "-ERR Unknown command called from script",
                   "-ERR Wrong number of args calling command from script",
                   "-ERR This Valkey command is not allowed from script",
                   "-ERR Please specify at least one argument for this call"}}) {
    use_version(expected.version);
    EXPECT_EQ(run("EVALSHA", std::string(40, 'a'), "0"), expected.no_script);
    EXPECT_EQ(run("EVALSHA", "short", "0"), expected.no_script);
    EXPECT_EQ(eval("return redis.pcall('nosuch')"), expected.unknown);
    EXPECT_EQ(eval("return redis.pcall('get')"), expected.arity);
    EXPECT_EQ(eval("return redis.pcall('multi')"), expected.not_allowed);
    EXPECT_EQ(eval("return redis.pcall()"), expected.no_argument);
  }
}

TEST_F(RedisVersions, Redis62RepeatsTheLocationInScriptErrors) {
  use_version(RedisVersion::redis_6_2);
  const auto failed = [this](const std::string& script, const std::string& how) {
    const std::string sha = run("SCRIPT", "LOAD", script);
    EXPECT_EQ(eval(script), "-ERR Error running script (call to f_" + sha + "): " + how);
  };
  run("SET", "k", "v");
  failed("return redis.call('nosuch')",
         "@user_script:1: @user_script: 1: Unknown Redis command called from Lua script");
  failed("\nreturn redis.call('lpush', 'k', 'x')",
         "@user_script:2: WRONGTYPE Operation against a key holding the wrong kind of value");
  failed("error('mine')", "@user_script:1: user_script:1: mine");
  failed("redis.setresp()", "@user_script:1: redis.setresp() requires one argument.");
  failed("return nothing",
         "@enable_strict_lua:15: user_script:1: Script attempted to access nonexistent global "
         "variable 'nothing'");
  failed("nothing = 1",
         "@enable_strict_lua:8: user_script:1: Script attempted to create global variable "
         "'nothing'");
  EXPECT_EQ(eval("return redis.pcall('lpush', 'k', 'x')"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
  EXPECT_EQ(eval("return redis.error_reply('single')"), "-single");
  EXPECT_EQ(eval("local ok, e = pcall(redis.call, 'lpush', 'k', 'x') return e"),
            "WRONGTYPE Operation against a key holding the wrong kind of value");
}

TEST_F(RedisVersions, Redis62PrefixesReadonlyScriptErrorsWithADash) {
  add(2, Persistence::none);
  use_version(RedisVersion::redis_6_2);
  node(1).replicate_from(node(2));
  const std::string sha = run("SCRIPT", "LOAD", "return redis.call('set', 'k', 'v')");
  EXPECT_EQ(run("EVALSHA", sha, "0"),
            "-ERR Error running script (call to f_" + sha +
                "): @user_script:1: @user_script: 1: -READONLY You can't write against a read "
                "only replica.");
}

TEST_F(RedisVersions, ScriptsCanAskForTheVersion) {
  constexpr auto kAsk =
      "return {tostring(redis.REDIS_VERSION), tostring(redis.REDIS_VERSION_NUM), "
      "tostring(redis.VALKEY_VERSION), tostring(redis.SERVER_NAME)}";
  use_version(RedisVersion::redis_6_2);
  EXPECT_EQ(eval(kAsk), "[nil nil nil nil]");
  use_version(RedisVersion::redis_7_0);
  EXPECT_EQ(eval(kAsk), "[7.0.15 458767 nil nil]");
  use_version(RedisVersion::redis_8_4);
  EXPECT_EQ(eval(kAsk), "[8.4.0 525312 nil nil]");
  EXPECT_EQ(eval("return server").find("-ERR user_script:1: Script attempted to access"), 0U);
  use_version(RedisVersion::valkey_8);
  EXPECT_EQ(eval(kAsk), "[7.2.4 459268 8.1.1 valkey]");
  EXPECT_EQ(eval("return {server.VALKEY_VERSION_NUM, server.call('ping')}"), "[:524545 +PONG]");
}

TEST_F(RedisVersions, NewerVersionsEvictScriptsLoadedOnlyByEval) {
  const auto body = [](int number) { return "return " + std::to_string(number); };
  const auto exists = [this](const std::string& sha) { return run("SCRIPT", "EXISTS", sha); };
  for (const RedisVersion version :
       {RedisVersion::redis_7_0, RedisVersion::redis_8_4, RedisVersion::valkey_8}) {
    use_version(version);
    const std::string loaded = run("SCRIPT", "LOAD", "return 'loaded'");
    std::vector<std::string> shas;
    for (int i = 0; i < 500; ++i) {
      eval(body(i));
      shas.push_back(run("EVAL", "return redis.sha1hex(ARGV[1])", "0", body(i)));
    }
    // The sha1hex script is cached too, so a limit of 500 has already evicted the first script.
    const bool evicts = version != RedisVersion::redis_7_0;
    EXPECT_EQ(exists(shas[0]), evicts ? "[:0]" : "[:1]");
    EXPECT_EQ(exists(shas[1]), "[:1]");
    EXPECT_EQ(run("EVALSHA", shas[1], "0"), ":1");  // Script 2 is now the least recently used.
    EXPECT_EQ(run("SCRIPT", "LOAD", body(3)), shas[3]);
    for (int i = 500; i < 502; ++i) eval(body(i));
    EXPECT_EQ(exists(shas[1]), "[:1]");
    EXPECT_EQ(exists(shas[2]), evicts ? "[:0]" : "[:1]");
    EXPECT_EQ(exists(shas[3]), "[:1]");  // SCRIPT LOAD protects it from eviction.
    EXPECT_EQ(exists(loaded), "[:1]");
    EXPECT_EQ(run("EVALSHA", shas[2], "0").find("-NOSCRIPT") == 0, evicts);
  }
}

}  // namespace
}  // namespace holdfast::sim
