#include "scenarios/src/suite/make_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>

#include "scenarios/src/suite/evidence.h"
#include "scenarios/src/suite/requirements.h"

namespace holdfast::suite {

TableMaker::TableMaker(const plan::Subject& subject, Job job, const std::set<Row>& only,
                       const std::optional<Baseline>& baseline, const plan::FaultFilter& filter,
                       bool is_recording)
    : subject_(subject),
      baseline_(baseline),
      meter_(subject, job.length, pass_options(subject, baseline, is_recording)),
      table_{.job = job,
             .ttl = subject.scenario.lock.options.ttl,
             .retry = subject.scenario.lock.options.retry,
             .limits_all_rows = subject.scenario.max_blocked.has_value(),
             .is_semaphore = subject.scenario.lock.permits > 1,
             .is_filtered = filter.removes_planned_trials() || !only.empty()} {
  if (const auto* const resource = subject.planned_resource()) table_.resource = *resource;
  const std::vector<std::string>& guards = subject.scenario.lock.guards;
  for (const model::GuardedSpec& one : subject.scenario.guarded) {
    if (guards.empty() || std::ranges::count(guards, one.name) > 0) {
      table_.protections.insert(one.protection);
    }
  }
  if (baseline) {
    table_.differences = differences(subject, job.length, *baseline);
    table_.baseline_is_of_other_version = is_of_other_version(*baseline);
  }
  for (const RowInfo& row : kRows) {
    const bool is_wanted = only.empty() || only.contains(row.id);
    if (!is_wanted && row.id != Row::no_fault) continue;
    OpenRow& open = rows_.emplace_back(plan_row(meter_, row.id, filter));
    open.is_wanted = is_wanted;
    if (open.forms.empty()) finish(open);
  }
  make_queue();
}

// The row without a fault leads, because all others need it. Of the required rows the quickest
// comes first, for an early answer. Of the others it comes last, so that the threads end together.
void TableMaker::make_queue() {
  const model::Scenario& file = subject_.scenario;
  for (OpenRow& row : rows_) {
    for (std::size_t form = 0; form < row.forms.size(); ++form) queue_.push_back({&row, form});
  }

  std::ranges::stable_sort(queue_, {}, [&](const Place& place) {
    const RowPlan& plan = place.row->plan;
    double effort = 0;
    for (const RowPlan::Form& form : plan.forms) effort += form.effort;
    const bool is_optional = !is_required(file, plan.row);
    return std::tuple(plan.row != Row::no_fault, is_optional, !has_entry_for(file, plan.row),
                      is_optional ? -effort : effort, plan.row, -plan.forms[place.form].effort);
  });
  for (const Place& place : queue_) {
    if (states_requirement(file) && is_required(file, place.row->plan.row)) ++required_forms_;
  }
}

std::size_t TableMaker::rows() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      rows_, [](const OpenRow& row) { return row.is_wanted && !row.plan.forms.empty(); }));
}

std::vector<std::uint64_t> TableMaker::forms_in(engine::Share share) const {
  std::vector<std::uint64_t> all(forms()), own;
  std::iota(all.begin(), all.end(), 0);
  std::ranges::stable_sort(all, {}, [this](std::uint64_t form) { return -effort(form); });

  std::vector<double> loads(share.stride);
  for (const std::uint64_t form : all) {
    const auto least = std::ranges::min_element(loads);
    *least += effort(form);
    if (std::cmp_equal(least - loads.begin(), share.first)) own.push_back(form);
  }
  return own;
}

double TableMaker::effort(std::uint64_t form) const {
  const Place& place = queue_.at(form);
  return place.row->plan.forms[place.form].effort;
}

const TableRow* TableMaker::add_form(std::uint64_t form, const SavedForms& saved) {
  Place& place = queue_.at(form);
  HOLDFAST_CHECK(!place.is_added);
  OpenRow& open = *place.row;
  const auto found = saved.find(place.key());
  std::optional<RowMeasurement> restored;
  if (found != saved.end()) restored = meter_.restore(open.plan, place.form, found->second);
  open.forms[place.form] = restored ? std::move(*restored) : meter_.measure(open.plan, place.form);
  place.is_added = true;

  if (--open.missing_forms > 0) return nullptr;
  finish(open);
  return open.result ? &*open.result : nullptr;
}

SavedForms::value_type TableMaker::save_form(std::uint64_t form) const {
  const Place& place = queue_.at(form);
  const RowMeasurement measured = meter_.measure(place.row->plan, place.form);
  return {place.key(), suite::save_form(measured, table_.job.length)};
}

void TableMaker::finish(OpenRow& open) const {
  std::optional<TableRow> row;
  if (!open.forms.empty()) row = judged_row(meter_, open.plan, std::move(open.forms));

  // No other row means anything if the job fails, so that is always shown.
  if (open.is_wanted || row.value().misses(Column::holders)) {
    if (baseline_) compare_with(*baseline_, open.plan.row, table_.is_filtered, row);
    if (row && row->measured.figures) add_evidence(subject_, *row);
    open.result = std::move(row);
  }
  open.is_finished = true;
}

std::vector<Row> TableMaker::missing_rows() const {
  std::vector<Row> missing;
  for (const OpenRow& row : rows_) {
    if (row.is_wanted && !row.is_finished) missing.push_back(row.plan.row);
  }
  return missing;
}

Table TableMaker::table() && {
  for (OpenRow& row : rows_) {
    if (row.result) table_.rows.push_back(std::move(*row.result));
  }
  return std::move(table_);
}

std::string TableMaker::Place::key() const {
  return fmt::format("{} {}", info(row->plan.row).name, form + 1);
}

}  // namespace holdfast::suite
