#include "sim/redis/scripting/lua_conversion.h"

#include <cmath>
#include <cstdlib>
#include <limits>

#include "sim/redis/scripting/lua_memory.h"
#include "sim/redis/scripting/lua_sandbox.h"
#include "sim/redis/scripting/script_engine.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

bool prefixes_error_location(lua_State* lua) {
  return engine_of(lua).version().script_texts->prefix_location;
}

bool has_shortest_floats(lua_State* lua) { return engine_of(lua).version().shortest_floats; }

constexpr int kMaxReplyDepth = 64;

// The position in a reply under construction.
struct ReplyLevel {
  int depth;
  std::size_t* bytes;  // The size of the whole reply so far. Shared tables count each time.

  ReplyLevel deeper() const { return {depth + 1, bytes}; }
};

struct ReplyTooLarge {};

// Truncates toward zero. A number out of range becomes INT64_MIN, as on x86-64.
std::int64_t truncated(lua_Number number) {
  constexpr lua_Number kLimit = 9223372036854775808.0;
  if (!(number > -kLimit && number < kLimit)) return std::numeric_limits<std::int64_t>::min();
  return static_cast<std::int64_t>(number);
}

void take_text(lua_State* lua, Reply::Type type, Reply& reply) {
  reply.type = type;
  reply.text.assign(text_at(lua, -1));
}

// Like take_text(), but replaces CR and LF, which a single-line RESP reply cannot contain.
template <Reply::Type Type>
bool take_line(lua_State* lua, Reply& reply, ReplyLevel) {
  take_text(lua, Type, reply);
  for (char& letter : reply.text) {
    if (letter == '\r' || letter == '\n') letter = ' ';
  }
  return true;
}

void make_reply_at(lua_State* lua, Reply& reply, ReplyLevel level);

// A field such as `err` or `map` that selects the reply type of a Lua table. The first field that
// is present with the right Lua type wins. `take` finds the field's value on top of the stack.
struct ReplyField {
  const char* name;
  int type;
  bool (*take)(lua_State* lua, Reply& reply,
               ReplyLevel level);  // Returns false for a malformed value.
};

bool take_double(lua_State* lua, Reply& reply, ReplyLevel) {
  reply.type = Reply::Type::real;
  reply.text.assign(format_score(lua_tonumber(lua, -1), has_shortest_floats(lua)));
  return true;
}

bool take_verbatim(lua_State* lua, Reply& reply, ReplyLevel) {
  push_raw_field(lua, -1, "format");
  push_raw_field(lua, -2, "string");
  const bool whole = lua_type(lua, -1) == LUA_TSTRING && lua_type(lua, -2) == LUA_TSTRING;
  if (whole) take_text(lua, Reply::Type::verbatim, reply);
  lua_pop(lua, 2);
  return whole;
}

bool take_map(lua_State* lua, Reply& reply, ReplyLevel level) {
  reply.type = Reply::Type::map;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    lua_pushvalue(lua, -2);
    make_reply_at(lua, reply.elements.emplace_back(), level.deeper());
    lua_pop(lua, 1);
    make_reply_at(lua, reply.elements.emplace_back(), level.deeper());
  }
  return true;
}

bool take_set(lua_State* lua, Reply& reply, ReplyLevel level) {
  reply.type = Reply::Type::set;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pop(lua, 1);
    lua_pushvalue(lua, -1);
    make_reply_at(lua, reply.elements.emplace_back(), level.deeper());
    lua_pop(lua, 1);
  }
  return true;
}

constexpr ReplyField kReplyFields[] = {
    {"err", LUA_TSTRING, take_line<Reply::Type::error>},
    {"ok", LUA_TSTRING, take_line<Reply::Type::status>},
    {"double", LUA_TNUMBER, take_double},
    {"big_number", LUA_TSTRING, take_line<Reply::Type::big_number>},
    {"verbatim_string", LUA_TTABLE, take_verbatim},
    {"map", LUA_TTABLE, take_map},
    {"set", LUA_TTABLE, take_set},
};

void make_array(lua_State* lua, Reply& reply, ReplyLevel level) {
  reply.type = Reply::Type::array;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) break;
    make_reply_at(lua, reply.elements.emplace_back(), level.deeper());
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
}

void make_table_reply(lua_State* lua, Reply& reply, ReplyLevel level) {
  if (level.depth == kMaxReplyDepth || lua_checkstack(lua, 8) == 0) {
    reply = Reply::error("ERR reached lua stack limit");
    return;
  }
  for (const ReplyField& field : kReplyFields) {
    push_raw_field(lua, -1, field.name);
    const bool taken = lua_type(lua, -1) == field.type && field.take(lua, reply, level);
    lua_pop(lua, 1);
    if (taken) return;
  }
  make_array(lua, reply, level);
}

void make_reply_at(lua_State* lua, Reply& reply, ReplyLevel level) {
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      take_text(lua, Reply::Type::bulk, reply);
      break;
    case LUA_TBOOLEAN:
      if (!engine_of(lua).resp3() && lua_toboolean(lua, -1) == 0) break;  // In RESP2, false is nil.
      reply.type = engine_of(lua).resp3() ? Reply::Type::boolean : Reply::Type::integer;
      reply.integer = lua_toboolean(lua, -1);
      break;
    case LUA_TNUMBER:
      reply.type = Reply::Type::integer;
      reply.integer = truncated(lua_tonumber(lua, -1));
      break;
    case LUA_TTABLE:
      make_table_reply(lua, reply, level);
      break;
    default:
      break;  // All other types become a nil reply.
  }
  *level.bytes += sizeof reply + reply.text.size();
  if (*level.bytes > kMaxScriptMemory) throw ReplyTooLarge();
}

