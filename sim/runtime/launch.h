// Starts a program under the supervisor.
#pragma once

#include "sim/runtime/system.h"

namespace holdfast::runtime {

// Starts `command`, which ends with a null pointer, and adds its stopped thread and its channel to
// `system`. Throws an error that says what to do if this machine does not allow supervision.
void launch(System& system, char* const* command);

// Returns the record of a new process with these kernel and virtual ids.
Process open_process(pid_t pid, pid_t id, pid_t parent_id, Word vdso);

// Replaces the clocks and the entropy that the kernel has given to a program. The thread must be
// stopped in execve().
void prepare_program(System& system, Thread& thread);

// Makes the cycle counter fault in the calling thread, as it does in the program. A switch between
// threads that differ in this writes a control register, and in a virtual machine that doubles the
// cost of a stop. If the thread does read the counter, the trap ends.
void trap_own_cycle_counter();

}  // namespace holdfast::runtime
