// Tests that a script from an untrusted scenario file cannot corrupt, end or hang the process. The
// first group follows the published advisories for Lua in Redis.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class LuaSandbox : public RedisFixture {
 protected:
  // Returns the reply to a script that may take up to 10 s of simulated time.
  std::string result(std::string_view body) {
    host.replies.clear();
    eval(body);
    at(kernel.now().time_since_epoch() + seconds(10));
    return host.replies.empty() ? "none" : host.replies.back().text;
  }

  void expect_failure(std::string_view body, std::string_view message) {
    const std::string reply = result(body);
    EXPECT_TRUE(reply.starts_with('-') && reply.find(message) != std::string::npos)
        << body << " replied " << reply.substr(0, 200);
  }

  void expect_killable(std::string_view body) {
    EXPECT_EQ(result(body), "none") << body;
    EXPECT_EQ(on(1, node(1).open_session(kActor), Command{"SCRIPT", "KILL"}), "+OK");
    at(kernel.now().time_since_epoch());
    EXPECT_TRUE(host.replies.back().text.starts_with("-ERR Script killed")) << body;
  }
};

// CVE-2015-4335
TEST_F(LuaSandbox, BytecodeIsASyntaxError) {
  const std::string code = eval("return string.dump(function() return 1 end)");
  const std::string syntax = ": unexpected symbol near 'char(27)'";
  const std::string rejected = "-ERR Error compiling script (new function): user_script:";
  EXPECT_EQ(eval(code), rejected + "1" + syntax);
  EXPECT_EQ(run("EVAL_RO", code, "0"), rejected + "1" + syntax);
  EXPECT_EQ(run("SCRIPT", "LOAD", code), rejected + "1" + syntax);
  EXPECT_EQ(eval("#!lua\n" + code), rejected + "2" + syntax);
  EXPECT_EQ(run("FUNCTION", "LOAD", "#!lua name=l\n" + code),
            "-ERR Error compiling function: user_function:2" + syntax);
  EXPECT_EQ(run("EVAL", "return select(2, loadstring(ARGV[1], '=s'))", "0", code), "s:1" + syntax);
  EXPECT_EQ(run("EVAL", "return select(2, load(ARGV[1]:gmatch('.')))", "0", code),
            "(load):1" + syntax);
}

// CVE-2014-5461. Debian has patched its Lua. This test crashes with the sources from lua.org.
TEST_F(LuaSandbox, VarargFunctionWithManyParametersGetsEnoughStack) {
  EXPECT_EQ(result("local f = loadstring('return function(' .. ('p,'):rep(190) .. '...) return 1 "
                   "end')() local function call(depth) if depth == 0 then return f() + 0 end "
                   "return call(depth - 1) + 0 end local sum = 0 "
                   "for depth = 1, 300 do sum = sum + coroutine.wrap(call)(depth) end return sum"),
            ":300");
}

// CVE-2015-8080 and CVE-2020-14147
TEST_F(LuaSandbox, StructSizesDoNotOverflow) {
  expect_failure("return struct.pack('>I2147483648', 10)", "integral size overflow");
  expect_failure("return struct.pack('>I4294967297', 10)", "integral size overflow");
  expect_failure("return struct.pack('>I33', 10)", "larger than limit of 32");
}

// CVE-2018-11219
TEST_F(LuaSandbox, StructUnpackStaysInsideItsData) {
  expect_failure("return struct.unpack('bc0', '\\255abc')", "data string too short");
  expect_failure("return struct.unpack('f', 'abcd', -2)", "data string too short");
  expect_failure("return struct.unpack('b', 'abcd', 0)", "offset must be 1 or greater");
}

// CVE-2018-11218
TEST_F(LuaSandbox, MessagePackChecksTheStack) {
  EXPECT_EQ(result("return #cmsgpack.pack(('x'):rep(7000):byte(1, -1))"), ":7000");
  expect_failure("return cmsgpack.unpack(('\\1'):rep(9000))", "stack overflow");
  expect_failure("return cmsgpack.unpack(('\\145'):rep(1e6))", "stack overflow");
  expect_failure("return cmsgpack.unpack(('\\129'):rep(1e6))", "stack overflow");
}

// CVE-2021-32626
TEST_F(LuaSandbox, ConversionsCheckTheStack) {
  EXPECT_NE(result("local t = {} for i = 1, 1e4 do t = {map = {a = t}} end return t")
                .find("reached lua stack limit"),
            std::string::npos);
  EXPECT_EQ(result("return #redis.call('mget', ('x'):rep(7990):byte(1, -1))"), ":7990");
}

