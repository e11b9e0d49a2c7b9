#include "scenarios/src/suite/requirements.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/src/model/text/nearest_name.h"
#include "scenarios/src/suite/measure/fault_forms.h"

namespace holdfast::suite {
namespace {

bool is_survived(const TableRow& row, const Figures& figures, const model::Requirement& wanted) {
  // Long work is no fault. A job that is stopped, or whose write is rejected, is not done.
  if (row.measured.unfinished_job) return false;
  if (figures.data == Data::fenced && row.id != Row::long_work) return true;
  return figures.has_one_holder || (wanted.size && figures.tolerance >= *wanted.size);
}

// Returns true if the job finishes with one holder. If it does not because of a bug, that finding
// decides the test instead, so that the file can accept it.
bool fits_job(const RowMeasurement& measured) {
  if (measured.has_cut_job) return false;
  if (measured.unfinished_job && measured.unfinished_job->seen.bugs.empty()) return false;
  if (!measured.figures || measured.figures->has_one_holder) return true;
  return std::ranges::count(measured.witnesses[Column::holders]->seen.bugs,
                            check::Property::mutual_exclusion, &check::Finding::harmed) > 0;
}

Compliance compliance_of(bool is_met) { return is_met ? Compliance::met : Compliance::missed; }

}  // namespace

std::vector<Row> applicable_rows(const plan::Subject& subject) {
  const Stage stage(subject);
  std::vector<Row> rows;
  for (const RowInfo& row : kRows) {
    if (!forms_of(row.id, stage).empty()) rows.push_back(row.id);
  }
  return rows;
}

std::vector<model::ParseError> check_survives(const plan::Subject& subject) {
  if (subject.scenario.survives.empty()) return {};
  std::vector<std::string> names;
  for (const Row row : applicable_rows(subject)) {
    if (row != Row::no_fault) names.emplace_back(info(row).name);
  }

  std::vector<model::ParseError> errors;
  for (const model::Requirement& one : subject.scenario.survives) {
    const RowInfo* const row = find_row(one.row);
    std::string problem;
    if (row == nullptr || row->id == Row::no_fault) {
      problem = "is no fault of the table" + model::suggestion(one.row, names);
    } else if (std::ranges::count(names, one.row) == 0) {
      problem = "cannot happen to this lock on these servers; remove it";
    } else if (one.size && !row->has_size) {
      problem = "has no size; write true";
    }
    if (!problem.empty()) {
      errors.push_back({one.origin, fmt::format("\"{}\" {}", one.row, problem)});
    }
  }
  return errors;
}

std::optional<TableRow> judged_row(const Meter& meter, Row id, const plan::FaultFilter& filter) {
  const model::Scenario& file = meter.lock_file();
  TableRow row{id};
  const auto wanted = std::ranges::find(file.survives, info(id).name, &model::Requirement::row);
  if (wanted != file.survives.end()) row.survives = *wanted;

  const auto size = row.survives ? row.survives->size : std::nullopt;
  auto measured = meter.measure(id, size, filter);
  if (!measured) return std::nullopt;
  row.measured = std::move(*measured);

  const std::optional<Figures>& figures = row.measured.figures;
  const bool is_known = figures && !row.measured.has_cut_runs;
  if (row.survives) {
    row.compliance[Column::holders] = row.compliance[Column::data] =
        compliance_of(is_known && is_survived(row, *figures, *row.survives));
  }
  if (file.max_blocked) {
    row.compliance[Column::blocked] = compliance_of(
        is_known && Duration(row.measured.witnesses[Column::blocked]->seen.measured.blocked) <=
                        *file.max_blocked);
  }
  if (id == Row::no_fault && !fits_job(row.measured)) {
    row.compliance[Column::holders] = Compliance::missed;
  }
  return row;
}

}  // namespace holdfast::suite
