// Tells the user what a further declaration in the lock file or the driver would change.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/search/search.h"

namespace holdfast::search {

// A part of the lock that a search does not test.
struct Unchecked {
  std::string what;    // A word or two, such as "wait".
  std::string advice;  // How to switch the check on.
};

std::vector<Unchecked> list_unchecked(const plan::Subject& subject);

// Replays the scenario `found` as if the lock file declared that the process owns the lock, or that
// the key is left to expire. If the bug then disappears, returns advice to add that declaration.
// Otherwise returns "". Throws like SimRun::run().
std::string fitting_setting(const plan::Subject& subject, const model::Scenario& found,
                            const Example& bug, const SearchOptions& options);

}  // namespace holdfast::search
