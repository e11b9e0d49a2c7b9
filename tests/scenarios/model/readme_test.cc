// Tests that the documentation agrees with the parser.
#include <filesystem>
#include <map>
#include <set>
#include <sstream>

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/json/all_keys.h"
#include "scenarios/src/model/keys.h"
#include "tests/scenarios/model/format_testing.h"

namespace holdfast::model {
namespace {

using Words = std::set<std::string>;

// Returns the words in backquotes.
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

// Parses the table that starts with `head`. Maps each row's first cell to the words in its second.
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

TEST(Readme, ListsKeysOfEachFault) {
  const std::string text = read_text_file(HOLDFAST_SOURCE_DIR "/scenarios/docs/faults.md").value();
  const std::string head = "| Fault | Keys | Target | Live |\n";
  ASSERT_NE(text.find(head), std::string::npos);
  const auto table = table_under(head, text);
  std::map<std::string, Words> wanted;
  const Words when{"at", "on", "after", "probability", "within", "every"};
  for (const auto& kind : fault_kinds()) {
    Words& own = wanted[std::string(kind.name())];
    for (const std::string_view key : kind.object.keys) {
      if (key != kind.name() && !when.contains(std::string(key))) own.emplace(key);
    }
  }
  EXPECT_EQ(table, wanted);
  for (const std::string& word : when) {
    EXPECT_NE(text.find("`" + word + "`"), std::string::npos) << word;
  }
}

TEST(Readme, TableParserReadsFirstTwoColumns) {
  const auto table =
      table_under("| a | b |\n", "| a | b |\n|---|---|\n| `x` | `y`, `z` | `w` |\n\n| `v` |");
  EXPECT_EQ(table, (std::map<std::string, Words>{{"x", {"y", "z"}}}));
}

// Returns the jsonc code blocks that contain a complete scenario.
Texts scenario_examples(const std::string& page) {
  constexpr std::string_view kFence = "```jsonc\n";
  Texts examples;
  for (auto at = page.find(kFence); at != std::string::npos; at = page.find(kFence, at)) {
    at += kFence.size();
    const std::string block = page.substr(at, page.find("```", at) - at);
    if (block.starts_with('{') && block.find("\"servers\":") != std::string::npos)
      examples.push_back(block);
  }
  return examples;
}

TEST(Readme, CompleteScenariosParse) {
  Texts pages{HOLDFAST_SOURCE_DIR "/README.md"};
  for (const auto& entry :
       std::filesystem::directory_iterator(HOLDFAST_SOURCE_DIR "/scenarios/docs")) {
    if (entry.path().filename() == "applications.md") continue;  // See walkthrough_test.py.
    if (entry.path().extension() == ".md") pages.push_back(entry.path());
  }
  int count = 0;
  for (const std::string& page : pages) {
    for (const std::string& example : scenario_examples(read_text_file(page).value())) {
      EXPECT_EQ(errors_of(example), Texts{}) << page;
      ++count;
    }
  }
  EXPECT_GE(count, 3);
}

TEST(Readme, ReferencesMentionEveryKey) {
  const std::string docs = HOLDFAST_SOURCE_DIR "/scenarios/docs/";
  const std::string format = read_text_file(docs + "format.md").value() +
                             read_text_file(docs + "faults.md").value() +
                             read_text_file(docs + "applications.md").value();
  const std::string protocols = read_text_file(docs + "protocols.md").value();
  for (const DefinedKeys& defined : all_object_keys()) {
    const std::string& page = defined.protocol_file ? protocols : format;
    for (const std::string_view name : defined.object->keys) {
      const std::string key(name);
      EXPECT_TRUE(page.find('`' + key + '`') != std::string::npos ||
                  page.find('"' + key + '"') != std::string::npos)
          << key;
    }
  }
}

}  // namespace
}  // namespace holdfast::model
