// MessagePack encoding and decoding for `cmsgpack`. Failures raise Lua errors.
#pragma once

#include <lua.hpp>
#include <string>
#include <string_view>

namespace holdfast::sim::redis {

// Encodes the value on top of the stack and appends it to `bytes`.
void write_msgpack(lua_State* lua, std::string& bytes);
// Consumes one value from the front of `bytes` and pushes it.
void read_msgpack(lua_State* lua, std::string_view& bytes);

}  // namespace holdfast::sim::redis
