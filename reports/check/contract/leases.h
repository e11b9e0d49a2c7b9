// Decides for how long a holder may rely on its lock, and which fault ends that.
//
// A successful acquire or extend gives a *lease*. It lasts until the deadline that the lock states,
// or else for nine tenths of the TTL from when the servers can have granted it. With a watchdog, it
// goes on until a fault hinders the holder. A wrong clock shortens it by its error. It ends at once
// if a server may have lost keys, or if the lock reports a loss.
//
// Each function takes time in proportion to the number of faults.
#pragma once

#include "reports/check/contract/conditions.h"
#include "reports/check/contract/run.h"
#include "reports/check/vocabulary.h"

namespace holdfast::contract {

// Returns the earliest time at which the servers can have granted a successful call.
Nanos decided_at(const Run& run, const Turn& turn, const Call& call);

// Returns why the holder has no lease at the time `at`, or Excuse::none if it has one.
Excuse why_unprotected(const Run& run, const Turn& holder, Nanos at);

}  // namespace holdfast::contract
