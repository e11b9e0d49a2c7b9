#include "scenarios/src/search/exploration.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "reports/text/plain_text.h"

namespace holdfast::search {
namespace {

using report::counted;

std::size_t count_labelled(const std::vector<ExplainedExample>& findings, report::Label label) {
  return static_cast<std::size_t>(std::ranges::count(
      findings, label, [](const ExplainedExample& example) { return example.finding.label(); }));
}

}  // namespace

std::string Exploration::why_untested() const {
  const auto gap = engine::why_untested(result.coverage());
  return gap && std::ranges::none_of(findings, &ExplainedExample::fails) ? result.gap_text(*gap)
                                                                         : "";
}

bool Exploration::has_passed() const {
  return engine::passes_test(result.coverage(),
                             std::ranges::any_of(findings, &ExplainedExample::fails), is_worse());
}

bool Exploration::is_worse() const {
  return table && std::ranges::any_of(table->rows, [this](const auto& one) { return fails(one); });
}

std::string Exploration::headline() const {
  using enum report::Label;
  if (!why_untested().empty()) return "Nothing was tested: " + why_untested();
  const std::string found =
      count_findings(count_labelled(findings, bug), count_labelled(findings, weakness),
                     count_labelled(findings, design_limit));
  const std::string gap = result.why_incomplete();
  if (!gap.empty()) return fmt::format("Incomplete: {}. {} so far", gap, found);

  return is_worse() ? "Worse than the baseline. " + found : found;
}

std::string Exploration::why_failed() const {
  std::vector<std::string> titles;
  for (const ExplainedExample& example : findings) {
    if (example.fails) {
      titles.push_back(example.finding.is(check::Cause::none) ? example.id()
                                                              : example.finding.title());
    }
  }
  if (titles.empty() && !why_untested().empty()) {
    return "nothing was tested, because " + why_untested();
  }

  std::vector<std::string> reasons;
  if (!titles.empty()) reasons.push_back(report::listed(titles));
  if (is_worse()) {
    reasons.push_back("worse than the baseline in " +
                      report::listed(table->rows_that_are(Change::worse)));
  }
  if (!reasons.empty()) return fmt::to_string(fmt::join(reasons, "; "));
  return result.stopped_at_bug ? "the search stopped at a bug" : result.why_incomplete();
}

std::string count_findings(std::size_t bugs, std::size_t weaknesses, std::size_t limits) {
  return fmt::format("Found {}, {} weakness{} and {}", counted(bugs, "bug"), weaknesses,
                     weaknesses == 1 ? "" : "es", counted(limits, "design limit"));
}

std::string faults_text(std::vector<std::string> faults) {
  std::erase(faults, "");
  return faults.empty() ? "no fault" : fmt::to_string(fmt::join(faults, "; "));
}

}  // namespace holdfast::search
