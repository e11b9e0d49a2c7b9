// The LockDriver for protocol files, which describe a lock as lists of Redis commands. It adds no
// safeguards of its own, so a file can reproduce the bugs of another lock library.
#pragma once

#include <memory>

#include "scenarios/src/clients/lock_driver.h"

namespace holdfast::clients {

// Creates the library for callers whose scenario has a protocol. `env` must outlive it.
std::shared_ptr<LockLibrary> make_protocol_library(Env& env);

}  // namespace holdfast::clients
