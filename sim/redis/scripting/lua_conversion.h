// Conversions between Redis replies and Lua values (conformance cases L6 to L8).
#pragma once

#include <lua.hpp>
#include <span>
#include <string_view>

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// Returns the string or number at `index`, including NUL bytes. For other types, data() is null.
std::string_view text_at(lua_State* lua, int index);
// Like text_at(), but raises an error for other types.
std::string_view text_argument(lua_State* lua, int index);

// These two functions set fields of the table on top of the stack.
void set_text(lua_State* lua, const char* name, std::string_view text);
void set_functions(lua_State* lua, std::span<const luaL_Reg> functions);

// Pushes the Lua value for a reply. An error becomes a table with an `err` field.
void push_reply(lua_State* lua, const Reply& reply);

// Converts the value on top of the stack to a reply, and may leave more values on the stack. A
// reply larger than kMaxScriptMemory becomes an error.
void make_reply(lua_State* lua, Reply& reply);

// Pushes a field of the table at the negative `index`, ignoring metamethods. Use this to read a
// script's result: a metamethod would run client code without limits or an error handler.
void push_raw_field(lua_State* lua, int index, const char* name);

// Appends the value at `index` to the command. Returns false unless it is a string or number.
bool add_argument(lua_State* lua, int index, Command& command);

// Pushes {err = text}. Unless `has_code`, prefixes "ERR" or, in Redis 6.2, the script location.
void push_error(lua_State* lua, std::string_view text, bool has_code);
// Raises an error table or, in Redis 6.2, a plain string. Does not return.
int raise_error(lua_State* lua, std::string_view text);
int raise_pushed_error(lua_State* lua);  // Raises the error on top of the stack.

}  // namespace holdfast::sim::redis
