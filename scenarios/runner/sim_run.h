// Runs one scenario in the simulator. A run is a pure function of the scenario and the seed. Reuse
// one SimRun for many seeds to avoid allocations.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "reports/check/checker.h"
#include "reports/history/history.h"
#include "scenarios/format/model.h"

namespace holdfast::runner {

// A run that exceeds this number of kernel events stops with the verdict "out of budget".
inline constexpr std::uint64_t kEventBudget = 10'000'000;

class SimRun {
 public:
  // `scenario` must outlive this object.
  explicit SimRun(const scenario::Scenario& scenario);
  ~SimRun();
  SimRun(const SimRun&) = delete;
  SimRun& operator=(const SimRun&) = delete;

  // Simulates one seed and checks the history. The result and history() are valid until the next
  // call. `without` lists the indices (from 0) of faults to omit.
  const check::CheckResult& run(std::uint64_t seed, const std::vector<std::size_t>& without = {});
  const history::History& history() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::runner
