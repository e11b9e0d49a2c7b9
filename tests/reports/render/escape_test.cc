#include "reports/render/escape.h"

#include <gtest/gtest.h>

#include "reports/render/wrap.h"

namespace holdfast::report {
namespace {

TEST(EscapeMarkup, EscapesSpecialCharacters) {
  EXPECT_EQ(escape_markup("<script>alert('1' + \"2\")</script> & co"),
            "&lt;script&gt;alert(&#39;1&#39; + &quot;2&quot;)&lt;/script&gt; &amp; co");
  EXPECT_EQ(escape_markup("jobs/42"), "jobs/42");
}

TEST(EscapeMarkup, ReplacesCharactersForbiddenInXml) {
  EXPECT_EQ(escape_markup(std::string("a\0b\x1b[1m", 7)), "a\uFFFDb\uFFFD[1m");
  EXPECT_EQ(escape_markup("\xEF\xBF\xBF"), "\uFFFD");  // U+FFFF
  EXPECT_EQ(escape_markup("tab\tline\n"), "tab\tline\n");
}

TEST(ValidUtf8, ReplacesInvalidBytes) {
  EXPECT_EQ(valid_utf8("gr\u00FC\u00DFe \u2713 \U0001F512"), "gr\u00FC\u00DFe \u2713 \U0001F512");
  EXPECT_EQ(valid_utf8("\xFF"), "\uFFFD");
  EXPECT_EQ(valid_utf8("\xC3"), "\uFFFD");                      // truncated
  EXPECT_EQ(valid_utf8("\xC0\xAF"), "\uFFFD\uFFFD");            // overlong
  EXPECT_EQ(valid_utf8("\xED\xA0\x80"), "\uFFFD\uFFFD\uFFFD");  // surrogate
}

TEST(EscapeTerminal, ControlCharactersCannotReachTheTerminal) {
  EXPECT_EQ(escape_terminal("a\x1b]0;title\x07\nb"), R"(a\x1b]0;title\x07\nb)");
  EXPECT_EQ(escape_terminal("\u00FC \u009B \u2028"), "\u00FC \\x9b \\u2028");
}

TEST(EscapeTerminal, WorkflowCommandsCannotReachTheLog) {
  for (const char* command : {"::error::x", " \t::error::x", "\u00A0::error::x", "x\n::error::x",
                              ":::error::x", "a ##[error]x", "###[error]", "##vso[task.x]"}) {
    const std::string escaped = escape_terminal(command);
    for (const char* start : {"::error", "##[", "##vso["}) {
      EXPECT_EQ(escaped.find(start), std::string::npos) << escaped;
    }
    EXPECT_EQ(escape_terminal(escaped), escaped);
  }
  EXPECT_EQ(escape_terminal("std::string at [::1]:6379 ## 1"), "std::string at [::1]:6379 ## 1");
}

TEST(EscapeTerminal, WrappingCannotStartALineWithAWorkflowCommand) {
  for (const std::string& line : wrap("abcde::error::x\n::error::x", 5)) {
    EXPECT_FALSE(line.starts_with("::") || line.find('\n') != line.npos) << line;
  }
}

TEST(EscapeMarkdown, EscapesSyntaxAndRemovesLineBreaks) {
  EXPECT_EQ(escape_markdown("a|b *c* [d](e) <f>\ng"), "a\\|b \\*c\\* \\[d\\](e) \\<f\\> g");
}

TEST(FileName, CannotLeaveItsFolder) {
  EXPECT_EQ(file_name("../../etc/passwd"), "_..-..-etc-passwd");
  EXPECT_EQ(file_name("gc pause \u2713"), "gc-pause-\u2713");
  EXPECT_EQ(file_name(""), "_");
  EXPECT_EQ(file_name(std::string(1'000, 'x')).size(), 200u);
}

TEST(Wrap, BreaksAtSpacesAndSplitsLongWords) {
  EXPECT_EQ(wrap("one two three", 7), (std::vector<std::string>{"one two", "three"}));
  EXPECT_EQ(wrap("abcdefgh ij", 3), (std::vector<std::string>{"abc", "def", "gh", "ij"}));
  EXPECT_EQ(wrap("stale-write", 8), (std::vector<std::string>{"stale-", "write"}));
  EXPECT_EQ(wrap("", 3), (std::vector<std::string>{""}));
  EXPECT_EQ(wrap("\u00FC\u00FC \u00FC", 2), (std::vector<std::string>{"\u00FC\u00FC", "\u00FC"}));
}

TEST(Wrap, KeepsASourceLocationInOnePiece) {
  EXPECT_EQ(wrap("at src/shop.py:47, x", 8),
            (std::vector<std::string>{"at", "src/shop.py:47,", "x"}));
}

TEST(Wrap, CountsWideCharactersTwiceAndAccentsNotAtAll) {
  EXPECT_EQ(wrap("库存锁", 5), (std::vector<std::string>{"库存", "锁"}));
  EXPECT_EQ(padded("e\u0301", 2), "e\u0301 ");
}

TEST(Shortened, KeepsWholeCharacters) {
  EXPECT_EQ(shortened("\u00FC\u00FC\u00FC", 2), "\u00FC\u2026");
  EXPECT_EQ(shortened("abc", 3), "abc");
}

}  // namespace
}  // namespace holdfast::report
