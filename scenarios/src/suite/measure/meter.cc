#include "scenarios/src/suite/measure/meter.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <tuple>

#include "reports/check/thresholds.h"
#include "scenarios/src/suite/measure/fault_forms.h"

namespace holdfast::suite {
namespace {

// A trial of the search costs about as much as this many runs of the table.
constexpr int kRunsPerTrial = 4;

// Returns true if `first` is the better example of a row's harm in this column.
bool is_worse(Column column, const RowMeasurement& first, const RowMeasurement& second) {
  if (column == Column::blocked) {
    return first.witnesses[column]->seen.blocked > second.witnesses[column]->seen.blocked;
  }
  const Figures &one = first.figures.value(), &other = second.figures.value();
  if (column == Column::data && one.data != other.data) return one.data > other.data;
  return std::tuple(one.limit(), one.has_one_holder, other.data) <
         std::tuple(other.limit(), other.has_one_holder, one.data);
}

RowMeasurement row_of(Row row, const std::vector<RowMeasurement>& forms, Duration ttl) {
  RowMeasurement all{.largest = forms.front().largest,
                     .unfinished_job = forms.front().unfinished_job,
                     .has_cut_job = forms.front().has_cut_job};
  std::vector<const RowMeasurement*> tested;
  for (const RowMeasurement& form : forms) {
    all.bugs.insert(form.bugs.begin(), form.bugs.end());
    all.has_cut_runs |= form.has_cut_runs;
    all.has_promotion |= form.has_promotion;
    if (!form.figures) continue;
    all.figures = all.figures ? worst_of(*all.figures, *form.figures) : *form.figures;
    tested.push_back(&form);
  }
  const bool lacks_promotion = info(row).needs_promotion && !all.has_promotion;
  if (!all.figures || (lacks_promotion && all.figures->has_one_holder)) {
    all.figures.reset();
    return all;
  }

  const Figures& figures = *all.figures;
  const ByColumn<bool> has_harm{
      {figures.limit() != kForEver, !figures.has_one_holder,
       figures.blocked.count() > check::negligible_blocked_time(ttl.count())}};
  for (const Column column : kColumns) {
    const RowMeasurement* const worst = std::ranges::min(
        tested, [column](auto* one, auto* other) { return is_worse(column, *one, *other); });
    all.witnesses[column] = worst->witnesses[column];
    if (has_harm[column]) all.form[column] = worst->form[column];
  }
  return all;
}

// Returns a guess of the form's cost, counted in trials of the search. It decides the order of the
// work, its division among shards, the estimate of the time, and the form's share of the random
// pass. A size needs a bisection and
// an election several seeds, each of which about tripled the runs of the tables that were counted.
double effort_of(const FaultForm& form, const RowInfo& row, const Stage& stage) {
  double effort = 0;
  for (const FaultVariant& variant : form.variants) {
    const bool elects = stage.can_fail_over() && (variant.stops_masters || row.needs_promotion);
    const int onsets = std::popcount(static_cast<unsigned>(variant.for_overlap)) +
                       std::popcount(static_cast<unsigned>(variant.for_recovery));
    effort += onsets * (row.has_size && !variant.ignores_size ? 3 : 1) * (elects ? 3 : 1);
  }
  return effort;
}

// Returns the row's part of the random pass, in the unit of FormMeter::work(). It does not depend
// on which other rows are measured.
double random_work_of(Row id, const std::set<Row>& required) {
  constexpr double kWorkOfTable = 20e6;
  // Most harms that need luck come from an election, or from the end of a fault or a delay.
  const auto weight = [](const RowInfo& row) {
    const bool needs_luck =
        row.size_is_length || row.needs_promotion || row.id == Row::network_delay;
    return needs_luck ? 4 : row.has_size && row.has_fault ? 2 : 1;
  };
  double of_its_kind = 0;
  for (const RowInfo& row : kRows) {
    if (required.contains(row.id) == required.contains(id)) of_its_kind += weight(row);
  }
  const double part = required.empty() ? 1 : (required.contains(id) ? 2 : 1) / 3.0;
  return kWorkOfTable * part * weight(info(id)) / of_its_kind;
}

RowMeasurement measure_form(FormMeter&& meter, const RowPlan::Form& form) {
  meter.run_plan(form.faults);
  std::set<int> corrections = attack_at_random(meter, form.pass);
  return std::move(meter).finish(form.faults, std::move(corrections));
}

}  // namespace

RowPlan Meter::plan(Row row, std::optional<Duration> required,
                    const plan::FaultFilter& filter) const {
  RowPlan made{row, required};
  double weight_of_row = 0;
  for (FaultForm& form : forms_of(row, stage_)) {
    const std::size_t removed = std::erase_if(form.variants, [&](const FaultVariant& variant) {
      const Duration size = variant.ignores_size ? Duration() : Ms(1);
      return !filter.allows_all(
          stage_.faults_of({.variant = &variant, .size = size, .rivals = {Rival()}}));
    });
    made.is_filtered |= removed > 0;
    const double effort = effort_of(form, info(row), stage_);
    if (!form.variants.empty()) made.forms.push_back({std::move(form), removed > 0, effort});
    weight_of_row += std::sqrt(effort);
  }

  const double work = random_work_of(row, pass_.required_rows) * (pass_.is_recording ? 2 : 1);
  for (RowPlan::Form& form : made.forms) {
    // The root leaves a simple form more than a few runs.
    form.pass.work = static_cast<std::int64_t>(work * std::sqrt(form.effort) / weight_of_row);
    form.effort += static_cast<double>(form.pass.work) / kRunsPerTrial /
                   static_cast<double>(stage_.work_of_run);
    const auto known = pass_.known.find({row, form.faults.name});
    if (known != pass_.known.end()) form.pass.known = known->second;
  }
  return made;
}

RowMeasurement Meter::measure(const RowPlan& plan, std::size_t form) const {
  RowMeasurement plain = without_fault();
  if (plan.row == Row::no_fault) return plain;

  // If the job is too long for the lock, the row `long work` says which length is not.
  FormMeter meter = form_meter(plan);
  if (plain.figures && !plain.figures->has_one_holder && info(plan.row).has_fault) {
    meter.start_with_harm(plain.witnesses[Column::data]);
  }
  return measure_form(std::move(meter), plan.forms.at(form));
}

std::optional<RowMeasurement> Meter::restore(const RowPlan& plan, std::size_t form,
                                             const SavedForm& saved) const {
  if (saved.job != job_) return std::nullopt;
  return restore_form(saved, stage_, plan.forms.at(form).faults, form_meter(plan).record());
}

MeasuredForms Meter::combine(const RowPlan& plan, std::vector<RowMeasurement> forms) const {
  HOLDFAST_CHECK(!forms.empty() && forms.size() == plan.forms.size());
  if (plan.row == Row::no_fault) return {forms.front(), std::move(forms)};

  for (std::size_t i = 0; i < forms.size(); ++i) forms[i].is_filtered = plan.forms[i].is_filtered;
  MeasuredForms measured{row_of(plan.row, forms, stage_.parts.ttl), std::move(forms)};
  measured.worst.is_filtered = plan.is_filtered;
  return measured;
}

RowMeasurement Meter::without_fault() const {
  return without_fault_.get(Row::no_fault, [this] {
    return measure_form(FormMeter(stage_, job_, Row::no_fault, {}),
                        plan(Row::no_fault, {}, {}).forms.front());
  });
}

}  // namespace holdfast::suite
