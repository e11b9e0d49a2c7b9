// Tests that all references to and from scenarios/catalogue/README.md resolve.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <regex>
#include <set>
#include <string>

#include "tests/lint/source_tree.h"

namespace holdfast::lint {
namespace {

namespace fs = std::filesystem;
using Matches = std::sregex_iterator;

const std::regex kId(R"(\b(?:F\d\d|(?:KLEPP|ANTIREZ|DOCS|A[123])-\d\d)\b)");

std::string text_of(const fs::path& file) {
  std::ifstream in(file);
  return {std::istreambuf_iterator<char>(in), {}};
}

// Returns the contents of the matching files under `folder`, keyed by file stem.
std::map<std::string, std::string> texts_in(const std::string& folder, const char* extension) {
  std::map<std::string, std::string> texts;
  for (const auto& entry :
       fs::recursive_directory_iterator(fs::path(HOLDFAST_SOURCE_DIR) / folder)) {
    if (entry.path().extension() != extension) continue;
    texts[entry.path().stem().string()] = text_of(entry.path());
  }
  return texts;
}

std::set<std::string> tests() {
  const std::regex head(R"(^TEST(?:_F|_P)?\((\w+), (\w+)\))");
  std::set<std::string> names;
  for (const SourceFile& file : sources()) {
    for (const std::string& line : file.lines) {
      std::smatch name;
      if (line.starts_with("TEST") && std::regex_search(line, name, head)) {
        names.insert(name.str(1) + "." + name.str(2));
      }
    }
  }
  return names;
}

// Maps each claim's id to its "Covered by" cell.
std::map<std::string, std::string> rows(const std::string& table) {
  const std::regex row(R"(\n\| (\S+) \| [^|]+ \| ([^|]+) \|(?=\n))");
  std::map<std::string, std::string> found;
  for (Matches it(table.begin(), table.end(), row), end; it != end; ++it) {
    EXPECT_TRUE(found.emplace(it->str(1), it->str(2)).second) << it->str(1) << " has two rows";
  }
  return found;
}

std::string readme() { return text_of(HOLDFAST_SOURCE_DIR "/scenarios/catalogue/README.md"); }

const std::map<std::string, std::string>& table() {
  static const auto all = rows(readme().substr(readme().rfind("|---|")));
  return all;
}

TEST(FaultTable, RefersToExistingScenariosTestsAndMutants) {
  auto scenarios = texts_in("scenarios/catalogue", ".json");
  scenarios.merge(texts_in("scenarios/comparisons/libraries", ".json"));
  const auto mutants = texts_in("tests/system/mutants", ".mutant");
  const std::set<std::string> all_tests = tests();
  const std::regex name(R"((mutant )?`([^`]+)`)");
  EXPECT_GT(table().size(), 100U);
  for (const auto& [id, seen] : table()) {
    EXPECT_TRUE(std::regex_match(id, kId)) << id;
    Matches it(seen.begin(), seen.end(), name);
    const Matches end;
    EXPECT_NE(it == end, !seen.starts_with("not covered: "))
        << id << " has neither coverage nor a reason: " << seen;
    for (; it != end; ++it) {
      const std::string what = it->str(2);
      if (it->str(1) == "mutant ") {
        EXPECT_TRUE(mutants.contains(what)) << id << ": " << what;
      } else if (what.find('.') != what.npos) {
        EXPECT_TRUE(all_tests.contains(what)) << id << ": " << what;
      } else {
        ASSERT_TRUE(scenarios.contains(what)) << id << ": " << what;
        EXPECT_NE(scenarios.at(what).find('"' + id + '"'), std::string::npos)
            << what << " does not name " << id << " as its source";
      }
    }
  }
}

TEST(FaultTable, ContainsEveryCitedId) {
  for (const auto& files :
       {texts_in("scenarios/catalogue", ".json"), texts_in("scenarios/protocols", ".json"),
        texts_in("tests/system/mutants", ".mutant")}) {
    for (const auto& [name, text] : files) {
      for (Matches it(text.begin(), text.end(), kId), end; it != end; ++it) {
        EXPECT_TRUE(table().contains(it->str())) << name << " names " << it->str();
      }
    }
  }
}

// Returns true if `source` is a claim, a bibliography entry, a conformance case or a file.
bool resolves(const std::string& source) {
  if (source.starts_with("conformance ")) {
    static const auto cases = texts_in("tests/conformance", ".cc");
    const std::string id = '"' + source.substr(source.find(' ') + 1) + '"';
    return std::any_of(cases.begin(), cases.end(),
                       [&](const auto& file) { return file.second.find(id) != std::string::npos; });
  }
  return table().contains(source) || readme().find("- **" + source + "**") != std::string::npos ||
         fs::is_regular_file(fs::path(HOLDFAST_SOURCE_DIR) / source);
}

TEST(FaultTable, EverySourceResolves) {
  EXPECT_FALSE(resolves("A9"));
  EXPECT_FALSE(resolves("conformance Z999"));
  for (const char* folder : {"scenarios/catalogue", "scenarios/protocols"}) {
    for (const auto& [name, text] : texts_in(folder, ".json")) {
      const auto file = nlohmann::json::parse(text, nullptr, true, /*ignore_comments=*/true);
      for (const auto& source : file.at("source")) {
        EXPECT_TRUE(resolves(source.get<std::string>())) << name << " cites " << source;
      }
    }
  }
}

}  // namespace
}  // namespace holdfast::lint
