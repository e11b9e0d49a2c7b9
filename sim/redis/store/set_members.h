// Set operations that model the intset encoding.
#pragma once

#include <string_view>
#include <vector>

#include "sim/redis/store/value.h"

namespace holdfast::sim::redis {

// Returns true if the member is new.
bool add_member(Value& set, std::string_view member, const EncodingLimits& limits);
// Returns the members, in ascending order for an intset. The views last until the set changes.
std::vector<std::string_view> members_in_order(const Value& set);

}  // namespace holdfast::sim::redis
