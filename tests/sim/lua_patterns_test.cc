// The counter of a pattern search's steps against Lua's own matcher, and what a search without end
// does to a server.
#include "sim/core/random.h"
#include "sim/redis/scripting/pattern_search.h"
#include "tests/sim/redis_fixture.h"

namespace holdfast::sim {

using redis::PatternSearch;

class LuaPatterns : public RedisFixture {
 protected:
  // Subject and pattern are ARGV[1] and ARGV[2].
  std::string with(std::string_view body, std::string_view subject, std::string_view pattern) {
    return call(Command{"EVAL", body, "0", subject, pattern});
  }

  static std::string drawn(Random& random, const std::vector<std::string_view>& pieces,
                           std::uint64_t most) {
    std::string text;
    for (std::uint64_t i = random.below(most + 1); i > 0; --i) {
      text += pieces[random.below(pieces.size())];
    }
    return text;
  }

  // As string.find and string.gsub answer.
  static std::string counted(std::string_view subject, std::string_view pattern) {
    PatternSearch search(subject, pattern, true, [] {});
    const std::size_t begin = search.find(0);
    if (begin == PatternSearch::kNotFound) return "[:0 :0 :0]";
    const std::size_t end = search.end();
    const std::size_t count = search.find_all(subject.size() + 1);
    return "[:" + std::to_string(begin + 1) + " :" + std::to_string(end) + " :" +
           std::to_string(count) + "]";
  }
};

TEST_F(LuaPatterns, AreFoundWhereLuaFindsThem) {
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
  int wrong = 0;
  for (int i = 0; i < 100'000; ++i) {
    const std::string subject = drawn(random, letters, 12);
    const std::string pattern = drawn(random, parts, 6);
    const std::string theirs = with(kBody, subject, pattern);
    if (theirs[0] == '-') {
      ++wrong;
      continue;
    }
    matched += theirs == "[:0 :0 :0]" ? 0 : 1;
    ASSERT_EQ(counted(subject, pattern), theirs) << "'" << subject << "' and '" << pattern << "'";
  }
  EXPECT_GT(matched, 20'000);
  EXPECT_GT(wrong, 10'000);
}

// Lua's own search begins anew at each letter: this is a matter of seconds, and of days for longer
// ones.
TEST_F(LuaPatterns, LongTextsAreFoundInOnePass) {
  EXPECT_EQ(with("local s = string.rep('a', 100000) "
                 "return {string.find(s, string.rep('a', 50000)..'b', 1, true) or 0, "
                 "string.find(s..'b'..s, string.rep('a', 50000)..'b')}",
                 "", ""),
            "[:0 :50001 :100001]");
  EXPECT_EQ(with("return {string.find(ARGV[1], ARGV[2], -70)}", std::string(100, 'x'),
                 std::string(65, 'x')),
            "[:31 :95]");
}

// A real server is busy with it for ever.
TEST_F(LuaPatterns, ThatAreNeverFoundAreAScriptWithoutEnd) {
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
  // By a name that the server does not see beforehand it cannot let others go on.
  EXPECT_EQ(with("return string['fi' .. 'nd'](string.rep('a', 100000), ARGV[2])", "", "a-a-a-a-b")
                .substr(0, 39),
            "-ERR user_script:1: pattern too complex");
}

// Milliseconds, as a real server needs them.
TEST_F(LuaPatterns, OfWorkOnLongTextsEnd) {
  const auto megabyte = [](std::string_view piece) {
    std::string text;
    while (text.size() < 1'000'000) text += piece;
    return text;
  };
  const auto lasts = [this](std::string_view body, const std::string& subject) {
    const SimTime begin = kernel.now();
    host.replies.clear();
    with(body, subject, "");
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
    const Duration time = lasts(body, words);
    EXPECT_GE(time, Duration(0)) << body;
    EXPECT_LE(time, milliseconds(200)) << body;
  }
}

}  // namespace holdfast::sim
