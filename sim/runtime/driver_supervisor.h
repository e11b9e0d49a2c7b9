// Supervises a driver. It speaks the protocol of scenarios/drivers/README.md with the driver, and
// passes that on to Holdfast.
#pragma once

#include <memory>

#include "sim/runtime/supervisor.h"

namespace holdfast::runtime {

std::unique_ptr<Supervisor> supervise_driver(char* const* command);

}  // namespace holdfast::runtime
