// Tests remedies against the harm of one run, by simulating it again with one change at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "reports/check/vocabulary.h"
#include "reports/report.h"
#include "scenarios/src/replay/remedies.h"

namespace holdfast::replay {

// Returns the fixes that the scenario supports and does not use yet, out of those that can keep
// holders apart or protect data. The selection depends on the servers, the lock and the guarded
// resources, but not on the faults.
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
// works, with its price, or adapts it to the protection that the scenario already has. Marks advice
// that no fix has confirmed. The run must have its labels.
void advise(const model::Scenario& scenario, const std::vector<report::TestedFix>& fixes,
            report::ViolationRun& run);

// Tests the remedies against the blocked lock that `run` explains, and returns those that apply.
// One prevents the harm if several seeds stay within `limit`, and violate nothing new.
std::vector<report::TestedFix> test_fixes_for_blocked_lock(const model::Scenario& scenario,
                                                           const report::ViolationRun& run,
                                                           Duration limit);

// Sets the remedy of a run that explains a blocked lock, from its fixes if it has any.
void advise_on_blocked_lock(report::ViolationRun& run);

}  // namespace holdfast::replay
