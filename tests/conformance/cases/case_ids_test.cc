// Checks the ids and names of the cases. Comments and scenarios cite the ids, so none may vanish.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>

#include "tests/conformance/harness/case.h"

namespace holdfast::conformance {
namespace {

// A range of ids, each of which must have at least one case.
struct IdRange {
  char letter;
  int from, to;
};
constexpr std::array<IdRange, 10> kIdRanges = {{{'E', 1, 23},
                                                {'R', 1, 18},
                                                {'W', 1, 8},
                                                {'N', 1, 5},
                                                {'P', 1, 10},
                                                {'T', 4, 17},
                                                {'K', 1, 7},
                                                {'L', 1, 14},
                                                {'X', 1, 14},
                                                {'M', 1, 2}}};

std::set<std::string> case_ids() {
  std::set<std::string> ids;
  for (const Case* test_case : all_cases()) ids.insert(std::string(test_case->id));
  return ids;
}

TEST(Fidelity, EveryIdHasACase) {
  const auto cases = case_ids();
  for (const IdRange& section : kIdRanges) {
    for (int number = section.from; number <= section.to; ++number) {
      const std::string id = section.letter + std::to_string(number);
      EXPECT_TRUE(cases.contains(id)) << id;
    }
  }
}

TEST(Fidelity, EveryCaseHasAKnownId) {
  for (const Case* test_case : all_cases()) {
    const int number = std::stoi(std::string(test_case->id.substr(1)));
    const bool is_known = std::ranges::any_of(kIdRanges, [&](const IdRange& section) {
      return section.letter == test_case->id[0] && number >= 1 && number <= section.to;
    });
    EXPECT_TRUE(is_known) << test_case->id << " " << test_case->name;
  }
}

TEST(Fidelity, CaseNamesAreUnique) {
  std::set<std::string> names;
  for (const Case* test_case : all_cases()) {
    EXPECT_TRUE(names.insert(std::string(test_case->id) + std::string(test_case->name)).second)
        << test_case->name;
  }
}

// Real Sentinels and cluster nodes take seconds to discover each other.
TEST(Fidelity, SentinelAndClusterCasesAreLabelledSlow) {
  for (const Case* test_case : all_cases()) {
    const bool is_large = test_case->topology.has_sentinels() || test_case->topology.is_cluster();
    EXPECT_FALSE(is_large && test_case->label == Label::ci)
        << test_case->id << " " << test_case->name;
  }
}

}  // namespace
}  // namespace holdfast::conformance
