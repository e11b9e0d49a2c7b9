// The template that `holdfast new NAME` prints.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::model {

// Returns a commented, runnable scenario. `name` may contain only letters, digits, '.', '-' and
// '_'.
// If `driver` is not empty, the scenario uses that driver instead of the built-in lock.
std::string starter_scenario(std::string_view name, std::string_view driver = {});

}  // namespace holdfast::model
