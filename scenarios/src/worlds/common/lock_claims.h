// Derives what a lock claims to guarantee from its kind and options. This is the only place that
// does so.
#pragma once

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"

namespace holdfast::worlds {

// Returns the claims of the client's lock, or of the scenario's lock if `client` is omitted. May
// start a driver to read its declaration, and then throws external::Failure if that fails.
history::LockClaims claims_of(const model::Scenario& scenario,
                              const model::ClientSpec& client = {});

// Returns true if every client's lock makes the claim.
bool all_claim(const model::Scenario& scenario, bool history::LockClaims::* claim);

// Returns true if the scenario's lock supports acquire_all for any list of keys.
bool can_acquire_any_keys(const model::Scenario& scenario);
// Returns true if it supports the fault `cancel`.
bool can_cancel(const model::Scenario& scenario);
// Returns true if it supports several callers in one process.
bool can_share_process(const model::Scenario& scenario);

// Returns the relative clock drift that all locks claim to tolerate, in parts per million.
std::int64_t tolerated_drift_ppm(const model::Scenario& scenario);

}  // namespace holdfast::worlds
