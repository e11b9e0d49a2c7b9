// Recognizes the option names of other lock libraries, to improve error messages.
#pragma once

#include <string_view>

namespace holdfast::scenario {

// Returns the lock option that corresponds to `foreign` ("ttl" for "leaseTime"), or an empty
// string.
std::string_view equivalent_lock_option(std::string_view foreign);

}  // namespace holdfast::scenario
