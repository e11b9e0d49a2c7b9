// Measures one row of the table, with the user's job. Each variant of each of its forms begins at
// each of its onsets, in two kinds of run:
//
// - To find two holders, A does the longest job, and tries another at once. The run is then
//   repeated with a rival at each dangerous instant that it has revealed, and with the end of its
//   fault at each (see observation.h). So the result depends neither on how often the lock polls
//   nor on how long an election takes. A size that does harm is bisected.
// - To find the blocked time, A does a short job, which leaves the most of its TTL, and a rival
//   waits.
//
// A few runs aim at particular harms (aimed_runs.cc), and random ones follow (random_pass.h).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/src/plan/fault_filter.h"
#include "scenarios/src/suite/measure/form_meter.h"
#include "scenarios/src/suite/measure/random_pass.h"
#include "scenarios/src/suite/measure/saved_form.h"
#include "scenarios/src/util/memo.h"

namespace holdfast::suite {

struct MeasuredForms {
  RowMeasurement worst;  // Each cell of the row is that of its worst form.
  std::vector<RowMeasurement> forms;
};

// What is to be measured for a row. Its forms are independent of each other.
struct RowPlan {
  struct Form {
    FaultForm faults;
    bool is_filtered = false;  // The filter has removed some of its variants.
    double effort = 0;         // A guess of its cost, counted in trials of the search.
    RandomPass pass = {};
  };
  Row row;
  std::optional<Duration> required;  // A size that must be tried exactly.
  // Empty if the row does not apply to the lock, or if the filter removes all its faults.
  std::vector<Form> forms = {};
  bool is_filtered = false;
};

// What the random pass takes from a test.
struct PassOptions {
  std::set<Row> required_rows = {};  // They get most of the work.
  // A test that records a baseline does twice the work. A later one then seldom meets an incident
  // that is new, even if its runs have become cheaper.
  bool is_recording = false;
  std::map<std::pair<Row, std::string>, std::set<int>> known = {};  // By row and form.
};

// Measures the rows of one lock. Thread-safe. All functions throw like SimRun::run().
class Meter {
 public:
  // `subject` must outlive the meter.
  Meter(const plan::Subject& subject, Duration job, PassOptions pass)
      : stage_(subject), job_(job), pass_(std::move(pass)) {}

  // The plan refers to the meter.
  RowPlan plan(Row row, std::optional<Duration> required, const plan::FaultFilter& filter) const;
  RowMeasurement measure(const RowPlan& plan, std::size_t form) const;
  // Returns what measure() has returned in another process, at the cost of a run for each witness.
  // Returns nullopt if those runs contradict `saved`, or if that is for another job.
  std::optional<RowMeasurement> restore(const RowPlan& plan, std::size_t form,
                                        const SavedForm& saved) const;
  // Returns a meter for single runs of the row. It refers to this one.
  FormMeter form_meter(const RowPlan& plan) const {
    return {stage_, job_, plan.row, plan.required};
  }
  // `forms` has the measurement of each form of the plan, which must have some.
  MeasuredForms combine(const RowPlan& plan, std::vector<RowMeasurement> forms) const;

  const model::Scenario& lock_file() const { return stage_.subject.scenario; }
  const model::GuardedSpec* resource() const { return stage_.parts.resource; }  // May be null.

 private:
  RowMeasurement without_fault() const;

  const Stage stage_;
  const Duration job_;
  const PassOptions pass_;
  mutable util::Memo<Row, RowMeasurement> without_fault_;  // Every form needs it.
};

}  // namespace holdfast::suite
