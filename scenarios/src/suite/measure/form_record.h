// Turns the runs of one form into its cells. Every run counts for every cell.
#pragma once

#include <set>

#include "scenarios/src/suite/measure/row_measurement.h"

namespace holdfast::suite {

// Returns the step to which a size is rounded down: a power of ten, from 0.2 to 2 % of the size.
Duration step_of(Duration size);
inline Duration rounded_down(Duration size) { return size - size % step_of(size); }

class FormRecord {
 public:
  // `largest` is the largest size that will be tried, or 0. `stage` must outlive the record.
  FormRecord(const Stage& stage, Row row, Duration largest);

  // Adds a run. `size` is what it says about the tolerance. An inexact run becomes no witness.
  void add(const WitnessPtr& run, Duration size);
  // Notes whether a job of this length, which `run` did alone, has finished.
  void add_whole_job(const WitnessPtr& run, Duration length);
  // Needs an earlier run with harm.
  void lower_tolerance(Duration size);
  // Marks all later runs as random. Such a run counts only if it makes a cell worse.
  void end_plan() {
    figures_.planned = {figures_.has_one_holder, figures_.tolerance, rounded_blocked_time()};
  }
  RowMeasurement finish(const FaultForm& form, std::set<int> corrections) &&;

  // Returns true if an exact run with this result could change a cell. Its blocked time may be
  // longer by `error`.
  bool would_change(const Observation& seen, Duration size, Duration error) const;
  bool has_witness() const { return result_.witnesses[Column::blocked] != nullptr; }
  bool has_completed(Duration size) const { return completed_sizes_.contains(size); }

  Duration largest() const { return result_.largest; }
  // Returns the size in the witness of the tolerance: the smallest with harm, once there is any.
  Duration shown_size() const { return shown_size_; }
  bool has_one_holder() const { return figures_.has_one_holder; }
  Duration tolerance() const { return figures_.tolerance; }
  Duration blocked() const { return figures_.blocked; }
  Duration rounded_blocked_time() const;
  Data data() const;
  // Returns true if the form has two holders, and another run could still show worse data.
  bool lacks_damage() const { return data() == Data::fenced || data() == Data::at_risk; }

 private:
  Duration least_new_block() const;
  bool is_completed(const Observation& seen, Duration size) const;

  const Stage& stage_;
  const RowInfo& row_;
  RowMeasurement result_;
  Figures figures_;
  std::set<Duration> completed_sizes_{Duration()};
  Duration shown_size_{};
  bool is_tested_ = false, has_ordered_tokens_ = true;
};

}  // namespace holdfast::suite
