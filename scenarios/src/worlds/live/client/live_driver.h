// Runs a client's driver in real time. The driver joins the client's process group, so that a pause
// or crash affects both.
#pragma once

#include <functional>
#include <memory>

#include "scenarios/src/clients/client_program.h"
#include "scenarios/src/worlds/live/client/client_protocol.h"

namespace holdfast::live {

struct LoadedDriver {
  std::shared_ptr<clients::LockLibrary> library = {};
  std::function<void()> at_start = [] {};  // Must be called just before the client's first step.
};

// Starts the driver and waits until it is ready. It connects at once, because that can take
// seconds. If it must meet the faults at time zero, as in a simulation, it connects in at_start()
// instead. Throws external::Failure. A later failure ends the process with exit code 3.
LoadedDriver load_live_driver(Env& env, const clients::ClientSetup& setup,
                              const ClientConfig& config);

}  // namespace holdfast::live
