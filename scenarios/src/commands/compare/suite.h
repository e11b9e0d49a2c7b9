// Makes the scenarios of `holdfast new --suite` from the standard faults. See scenarios/docs/ci.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "scenarios/src/model/model.h"

namespace holdfast::compare {

struct SuiteScenario {
  enum class Result : std::uint8_t {
    survives,
    harmed,    // A design limit or a weakness does harm, which the file expects.
    bug,       // The lock has a bug. The file does not expect it, and so fails.
    left_out,  // The fault does not apply, or its runs test nothing.
  };
  std::string name;
  Result result = Result::left_out;
  std::string detail = {};  // What happens and why. May be empty.
  std::string text = {};    // The file, unless it is left out.
};

// Simulates each standard fault with `lock`, and passes its scenario to `take`. The files are meant
// for a folder beside lock.file. Throws std::exception if faults.json is unusable or a driver
// fails.
void make_suite(const model::Scenario& lock, const std::function<void(SuiteScenario)>& take);

}  // namespace holdfast::compare
