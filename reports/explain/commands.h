// Finds the Redis commands behind a violation among the history's messages, and describes them.
#pragma once

#include <string>

#include "reports/explain/chain.h"

namespace holdfast::report {

// Points to the command behind `write`, which must be a command event. Later commands of the same
// grant are shown up to the time `until`.
Suspect suspect_write(const Record& record, EventIndex write, history::Nanos until = 0);

// Describes the command that `chain`, the trace of `witness`, blames.
FaultyCommand faulty_command(const Record& record, const check::Witness& witness,
                             const Chain& chain);

// Describes the command that was sent at the failpoint_hit event `hit` or, if `after_reply`, that
// had last been answered: "release sends GET job". Returns "" if it was not recorded.
std::string triggering_command(const Record& record, const history::Event& hit, bool after_reply);

}  // namespace holdfast::report
