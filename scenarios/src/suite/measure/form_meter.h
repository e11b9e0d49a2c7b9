// Measures one form of a row. meter.h describes its runs.
#pragma once

#include <optional>
#include <vector>

#include "scenarios/src/suite/measure/form_record.h"

namespace holdfast::suite {

// All functions that simulate throw like SimRun::run(), and add their runs to record().
class FormMeter {
 public:
  // `job` is the user's longest. `required` is a size that must be tried exactly. `stage` must
  // outlive the meter.
  FormMeter(const Stage& stage, Duration job, Row row, std::optional<Duration> required);

  // Two holders without a fault count for every fault.
  void start_with_harm(const WitnessPtr& without_fault);
  void run_plan(const FaultForm& form);
  // `corrections` are the random incidents that have corrected a cell since run_plan().
  RowMeasurement finish(const FaultForm& form, std::set<int> corrections) && {
    return std::move(record_).finish(form, std::move(corrections));
  }

  // These make only the run that is likeliest to limit a cell. They guess, and decide no cell.
  bool finds_harm_at(const FaultForm& form, Duration size);
  bool finds_longer_block(const FaultForm& form, Duration limit);

  // The rest is for aimed_runs.cc and random_pass.h.

  const Stage& stage() const { return stage_; }
  Duration job() const { return job_; }
  const RowInfo& row() const { return row_; }
  std::optional<Duration> required() const { return required_; }
  const FormRecord& record() const { return record_; }
  const std::vector<Experiment>& planned_overlaps() const { return overlaps_; }
  const std::vector<Experiment>& planned_recoveries() const { return recoveries_; }
  // Returns the cost of the runs so far. The unit is an event of the simulator.
  std::int64_t work() const { return work_; }
  // Returns true if no run can make the cells about holders and data any worse.
  bool is_settled() const;

  WitnessPtr run(const Experiment& experiment);
  // Runs the experiment, and repeats it with a further rival at each dangerous instant. Returns the
  // first run with harm, or null.
  WitnessPtr contest(const Experiment& experiment) { return contest(experiment, run(experiment)); }
  // `first` is the experiment's run. In a repetition, `original` is the run without the last rival.
  WitnessPtr contest(const Experiment& experiment, const WitnessPtr& first,
                     const Observation* original = nullptr);
  // Contests at this size and, after harm, lowers the tolerance to the largest size without harm.
  // Returns the first run, which has only the experiment's own rivals.
  WitnessPtr try_size(Experiment experiment, Duration size);

 private:
  WitnessPtr run(std::optional<model::Scenario> scenario, std::uint64_t seed, Duration size,
                 const Experiment* origin = nullptr);
  Duration confirm_block(Experiment experiment, Duration at);
  void try_whole_job(const FaultVariant& no_fault, Duration length);

  void bisect(Experiment experiment, const Observation& harm);
  Duration long_job() const;
  void find_overlaps(const FaultForm& form);
  void find_overlap(Experiment experiment);
  WitnessPtr try_sizes(const Experiment& experiment);
  void try_ends(Experiment experiment, const Observation& alone);

  void find_blocked_times(const FaultForm& form);
  void find_blocked_time(Experiment experiment);
  std::vector<Rival> rivals_after_fault(const Experiment& experiment, Duration size) const;
  std::vector<Duration> recovery_sizes(const Experiment& experiment) const;

  // These are in aimed_runs.cc.

  // Returns the sizes that may do harm although a larger one does not.
  std::vector<Duration> critical_sizes(const Experiment& experiment) const;
  // Finds the longest sleep between two jobs after which the old master still grants A the lock,
  // although a failover began after the first. Its second job then reaches furthest into the new
  // master's time.
  void sleep_until_latest_grant(Experiment& experiment);
  // Follows the run `alone`, to which no rival could do harm. Returns a run with harm, or null.
  WitnessPtr aim_at_harmless(const Experiment& experiment, const Observation& alone);
  // Repeats a run that had two holders but no damage, so that the first holder writes between the
  // rival's read and its write. A holder with a shorter job also writes before it notices its loss.
  void aim_at_data(Experiment experiment, const Observation& seen);
  // Follows the run `alone`, in which a minority of the masters is out for good.
  void aim_at_return(const Experiment& experiment, const Observation& alone);
  // Follows an experiment that looks for two holders, once all have met the same tolerance.
  void aim_at_tolerance(const Experiment& experiment);
  // Follows an experiment that measures the blocked time, which has no rivals yet.
  void aim_at_recovery(const Experiment& experiment);

  std::uint64_t seeds_for(const Experiment& experiment) const;
  bool is_close_election(const Experiment& experiment, const Observation& alone) const;
  bool may_start_failover(const Experiment& experiment) const;
  bool may_elect(const Experiment& experiment) const;
  bool has_size(const Experiment& experiment) const;

  const Stage& stage_;
  const Duration job_, ttl_ = stage_.parts.ttl;
  const RowInfo& row_;
  const std::optional<Duration> required_;

  FormRecord record_;
  std::optional<Experiment> last_inexact_;
  std::vector<Experiment> overlaps_, recoveries_;
  std::int64_t work_ = 0;
  bool must_be_exact_ = false;  // As in a bisection, where a run without harm decides a figure.
  bool is_guessing_ = false;    // No run is repeated exactly.
};

}  // namespace holdfast::suite
