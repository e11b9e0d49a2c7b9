#include "sim/redis/scripting/lua_sandbox.h"

#include <cstdio>
#include <utility>

#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_memory.h"
#include "sim/redis/scripting/script_engine.h"

namespace holdfast::sim::redis {

namespace {

constexpr const char* kLoadingGlobals = "FUNCTION LOAD globals";  // A registry key.
constexpr const char* kOriginalInsert = "original table.insert";  // A registry key.

int raise_read_only(lua_State* lua) {
  return luaL_error(lua, "Attempt to modify a readonly table");
}

bool uses_legacy_errors(lua_State* lua) {
  return engine_of(lua).version().script_texts->prefix_location;
}

// Raises the error of Redis 6.2, which guards globals with a Lua chunk and reports its `line`.
int raise_strict_error(lua_State* lua, int line, const char* what) {
  luaL_where(lua, 1);
  lua_pushfstring(lua, "Script attempted to %s global variable '%s'", what, lua_tostring(lua, 2));
  lua_concat(lua, 2);
  lua_createtable(lua, 0, 3);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, "err");
  set_text(lua, "source", "@enable_strict_lua");
  lua_pushinteger(lua, line);
  lua_setfield(lua, -2, "line");
  return lua_error(lua);
}

int raise_unknown_global(lua_State* lua) {
  if (uses_legacy_errors(lua)) return raise_strict_error(lua, 15, "access nonexistent");
  const char* name = lua_tostring(lua, 2);
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    name == nullptr ? "?" : name);
}

int raise_new_global(lua_State* lua) {
  return uses_legacy_errors(lua) ? raise_strict_error(lua, 8, "create") : raise_read_only(lua);
}

// Replaces the table on top of the stack with a read-only proxy.
void protect(lua_State* lua, lua_CFunction raise_invalid = raise_read_only) {
  lua_newtable(lua);           // Stack: table, proxy.
  lua_createtable(lua, 0, 2);  // Stack: table, proxy, metatable.
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, raise_invalid);
  lua_setfield(lua, -2, "__newindex");
  lua_setmetatable(lua, -2);
  lua_remove(lua, -2);
}

// Returns the value's __newindex metamethod if that is a C function, or null.
lua_CFunction write_handler(lua_State* lua, int index) {
  if (luaL_getmetafield(lua, index, "__newindex") == 0) return nullptr;
  const lua_CFunction handler = lua_tocfunction(lua, -1);
  lua_pop(lua, 1);
  return handler;
}

// Returns true for a proxy made by protect(), whose __index is therefore a table. Scripts cannot
// obtain these two functions, so they cannot forge a proxy.
bool is_read_only(lua_State* lua, int index) {
  const lua_CFunction handler = write_handler(lua, index);
  return handler == raise_read_only || handler == raise_new_global;
}

// Raises the read-only error without a source location, like the patched Lua in Redis.
int raise_raw_read_only(lua_State* lua) {
  lua_pushliteral(lua, "Attempt to modify a readonly table");
  return lua_error(lua);
}

int raw_set(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (is_read_only(lua, 1)) return raise_raw_read_only(lua);
  lua_settop(lua, 3);
  lua_rawset(lua, 1);
  return 1;
}

// Wraps table.insert, which would otherwise bypass the read-only metatable.
int insert_element(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (is_read_only(lua, 1)) return raise_raw_read_only(lua);
  lua_getfield(lua, LUA_REGISTRYINDEX, kOriginalInsert);
  const lua_CFunction insert = lua_tocfunction(lua, -1);
  lua_pop(lua, 1);
  return insert(lua);  // A direct call keeps the function's name in error messages.
}

int raw_get(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  if (is_read_only(lua, 1)) {
    luaL_getmetafield(lua, 1, "__index");
    lua_replace(lua, 1);
  }
  lua_rawget(lua, 1);
  return 1;
}

int set_metatable(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (is_read_only(lua, 1)) return raise_raw_read_only(lua);
  luaL_argcheck(lua, lua_isnil(lua, 2) || lua_istable(lua, 2), 2, "nil or table expected");
  if (luaL_getmetafield(lua, 1, "__metatable") != 0) {
    return luaL_error(lua, "cannot change a protected metatable");
  }
  lua_settop(lua, 2);
  lua_setmetatable(lua, 1);
  return 1;
}

// Implements getmetatable without exposing the tables behind proxies. Returns an empty read-only
// table for _G and for strings, and nil for libraries.
int get_metatable(lua_State* lua) {
  luaL_checkany(lua, 1);
  const lua_CFunction handler = write_handler(lua, 1);
  if (handler == raise_read_only) {
    lua_pushnil(lua);
    return 1;
  }
  if (handler == raise_new_global || lua_type(lua, 1) == LUA_TSTRING) {
    lua_newtable(lua);
    protect(lua);
    return 1;
  }
  if (luaL_getmetafield(lua, 1, "__metatable") != 0) return 1;
  if (lua_getmetatable(lua, 1) == 0) lua_pushnil(lua);
  return 1;
}

