#include "scenarios/src/suite/requirements.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/src/model/gaps.h"
#include "scenarios/src/model/text/nearest_name.h"
#include "scenarios/src/suite/measure/fault_forms.h"

namespace holdfast::suite {
namespace {

bool is_survived(const TableRow& row, const Figures& figures, const model::Requirement& wanted) {
  // Long work is no fault. A job that is stopped, or whose write is rejected, is not done.
  if (row.measured.unfinished_job) return false;
  if (figures.data == Data::fenced && info(row.id).has_fault) return true;
  if (wanted.servers > 0) return figures.servers >= wanted.servers;
  return figures.limit() >= wanted.size.value_or(kForEver);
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

// Returns what can happen to the servers in the runs of a row.
model::Circumstances circumstances_of(Row id, const model::Scenario& file) {
  model::Circumstances all = info(id).needs_promotion ? model::kFailover : 0;
  if (info(id).stops_masters || id == Row::minority_outage) {
    all |= circumstances_of_silent_server(file);
  }
  if (id == Row::server_clock) all |= circumstances_of_clock_jump(file);
  if (id == Row::network_delay) all |= model::kNetworkDelay;
  if (id == Row::restart || id == Row::power_loss) all |= model::kRestart;
  if (id == Row::power_loss) all |= model::kPowerLoss;
  if (id == Row::eviction) all |= model::kEviction;
  if (id == Row::slot_migration) all |= model::kSlotMigration;
  return all;
}

// Removes all figures. A bug stays, because it has a run that shows its harm.
void discard_figures(MeasuredForms& measured) {
  measured.worst = {.bugs = std::move(measured.worst.bugs),
                    .is_filtered = measured.worst.is_filtered};
  for (RowMeasurement& form : measured.forms) form.figures.reset();
}

Compliance compliance_of(bool is_met) { return is_met ? Compliance::met : Compliance::missed; }

std::optional<model::Requirement> entry_for(Row id, const std::vector<model::Requirement>& all) {
  const auto found = std::ranges::find(all, info(id).name, &model::Requirement::row);
  return found == all.end() ? std::nullopt : std::optional(*found);
}

// Returns how to describe a deployment or a lock to which the row applies.
std::string what_is_missing(Row row, const Stage& stage) {
  if (info(row).needs_promotion) {
    return fmt::format(R"(add the replica that takes over to "servers", as in )"
                       R"("{0}-replica": {{ "replica_of": "{0}" }}, even if your service hides it )"
                       "behind one address",
                       stage.incidents.master);
  }
  if (row == Row::slot_migration) return R"(add "cluster": {}, and a second master to "servers")";
  if (row == Row::cancel) return R"(use a driver that declares "cancel")";
  HOLDFAST_CHECK(row == Row::minority_outage);
  return R"(list at least three masters in "servers", for a lock that asks a majority of them)";
}

// Returns what is wrong with the size in an entry of "survives", or "".
std::string size_problem(const model::Requirement& entry, const RowInfo& row, const Stage& stage) {
  if (entry.servers > 0 && row.has_size) return R"(has a time as its size; write one such as "2s")";
  if (entry.size && row.counts_servers) {
    return "has a number of servers as its size; write one such as 1";
  }
  if ((entry.size && !row.has_size) || (entry.servers > 0 && !row.counts_servers)) {
    return "has no size; write true";
  }

  const int most = forms_of(row.id, stage).back().servers;
  if (entry.servers <= most) return "";
  return fmt::format("is {}, but a minority of {} masters is at most {}; add masters, or lower it",
                     entry.servers, stage.parts.masters.size(), most);
}

}  // namespace

std::vector<std::string> unchecked_limits(const model::Scenario& lock_file, const Table& table,
                                          const std::vector<Row>& missing_rows) {
  std::vector<std::string> names;
  for (const RowInfo& one : kRows) {
    const auto row = std::ranges::find(table.rows, one.id, &TableRow::id);
    const bool is_whole = row != table.rows.end() && !row->measured.is_filtered;
    const bool is_cut_short =
        one.id == Row::no_fault && std::ranges::count(missing_rows, one.id) > 0;
    if (is_cut_short || (has_entry_for(lock_file, one.id) && !is_whole)) {
      names.emplace_back(one.name);
    }
  }
  if (lock_file.max_blocked && (table.is_filtered || !missing_rows.empty())) {
    names.emplace_back(R"("max_blocked")");
  }
  return names;
}

bool is_required(const model::Scenario& lock_file, Row id) {
  return id == Row::no_fault || lock_file.max_blocked || has_entry_for(lock_file, id);
}

bool has_entry_for(const model::Scenario& lock_file, Row id) {
  return entry_for(id, lock_file.survives) || entry_for(id, lock_file.max_blocked_in_rows);
}

std::optional<model::Requirement> survives_entry(const model::Scenario& lock_file, Row id) {
  return entry_for(id, lock_file.survives);
}

std::optional<Duration> blocked_limit(const model::Scenario& lock_file, Row id) {
  const auto entry = entry_for(id, lock_file.max_blocked_in_rows);
  return entry ? entry->size : lock_file.max_blocked;
}

std::vector<Row> applicable_rows(const plan::Subject& subject) {
  const Stage stage(subject);
  std::vector<Row> rows;
  for (const RowInfo& row : kRows) {
    if (!forms_of(row.id, stage).empty()) rows.push_back(row.id);
  }
  return rows;
}

std::vector<model::ParseError> check_requirements(const plan::Subject& subject) {
  const model::Scenario& file = subject.scenario;
  if (file.survives.empty() && file.max_blocked_in_rows.empty()) return {};
  const Stage stage(subject);
  std::vector<std::string> names;
  for (const RowInfo& row : kRows) {
    if (row.id != Row::no_fault && !forms_of(row.id, stage).empty()) names.emplace_back(row.name);
  }

  std::vector<model::ParseError> errors;
  const auto check = [&](const model::Requirement& one, bool is_limit) {
    const RowInfo* const row = find_row(one.row);
    std::string problem;
    if (row == nullptr || (row->id == Row::no_fault && !is_limit)) {
      problem = "is no fault of the table" + model::suggestion(one.row, names);
    } else if (forms_of(row->id, stage).empty()) {
      problem = "cannot happen to this lock on these servers; " + what_is_missing(row->id, stage);
    } else if (!is_limit) {
      problem = size_problem(one, *row, stage);
    }
    if (!problem.empty()) {
      errors.push_back({one.origin, fmt::format("\"{}\" {}", one.row, problem)});
    }
  };
  for (const model::Requirement& one : file.survives) check(one, /*is_limit=*/false);
  for (const model::Requirement& one : file.max_blocked_in_rows) check(one, /*is_limit=*/true);
  return errors;
}

RowPlan plan_row(const Meter& meter, Row id, const plan::FaultFilter& filter) {
  const auto survives = survives_entry(meter.lock_file(), id);
  return meter.plan(id, survives ? survives->size : std::nullopt, filter);
}

std::optional<TableRow> judged_row(const Meter& meter, Row id, const plan::FaultFilter& filter) {
  const RowPlan plan = plan_row(meter, id, filter);
  if (plan.forms.empty()) return std::nullopt;
  const auto measure = [&](std::uint64_t form) { return meter.measure(plan, form); };
  return judged_row(meter, plan, engine::compute_all(plan.forms.size(), measure));
}

TableRow judged_row(const Meter& meter, const RowPlan& plan, std::vector<RowMeasurement> forms) {
  const Row id = plan.row;
  const model::Scenario& file = meter.lock_file();
  TableRow row{
      .id = id, .survives = survives_entry(file, id), .max_blocked = blocked_limit(file, id)};

  MeasuredForms measured = meter.combine(plan, std::move(forms));
  if (const model::ModelGap* const gap = gap_touching(file, circumstances_of(id, file))) {
    row.gap = gap->reason;
    discard_figures(measured);
  }
  row.measured = std::move(measured.worst);

  const std::optional<Figures>& figures = row.measured.figures;
  const bool is_known = figures && !row.measured.has_cut_runs;
  if (row.survives) {
    row.compliance[Column::holders] = row.compliance[Column::data] =
        compliance_of(is_known && is_survived(row, *figures, *row.survives));
  }
  if (row.max_blocked) {
    row.compliance[Column::blocked] = compliance_of(
        is_known && row.measured.witnesses[Column::blocked]->seen.blocked <= *row.max_blocked);
  }
  if (id == Row::no_fault && (!row.gap.empty() || !fits_job(row.measured))) {
    row.compliance[Column::holders] = Compliance::missed;
  }

  for (RowMeasurement& form : measured.forms) {
    row.forms.push_back({.id = id, .measured = std::move(form), .compliance = row.compliance});
  }
  return row;
}

}  // namespace holdfast::suite
