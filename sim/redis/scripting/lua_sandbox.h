// The environment in which scripts run: the `redis` table, the permitted Lua libraries and
// read-only globals (conformance cases L4 and L9).
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <string_view>

namespace holdfast::sim::redis {

class LuaMemory;
class ScriptEngine;

// Sets up the sandbox in a new state. Leaves four values on the stack, at the indexes below.
void open_sandbox(lua_State* lua);

inline constexpr int kErrorHandler = 1;  // The function that adds source and line to an error.
inline constexpr int kGlobals = 2;       // The writable table that receives KEYS and ARGV.
inline constexpr int kKeysName = 3;
inline constexpr int kArgvName = 4;
inline constexpr int kStackBase = 4;

// The globals that are visible. FUNCTION LOAD sees only a reduced `redis` table.
enum class Globals : std::uint8_t { all, library_load };
void select_globals(lua_State* lua, Globals which);

// Compiles client code under the script memory limit, and never accepts bytecode. Pushes the
// function and returns true, or pushes the error message and returns false.
bool compile_source(lua_State* lua, std::string_view text, const char* name);

// Runs client code with lua_pcall under the script memory limit. Returns the Lua status.
int call_with_memory_limit(lua_State* lua, int arguments, int results);

// Wraps the Lua library functions that could crash or hang the simulator.
void guard_functions(lua_State* lua);

// Raises an error if a buffer outside Lua has grown beyond kMaxScriptMemory. A script can pass the
// same long string or nested table many times, so the limit on its own memory does not suffice.
void check_buffer_size(lua_State* lua, std::size_t bytes);
// Charges time for encoding one JSON or MessagePack value, and checks the output so far (`bytes`).
void charge_encoded_value(lua_State* lua, std::size_t bytes);

// Returns the engine that owns the state.
ScriptEngine& engine_of(lua_State* lua);
LuaMemory& memory_of(lua_State* lua);

// Each of these functions pushes one library table.
void push_redis_library(lua_State* lua);
void push_loading_library(lua_State* lua);  // The `redis` table during FUNCTION LOAD.
void push_bit_library(lua_State* lua);
void push_json_library(lua_State* lua);
void push_struct_library(lua_State* lua);
void push_msgpack_library(lua_State* lua);

}  // namespace holdfast::sim::redis
