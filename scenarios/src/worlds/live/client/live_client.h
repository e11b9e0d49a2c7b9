// The entry point of a live client process, which runs a scenario's steps with the lock library.
#pragma once

namespace holdfast::live {

// Reads a ClientConfig from standard input, runs the client, and writes its events to the
// descriptor `events`. At a failpoint that triggers a fault, the client reports the hit and then
// stops itself, kills itself, or waits for an empty line on standard input. Returns the exit code.
int run_live_client(int events);

}  // namespace holdfast::live
