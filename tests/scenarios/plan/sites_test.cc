// Tests which commands of a lock become sites for faults.
#include "scenarios/src/plan/sites.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/scenarios/plan/example_subjects.h"

namespace holdfast::plan {
namespace {

using namespace example_subjects;

// Returns the sites of A, which takes the lock twice, and of B, which waits for half a second.
std::vector<std::string> site_names(const std::string& protocol, SiteDetail detail) {
  const auto scenario =
      with_protocol(protocol).parse(R"({ "until": "60s", "faults": [], "clients": {
      "A": [ { "repeat": 2, "steps": [ { "acquire": "job" }, { "work": "250ms" },
                                       { "release": "job" } ] } ],
      "B": [ { "sleep": "1ms" }, { "acquire": "job", "wait": "450ms" } ] } })");
  std::vector<std::string> names;
  for (const Site& site : find_sites(scenario.value(), detail).all) names.push_back(site.name);
  return names;
}

TEST(Sites, DifferByOutcomeAndPreviousCommandAndIncludeTheLastRepetition) {
  EXPECT_THAT(site_names("get-then-del", SiteDetail::full),
              testing::UnorderedElementsAre(
                  "A's acquire: SET (changes the lock)", "B's failing acquire: SET",
                  "B's failing acquire: SET after SET", "B's failing acquire: last SET after SET",
                  "A's release: GET", "A's release: DEL (changes the lock) after GET"));
  EXPECT_EQ(site_names("get-then-del", SiteDetail::command).size(), 4U);
}

}  // namespace
}  // namespace holdfast::plan
