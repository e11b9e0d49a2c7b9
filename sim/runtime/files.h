// The system calls on files, pipes and shared memory. calls.cc lists which calls each one handles.
#pragma once

#include "sim/runtime/system.h"

namespace holdfast::runtime {

// Replaces the files that configure name lookups, and those that tell about the machine's state.
// Also does what redirect_path() does.
Outcome open_file(System& system, Thread& thread);
// Leads /proc/ID to the entry of the process or thread that has this virtual id, and the path of
// a Unix socket to its private file.
Outcome redirect_path(System& system, Thread& thread);
Outcome make_folder(System& system, Thread& thread);

// These wait for a lock by polling, because its holder may belong to another runtime.
Outcome lock_file(System& system, Thread& thread);   // flock()
Outcome lock_range(System& system, Thread& thread);  // fcntl()

Outcome read_or_accept(System& system, Thread& thread);
// Waits while a blocking pipe or socket is full. Like Linux, returns only once all is written.
Outcome write_or_send(System& system, Thread& thread);

// A System V segment outlives its processes, unless it is marked for removal. These mark those
// that the program has created. Linux still lets others attach a marked segment.
Outcome get_segment(System& system, Thread& thread);
Outcome attach_segment(System& system, Thread& thread);

}  // namespace holdfast::runtime