// Implements next(), which iterates over the table behind a read-only proxy.
int guarded_next(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  if (is_read_only(lua, 1)) {
    luaL_getmetafield(lua, 1, "__index");
    lua_replace(lua, 1);
  }
  if (lua_next(lua, 1) != 0) return 2;
  lua_pushnil(lua);
  return 1;
}

int guarded_pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushcfunction(lua, guarded_next);
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// Implements tostring deterministically: tables and functions get sequential ids, not addresses.
int to_string(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (luaL_callmeta(lua, 1, "__tostring") != 0) return 1;
  switch (lua_type(lua, 1)) {
    case LUA_TNUMBER:
      lua_pushstring(lua, lua_tostring(lua, 1));
      return 1;
    case LUA_TSTRING:
      lua_pushvalue(lua, 1);
      return 1;
    case LUA_TBOOLEAN:
      lua_pushstring(lua, lua_toboolean(lua, 1) != 0 ? "true" : "false");
      return 1;
    case LUA_TNIL:
      lua_pushliteral(lua, "nil");
      return 1;
    case LUA_TLIGHTUSERDATA:  // cjson.null is the only light userdata.
      lua_pushliteral(lua, "userdata: (nil)");
      return 1;
    default:
      break;
  }
  lua_pushvalue(lua, 1);
  lua_rawget(lua, lua_upvalueindex(1));  // The upvalue maps objects to their ids.
  if (lua_isnil(lua, -1)) {
    lua_pushnumber(lua, static_cast<lua_Number>(engine_of(lua).next_object_id()));
    lua_pushvalue(lua, 1);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, lua_upvalueindex(1));
  }
  char text[64];
  std::snprintf(text, sizeof text, "%s: 0x%08x", luaL_typename(lua, 1),
                static_cast<unsigned>(lua_tonumber(lua, -1)));
  lua_pushstring(lua, text);
  return 1;
}

// Returns 31 bits from the 48-bit linear congruential generator in Redis's rand.c.
std::uint32_t next_random(ScriptEngine& engine) {
  std::uint64_t& state = engine.random_state();
  state = (state * 0x5deece66dULL + 0xb) & ((1ULL << 48) - 1);
  return static_cast<std::uint32_t>(state >> 17);
}

int math_random(lua_State* lua) {
  constexpr lua_Number kMax = 2147483647.0;
  const lua_Number fraction =
      static_cast<lua_Number>(next_random(engine_of(lua)) % 2147483647U) / kMax;
  const int count = lua_gettop(lua);
  if (count == 0) {
    lua_pushnumber(lua, fraction);
    return 1;
  }
  const lua_Number low = count == 1 ? 1 : static_cast<lua_Number>(luaL_checkint(lua, 1));
  const lua_Number high = static_cast<lua_Number>(luaL_checkint(lua, count == 1 ? 1 : 2));
  luaL_argcheck(lua, low <= high, count == 1 ? 1 : 2, "interval is empty");
  const lua_Number drawn = fraction * (high - low + 1);
  lua_pushnumber(lua, static_cast<lua_Number>(static_cast<std::int64_t>(drawn)) + low);
  return 1;
}

int math_randomseed(lua_State* lua) {
  const auto seed = static_cast<std::uint32_t>(luaL_checkinteger(lua, 1));
  engine_of(lua).random_state() = (std::uint64_t{seed} << 16) | 0x330eU;
  return 0;
}

