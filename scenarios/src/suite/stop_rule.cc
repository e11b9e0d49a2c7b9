#include "scenarios/src/suite/stop_rule.h"

#include <algorithm>
#include <ranges>

namespace holdfast::suite {

using search::EarlyEnd;
using search::Ending;

engine::Next StopRule::after_trial(const search::Search& search, std::uint64_t number,
                                   search::SearchResult& result) {
  if (end_at_failure(result) == engine::Next::stop) return engine::Next::stop;
  const auto examples = result.examples | std::views::values;
  const auto end = [&](EarlyEnd reason) {
    if (!skips_faults_) result.early_end = reason;
    return engine::Next::stop;
  };

  const bool may_end = options_.ending != Ending::after_all_runs;
  const auto needs_no_fault = [this](const search::Example& one) {
    return one.finding.is_bug() && one.needs_no_fault && fails(subject_, options_, one.widest());
  };
  if (may_end && !subject_.scenario.application && std::ranges::any_of(examples, needs_no_fault)) {
    skips_faults_ = true;
    result.early_end = EarlyEnd::bug_without_fault;
  }
  if (options_.has_random_runs || number + 1 >= search.plan().size()) return engine::Next::go_on;

  const auto is_busy_loop = [](const search::Example& one) {
    return one.finding.is(check::Cause::busy_loop);
  };
  const bool hides_sites = search.plan()[number].has_sites &&
                           result.planned[number].state == search::PlannedRun::State::unfinished;
  if (hides_sites && std::ranges::any_of(examples, is_busy_loop)) return end(EarlyEnd::busy_loop);
  if (may_end && count_runs_after_bug(result) >= kRunsAfterBug) return end(EarlyEnd::no_new_bug);
  return engine::Next::go_on;
}

engine::Next StopRule::end_at_failure(search::SearchResult& result) const {
  if (options_.ending != Ending::at_first_failure) return engine::Next::go_on;
  if (subject_.refuted.empty() && !has_proven_failure(result)) return engine::Next::go_on;
  result.early_end = EarlyEnd::first_failure;
  return engine::Next::stop;
}

engine::Next StopRule::after_row(const TableRow& row, bool has_failed,
                                 search::SearchResult& result) const {
  if (options_.ending != Ending::at_first_failure) return engine::Next::go_on;
  search::SearchResult of_row;
  for (const auto& [key, run] : row.measured.bugs) {
    if (!has_failed) add_bugs_of_run(subject_, run->scenario, run->seed, options_, of_row);
  }
  if (!has_failed && !has_proven_failure(of_row)) return engine::Next::go_on;
  result.early_end = EarlyEnd::first_failure;
  return engine::Next::stop;
}

bool StopRule::has_proven_failure(const search::SearchResult& result) const {
  return std::ranges::any_of(result.examples | std::views::values, [&](const search::Example& one) {
    return !one.rank.is_inexact && fails(subject_, options_, one.finding) &&
           !result.may_be_named_later(one);
  });
}

// Returns how many trials have followed the last that gave a failing bug a new id, or 0 if there is
// no such bug. Call this after each trial.
std::uint64_t StopRule::count_runs_after_bug(const search::SearchResult& result) {
  for (const search::Example& one : result.examples | std::views::values) {
    const bool is_failure = one.finding.is_bug() && fails(subject_, options_, one.finding);
    if (is_failure && failing_ids_.insert(one.id()).second) last_new_bug_ = result.totals.runs;
  }
  return failing_ids_.empty() ? 0 : result.totals.runs - last_new_bug_;
}

}  // namespace holdfast::suite
