// Finds the line at which a driver's lock crashed or threw, from the stack that its process printed
// with the error's message. Each search costs one partial replay.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Returns the line of the crash or the exception that the run's finding is about. The stack is
// empty if the finding is about something else, or if the process printed no stack.
report::SourceLocation locate_error(const model::Scenario& scenario,
                                    const report::ViolationRun& run);

// Returns true if the event is the end of an acquire, an extend or a release that threw.
bool is_thrown(const history::Event& event);

// Returns true if the stack of that exception passes through the lock's own code. In the driver's
// file, only a class other than the driver counts as such. Returns false if there is no stack.
bool comes_from_lock(const model::Scenario& scenario, const history::History& history,
                     const history::Event& error);

}  // namespace holdfast::replay
