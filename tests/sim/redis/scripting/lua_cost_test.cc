// Tests that work inside Lua's C libraries takes simulated time.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class LuaCost : public RedisFixture {
 protected:
  // Returns the simulated time until the script replies, up to 10 s.
  Duration run_time(std::string_view body) {
    const SimTime begin = kernel.now();
    host.replies.clear();
    eval(body);
    at(begin.time_since_epoch() + seconds(10));
    return host.replies.empty() ? seconds(10) : host.replies[0].at - begin;
  }
};

TEST_F(LuaCost, ExpensiveLibraryCallsTakeSimulatedTime) {
  constexpr std::string_view kBodies[] = {
      "local t = {} for i = 1, 5000 do table.insert(t, 1, i) end return 1",
      "local t = {} for i = 1, 5000 do t[i] = i end while #t > 0 do table.remove(t, 1) end",
      "local t = {} for i = 1, 3e5 do t[i] = -i end table.sort(t) return 1",
      "local s = string.rep('x', 1e6) for i = 1, 100 do s:upper() end return 1",
      "local t = {} for i = 1, 18 do t = {t, t} end return #cjson.encode(t)",
      "local t = {} for i = 1, 18 do t = {x = t, y = t} end return #cjson.encode(t)",
      "local t = {} for i = 1, 15 do t = {t, t, t} end return #cmsgpack.pack(t)",
  };
  for (const std::string_view body : kBodies) EXPECT_GE(run_time(body), milliseconds(10)) << body;
}

TEST_F(LuaCost, AllocationsTakeTimeOnlyInRealTimeMode) {
  constexpr std::string_view kGrows =
      "local s = '' for i = 1, 5000 do s = s .. 'twenty letters or so' end return #s";
  EXPECT_EQ(run_time(kGrows), Duration(0));
  ServerOptions options;
  options.name = "n1";
  options.node = 1;
  options.in_real_time = true;
  node(1).reset(options, Clock(milliseconds(kEpochMs), 0));
  sessions[1] = node(1).open_session(kActor);
  EXPECT_GE(run_time(kGrows), milliseconds(100));
}

TEST_F(LuaCost, SmallInputsTakeNoTime) {
  constexpr std::string_view kBodies[] = {
      "local t = {} for i = 1, 100 do table.insert(t, 1, i) end table.sort(t) return #t",
      "local t = {} for i = 1, 1000 do table.insert(t, i) end return #table.concat(t, ',')",
      "local s = '' for i = 1, 100 do s = s .. i end return cjson.encode({s:upper(), s:rep(9)})",
  };
  for (const std::string_view body : kBodies) EXPECT_EQ(run_time(body), Duration(0)) << body;
}

TEST_F(LuaCost, ExponentialEncodingCanBeKilled) {
  const std::string_view body =
      "local t = {} for i = 1, 40 do t = {x = t, y = t} end return #cjson.encode(t)";
  const SessionId other = node(1).open_session(kActor);
  EXPECT_EQ(run_time(body), seconds(10));
  EXPECT_EQ(on(1, other, Command{"SCRIPT", "KILL"}), "+OK");
  at(seconds(11));
  EXPECT_EQ(host.replies.back().text.substr(0, 18), "-ERR Script killed");
  EXPECT_EQ(eval("return #string.rep('', 2147483647)"), ":0");
}

}  // namespace holdfast::sim
