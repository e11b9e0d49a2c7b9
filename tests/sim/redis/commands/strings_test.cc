// Tests string commands. The expected replies come from Redis 7.0.15.
#include <limits>

#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisStrings : public RedisFixture {};

TEST_F(RedisStrings, ReadsAndWritesSubstrings) {
  EXPECT_EQ(run("setrange", "k", "5", "abc"), ":8");
  EXPECT_EQ(run("GET", "k"), std::string("\0\0\0\0\0abc", 8));
  EXPECT_EQ(run("set", "k", "Hello World"), "+OK");
  EXPECT_EQ(run("setrange", "k", "6", "Redis"), ":11");
  EXPECT_EQ(run("get", "k"), "Hello Redis");
  EXPECT_EQ(run("setrange", "k", "1", ""), ":11");
  EXPECT_EQ(run("setrange", "none", "4", ""), ":0");
  EXPECT_EQ(run("exists", "none"), ":0");
  EXPECT_EQ(run("setrange", "k", "-1", "x"), "-ERR offset is out of range");
  EXPECT_EQ(run("setrange", "k", "536870911", "xx"),
            "-ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  EXPECT_EQ(run("getrange", "k", "0", "4"), "Hello");
  EXPECT_EQ(run("getrange", "k", "-5", "-1"), "Redis");
  EXPECT_EQ(run("getrange", "k", "-1", "-5"), "");
  EXPECT_EQ(run("getrange", "k", "5", "2"), "");
  EXPECT_EQ(run("getrange", "k", "20", "30"), "");
  EXPECT_EQ(run("substr", "k", "1", "1"), "e");
  EXPECT_EQ(run("getrange", "none", "0", "-1"), "");
  EXPECT_EQ(run("append", "k", "!"), ":12");
  EXPECT_EQ(run("append", "new", "text"), ":4");
  EXPECT_EQ(run("strlen", "k"), ":12");
  EXPECT_EQ(run("strlen", "none"), ":0");
  EXPECT_EQ(run("rpush", "list", "a"), ":1");
  EXPECT_EQ(run("append", "list", "x"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
  EXPECT_EQ(run("getrange", "list", "0", "1"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
}

TEST_F(RedisStrings, MsetAndMsetnxSetAllKeysOrNone) {
  EXPECT_EQ(run("mset", "a", "1", "b", "2", "a", "3"), "+OK");
  EXPECT_EQ(run("mget", "a", "b", "none"), "[3 2 nil]");
  EXPECT_EQ(run("msetnx", "c", "1", "a", "9"), ":0");
  EXPECT_EQ(run("get", "c"), "nil");
  EXPECT_EQ(run("msetnx", "c", "1", "d", "2"), ":1");
  EXPECT_EQ(run("mset", "a"), "-ERR wrong number of arguments for 'mset' command");
  EXPECT_EQ(run("mset", "a", "1", "b"), "-ERR wrong number of arguments for 'mset' command");
  EXPECT_EQ(run("msetnx", "a", "1", "b"), "-ERR wrong number of arguments for 'msetnx' command");
  EXPECT_EQ(run("rpush", "list", "x"), ":1");
  EXPECT_EQ(run("mget", "a", "list"), "[3 nil]");
  EXPECT_EQ(run("set", "a", "1", "ex", "100"), "+OK");
  EXPECT_EQ(run("mset", "a", "2"), "+OK");
  EXPECT_EQ(run("ttl", "a"), ":-1");
}

TEST_F(RedisStrings, IncrbyfloatRepliesWithoutAnExponent) {
  EXPECT_EQ(run("incrbyfloat", "f", "10.5"), "10.5");
  EXPECT_EQ(run("incrbyfloat", "f", "0.1"), "10.6");
  // As in Redis, the last digits depend on the processor's long double.
  constexpr bool kIsX86 = std::numeric_limits<long double>::digits == 64;
  EXPECT_EQ(run("incrbyfloat", "f", "-5.0e3"), kIsX86 ? "-4989.39999999999999991" : "-4989.4");
  EXPECT_EQ(run("set", "f", "3.0e3"), "+OK");
  EXPECT_EQ(run("incrbyfloat", "f", "1"), "3001");
  EXPECT_EQ(run("incrbyfloat", "f", "1e-17"), kIsX86 ? "3001" : "3001.00000000000000001");
  EXPECT_EQ(run("incrbyfloat", "f", "200"), kIsX86 ? "3201" : "3201.00000000000000001");
  EXPECT_EQ(run("set", "f", "abc"), "+OK");
  EXPECT_EQ(run("incrbyfloat", "f", "1"), "-ERR value is not a valid float");
  EXPECT_EQ(run("set", "f", "1"), "+OK");
  EXPECT_EQ(run("incrbyfloat", "f", "abc"), "-ERR value is not a valid float");
  EXPECT_EQ(run("incrbyfloat", "f", "inf"), "-ERR increment would produce NaN or Infinity");
  EXPECT_EQ(run("incrbyfloat", "f", "nan"), "-ERR value is not a valid float");
  EXPECT_EQ(run("set", "f", "1", "ex", "100"), "+OK");
  EXPECT_EQ(run("incrbyfloat", "f", "1"), "2");
  EXPECT_EQ(run("ttl", "f"), ":100");
}

}  // namespace holdfast::sim
