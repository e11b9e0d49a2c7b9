// Notices a thread that waits for another in a loop without system calls.
//
// Lock-free code does that. The consumer of Netty's task queue, for example, spins until a producer
// has filled its slot. Threads switch only at system calls, so the producer would never run again.
#pragma once

#include <optional>

#include "sim/runtime/thread.h"

namespace holdfast::runtime {

// Starts the supervisor's thread that interrupts a program which computes for long. Call it once.
void watch_for_spins();

// Continues the thread with `signal` (or 0), and returns the wait status of its next stop. Returns
// nothing if the thread spins: it is then stopped in a loop that changes neither its registers nor
// memory.
//
// Real time decides when a thread is examined, but not the result. A thread that makes progress
// goes on unaffected, and one that spins always stops at the same instruction.
std::optional<int> run_until_stop_or_spin(Thread& thread, int signal);

}  // namespace holdfast::runtime
