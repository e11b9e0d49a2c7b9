// Supervises a program of an application, which knows nothing about Holdfast. Holdfast reads its
// output directly.
//
// `hello` has `hosts` and `program`, with these fields. Times are in microseconds.
//
//   name, env     The host name, and the variables to add. Their values may contain $TMPDIR.
//   hooks         The folder with the files that make Python and Node.js print their stacks.
//   wall          The wall clock at the program's first start.
//   is_copy       Its first start in each run is from a snapshot, if one is possible.
//   is_service    It boots in no simulated time, until it prints `ready` or else until it listens.
//   data, setup   A file or folder to copy to $DATA, and a command that then prepares that folder.
//   user          Who runs the program if Holdfast is root.
//   requests      {bytes, every, port}: an HTTP request to send at random intervals.
//
// `start` has `is_restart`, and `requests_until` on the monotonic clock. The additional messages to
// Holdfast are request {number, thread} when the program reads one, response {number, status} and
// exit {status, message}. `connect` and `write` also have the `thread`.
//
// stacks {thread} makes that thread's process print its stacks. It must be the last step of a run.
#pragma once

#include <memory>

#include "sim/runtime/supervisor.h"

namespace holdfast::runtime {

std::unique_ptr<Supervisor> supervise_program(char* const* command);

}  // namespace holdfast::runtime
