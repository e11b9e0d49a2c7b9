#include "scenarios/src/suite/make_table.h"

#include "scenarios/src/suite/evidence.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/suite/setting_fixes.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::suite {

std::optional<Table> make_table(const plan::Subject& subject, Job job, const std::set<Row>& only,
                                const search::SearchOptions& options) {
  const model::Scenario& scenario = subject.scenario;
  Table table{.job = job,
              .ttl = scenario.lock.options.ttl,
              .retry = scenario.lock.options.retry,
              .max_blocked = scenario.max_blocked,
              .is_semaphore = scenario.lock.permits > 1,
              .is_filtered = options.filter.removes_planned_trials() || !only.empty()};

  options.on_progress("measuring the job without a fault");
  std::optional<Meter> meter;
  if (!util::run_unless(options.should_stop, [&] { meter.emplace(subject, job.length); })) {
    return std::nullopt;
  }

  const auto measure = [&](std::uint64_t number) -> std::optional<TableRow> {
    const RowInfo& wanted = kRows.at(number);
    const bool is_wanted = only.empty() || only.contains(wanted.id);
    if (!is_wanted && wanted.id != Row::no_fault) return std::nullopt;
    options.on_progress("measuring the row " + std::string(wanted.name));
    std::optional<TableRow> row = judged_row(*meter, wanted.id, options.filter);

    // No other row means anything if the job fails, so that is always shown.
    if (!is_wanted && !row.value().misses(Column::holders)) return std::nullopt;
    if (row && row->measured.figures) row->evidence = evidence_for(subject, *row);
    return row;
  };
  const auto add = [&](std::uint64_t, std::optional<TableRow> row) {
    if (row) table.rows.push_back(std::move(*row));
    return engine::Next::go_on;
  };
  const bool is_complete =
      engine::run_trials(kRows.size(), {options.jobs, {}, options.should_stop}, measure, add) &&
      util::run_unless(options.should_stop, [&] { add_fixes(subject, options, table); });
  return is_complete ? std::optional(std::move(table)) : std::nullopt;
}

}  // namespace holdfast::suite
