// Tests which findings an entry of "accept" covers.
#include "reports/check/finding_name.h"

#include <gtest/gtest.h>

namespace holdfast::check {
namespace {

Finding bug_of(Check check, Cause cause, std::string origin, bool needs_no_fault = false) {
  Finding bug;
  static_cast<Diagnosis&>(bug) = {cause};
  bug.check = check;
  bug.harmed = property_of(check);
  bug.origin = std::move(origin);
  bug.needs_no_fault = needs_no_fault;
  return bug;
}

TEST(FindingNames, IdCoversItsOwnFinding) {
  for (const Check check : kBySeverity) {
    for (const Cause cause : {Cause::none, Cause::short_ttl}) {
      const Finding bug = bug_of(check, cause, "acquire SET", /*needs_no_fault=*/true);
      EXPECT_FALSE(FindingName(bug.id()).unknown) << bug.id();
      EXPECT_TRUE(FindingName(bug.id()).covers(bug)) << bug.id();
    }
  }
}

TEST(FindingNames, IdCoversNoOtherCommandWorseHarmOrFormWithoutAFault) {
  const FindingName id("short-ttl causes a failed hold (acquire SET)");
  EXPECT_TRUE(id.covers(bug_of(Check::progress, Cause::short_ttl, "acquire SET")));
  EXPECT_TRUE(id.covers(bug_of(Check::undisturbed_hold, Cause::long_ttl, "acquire SET")));
  EXPECT_FALSE(id.covers(bug_of(Check::progress, Cause::long_ttl, "acquire SET")));
  EXPECT_FALSE(id.covers(bug_of(Check::undisturbed_hold, Cause::short_ttl, "acquire SETEX")));
  EXPECT_FALSE(id.covers(bug_of(Check::mutual_exclusion, Cause::short_ttl, "acquire SET")));
  EXPECT_FALSE(id.covers(bug_of(Check::undisturbed_hold, Cause::short_ttl, "acquire SET", true)));
  EXPECT_FALSE(id.covers(bug_of(Check::undisturbed_hold, Cause::none, "acquire SET")));
}

TEST(FindingNames, RejectsUnknownParts) {
  for (const char* text :
       {"", "progres", "progress (unlock)", "progress and ", "progress (", "pause-in-x"}) {
    EXPECT_TRUE(FindingName(text).unknown) << text;
  }
}

}  // namespace
}  // namespace holdfast::check
