// The template that `holdfast new NAME` prints.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::model {

// Returns a commented, runnable scenario. `name` may contain only letters, digits, '.', '-' and
// '_'.
std::string starter_scenario(std::string_view name);

// Returns a commented lock file for `holdfast test`. The same rule applies to `driver`.
std::string starter_lock_file(std::string_view driver);

}  // namespace holdfast::model
