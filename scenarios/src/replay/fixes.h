// Tests the usual remedies against a violation, by simulating it again with one change at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "reports/check/vocabulary.h"
#include "reports/history/event.h"
#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

struct Fix {
  std::string name, change;  // As in report::TestedFix.
  // The changed scenario. It has no `requires`, and its `text` is empty.
  model::Scenario scenario;
  report::FixScope scope = report::FixScope::option;
  // If set, the fix can help only in a run with an event for which this returns true. In other
  // runs, the fix merely shifts the timing.
  bool (*acts_on)(const history::Event&) = nullptr;
  std::string advice = {}, price = {};  // As in report::TestedFix.
  bool may_refuse = false;              // Its price is that acquires fail during some faults.
};

// Returns the fixes that the scenario supports and does not use yet, out of: renewing after an
// error, stopping on a loss, fencing, watchdog, longer TTL, WAIT, AOF always, restart delay, drift
// allowance and Redlock. The selection depends on the servers, the lock and the guarded resources,
// but not on the faults.
std::vector<Fix> applicable_fixes(const model::Scenario& scenario);

// Tests each of applicable_fixes(scenario), in that order, against the violation of `check` that
// `seed` must produce. A fix prevents the violation only if the check is checked and holds, the
// same faults take effect, and the clients still get the lock and finish. These conditions must
// also hold with other seeds, and with earlier and later faults. A fix that only makes the
// violation significantly rarer gets the outcome moves_window. If WAIT is not enough after a
// failover, it is also tested together with a second change. Skips the remaining fixes once
// `should_stop` returns true.
std::vector<report::TestedFix> test_fixes(
    const model::Scenario& scenario, std::uint64_t seed, check::Check check,
    const std::function<bool()>& should_stop = [] { return false; });

// Replaces the usual remedy of the run's design limit by the smallest of the tested `fixes` that
// works, with its price, or adapts it to the protection that the scenario already has. The run must
// have its labels.
void advise(const model::Scenario& scenario, const std::vector<report::TestedFix>& fixes,
            report::ViolationRun& run);

}  // namespace holdfast::replay
