// Compares PatternSearch with Lua's matcher, and tests how an endless search affects a server.
#include "sim/core/random.h"
#include "sim/redis/scripting/pattern_search.h"
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

using redis::PatternSearch;

class LuaPatterns : public RedisFixture {
 protected:
  // Runs a script with the subject in ARGV[1] and the pattern in ARGV[2].
  std::string eval_with(std::string_view body, std::string_view subject, std::string_view pattern) {
    return call(Command{"EVAL", body, "0", subject, pattern});
  }

  static std::string random_text(Random& random, const std::vector<std::string_view>& pieces,
                                 std::uint64_t max_pieces) {
    std::string text;
    for (std::uint64_t i = random.below(max_pieces + 1); i > 0; --i) {
      text += pieces[random.below(pieces.size())];
    }
    return text;
  }

  // Returns the results of string.find and string.gsub as PatternSearch computes them.
  static std::string model_result(std::string_view subject, std::string_view pattern) {
    PatternSearch search(subject, pattern, true, [] {});
    const std::size_t begin = search.find(0);
    if (begin == PatternSearch::kNotFound) return "[:0 :0 :0]";
    const std::size_t end = search.end();
    const std::size_t count = search.find_all(subject.size() + 1);
    return "[:" + std::to_string(begin + 1) + " :" + std::to_string(end) + " :" +
           std::to_string(count) + "]";
  }
};

TEST_F(LuaPatterns, CostModelFindsTheSameMatchesAsLua) {
  constexpr std::string_view kBody =
      "local b, e = string.find(ARGV[1], ARGV[2]) local _, n = string.gsub(ARGV[1], ARGV[2], '') "
      "return {b or 0, e or 0, n}";
  const std::vector<std::string_view> letters{"a", "b", "c", "ab", "1", " ", "]", "-", "(", ")"};
  const std::vector<std::string_view> parts{
      "a", "b", "c", "ab", ".", "%a", "%D",    "%s",     "%w", "[ab]", "[^a]", "[a-c]",
      "*", "+", "-", "?",  "(", ")",  "()",    "(a",     "%1", "%2",   "%b()", "%f[%a]",
      "^", "$", "]", "%",  "[", "%f", "[%a-]", "[%]-b]", "a*", "b-",   ".-",   "(.-)"};
  Random random(1, Purpose::service);
  int matched = 0;
  int invalid = 0;
  for (int i = 0; i < 100'000; ++i) {
    const std::string subject = random_text(random, letters, 12);
    const std::string pattern = random_text(random, parts, 6);
    const std::string lua_result = eval_with(kBody, subject, pattern);
    if (lua_result[0] == '-') {
      ++invalid;
      continue;
    }
    matched += lua_result == "[:0 :0 :0]" ? 0 : 1;
    ASSERT_EQ(model_result(subject, pattern), lua_result)
        << "'" << subject << "' and '" << pattern << "'";
  }
  EXPECT_GT(matched, 20'000);
  EXPECT_GT(invalid, 10'000);
}

// Lua's quadratic search would take seconds on this input.
TEST_F(LuaPatterns, PlainFindTakesLinearTime) {
  EXPECT_EQ(eval_with("local s = string.rep('a', 100000) "
                      "return {string.find(s, string.rep('a', 50000)..'b', 1, true) or 0, "
                      "string.find(s..'b'..s, string.rep('a', 50000)..'b')}",
                      "", ""),
            "[:0 :50001 :100001]");
  EXPECT_EQ(eval_with("return {string.find(ARGV[1], ARGV[2], -70)}", std::string(100, 'x'),
                      std::string(65, 'x')),
            "[:31 :95]");
}

// These patterns would keep real Redis busy indefinitely.
TEST_F(LuaPatterns, CatastrophicBacktrackingMakesTheServerBusy) {
  const SessionId other = node(1).open_session(kActor);
  constexpr std::string_view kNever[] = {
      "return string.find(string.rep('a', 100000), '.-.-.-.-.-b')",
      "return string.match(string.rep('a', 100000), '(a*)(a*)(a*)(a*)b')",
      "return string.gsub(string.rep('a', 100000), 'a*a*a*a*b', '')",
      "local i = string.gmatch(string.rep('a', 100000), 'a-a-a-a-b') return i()"};
  for (const std::string_view body : kNever) {
    const Duration begin = kernel.now().time_since_epoch();
    host.replies.clear();
    EXPECT_EQ(eval(body), "none");
    at(begin + seconds(60));
    EXPECT_EQ(on(1, other, Command{"GET", "k"}).substr(0, 5), "-BUSY") << body;
    EXPECT_EQ(on(1, other, Command{"SCRIPT", "KILL"}), "+OK");
    at(begin + seconds(61));
    EXPECT_EQ(host.replies.back().text.substr(0, 18), "-ERR Script killed") << body;
  }
  // A script that hides the function's name cannot be suspended, so it gets an error instead.
  EXPECT_EQ(
      eval_with("return string['fi' .. 'nd'](string.rep('a', 100000), ARGV[2])", "", "a-a-a-a-b")
          .substr(0, 39),
      "-ERR user_script:1: pattern too complex");
}

TEST_F(LuaPatterns, TypicalPatternsOnAMegabyteTakeMilliseconds) {
  const auto megabyte = [](std::string_view piece) {
    std::string text;
    while (text.size() < 1'000'000) text += piece;
    return text;
  };
  const auto run_time = [this](std::string_view body, const std::string& subject) {
    const SimTime begin = kernel.now();
    host.replies.clear();
    eval_with(body, subject, "");
    at(begin.time_since_epoch() + seconds(2));
    if (host.replies.size() != 1) return Duration(-1);
    EXPECT_EQ(host.replies[0].text, ":1") << body;
    return host.replies[0].at - begin;
  };
  const std::string words = megabyte("key=value; ");
  const std::string_view bodies[] = {
      "return #string.gsub(ARGV[1], '^%s*(.-)%s*$', '%1') > 0 and 1",
      "return #string.match(ARGV[1], '^%s*(.-)%s*$') > 0 and 1",
      "local n = 0 for w in string.gmatch(ARGV[1], '[^;]+') do n = n + 1 end return n > 1e4 and 1",
      "local n = 0 for k, v in string.gmatch(ARGV[1], '(%w+)=(%w+)') do n = n + 1 end return 1",
      "local at, n = 1, 0 while at do n = n + 1 at = string.find(ARGV[1], ';', at + 1) end return "
      "1",
      "local at, n = 1, 0 while at do n = n + 1 at = string.find(ARGV[1], '%s+', at + 1) end "
      "return 1",
      "local s, n = string.gsub(ARGV[1], '%s+', ' ') return n > 1e4 and 1",
  };
  for (const std::string_view body : bodies) {
    const Duration time = run_time(body, words);
    EXPECT_GE(time, Duration(0)) << body;
    EXPECT_LE(time, milliseconds(200)) << body;
  }
}

}  // namespace holdfast::sim
