// The table of faults has the faults of the parser and the keys that each takes.
#include <map>
#include <set>
#include <sstream>

#include "scenarios/format/file_text.h"
#include "scenarios/format/keys.h"
#include "tests/scenarios/format/format_testing.h"

namespace holdfast::scenario {
namespace {

using Words = std::set<std::string>;

// What stands in backquotes.
Words quoted_words(std::string_view text) {
  Words words;
  for (auto at = text.find('`'); at != std::string_view::npos; at = text.find('`', at + 1)) {
    const auto end = text.find('`', at + 1);
    if (end == std::string_view::npos) break;
    words.emplace(text.substr(at + 1, end - at - 1));
    at = end;
  }
  return words;
}

// By the word of the first column: the words of the second, of the table under this head.
std::map<std::string, Words> table_under(const std::string& head, const std::string& text) {
  std::map<std::string, Words> rows;
  std::istringstream lines(text.substr(text.find(head)));
  std::string line;
  std::getline(lines, line);
  std::getline(lines, line);
  while (std::getline(lines, line) && line.starts_with("| `")) {
    const auto second = line.find('|', 1);
    const auto third = line.find('|', second + 1);
    rows[*quoted_words(line.substr(0, second)).begin()] =
        quoted_words(line.substr(second, third - second));
  }
  return rows;
}

TEST(Readme, SaysWhatEachFaultTakes) {
  const std::string text = read_text_file(HOLDFAST_SOURCE_DIR "/scenarios/README.md").value();
  const std::string head = "| fault | takes | |\n";
  ASSERT_NE(text.find(head), std::string::npos);
  const auto table = table_under(head, text);
  std::map<std::string, Words> wanted;
  const Words when{"at", "on", "after", "probability", "within"};
  for (const keys::Kind& kind : keys::faults) {
    Words& own = wanted[std::string(kind.word)];
    for (const std::string_view key : kind.object.keys) {
      if (key != kind.word && !when.contains(std::string(key))) own.emplace(key);
    }
  }
  EXPECT_EQ(table, wanted);
  for (const std::string& word : when) {
    EXPECT_NE(text.find("`" + word + "`"), std::string::npos) << word;
  }
}

// A reader of tables that finds nothing would find nothing wrong either.
TEST(Readme, TablesAreReadByTheirColumns) {
  const auto table =
      table_under("| a | b |\n", "| a | b |\n|---|---|\n| `x` | `y`, `z` | `w` |\n\n| `v` |");
  EXPECT_EQ(table, (std::map<std::string, Words>{{"x", {"y", "z"}}}));
}

}  // namespace
}  // namespace holdfast::scenario