// CVE-2021-32672
TEST_F(LuaSandbox, ThereIsNoDebugger) {
  EXPECT_TRUE(run("SCRIPT", "DEBUG", "YES").starts_with("-ERR"));
  EXPECT_EQ(eval("return redis.breakpoint()"), "nil");
}

// CVE-2022-0543
TEST_F(LuaSandbox, NativeModulesCannotBeLoaded) {
  for (const std::string name : {"package", "module", "require"}) {
    expect_failure("return " + name, "nonexistent global variable");
    expect_failure("return loadstring('return " + name + "')()", "nonexistent global variable");
  }
}

// CVE-2022-24735
TEST_F(LuaSandbox, ScriptCannotLeaveCodeForTheNextScript) {
  for (const char* body : {"redis.call = 1", "rawset(string, 'rep', 1)", "table.insert(math, 1)",
                           "select(2, next({_G.cjson})).encode = 1", "rawset(_G, 'redis', 1)"}) {
    expect_failure(body, "readonly table");
  }
}

// CVE-2022-24736
TEST_F(LuaSandbox, GlobalsKeepTheirMetatable) {
  expect_failure("setmetatable(_G, {})", "readonly table");
  expect_failure("getmetatable(_G).__index = nil", "readonly table");
}

// CVE-2022-24834
TEST_F(LuaSandbox, BuffersOutsideLuaAreLimited) {
  const std::string many = "local s, t = ('x'):rep(1e6), {} for i = 1, 7000 do t[i] = s end ";
  expect_failure(many + "return cmsgpack.pack(t)", "not enough memory");
  expect_failure(many + "return struct.pack(('c0'):rep(7000), unpack(t))", "not enough memory");
  expect_failure(many + "return redis.call('del', unpack(t))", "not enough memory");
  expect_failure(many + "return t", "reply exceeds");
}

// CVE-2024-31449
TEST_F(LuaSandbox, ToHexLimitsItsDigits) {
  EXPECT_EQ(eval("return bit.tohex(65535, -2147483648)"), "0000FFFF");
}

// CVE-2024-46981
TEST_F(LuaSandbox, ScriptsCannotControlTheCollector) {
  expect_failure("return newproxy(true)", "nonexistent global variable");
  EXPECT_EQ(eval("collectgarbage('setpause', 7) return collectgarbage('setpause', 9)"), ":0");
}

// CVE-2025-46817
TEST_F(LuaSandbox, UnpackRangeDoesNotOverflow) {
  expect_failure("return unpack({1}, 0, 2147483647)", "too many results");
  expect_failure("return unpack({1}, -2147483648, 2147483647)", "too many results");
  EXPECT_EQ(eval("return select('#', unpack({1}, -2147483648, -2147483647))"), ":2");
  EXPECT_EQ(eval("return select('#', unpack({1}, 2147483647, 2147483647))"), ":1");
}

// CVE-2025-46818
TEST_F(LuaSandbox, BasicTypesAndEnvironmentsCannotBeChanged) {
  expect_failure("getmetatable('').__index = {}", "readonly table");
  expect_failure("setmetatable(1, {})", "table expected");
  expect_failure("return getfenv", "nonexistent global variable");
  expect_failure("return setfenv", "nonexistent global variable");
}

// CVE-2025-46819. The overflow needs a delimiter of 1 GiB.
TEST_F(LuaSandbox, LongStringDelimiterIsLimitedByMemory) {
  const std::string body = "return [" + std::string(std::size_t{257} << 20, '=');
  EXPECT_EQ(run("FUNCTION", "LOAD", "#!lua name=l\n" + body),
            "-ERR Error compiling function: not enough memory");
}

// CVE-2025-49844. The reader has the chunk's name collected, and then reuses its memory.
TEST_F(LuaSandbox, ReaderCannotFreeTheChunkName) {
  const std::string body =
      "local calls, keep = 0, {} return select(2, load(function() calls = calls + 1 "
      "if calls ~= 2 then return nil end "
      "for i = 1, 300 do local garbage = ('g'):rep(1e5) .. i end "
      "for i = 1, 3000 do keep[i] = '=X' .. (10000 + i) end return '?' end";
  EXPECT_EQ(result(body + "))"), "(load):1: unexpected symbol near '?'");
  EXPECT_EQ(result(body + ", '=before\\0after'))"), "before:1: unexpected symbol near '?'");
}

