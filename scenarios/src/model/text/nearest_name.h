// Suggests corrections for misspelled names.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::model {

// Counts the substitutions, insertions, deletions and adjacent swaps that turn `a` into `b`.
std::size_t edit_distance(std::string_view a, std::string_view b);

// Returns the known name closest to `name`, or an empty string if none is close. A close name needs
// at most max(1, length / 3) edits and is not entirely different.
std::string nearest_name(std::string_view name, const std::vector<std::string>& known);

// Returns a suffix for an error message that suggests the nearest name or lists all known names.
std::string suggestion(std::string_view name, const std::vector<std::string>& known);

// Returns the lock option for another library's option ("ttl" for "leaseTime"), or an empty string.
std::string_view equivalent_lock_option(std::string_view foreign);

// Joins the names with ", ".
std::string join(const std::vector<std::string>& names);

}  // namespace holdfast::model
