// The Lua `bit` library: 32-bit operations compatible with LuaBitOp.
#include <algorithm>
#include <bit>
#include <cstdint>

#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_sandbox.h"

namespace holdfast::sim::redis {

namespace {

// Rounds a number to an integer modulo 2^32. Adding the bias moves the integer into the low bits of
// the mantissa. LuaBitOp does the same, so the results also match for very large numbers.
std::uint32_t bits_at(lua_State* lua, int index) {
  constexpr lua_Number kRoundingBias = 6755399441055744.0;  // 2^52 + 2^51
  const lua_Number sum = luaL_checknumber(lua, index) + kRoundingBias;
  return static_cast<std::uint32_t>(std::bit_cast<std::uint64_t>(sum));
}

int push_bits(lua_State* lua, std::uint32_t bits) {
  lua_pushnumber(lua, static_cast<lua_Number>(static_cast<std::int32_t>(bits)));
  return 1;
}

template <class Operation>
int fold(lua_State* lua) {
  std::uint32_t bits = bits_at(lua, 1);
  // Iterate backwards like LuaBitOp, so that an error names the last invalid argument.
  for (int i = lua_gettop(lua); i > 1; --i) bits = Operation()(bits, bits_at(lua, i));
  return push_bits(lua, bits);
}

int shift_of(lua_State* lua) { return static_cast<int>(bits_at(lua, 2) & 31); }

int bit_not(lua_State* lua) { return push_bits(lua, ~bits_at(lua, 1)); }
int bit_tobit(lua_State* lua) { return push_bits(lua, bits_at(lua, 1)); }
int bit_lshift(lua_State* lua) { return push_bits(lua, bits_at(lua, 1) << shift_of(lua)); }
int bit_rshift(lua_State* lua) { return push_bits(lua, bits_at(lua, 1) >> shift_of(lua)); }
int bit_arshift(lua_State* lua) {
  const auto signed_bits = static_cast<std::int32_t>(bits_at(lua, 1));
  return push_bits(lua, static_cast<std::uint32_t>(signed_bits >> shift_of(lua)));
}
int bit_rol(lua_State* lua) {
  const std::uint32_t bits = bits_at(lua, 1);
  return push_bits(lua, std::rotl(bits, shift_of(lua)));
}
int bit_ror(lua_State* lua) {
  const std::uint32_t bits = bits_at(lua, 1);
  return push_bits(lua, std::rotr(bits, shift_of(lua)));
}

int bit_bswap(lua_State* lua) {
  const std::uint32_t bits = bits_at(lua, 1);
  return push_bits(lua,
                   (bits << 24) | ((bits & 0xff00U) << 8) | ((bits >> 8) & 0xff00U) | (bits >> 24));
}

// A negative digit count selects upper case.
int bit_tohex(lua_State* lua) {
  std::uint32_t bits = bits_at(lua, 1);
  // Use 64 bits, because negating INT32_MIN would overflow (CVE-2024-31449).
  const std::int64_t requested =
      lua_gettop(lua) < 2 ? 8 : static_cast<std::int32_t>(bits_at(lua, 2));
  const char* digits = requested < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  const auto count =
      static_cast<int>(std::min<std::int64_t>(requested < 0 ? -requested : requested, 8));
  char text[8];
  for (int i = count; --i >= 0; bits >>= 4) text[i] = digits[bits & 15];
  lua_pushlstring(lua, text, static_cast<std::size_t>(count));
  return 1;
}

constexpr luaL_Reg kBitFunctions[] = {{"band", fold<std::bit_and<>>},
                                      {"bor", fold<std::bit_or<>>},
                                      {"bxor", fold<std::bit_xor<>>},
                                      {"bnot", bit_not},
                                      {"tobit", bit_tobit},
                                      {"lshift", bit_lshift},
                                      {"rshift", bit_rshift},
                                      {"arshift", bit_arshift},
                                      {"rol", bit_rol},
                                      {"ror", bit_ror},
                                      {"bswap", bit_bswap},
                                      {"tohex", bit_tohex}};

}  // namespace

void push_bit_library(lua_State* lua) {
  lua_newtable(lua);
  set_functions(lua, kBitFunctions);
}

}  // namespace holdfast::sim::redis
