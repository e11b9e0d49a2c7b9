// Generates random calls to the Lua libraries cjson, cmsgpack, struct and bit.
#pragma once

#include <string>
#include <string_view>

#include "sim/core/random.h"

namespace holdfast::conformance {

// Returns a Lua expression, which may raise an error.
std::string library_call(sim::Random& random);

// Quotes `text` as a Lua string literal.
std::string lua_literal(std::string_view text);

}  // namespace holdfast::conformance
