// Lets Holdfast's own tests leave out the search for fixes, which takes most of the time of a red
// result. It decides no verdict. See tests/README.md.
#pragma once

#include <cstdlib>

namespace holdfast::util {

inline bool skips_fixes() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): never modified
  return std::getenv("HOLDFAST_SKIP_FIXES") != nullptr;
}

}  // namespace holdfast::util