// Implements pcall like Redis, which returns the message of an error table instead of the table.
int protected_call(lua_State* lua) {
  luaL_checkany(lua, 1);
  const int status = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
  if (status != 0 && lua_istable(lua, -1)) {
    push_raw_field(lua, -1, "err");
    if (lua_isstring(lua, -1) == 0) lua_pop(lua, 1);
    lua_replace(lua, 1);
    lua_settop(lua, 1);
  }
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

// Returns the text that the parser gets for the start of a chunk. Lua does not verify bytecode,
// which it recognizes by the first byte (CVE-2015-4335). After a space, that byte causes the same
// syntax error as in Redis.
std::string_view without_bytecode(std::string_view start) {
  return start.starts_with(LUA_SIGNATURE[0]) ? " " LUA_SIGNATURE : start;
}

bool parse_text(lua_State* lua, std::string_view text, const char* name) {
  const std::string_view source = without_bytecode(text);
  return luaL_loadbuffer(lua, source.data(), source.size(), name) == 0;
}

// Charges one instruction for each byte that a script passes to the parser.
void charge_parsing(lua_State* lua, std::size_t bytes) {
  ScriptEngine& engine = engine_of(lua);
  // may_loop() did not find "load" in the script's source, so no hook could stop the new code.
  if (!engine.running().may_run_long) luaL_error(lua, "call load or loadstring by its name");
  engine.count_work(lua, static_cast<std::int64_t>(bytes));
}

// Returns the function on top of the stack to the script, or nil and the error message.
int load_results(lua_State* lua, bool compiled) {
  if (compiled) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int load_string(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  charge_parsing(lua, text.size());
  return load_results(lua, parse_text(lua, text, luaL_optstring(lua, 2, text.data())));
}

constexpr int kPiece = 3;  // The stack slot that keeps the current piece of load() alive.

const char* next_piece(lua_State* lua, void* started, std::size_t* length) {
  luaL_checkstack(lua, 8, "too many nested functions");  // The parser shares this stack.
  lua_pushvalue(lua, 1);
  lua_call(lua, 0, 1);
  lua_replace(lua, kPiece);
  const char* text = lua_tolstring(lua, kPiece, length);
  if (text == nullptr && !lua_isnil(lua, kPiece)) {
    luaL_error(lua, "reader function must return a string");
  }

  charge_parsing(lua, *length);
  std::string_view piece(text, *length);
  if (!std::exchange(*static_cast<bool*>(started), true)) piece = without_bytecode(piece);
  *length = piece.size();
  return piece.data();
}

// Implements load(function). Parses each piece as it arrives, because joining the pieces first
// could exceed the script's memory limit.
int load_pieces(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* name = luaL_optstring(lua, 2, "=(load)");
  lua_settop(lua, kPiece);
  // Keep the chunk name on the stack. The parser interns the name but calls the reader before it
  // protects that string, so the reader could get it garbage-collected (CVE-2025-49844). The
  // argument in slot 2 is a different string if it contains a NUL byte.
  lua_pushstring(lua, name);
  bool started = false;
  return load_results(lua, lua_load(lua, next_piece, &started, name) == 0);
}

int collect_garbage_stub(lua_State* lua) {  // Scripts must not observe garbage collection.
  lua_pushinteger(lua, 0);
  return 1;
}

// Formats an error as "source:line: message", like Redis 6.2. Fails if there is no message.
int handle_legacy_error(lua_State* lua, const lua_Debug* position) {
  if (lua_istable(lua, 1)) {
    lua_getfield(lua, 1, "source");
    lua_getfield(lua, 1, "line");
    lua_getfield(lua, 1, "err");
    if (lua_isstring(lua, -3) == 0) return luaL_error(lua, "no text");
    lua_pushfstring(lua, "%s:%d: %s", lua_tostring(lua, -3), lua_tointeger(lua, -2),
                    lua_tostring(lua, -1));
    return 1;
  }
  if (lua_isstring(lua, 1) == 0) return luaL_error(lua, "no text");
  if (position == nullptr) return 1;
  lua_pushfstring(lua, "%s:%d: %s", position->source, position->currentline, lua_tostring(lua, 1));
  return 1;
}

// Adds the script's source name and line to an error (conformance case L3).
int handle_error(lua_State* lua) {
  lua_Debug position{};
  bool found = lua_getstack(lua, 1, &position) != 0 && lua_getinfo(lua, "Sl", &position) != 0;
  if (found && std::string_view(position.what) == "C") {
    found = lua_getstack(lua, 2, &position) != 0 && lua_getinfo(lua, "Sl", &position) != 0;
  }
  if (uses_legacy_errors(lua)) return handle_legacy_error(lua, found ? &position : nullptr);
  if (!lua_istable(lua, 1)) {
    const char* text = lua_tostring(lua, 1);
    push_error(lua, text == nullptr ? luaL_typename(lua, 1) : text, false);
    lua_replace(lua, 1);
  }
  lua_settop(lua, 1);
  if (!found) return 1;
  lua_pushstring(lua, position.source);
  lua_setfield(lua, 1, "source");
  lua_pushinteger(lua, position.currentline);
  lua_setfield(lua, 1, "line");
  return 1;
}

void open_library(lua_State* lua, const char* name, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

void replace_functions(lua_State* lua) {
  lua_newtable(lua);  // A weak table that maps objects to their tostring ids.
  lua_newtable(lua);
  set_text(lua, "__mode", "k");
  lua_setmetatable(lua, -2);
  lua_pushcclosure(lua, to_string, 1);
  lua_setglobal(lua, "tostring");
  lua_register(lua, "pcall", protected_call);
  lua_register(lua, "loadstring", load_string);
  lua_register(lua, "load", load_pieces);
  lua_register(lua, "next", guarded_next);
  lua_register(lua, "pairs", guarded_pairs);
  lua_register(lua, "rawset", raw_set);
  lua_register(lua, "rawget", raw_get);
  lua_register(lua, "setmetatable", set_metatable);
  lua_register(lua, "getmetatable", get_metatable);
  lua_register(lua, "collectgarbage", collect_garbage_stub);
  lua_register(lua, "gcinfo", collect_garbage_stub);
  lua_getglobal(lua, "table");
  lua_getfield(lua, -1, "insert");
  lua_setfield(lua, LUA_REGISTRYINDEX, kOriginalInsert);
  lua_pushcfunction(lua, insert_element);
  lua_setfield(lua, -2, "insert");
  lua_pop(lua, 1);
  lua_getglobal(lua, "math");
  constexpr luaL_Reg kRandom[] = {{"random", math_random}, {"randomseed", math_randomseed}};
  set_functions(lua, kRandom);
  lua_pop(lua, 1);
}

constexpr const char* kAllowedGlobals[] = {
    "assert", "collectgarbage", "coroutine",  "error",    "gcinfo", "getmetatable",
    "ipairs", "load",           "loadstring", "math",     "next",   "pairs",
    "pcall",  "rawequal",       "rawget",     "rawset",   "select", "setmetatable",
    "string", "table",          "tonumber",   "tostring", "type",   "unpack",
    "xpcall", "_VERSION"};

// Makes the table on top of the stack raise an error when a missing field is read.
void forbid_unknown_fields(lua_State* lua) {
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, raise_unknown_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

// Builds the globals for FUNCTION LOAD and stores them in the registry.
void make_loading_globals(lua_State* lua) {
  lua_newtable(lua);
  push_loading_library(lua);
  forbid_unknown_fields(lua);
  protect(lua);
  if (engine_of(lua).version().is_valkey()) {  // Valkey adds the alias `server`.
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "server");
  }
  lua_setfield(lua, -2, "redis");
  forbid_unknown_fields(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kLoadingGlobals);
}

struct RedisLibrary {
  const char* name;
  void (*push)(lua_State* lua);
};
constexpr RedisLibrary kRedisLibraries[] = {{"redis", push_redis_library},
                                            {"bit", push_bit_library},
                                            {"cjson", push_json_library},
                                            {"struct", push_struct_library},
                                            {"cmsgpack", push_msgpack_library}};

}  // namespace

LuaMemory& memory_of(lua_State* lua) {
  void* memory = nullptr;
  lua_getallocf(lua, &memory);
  return *static_cast<LuaMemory*>(memory);
}

ScriptEngine& engine_of(lua_State* lua) { return memory_of(lua).engine(); }

// The memory limit also keeps every token below 1 GiB, the size at which the lexer's counters
// overflow (CVE-2025-46819).
bool compile_source(lua_State* lua, std::string_view text, const char* name) {
  LuaMemory& memory = memory_of(lua);
  memory.set_limit();
  const bool compiled = parse_text(lua, text, name);
  memory.clear_limit();
  return compiled;
}

int call_with_memory_limit(lua_State* lua, int arguments, int results) {
  LuaMemory& memory = memory_of(lua);
  memory.set_limit();
  const int status = lua_pcall(lua, arguments, results, kErrorHandler);
  memory.clear_limit();
  return status;
}

void open_sandbox(lua_State* lua) {
  open_library(lua, "", luaopen_base);
  open_library(lua, LUA_STRLIBNAME, luaopen_string);
  open_library(lua, LUA_TABLIBNAME, luaopen_table);
  open_library(lua, LUA_MATHLIBNAME, luaopen_math);
  replace_functions(lua);
  guard_functions(lua);

  lua_settop(lua, 0);
  lua_pushcfunction(lua, handle_error);
  lua_newtable(lua);
  for (const char* name : kAllowedGlobals) {
    lua_getglobal(lua, name);
    if (lua_istable(lua, -1)) protect(lua);
    lua_setfield(lua, kGlobals, name);
  }
  for (const RedisLibrary& library : kRedisLibraries) {
    library.push(lua);
    protect(lua);
    lua_setfield(lua, kGlobals, library.name);
  }
  if (engine_of(lua).version().is_valkey()) {  // Valkey adds the alias `server`.
    lua_getfield(lua, kGlobals, "redis");
    lua_setfield(lua, kGlobals, "server");
  }
  forbid_unknown_fields(lua);
  make_loading_globals(lua);
  lua_pushliteral(lua, "KEYS");
  lua_pushliteral(lua, "ARGV");

  lua_pushvalue(lua, kGlobals);
  protect(lua, raise_new_global);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, kGlobals, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);  // Scripts compiled from now on use the proxy as _G.
}

void select_globals(lua_State* lua, Globals which) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  if (which == Globals::all) {
    lua_pushvalue(lua, kGlobals);
  } else {
    lua_getfield(lua, LUA_REGISTRYINDEX, kLoadingGlobals);
  }
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

}  // namespace holdfast::sim::redis
