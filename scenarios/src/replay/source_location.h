// Finds the line of a driver's code that sent the faulty command of a violation.
//
// A replay asks the process for all its stacks, before and after the instant at which it sends that
// command. The sender is the stack that has moved into the Redis client. If none has, the client
// sent the command from a queue, and only a call that is in progress can be its source. If several
// stacks remain, only their common part counts. Anything else would be a guess.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Sets run.location if the run's first label is a bug or weakness of a driver that reports stacks.
// The run must be a simulation of `scenario`. For a bug, also sets the lines of the transcript.
// Each line costs one partial replay.
// For an application, run.location lists the steps of the requests that collided. Each step's
// source line costs two partial replays.
void locate_source(const model::Scenario& scenario, report::ViolationRun& run);

}  // namespace holdfast::replay
