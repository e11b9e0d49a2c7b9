// Wrappers for Lua 5.1 library functions that a script could use to crash or hang the simulator.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string_view>

#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_memory.h"
#include "sim/redis/scripting/lua_sandbox.h"
#include "sim/redis/scripting/pattern_search.h"
#include "sim/redis/scripting/script_engine.h"
#include "sim/redis/scripting/slow_script.h"

namespace holdfast::sim::redis {

namespace {

// Implements unpack(list, first, last) without overflowing the result count.
int unpack_list(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const std::int64_t first = luaL_optint(lua, 2, 1);
  const std::int64_t last = lua_isnoneornil(lua, 3) ? static_cast<std::int64_t>(lua_objlen(lua, 1))
                                                    : luaL_checkint(lua, 3);
  if (first > last) return 0;
  const std::int64_t count = last - first + 1;
  if (count >= std::numeric_limits<int>::max() ||
      lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (std::int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

// Returns the zero-based start offset given by the third argument of string.find or string.match.
std::size_t start_position(lua_State* lua, std::string_view subject) {
  const auto size = static_cast<std::int64_t>(subject.size());
  std::int64_t position = luaL_optinteger(lua, 3, 1);
  if (position < 0) position += size + 1;
  return static_cast<std::size_t>(std::clamp<std::int64_t>(position - 1, 0, size));
}

std::size_t max_replacements(lua_State* lua, std::string_view subject) {
  const auto all = static_cast<int>(subject.size() + 1);
  return static_cast<std::size_t>(std::max(0, luaL_optint(lua, 4, all)));
}

enum class Search : std::uint8_t { find, match, gmatch, gsub };

// Advances simulated time by the cost of a pattern search, so that other nodes keep running. A
// search longer than kEndlessSteps is treated as endless and lasts until the script is killed.
void charge_search_time(lua_State* lua, std::string_view subject, std::string_view pattern,
                        Search what) {
  ScriptEngine& engine = engine_of(lua);
  // may_loop() did not find this function's name in the source, so the script runs without a stack
  // of its own and cannot be suspended.
  if (!engine.running().may_run_long) luaL_error(lua, "pattern too complex");
  std::uint64_t steps = 0;
  const auto on_steps = [&] {
    do {
      engine.count_instructions(lua, kScriptStep);
    } while (++steps > kEndlessSteps);
  };
  PatternSearch search(subject, pattern, what != Search::gmatch, on_steps);
  if (what == Search::gmatch || what == Search::gsub) {
    search.find_all(what == Search::gsub ? max_replacements(lua, subject) : subject.size() + 1);
  } else {
    search.find(start_position(lua, subject));
  }
}

// Implements a plain string.find in linear time. Lua's version is quadratic.
int find_text(lua_State* lua, std::string_view subject, std::string_view text) {
  constexpr std::int64_t kBytesPerInstruction = 8;
  engine_of(lua).count_work(
      lua, static_cast<std::int64_t>(subject.size() + text.size()) / kBytesPerInstruction);
  const std::string_view rest = subject.substr(start_position(lua, subject));
  const void* const found = memmem(rest.data(), rest.size(), text.data(), text.size());
  if (found == nullptr) {
    lua_pushnil(lua);
    return 1;
  }
  const std::ptrdiff_t position = static_cast<const char*>(found) - subject.data();
  lua_pushinteger(lua, position + 1);
  lua_pushinteger(lua, position + static_cast<std::ptrdiff_t>(text.size()));
  return 2;
}

// Wraps find, match, gmatch and gsub. Limits repetitions, because Lua's matcher recurses on each.
int match_pattern(lua_State* lua) {
  constexpr std::ptrdiff_t kMaxRepetitions = 10'000;
  constexpr double kMaxUnchargedSteps = 1'000'000;  // This takes a few milliseconds.
  const std::string_view subject = text_at(lua, 1);
  const std::string_view pattern = text_at(lua, 2);
  const auto repeats = [](char letter) {
    return letter == '*' || letter == '+' || letter == '-' || letter == '?';
  };
  if (pattern.size() > kMaxRepetitions &&
      std::ranges::count_if(pattern, repeats) > kMaxRepetitions) {
    return luaL_error(lua, "pattern too complex");
  }
  const auto what = static_cast<Search>(lua_tointeger(lua, lua_upvalueindex(2)));
  constexpr std::size_t kMaxPatternLength = 100'000;
  constexpr std::size_t kLongNeedle = 64;
  const bool is_plain =
      what == Search::find &&
      (lua_toboolean(lua, 4) != 0 || pattern.find_first_of("^$*+?.([%-") == pattern.npos);
  if (is_plain && subject.data() != nullptr && pattern.size() > kLongNeedle) {
    return find_text(lua, subject, pattern);
  }
  if (pattern.size() > kMaxPatternLength) return luaL_error(lua, "pattern too complex");
  if (subject.data() != nullptr && pattern.data() != nullptr && !is_plain &&
      PatternSearch::may_exceed(subject, pattern, kMaxUnchargedSteps)) {
    charge_search_time(lua, subject, pattern, what);
  }
  // Call the original directly, so that its errors name the right function.
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Wraps string.rep, which would loop up to 2^31 times even for an empty string.
int repeat_text(lua_State* lua) {
  if (text_argument(lua, 1).empty()) {
    luaL_checkint(lua, 2);
    lua_pushliteral(lua, "");
    return 1;
  }

  constexpr std::size_t kBytesPerInstruction = 4;  // Lua copies one byte at a time.
  lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  engine_of(lua).report_work(static_cast<std::int64_t>(lua_objlen(lua, -1) / kBytesPerInstruction));
  engine_of(lua).count_instructions(lua, 0);  // Raises the error of an abort.
  return 1;
}

// Charges time for upper, lower and reverse, which allocate nothing if the result is interned.
int charged_string_function(lua_State* lua) {
  constexpr std::int64_t kBytesPerInstruction = 8;
  engine_of(lua).count_work(lua, std::ssize(text_argument(lua, 1)) / kBytesPerInstruction);
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Charges time for table.sort, concat and foreachi, and for insert or remove at a given position.
int charged_table_function(lua_State* lua) {
  const bool sorts = lua_toboolean(lua, lua_upvalueindex(2)) != 0;
  const bool is_long =
      lua_istable(lua, 1) && lua_gettop(lua) > lua_tointeger(lua, lua_upvalueindex(3));
  if (is_long) {
    const auto size = static_cast<std::int64_t>(lua_objlen(lua, 1));
    const std::int64_t rounds =
        sorts ? static_cast<std::int64_t>(std::bit_width(static_cast<std::uint64_t>(size))) : 1;
    engine_of(lua).count_work(lua, size * rounds);
  }
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Wraps table.insert, which also moves every index between a negative position and the first one.
int charged_insert(lua_State* lua) {
  const int position = lua_gettop(lua) == 3 ? static_cast<int>(lua_tointeger(lua, 2)) : 0;
  if (position < 0) engine_of(lua).count_work(lua, -std::int64_t{position});
  return charged_table_function(lua);
}

// Grows a coroutine's stack for the arguments of a resume. If Lua ran out of memory doing that, it
// would raise the error in the coroutine, which has no handler yet, and exit the process.
void reserve_arguments(lua_State* lua, lua_State* coroutine, int count) {
  LuaMemory& memory = memory_of(lua);
  if (memory.is_over_limit()) luaL_error(lua, "not enough memory");
  if (coroutine != nullptr) memory.without_limit([&] { lua_checkstack(coroutine, count); });
}

int resume_coroutine(lua_State* lua) {
  reserve_arguments(lua, lua_tothread(lua, 1), lua_gettop(lua) - 1);
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Wraps the result of coroutine.wrap, which expects its coroutine in the first upvalue.
int resume_wrapped(lua_State* lua) {
  reserve_arguments(lua, lua_tothread(lua, lua_upvalueindex(1)), lua_gettop(lua));
  return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

// Charges time for a new coroutine. Each has its own instruction counter, so a tree of short
// coroutines would never reach the hook.
int create_coroutine(lua_State* lua) {
  engine_of(lua).count_work(lua, kScriptReport);
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

int wrap_coroutine(lua_State* lua) {
  create_coroutine(lua);
  lua_getupvalue(lua, -1, 1);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, resume_wrapped, 2);
  return 1;
}

// Calls the xpcall handler unless the script is being aborted. The abort is raised inside the count
// hook, where hooks are disabled, so nothing could stop a handler that loops.
int guarded_error_handler(lua_State* lua) {
  if (engine_of(lua).is_aborting()) return 1;
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

int call_with_handler(lua_State* lua) {  // Implements xpcall(function, handler).
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushcclosure(lua, guarded_error_handler, 1);
  lua_insert(lua, 1);
  const int status = lua_pcall(lua, 0, LUA_MULTRET, 1);
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

}  // namespace

void check_buffer_size(lua_State* lua, std::size_t bytes) {
  if (bytes > kMaxScriptMemory) luaL_error(lua, "not enough memory");
}

void charge_encoded_value(lua_State* lua, std::size_t bytes) {
  constexpr int kInstructionsPerValue = 10;
  engine_of(lua).count_work(lua, kInstructionsPerValue);
  check_buffer_size(lua, bytes);
}

void guard_functions(lua_State* lua) {
  lua_register(lua, "unpack", unpack_list);
  lua_register(lua, "xpcall", call_with_handler);
  // Lua creates these messages where no handler could catch a memory error. Keep them interned.
  for (const char* const message : {"error in error handling", "C stack overflow"}) {
    lua_pushstring(lua, message);
    luaL_ref(lua, LUA_REGISTRYINDEX);
  }

  lua_getglobal(lua, "string");
  constexpr const char* kSearches[] = {"find", "match", "gmatch", "gsub"};  // In enum Search order.
  for (int i = 0; i < 4; ++i) {
    lua_getfield(lua, -1, kSearches[i]);
    lua_pushinteger(lua, i);
    lua_pushcclosure(lua, match_pattern, 2);
    lua_setfield(lua, -2, kSearches[i]);
  }
  lua_getfield(lua, -1, "gmatch");
  lua_setfield(lua, -2, "gfind");  // The name in Lua 5.0.
  const auto guard = [lua](const char* name, lua_CFunction by) {
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, by, 1);
    lua_setfield(lua, -2, name);
  };
  guard("rep", repeat_text);
  for (const char* const name : {"upper", "lower", "reverse"}) guard(name, charged_string_function);

  lua_getglobal(lua, "coroutine");
  guard("create", create_coroutine);
  guard("wrap", wrap_coroutine);
  guard("resume", resume_coroutine);

  lua_getglobal(lua, "table");
  struct TableFunction {
    const char* name;
    int arguments;  // A call with more arguments than this traverses the whole table.
    lua_CFunction wrapper = charged_table_function;
  };
  for (const auto& [name, arguments, wrapper] : {TableFunction{"insert", 2, charged_insert},
                                                 {"remove", 1},
                                                 {"concat", 0},
                                                 {"sort", 0},
                                                 {"foreachi", 0}}) {
    lua_getfield(lua, -1, name);
    lua_pushboolean(lua, std::string_view(name) == "sort" ? 1 : 0);
    lua_pushinteger(lua, arguments);
    lua_pushcclosure(lua, wrapper, 3);
    lua_setfield(lua, -2, name);
  }
  lua_pop(lua, 3);
}

}  // namespace holdfast::sim::redis