// Replaces the value on top of the stack with the table {name = value}.
void wrap_reply(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

void push_elements(lua_State* lua, const Reply& reply) {
  // Redis does not preallocate the table. That changes `#` if the table has nils, as in RESP3.
  const std::size_t capacity = engine_of(lua).resp3() ? 0 : reply.elements.size();
  lua_createtable(lua, static_cast<int>(capacity), 0);
  for (std::size_t i = 0; i < reply.elements.size(); ++i) {
    push_reply(lua, reply.elements[i]);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

void push_map(lua_State* lua, const Reply& reply) {
  lua_newtable(lua);
  for (std::size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    push_reply(lua, reply.elements[i]);
    push_reply(lua, reply.elements[i + 1]);
    lua_rawset(lua, -3);
  }
  wrap_reply(lua, "map");
}

void push_set(lua_State* lua, const Reply& reply) {
  lua_newtable(lua);
  for (const Reply& element : reply.elements) {
    push_reply(lua, element);
    lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  wrap_reply(lua, "set");
}

void push_verbatim(lua_State* lua, const Reply& reply) {
  lua_createtable(lua, 0, 2);
  set_text(lua, "string", reply.text);
  set_text(lua, "format", "txt");
  wrap_reply(lua, "verbatim_string");
}

}  // namespace

std::string_view text_at(lua_State* lua, int index) {
  std::size_t length = 0;
  const char* text = lua_tolstring(lua, index, &length);
  return {text, length};
}

std::string_view text_argument(lua_State* lua, int index) {
  luaL_checkstring(lua, index);
  return text_at(lua, index);
}

void set_text(lua_State* lua, const char* name, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
  lua_setfield(lua, -2, name);
}

void set_functions(lua_State* lua, std::span<const luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

void push_reply(lua_State* lua, const Reply& reply) {
  luaL_checkstack(lua, 8, "reply too deep");
  switch (reply.type) {
    case Reply::Type::nil:
    case Reply::Type::null_array:
    case Reply::Type::null:
      engine_of(lua).resp3() ? lua_pushnil(lua) : lua_pushboolean(lua, 0);
      break;
    case Reply::Type::integer:
      lua_pushnumber(lua, static_cast<lua_Number>(reply.integer));
      break;
    case Reply::Type::bulk:
      lua_pushlstring(lua, reply.text.data(), reply.text.size());
      break;
    case Reply::Type::status:
      lua_pushlstring(lua, reply.text.data(), reply.text.size());
      wrap_reply(lua, "ok");
      break;
    case Reply::Type::error:
      push_error(lua, reply.text, true);
      break;
    case Reply::Type::array:
    case Reply::Type::push:
      push_elements(lua, reply);
      break;
    // The remaining types occur only after redis.setresp(3).
    case Reply::Type::boolean:
      lua_pushboolean(lua, static_cast<int>(reply.integer));
      break;
    case Reply::Type::real:
      lua_pushnumber(lua, std::strtod(reply.text.c_str(), nullptr));
      wrap_reply(lua, "double");
      break;
    case Reply::Type::big_number:
      lua_pushlstring(lua, reply.text.data(), reply.text.size());
      wrap_reply(lua, "big_number");
      break;
    case Reply::Type::verbatim:
      push_verbatim(lua, reply);
      break;
    case Reply::Type::map:
      push_map(lua, reply);
      break;
    case Reply::Type::set:
      push_set(lua, reply);
      break;
  }
}

void make_reply(lua_State* lua, Reply& reply) {
  std::size_t bytes = 0;
  try {
    make_reply_at(lua, reply, {0, &bytes});
  } catch (const ReplyTooLarge&) {
    reply = Reply::error("ERR the script's reply exceeds the simulator's memory limit");
  }
}

void push_raw_field(lua_State* lua, int index, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, index - 1);
}

bool add_argument(lua_State* lua, int index, Command& command) {
  const int type = lua_type(lua, index);
  if (type == LUA_TSTRING) {
    command.add(text_at(lua, index));
    return true;
  }
  if (type != LUA_TNUMBER) return false;
  const lua_Number number = lua_tonumber(lua, index);
  constexpr lua_Number kPlain = 1e17;  // Below this, %.17g prints integers without an exponent.
  if (number > -kPlain && number < kPlain && number == std::trunc(number) &&
      !(number == 0 && std::signbit(number) && !has_shortest_floats(lua))) {
    command.add(IntegerText(static_cast<std::int64_t>(number)).view());
    return true;
  }
  command.add(format_score(number, has_shortest_floats(lua)));
  return true;
}

void push_error(lua_State* lua, std::string_view text, bool has_code) {
  lua_createtable(lua, 0, 3);
  lua_Debug position{};
  if (!has_code && !prefixes_error_location(lua)) {
    lua_pushliteral(lua, "ERR ");
  } else if (!has_code && lua_getstack(lua, 1, &position) != 0 &&
             lua_getinfo(lua, "Sl", &position) != 0) {
    lua_pushfstring(lua, "%s: %d: ", position.source, position.currentline);
  } else {
    lua_pushliteral(lua, "");
  }
  lua_pushlstring(lua, text.data(), text.size());
  lua_concat(lua, 2);
  lua_setfield(lua, -2, "err");
}

int raise_pushed_error(lua_State* lua) {
  if (prefixes_error_location(lua)) lua_getfield(lua, -1, "err");
  return lua_error(lua);
}

int raise_error(lua_State* lua, std::string_view text) {
  push_error(lua, text, prefixes_error_location(lua));
  return raise_pushed_error(lua);
}

}  // namespace holdfast::sim::redis
