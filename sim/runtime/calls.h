// The system calls that the supervisor implements. kCalls in calls.cc lists them.
#pragma once

#include "sim/runtime/system.h"

namespace holdfast::runtime {

// Decides what becomes of the call at whose entry the thread is stopped. Throws an error for the
// user if the call cannot be simulated.
Outcome handle_call(System& system, Thread& thread);

// Stores the results of a poll() or select() that has timed out.
void clear_events(const Thread& thread);

// Makes the calls that handle_call() implements stop this process and its descendants. Returns 0 or
// an errno.
int install_filter();

}  // namespace holdfast::runtime
