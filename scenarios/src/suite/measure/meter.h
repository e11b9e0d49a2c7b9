// Measures one row of the table, with the user's job. Each variant of each of its forms begins at
// each of its onsets, in two kinds of run:
//
// - To find two holders, A does the longest job, and tries another at once. The run is then
//   repeated with a rival at each dangerous instant (see observation.h), so the result does not
//   depend on how often the lock polls. A size that does harm is bisected.
// - To find the blocked time, A does a short job, which leaves the most of its TTL, and a rival
//   waits.
//
// Every run counts for every cell of its form. Two holders without a fault count for every fault.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "scenarios/src/plan/fault_filter.h"
#include "scenarios/src/suite/measure/observation.h"
#include "scenarios/src/suite/measure/rows.h"

namespace holdfast::suite {

// A run that shows something.
struct Witness {
  model::Scenario scenario;
  std::uint64_t seed;
  Observation seen;
};
using WitnessPtr = std::shared_ptr<const Witness>;

// The result of a row, or of one of its forms.
struct RowMeasurement {
  // Empty if the row was not tested, because its fault did not do its work in any run.
  std::optional<Figures> figures = {};
  Duration largest{};  // The largest size that was tried, or 0.
  // The run behind each figure. That of a tolerance has the smallest size that did harm.
  ByColumn<WitnessPtr> witnesses = {};
  WitnessPtr unfinished_job = nullptr;          // A run without a fault whose job did not finish.
  std::map<std::string, WitnessPtr> bugs = {};  // By Finding::key().
  bool has_cut_job = false;                     // The job alone was too long to simulate.
  bool is_filtered = false;                     // The filter has removed some of its runs.
  bool has_cut_runs = false;                    // Some runs were too long to simulate.
  bool has_promotion = false;                   // Some run has promoted a replica.
  // The name of the form behind each figure. In a row, it is empty if the figure shows no harm.
  ByColumn<std::string> form = {};
};

struct MeasuredForms {
  RowMeasurement worst;  // Each cell of the row is that of its worst form.
  std::vector<RowMeasurement> forms;
};

// Measures the rows of one lock. Thread-safe. All functions throw like SimRun::run().
class Meter {
 public:
  // `subject` must outlive the meter.
  Meter(const plan::Subject& subject, Duration job);

  // Returns nullopt if the row does not apply to the lock, or if the filter removes all its faults.
  // `required` is a size that must be tried exactly.
  std::optional<MeasuredForms> measure(Row row, std::optional<Duration> required,
                                       const plan::FaultFilter& filter) const;

  const model::Scenario& lock_file() const { return stage_.subject.scenario; }

 private:
  const Stage stage_;
  const Duration job_;
  const RowMeasurement without_fault_;
};

}  // namespace holdfast::suite
