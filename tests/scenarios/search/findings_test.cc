// Tests the examples and the tested fixes of findings.
#include "scenarios/src/search/findings.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/scenarios/plan/example_subjects.h"

namespace holdfast::search {
namespace {

using namespace example_subjects;

std::vector<ExplainedExample> findings_of(const plan::Subject& subject,
                                          const SearchOptions& options) {
  const JudgeFix approve = [](const auto&, const auto&, report::TestedFix& fix) {
    fix.command = "judged";
  };
  return make_findings(subject, search(subject, options), {}, Depth::design_limits, nullptr,
                       approve);
}

TEST(Findings, AofPreventsTheHarmOfARestartButRedlockDoesNot) {
  const auto findings =
      findings_of(with_protocol("set-nx-px"),
                  {.filter = {{"restart"}}, .check = check::Check::lease_exclusion, .runs = 200});
  ASSERT_EQ(findings.size(), 1U);
  std::map<std::string, report::TestedFix> fixes;
  for (const auto& fix : findings[0].run.fixes) fixes[fix.name] = fix;
  EXPECT_EQ(fixes["AOF always"].outcome, report::FixOutcome::prevents);
  EXPECT_EQ(fixes["Redlock"].outcome, report::FixOutcome::still_violated);
  EXPECT_EQ(fixes["AOF always"].command, "judged");
  EXPECT_EQ(fixes["Redlock"].command, "");
}

TEST(Findings, ExampleOfARestartNeedsTheRestart) {
  const auto findings = findings_of(with_protocol("set-nx-px"), {.runs = 150});
  const auto restart =
      std::ranges::find(findings, check::Excuse::restart,
                        [](const ExplainedExample& one) { return one.finding.excuse; });
  ASSERT_NE(restart, findings.end());
  const auto fix = std::ranges::find(restart->run.fixes, "AOF always", &report::TestedFix::name);
  ASSERT_NE(fix, restart->run.fixes.end());
  EXPECT_EQ(fix->outcome, report::FixOutcome::prevents) << restart->text.masked;
}

TEST(Findings, RedlockDoesNotPreventEviction) {
  const auto findings =
      findings_of(with_protocol("set-nx-px"),
                  {.filter = {{"evict"}, 1}, .check = check::Check::key_lost, .runs = 30});
  ASSERT_EQ(findings.size(), 1U);
  const report::TestedFix& fix = findings[0].run.fixes.back();
  EXPECT_EQ(fix.name, "Redlock");
  EXPECT_EQ(fix.outcome, report::FixOutcome::still_violated) << fix.detail;
}

TEST(Findings, ReproduceEvenWithoutTimeToShrink) {
  const plan::Subject subject = with_protocol("bare-del");
  const auto findings =
      make_findings(subject, search(subject, {.runs = 30}), {.should_stop = [] { return true; }});
  ASSERT_FALSE(findings.empty());
  EXPECT_TRUE(findings.front().finding.is_bug());
  for (const ExplainedExample& example : findings) {
    EXPECT_FALSE(example.complete);
    const auto model = std::get<Scenario>(model::parse_text(example.text.masked, "finding.json"));
    if (example.finding.check == check::Check::slow_handover) continue;  // Only on request.
    EXPECT_EQ(simulated::SimRun(model).run(model.seeds)[example.finding.check].state,
              check::State::violated)
        << example.text.masked;
  }
}

}  // namespace
}  // namespace holdfast::search
