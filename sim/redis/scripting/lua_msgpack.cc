// The Lua `cmsgpack` library, compatible with lua-cmsgpack 0.4.

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <lua.hpp>
#include <string>
#include <string_view>

#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_sandbox.h"

namespace holdfast::sim::redis {

namespace {

// -- Encoding

constexpr int kMaxMsgpackDepth = 16;  // Tables nested more deeply are encoded as nil.

// A type tag, with the size and the maximum of the number that follows it.
struct MsgpackWidth {
  std::uint64_t limit;
  unsigned char tag;
  int bytes;
};

class MsgpackWriter {
 public:
  MsgpackWriter(lua_State* lua, std::string& bytes) : lua_(lua), bytes_(bytes) {}

  // Encodes the value on top of the stack.
  void value(int depth) {
    charge_encoded_value(lua_, bytes_.size());
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return text();
      case LUA_TBOOLEAN:
        return byte(lua_toboolean(lua_, -1) != 0 ? 0xc3 : 0xc2);
      case LUA_TNUMBER:
        return number(lua_tonumber(lua_, -1));
      case LUA_TTABLE:
        if (depth == kMaxMsgpackDepth) return byte(0xc0);
        luaL_checkstack(lua_, 4, "in function mp_encode_lua_type");
        is_array() ? array(depth) : map(depth);
        return;
      default:
        return byte(0xc0);
    }
  }

 private:
  void byte(int value) { bytes_ += static_cast<char>(value); }
  void big_endian(std::uint64_t value, int bytes) {
    for (int i = bytes; --i >= 0;) byte(static_cast<int>(value >> (8 * i) & 0xff));
  }
  void tagged(std::uint64_t value, std::initializer_list<MsgpackWidth> widths) {
    for (const MsgpackWidth& width : widths) {
      if (value > width.limit) continue;
      byte(width.tag);
      return big_endian(value, width.bytes);
    }
  }

  void text() {
    const std::string_view text = text_at(lua_, -1);
    const std::size_t length = text.size();
    if (length <= 31) {
      byte(static_cast<int>(0xa0 | length));
    } else {
      tagged(length, {{0xff, 0xd9, 1}, {0xffff, 0xda, 2}, {~std::uint64_t{0}, 0xdb, 4}});
    }
    bytes_.append(text);
  }

  void number(lua_Number value) {
    constexpr lua_Number kLimit = 9223372036854775808.0;
    if (value >= -kLimit && value < kLimit && value == std::trunc(value)) {
      return integer(static_cast<std::int64_t>(value));
    }
    const auto narrow = static_cast<float>(value);
    if (value == lua_Number{narrow}) {
      byte(0xca);
      return big_endian(std::bit_cast<std::uint32_t>(narrow), 4);
    }
    byte(0xcb);
    big_endian(std::bit_cast<std::uint64_t>(value), 8);
  }

  void integer(std::int64_t value) {
    const auto bits = static_cast<std::uint64_t>(value);
    if (value >= -32 && value <= 127) return byte(static_cast<int>(bits & 0xff));
    if (value > 0) {
      return tagged(bits, {{0xff, 0xcc, 1},
                           {0xffff, 0xcd, 2},
                           {0xffffffff, 0xce, 4},
                           {~std::uint64_t{0}, 0xcf, 8}});
    }
    const int bytes = value >= -0x80 ? 1 : value >= -0x8000 ? 2 : value >= -0x80000000LL ? 4 : 8;
    byte(0xd0 + std::countr_zero(static_cast<unsigned>(bytes)));
    big_endian(bits, bytes);
  }

  // Returns true if the table's keys are exactly 1 to n.
  bool is_array() {
    lua_Number greatest = 0;
    int count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      const lua_Number key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || key > 2'147'483'647 || key != std::trunc(key)) {
        lua_pop(lua_, 2);
        return false;
      }
      greatest = std::max(greatest, key);
      ++count;
    }
    return greatest == lua_Number{1} * count;
  }

  void array(int depth) {
    const std::size_t length = lua_objlen(lua_, -1);
    header(length, 0x90, 0xdc);
    for (std::size_t i = 1; i <= length; ++i) {
      lua_rawgeti(lua_, -1, static_cast<int>(i));
      value(depth + 1);
      lua_pop(lua_, 1);
    }
  }

  void map(int depth) {
    std::size_t length = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++length;
    header(length, 0x80, 0xde);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      lua_pushvalue(lua_, -2);
      value(depth + 1);
      lua_pop(lua_, 1);
      value(depth + 1);
    }
  }

  void header(std::size_t length, unsigned char small, unsigned char wide) {
    if (length <= 15) return byte(static_cast<int>(small | length));
    const auto wider = static_cast<unsigned char>(wide + 1);
    tagged(length, {{0xffff, wide, 2}, {~std::uint64_t{0}, wider, 4}});
  }

  lua_State* lua_;
  std::string& bytes_;
};

// -- Decoding

class MsgpackReader {
 public:
  MsgpackReader(lua_State* lua, std::string_view& bytes) : lua_(lua), bytes_(bytes) {}

  // Consumes one value from the front of the bytes and pushes it.
  void value() {
    const auto tag = static_cast<unsigned>(number(1));
    if (tag <= 0x7f || tag >= 0xe0) {
      return push(static_cast<std::int8_t>(tag));
    }
    if (tag <= 0x8f) return map(tag & 15);
    if (tag <= 0x9f) return array(tag & 15);
    if (tag <= 0xbf) return text(tag & 31);
    tagged(tag);
  }

