// Runs a client's driver in real time. The driver joins the client's process group, so that a pause
// or crash affects both.
#pragma once

#include <memory>

#include "scenarios/src/clients/client_program.h"
#include "scenarios/src/worlds/live/client/client_protocol.h"

namespace holdfast::live {

// Starts the driver, waits until it is ready and returns its lock. Throws external::Failure. A
// later failure ends the process with exit code 3.
std::shared_ptr<clients::LockLibrary> start_live_driver(Env& env, const clients::ClientSetup& setup,
                                                        const ClientConfig& config);

}  // namespace holdfast::live
