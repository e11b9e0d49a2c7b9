// The template that `holdfast new NAME` prints.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::scenario {

// Returns a commented, runnable scenario. `name` may contain only letters, digits, '.', '-' and
// '_'.
std::string starter_scenario(std::string_view name);

}  // namespace holdfast::scenario