 private:
  std::string_view take(std::size_t size) {
    if (bytes_.size() < size) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = bytes_.substr(0, size);
    bytes_.remove_prefix(size);
    return taken;
  }
  std::uint64_t number(std::size_t size) {
    std::uint64_t value = 0;
    for (const char byte : take(size)) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }
  void push(std::int64_t value) { lua_pushinteger(lua_, value); }

  void tagged(unsigned tag) {
    switch (tag) {
      case 0xc0:
        return lua_pushnil(lua_);
      case 0xc2:
      case 0xc3:
        return lua_pushboolean(lua_, tag == 0xc3 ? 1 : 0);
      case 0xca:
        return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<std::uint32_t>(number(4))));
      case 0xcb:
        return lua_pushnumber(lua_, std::bit_cast<double>(number(8)));
      case 0xcc:
      case 0xcd:
      case 0xce:
      case 0xcf:  // Values above INT64_MAX wrap around.
        return push(static_cast<std::int64_t>(number(std::size_t{1} << (tag - 0xcc))));
      case 0xd0:
        return push(static_cast<std::int8_t>(number(1)));
      case 0xd1:
        return push(static_cast<std::int16_t>(number(2)));
      case 0xd2:
        return push(static_cast<std::int32_t>(number(4)));
      case 0xd3:
        return push(static_cast<std::int64_t>(number(8)));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return text(number(std::size_t{1} << (tag - 0xd9)));
      case 0xdc:
      case 0xdd:
        return array(number(tag == 0xdc ? 2 : 4));
      case 0xde:
      case 0xdf:
        return map(number(tag == 0xde ? 2 : 4));
      default:
        luaL_error(lua_, "Bad data format in input.");
    }
  }

  void text(std::uint64_t length) {
    const std::string_view taken = take(length);
    lua_pushlstring(lua_, taken.data(), taken.size());
  }

  void array(std::uint64_t length) {
    lua_newtable(lua_);
    luaL_checkstack(lua_, 2, "in function mp_decode_to_lua_array");
    for (std::uint64_t i = 1; i <= length; ++i) {
      lua_pushnumber(lua_, static_cast<lua_Number>(i));
      value();
      lua_settable(lua_, -3);
    }
  }

  void map(std::uint64_t length) {
    lua_newtable(lua_);
    luaL_checkstack(lua_, 2, "in function mp_decode_to_lua_hash");
    for (std::uint64_t i = 0; i < length; ++i) {
      value();
      value();
      lua_settable(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view& bytes_;
};

// -- Lua functions

int pack_messages(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  luaL_checkstack(lua, 1, "Too many arguments for MessagePack pack.");
  std::string bytes;
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    MsgpackWriter(lua, bytes).value(0);
    lua_pop(lua, 1);
  }
  lua_pushlstring(lua, bytes.data(), bytes.size());
  return 1;
}

// Pushes the next offset (-1 at the end), followed by up to `limit` values decoded from `offset`.
// If both arguments are 0, pushes all values and no offset.
int unpack_messages_from(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  std::size_t length = 0;
  const char* data = luaL_checklstring(lua, 1, &length);
  lua_settop(lua, 1);
  if (offset < 0 || limit < 0) {  // lua-cmsgpack prints the length instead of the limit.
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      static_cast<int>(offset), static_cast<int>(length));
  }
  if (static_cast<std::size_t>(offset) > length) {
    return luaL_error(lua, "Start offset %d greater than input length %d.",
                      static_cast<int>(offset), static_cast<int>(length));
  }
  const bool all = limit == 0 && offset == 0;
  if (all) limit = std::numeric_limits<lua_Integer>::max();
  std::string_view rest(data + offset, length - static_cast<std::size_t>(offset));
  int count = 0;
  for (; !rest.empty() && count < limit; ++count) {
    luaL_checkstack(lua, 1, "in function mp_decode_to_lua_type");
    MsgpackReader(lua, rest).value();
  }
  if (all) return count;
  luaL_checkstack(lua, 1, "in function mp_unpack_full");
  lua_pushinteger(lua, rest.empty() ? -1 : static_cast<lua_Integer>(length - rest.size()));
  lua_insert(lua, 2);
  return count + 1;
}

int unpack_messages(lua_State* lua) { return unpack_messages_from(lua, 0, 0); }

int unpack_one_message(lua_State* lua) {
  return unpack_messages_from(lua, 1, luaL_optinteger(lua, 2, 0));
}

int unpack_most_messages(lua_State* lua) {
  const auto limit = luaL_checkinteger(lua, 2);
  return unpack_messages_from(lua, limit, luaL_optinteger(lua, 3, 0));
}

constexpr luaL_Reg kMessageFunctions[] = {{"pack", pack_messages},
                                          {"unpack", unpack_messages},
                                          {"unpack_one", unpack_one_message},
                                          {"unpack_limit", unpack_most_messages}};

}  // namespace

void push_msgpack_library(lua_State* lua) {
  lua_newtable(lua);
  set_functions(lua, kMessageFunctions);
  set_text(lua, "_NAME", "cmsgpack");
  set_text(lua, "_VERSION", "lua-cmsgpack 0.4.0");
  set_text(lua, "_COPYRIGHT", "Copyright (C) 2012, Salvatore Sanfilippo");
  set_text(lua, "_DESCRIPTION", "MessagePack C implementation for Lua");
}

}  // namespace holdfast::sim::redis
