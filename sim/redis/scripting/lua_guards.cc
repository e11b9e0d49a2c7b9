// Wrappers for Lua 5.1 library functions that a script could use to crash or hang the simulator.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string_view>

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
  std::int64_t position = luaL_optint(lua, 3, 1);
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
  // The script hid the function's name from may_loop(), so it cannot be suspended.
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
  std::size_t subject_length = 0;
  std::size_t length = 0;
  const char* const subject = lua_tolstring(lua, 1, &subject_length);
  const char* const text = lua_tolstring(lua, 2, &length);
  const std::string_view pattern(text, length);
  const auto repeats = [](char letter) {
    return letter == '*' || letter == '+' || letter == '-' || letter == '?';
  };
  if (length > kMaxRepetitions &&
      std::count_if(pattern.begin(), pattern.end(), repeats) > kMaxRepetitions) {
    return luaL_error(lua, "pattern too complex");
  }
  const auto what = static_cast<Search>(lua_tointeger(lua, lua_upvalueindex(2)));
  constexpr std::size_t kMaxPatternLength = 100'000;
  constexpr std::size_t kLongNeedle = 64;
  const bool is_plain =
      what == Search::find &&
      (lua_toboolean(lua, 4) != 0 || pattern.find_first_of("^$*+?.([%-") == pattern.npos);
  if (is_plain && subject != nullptr && length > kLongNeedle) {
    return find_text(lua, {subject, subject_length}, pattern);
  }
  if (length > kMaxPatternLength) return luaL_error(lua, "pattern too complex");
  if (subject != nullptr && text != nullptr && !is_plain &&
      PatternSearch::may_exceed({subject, subject_length}, pattern, kMaxUnchargedSteps)) {
    charge_search_time(lua, {subject, subject_length}, pattern, what);
  }
  // Call the original directly, so that its errors name the right function.
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Wraps string.rep, which would loop up to 2^31 times even for an empty string.
int repeat_text(lua_State* lua) {
  std::size_t length = 0;
  luaL_checklstring(lua, 1, &length);
  if (length > 0) return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  luaL_checkint(lua, 2);
  lua_pushliteral(lua, "");
  return 1;
}

// Charges time for upper, lower and reverse, which allocate nothing if the result is interned.
int charged_string_function(lua_State* lua) {
  constexpr std::int64_t kBytesPerInstruction = 8;
  std::size_t length = 0;
  luaL_checklstring(lua, 1, &length);
  engine_of(lua).count_work(lua, static_cast<std::int64_t>(length) / kBytesPerInstruction);
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Charges time for table.sort, table.concat, and insert or remove at a given position.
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

void charge_encoded_value(lua_State* lua, std::size_t bytes) {
  constexpr std::size_t kMax = std::size_t{256} << 20;
  constexpr int kInstructionsPerValue = 10;
  engine_of(lua).count_work(lua, kInstructionsPerValue);
  if (bytes > kMax) luaL_error(lua, "not enough memory");
}

void guard_functions(lua_State* lua) {
  lua_register(lua, "unpack", unpack_list);
  lua_register(lua, "xpcall", call_with_handler);
  lua_getglobal(lua, "string");
  constexpr const char* kSearches[] = {"find", "match", "gmatch", "gsub"};  // In enum Search order.
  for (int i = 0; i < 4; ++i) {
    lua_getfield(lua, -1, kSearches[i]);
    lua_pushinteger(lua, i);
    lua_pushcclosure(lua, match_pattern, 2);
    lua_setfield(lua, -2, kSearches[i]);
  }
  const auto guard = [lua](const char* name, lua_CFunction by) {
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, by, 1);
    lua_setfield(lua, -2, name);
  };
  guard("rep", repeat_text);
  for (const char* const name : {"upper", "lower", "reverse"}) guard(name, charged_string_function);
  lua_getglobal(lua, "table");
  struct TableFunction {
    const char* name;
    int arguments;  // A call with more arguments than this traverses the whole table.
  };
  for (const auto& [name, arguments] :
       {TableFunction{"insert", 2}, {"remove", 1}, {"concat", 0}, {"sort", 0}}) {
    lua_getfield(lua, -1, name);
    lua_pushboolean(lua, std::string_view(name) == "sort" ? 1 : 0);
    lua_pushinteger(lua, arguments);
    lua_pushcclosure(lua, charged_table_function, 3);
    lua_setfield(lua, -2, name);
  }
  lua_pop(lua, 2);
}

}  // namespace holdfast::sim::redis
