#include "scenarios/src/suite/measure/saved_form.h"

#include <algorithm>

#include "scenarios/src/suite/measure/random_pass.h"

namespace holdfast::suite {
namespace {

SavedRun saved_run(const WitnessPtr& run) {
  return {plan::trial_text(run->scenario), run->seed, run->seen.blocked};
}

// Returns null if the run is invalid, or blocks the lock for another time.
WitnessPtr repeat_run(const SavedRun& saved, const Stage& stage) {
  auto scenario = stage.subject.parse(saved.trial);
  if (!scenario || saved.seed == 0) return nullptr;
  Observation seen = observe(stage, *scenario, saved.seed, {});

  // See FormMeter::confirm_block().
  const bool is_corrected =
      seen.blocked == kForEver && (saved.blocked == kUntilRepaired || saved.blocked == Duration());
  if (seen.blocked != saved.blocked && !is_corrected) return nullptr;
  seen.blocked = saved.blocked;
  return std::make_shared<const Witness>(
      Witness{std::move(*scenario), saved.seed, std::move(seen)});
}

// Returns true if the figures follow from the witnesses, which `record` has been given.
bool is_shown(const Figures& figures, const ByColumn<WitnessPtr>& witnesses, const FaultForm& form,
              const FormRecord& record) {
  const auto agrees = [&](Column column) {
    return witnesses[column]->seen.has_harm() != figures.has_one_holder;
  };
  // Any run, and not only a witness, can have had tokens out of order.
  const bool lost_order = record.data() == Data::fenced && figures.data == Data::at_risk;
  return figures.has_one_holder == record.has_one_holder() && agrees(Column::holders) &&
         agrees(Column::data) && (figures.data == record.data() || lost_order) &&
         witnesses[Column::blocked]->seen.blocked == record.blocked() &&
         figures.blocked == record.rounded_blocked_time() &&
         figures.servers == (figures.has_one_holder ? form.servers : 0) &&
         figures.tolerance >= Duration() && figures.tolerance <= record.largest() &&
         figures.is_bounded == (figures.has_one_holder && figures.tolerance < record.largest());
}

}  // namespace

SavedForm save_form(const RowMeasurement& measured, Duration job) {
  SavedForm saved{.job = job,
                  .figures = measured.figures,
                  .corrections = measured.corrections,
                  .has_cut_job = measured.has_cut_job,
                  .has_cut_runs = measured.has_cut_runs,
                  .has_promotion = measured.has_promotion};
  if (measured.figures) {
    for (const WitnessPtr& run : measured.witnesses.values) {
      saved.witnesses.push_back(saved_run(run));
    }
  }
  if (measured.unfinished_job) saved.unfinished_job = saved_run(measured.unfinished_job);
  for (const auto& [key, run] : measured.bugs) saved.bugs.emplace(key, saved_run(run));
  return saved;
}

std::optional<RowMeasurement> restore_form(const SavedForm& saved, const Stage& stage,
                                           const FaultForm& form, FormRecord record) {
  std::map<SavedRun, WitnessPtr> repeated;
  const auto repeat = [&](const SavedRun& run) {
    const auto [entry, is_new] = repeated.try_emplace(run);
    if (is_new) entry->second = repeat_run(run, stage);
    return entry->second;
  };

  RowMeasurement measured{.figures = saved.figures,
                          .largest = record.largest(),
                          .corrections = saved.corrections,
                          .has_cut_job = saved.has_cut_job,
                          .has_cut_runs = saved.has_cut_runs,
                          .has_promotion = saved.has_promotion};
  std::erase_if(measured.corrections, [](int one) { return one < 1 || one > kLastIncident; });
  measured.form.values.fill(form.name);
  if (saved.unfinished_job) measured.unfinished_job = repeat(*saved.unfinished_job);
  for (const auto& [key, run] : saved.bugs) measured.bugs.emplace(key, repeat(run));
  if (saved.witnesses.size() != (saved.figures ? kColumns.size() : 0)) return std::nullopt;
  std::ranges::transform(saved.witnesses, measured.witnesses.values.begin(), repeat);
  if (std::ranges::any_of(repeated, [](const auto& entry) { return entry.second == nullptr; })) {
    return std::nullopt;
  }
  if (!saved.figures) return measured;

  for (const WitnessPtr& run : measured.witnesses.values) record.add(run, {});
  if (!is_shown(*saved.figures, measured.witnesses, form, record)) return std::nullopt;
  return measured;
}

}  // namespace holdfast::suite
