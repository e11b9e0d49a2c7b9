#include "scenarios/src/suite/test_result.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "reports/text/plain_text.h"
#include "scenarios/src/suite/stop_rule.h"

namespace holdfast::suite {
namespace {

using report::counted;

std::size_t count_labelled(const std::vector<ExplainedExample>& findings, check::Label label) {
  return static_cast<std::size_t>(std::ranges::count(
      findings, label, [](const ExplainedExample& example) { return example.finding.label(); }));
}

std::string count_findings(std::size_t bugs, std::size_t weaknesses, std::size_t limits) {
  return fmt::format("Found {}, {} weakness{} and {}", counted(bugs, "bug"), weaknesses,
                     weaknesses == 1 ? "" : "es", counted(limits, "design limit"));
}

std::vector<std::string> worse_rows(const TestResult& search) {
  if (!search.table) return {};
  return search.table->rows_where(
      [&](const TableRow& row) { return search.fails(row) && !row.misses_requirement(); });
}

// Returns why the settings and the table fail the test.
std::vector<std::string> table_failures(const TestResult& search) {
  if (!search.table) return search.refuted;
  const auto fails_job = [](const TableRow& row) {
    return row.id == Row::no_fault && row.misses(Column::holders) && row.gap.empty();
  };
  const auto missed = search.table->rows_where([&](const TableRow& row) {
    return row.misses_requirement() && !fails_job(row) && row.gap.empty();
  });
  const auto untested = search.table->rows_where(
      [](const TableRow& row) { return row.misses_requirement() && !row.gap.empty(); });

  std::vector<std::string> reasons = search.refuted;
  if (std::ranges::any_of(search.table->rows, fails_job)) {
    reasons.emplace_back("the job fails without any fault");
  }
  if (!missed.empty()) reasons.push_back("a requirement is missed in " + report::listed(missed));
  if (!untested.empty()) {
    reasons.push_back("a requirement is not tested in " + report::listed(untested));
  }
  if (search.is_worse()) {
    reasons.push_back("worse than the baseline in " + report::listed(worse_rows(search)));
  }
  if (search.lacks_limits()) {
    reasons.emplace_back(R"(in CI, a lock file needs a baseline, "survives" or "max_blocked")");
  }
  return reasons;
}

// Returns the work that an interrupted test has left: "12 planned runs and the row pause".
std::string unfinished_work(const TestResult& search) {
  if (!search.result.was_planned) return "all planned runs";
  std::vector<std::string> parts, rows;
  if (const std::size_t runs = search.result.count(PlannedRun::State::not_run); runs > 0) {
    parts.push_back(counted(runs, "planned run"));
  }
  for (const Row row : search.missing_rows) rows.emplace_back(info(row).name);
  if (!rows.empty()) {
    const char* const start = rows.size() == 1 ? "the row " : "the rows ";
    parts.push_back(search.table ? start + report::listed(rows) : "the table");
  }
  return parts.empty() ? "its last steps" : report::listed(parts);
}

}  // namespace

std::vector<std::string> TestResult::warnings() const {
  std::vector<std::string> all = file_warnings;
  for (const std::string& one : result.totals.version_warnings) all.push_back("warning: " + one);
  return all;
}

std::string TestResult::why_untested() const {
  using enum search::EarlyEnd;
  if (result.early_end == busy_loop || result.early_end == first_failure) return "";
  if (std::ranges::any_of(findings, &ExplainedExample::fails)) return "";
  const auto lacking = engine::why_untested(result.coverage());
  return lacking ? result.gap_text(*lacking) : gap;
}

bool TestResult::fails_as_a_whole() const {
  const bool has_ended_at_row = result.has_ended_early() && (misses_requirement() || is_worse());
  const bool has_failing_part =
      has_ended_at_row || std::ranges::any_of(findings, &ExplainedExample::fails);
  return !gap.empty() || !refuted.empty() || was_interrupted ||
         engine::fails_as_a_whole(result.coverage(), has_failing_part, lacks_limits());
}

bool TestResult::has_passed() const {
  return !fails_as_a_whole() && std::ranges::none_of(findings, &ExplainedExample::fails) &&
         !misses_requirement() && !is_worse() && missing_rows.empty();
}

bool TestResult::misses_requirement() const {
  return table && std::ranges::any_of(table->rows, &TableRow::misses_requirement);
}

bool TestResult::is_worse() const { return !worse_rows(*this).empty(); }

bool TestResult::lacks_limits() const {
  return table && engine::lacks_limits(is_in_ci, table->differences || updates_baseline,
                                       has_requirement && !table->is_filtered);
}

std::string TestResult::left_out() const {
  if (was_interrupted) return "The test was interrupted, and lacks " + unfinished_work(*this) + ".";
  const char* const rows = table ? "the other rows" : "the table";
  const std::string runs =
      report::counted(result.count(search::PlannedRun::State::not_run), "planned run");
  switch (result.early_end) {
    using enum search::EarlyEnd;
    case none:
      return "";
    case first_failure:
      return "Stopped at the first failure, because of --fail-fast.";
    case bug_without_fault:
      return fmt::format(
          "The bug occurs without a fault, so further faults were not tried. Fix or accept it to "
          "get {}.",
          rows);
    case no_new_bug:
      return fmt::format(
          "The last {} runs found no new bug, so the test left out {}{}. Fix or accept each bug to "
          "get the rest{}.",
          kRunsAfterBug, runs, is_application ? "" : std::string(" and ") + rows,
          is_application ? "" : ", or measure the table with --row all");
    case busy_loop:
      return "A busy loop keeps the runs from finishing, so the rest of the lock is untested. Make "
             "the waiter sleep between its attempts.";
  }
  HOLDFAST_UNREACHABLE();
}

std::string TestResult::headline() const {
  using enum check::Label;
  if (!why_untested().empty() && !was_interrupted) return "Nothing was tested: " + why_untested();
  std::string text;
  for (const std::string& reason : table_failures(*this)) {
    text += report::capitalized(reason) + ". ";
  }

  const std::string found =
      count_findings(count_labelled(findings, bug), count_labelled(findings, weakness),
                     count_labelled(findings, design_limit));
  if (was_interrupted) return fmt::format("{}{} {} so far", text, left_out(), found);
  const std::string missing = result.why_incomplete();
  if (!missing.empty()) return fmt::format("{}Incomplete: {}. {} so far", text, missing, found);

  if (skips_search && findings.empty()) return text + "The search for bugs was skipped";
  const std::string rest = left_out();
  return text + found + (rest.empty() ? "" : ". " + rest.substr(0, rest.size() - 1));
}

std::string TestResult::why_failed() const {
  std::vector<std::string> titles;
  for (const ExplainedExample& example : findings) {
    if (example.fails) {
      titles.push_back(example.finding.is(check::Cause::none) ? example.id()
                                                              : example.finding.title());
    }
  }
  if (titles.empty() && !why_untested().empty() && !was_interrupted) {
    return "nothing was tested, because " + why_untested();
  }

  std::vector<std::string> reasons = table_failures(*this);
  if (!titles.empty()) reasons.insert(reasons.begin(), report::listed(titles));
  if (!reasons.empty()) return fmt::to_string(fmt::join(reasons, "; "));
  if (was_interrupted) return "the test is incomplete";
  if (result.early_end == search::EarlyEnd::busy_loop) {
    return "a busy loop kept the search from testing the lock";
  }
  return result.has_ended_early() ? "the search stopped at a bug" : result.why_incomplete();
}

std::string faults_text(std::vector<std::string> faults) {
  std::erase(faults, "");
  return faults.empty() ? "no fault" : fmt::to_string(fmt::join(faults, "; "));
}

}  // namespace holdfast::suite
