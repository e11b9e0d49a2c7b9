// The cells of a row, with the runs behind them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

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
  std::set<int> corrections = {};  // In a form: the random incidents that corrected its cells.
  bool has_cut_job = false;        // The job alone was too long to simulate.
  bool is_filtered = false;        // The filter has removed some of its runs.
  bool has_cut_runs = false;       // Some runs were too long to simulate.
  bool has_promotion = false;      // Some run has promoted a replica.
  // The name of the form behind each figure. In a row, it is empty if the figure shows no harm.
  ByColumn<std::string> form = {};
};

}  // namespace holdfast::suite
