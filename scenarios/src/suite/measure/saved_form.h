// The measurement of a form, as a shard passes it to `holdfast merge`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/src/suite/measure/form_record.h"

namespace holdfast::suite {

// What it takes to repeat a Witness.
struct SavedRun {
  std::string trial;  // See plan::trial_text().
  std::uint64_t seed = 0;
  Duration blocked{};  // See Observation::blocked.
  friend auto operator<=>(const SavedRun&, const SavedRun&) = default;
};

// The members after `job` are those of RowMeasurement.
struct SavedForm {
  Duration job{};
  std::optional<Figures> figures = {};
  std::vector<SavedRun> witnesses = {};  // One for each column, if there are figures.
  std::optional<SavedRun> unfinished_job = {};
  std::map<std::string, SavedRun> bugs = {};
  std::set<int> corrections = {};
  bool has_cut_job = false, has_cut_runs = false, has_promotion = false;
};
using SavedForms = std::map<std::string, SavedForm>;  // By their row and their place in it.

SavedForm save_form(const RowMeasurement& measured, Duration job);

// Repeats the runs of `saved`, which may come from an untrusted source. Returns nullopt unless they
// show its cells. Nothing shows that a tolerance is right, or that no other run was worse.
// `record` is that of the form before its first run. Throws like SimRun::run().
std::optional<RowMeasurement> restore_form(const SavedForm& saved, const Stage& stage,
                                           const FaultForm& form, FormRecord record);

}  // namespace holdfast::suite
