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

}  // namespace holdfast::runtime
