// The checker reads the history of one run, and looks for violated properties and for checked
// causes. vocabulary.h lists them. It is independent of the lock implementation.
#pragma once

#include <memory>
#include <string_view>

#include "reports/check/check_result.h"
#include "reports/history/history.h"

namespace holdfast::check {

// Checks histories. Reuse one instance for many runs to avoid allocations. Not thread-safe.
class Checker {
 public:
  Checker();
  ~Checker();
  Checker(const Checker&) = delete;
  Checker& operator=(const Checker&) = delete;

  // Runs all checks. The result is valid until the next call. `unmet_requires` is an entry of
  // the scenario's `requires` that did not occur, or "". A run without violations is vacuous if
  // there is such an entry or if an unconditional fault had no effect.
  const CheckResult& check(const history::History& history, std::string_view unmet_requires);

 private:
  struct Scratch;
  std::unique_ptr<Scratch> scratch_;
};

}  // namespace holdfast::check
