// What one test of a lock file is to do.
#pragma once

#include <optional>
#include <set>

#include "scenarios/src/suite/baseline.h"

namespace holdfast::suite {

struct TestSetup {
  const plan::Subject& subject;
  Job job;
  const std::optional<Baseline>& baseline;
  // If set, there is no search, and the table has only these rows, or all if it is empty.
  std::optional<std::set<Row>> rows;
  search::SearchOptions options;  // Its should_stop() ends all work.
  // Ends the search, but not the table, or else a worse result could pass.
  engine::ShouldStop is_over_budget = [] { return false; };
  bool updates_baseline = false;
  bool has_evidence = true;  // Each row gets the explanations of its runs.

  bool fails(const check::Finding& one) const { return search::fails(subject, options, one); }
  bool fails(const TableRow& row) const {
    return engine::fails_row(row.misses_requirement(), row.regresses(), updates_baseline);
  }
};

}  // namespace holdfast::suite