TEST_F(LuaSandbox, ReadOnlyProxyCannotBeForged) {
  const std::string forged = "local t = setmetatable({7}, {__readonly = true, __index = 'text'}) ";
  EXPECT_EQ(eval(forged + "return rawget(t, 1)"), ":7");
  EXPECT_EQ(eval(forged + "return {next(t)}"), "[:1 :7]");
}

TEST_F(LuaSandbox, ReadingAResultRunsNoMetamethod) {
  const std::string trap = "setmetatable({}, {__index = function() redis.call('ping') end})";
  EXPECT_EQ(eval("return {verbatim_string = " + trap + "}"), "[]");
  EXPECT_EQ(eval("return {verbatim_string = _G}"), "[]");
  expect_failure("error(" + trap + ")", "unknown error");
}

TEST_F(LuaSandbox, CyclicReplyIsLimited) {
  expect_failure("local t = {('x'):rep(1e4)} t[2] = t t[3] = t return t", "reply exceeds");
}

TEST_F(LuaSandbox, ScriptCannotFreeOrReenterTheInterpreter) {
  EXPECT_EQ(run("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1"), "+OK");
  for (const std::string command : {"'script', 'flush'", "'function', 'flush'", "'debug', 'reload'",
                                    "'eval', 'return 1', 0", "'shutdown', 'nosave'"}) {
    expect_failure("return redis.call(" + command + ")", "not allowed from script");
  }
}

TEST_F(LuaSandbox, DeepRecursionInLibrariesIsAnError) {
  expect_failure("return string.gfind(('a'):rep(3e5), ('a?'):rep(3e5))()", "pattern too complex");
  expect_failure("local function f() ('a'):gsub('a', f) end f()", "C stack overflow");
  expect_failure("local function f() coroutine.wrap(f)() end f()", "C stack overflow");
  expect_failure("cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(1e6))", "too many");
  expect_failure("local t = {} t[1] = t cjson.encode_max_depth(1e9) return cjson.encode(t)",
                 "excessive nesting");
}

TEST_F(LuaSandbox, ResumingWithoutMemoryIsAnError) {
  // The arguments need 112 kB of stack, and the loop leaves about 20 kB.
  const std::string fill =
      "local function f() end local created, wrapped = coroutine.create(f), coroutine.wrap(f) "
      "local keep, s = {}, ('x'):rep(2e4) for i = 1, 2e4 do keep[i] = false end "
      "local function test(...) select('#', ...) "
      "pcall(function() for i = 1, 2e4 do keep[i] = i .. s end end) ";
  const std::string call = " return keep[1] .. s end return test(('x'):rep(7000):byte(1, -1))";
  expect_failure(fill + "coroutine.resume(created, ...)" + call, "not enough memory");
  expect_failure(fill + "wrapped(...)" + call, "not enough memory");
}

TEST_F(LuaSandbox, WorkThatAvoidsTheInstructionCounterCanBeKilled) {
  expect_killable("table.insert({}, -2147483647, 1) for i = 1, 1 do end");
  expect_killable("local s = (' '):rep(1e5) load(function() return s end)");
  expect_killable(
      "local function f(depth) if depth == 0 then return end "
      "for i = 1, 100 do coroutine.wrap(f)(depth - 1) end end f(20)");
}

TEST_F(LuaSandbox, ScriptThatCannotBeSuspendedCannotRunForever) {
  expect_failure("_G['lo' .. 'adstring']('whi' .. 'le true do end')()", "by its name");
  expect_failure("table.insert({}, -2147483647, 1)", "ran too long");

  // When EXEC starts, the server cannot know that the function loops.
  run("MULTI");
  run("FUNCTION", "LOAD",
      "#!lua name=l\nredis.register_function('f', function() while true do end end)");
  run("FCALL", "f", "0");
  EXPECT_TRUE(run("EXEC").starts_with("[l -ERR Script ran too long"));
}

TEST_F(LuaSandbox, CrashDuringFunctionLoadEndsTheTransaction) {
  run("MULTI");
  run("FUNCTION", "LOAD", "#!lua name=l\nwhile true do end");
  eval("while true do end");
  EXPECT_EQ(run("EXEC"), "none");
  node(1).restart(Persistence::none);
  sessions[1] = node(1).open_session(kActor);
  EXPECT_EQ(eval("for i = 1, 2 do end return 1"), ":1");
}

TEST_F(LuaSandbox, ObjectIdsDoNotDependOnEarlierRuns) {
  eval("return tostring({}) .. tostring(type)");
  node(1).restart(Persistence::none);
  sessions[1] = node(1).open_session(kActor);
  EXPECT_EQ(eval("return tostring(type)"), "function: 0x00000001");
}

}  // namespace holdfast::sim
