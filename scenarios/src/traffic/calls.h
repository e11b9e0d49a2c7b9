// Tells from the text of a call what it reads and writes. This is no SQL parser: it knows the forms
// that ORMs and hand-written code usually have, and finds nothing in others.
#pragma once

#include "scenarios/src/traffic/traffic.h"
#include "sim/core/node.h"

namespace holdfast::traffic {

// These three build a Call from its text, and set its fields up to `is_guarded`.
Call redis_call(const Command& command);
Call sql_call(const std::string& statement);
Call service_call(const std::string& request);

// Returns true for SETNX, and for SET with NX.
bool sets_if_absent(const Call& call);
bool is_script(const Call& call);
// Replaces strings, and words with a digit, so that ids do not make one call look like many.
std::string without_values(const std::string& text);

}  // namespace holdfast::traffic
