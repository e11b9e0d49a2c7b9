// JSON encoding and decoding compatible with lua-cjson 2.1. Failures raise Lua errors.
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <string>
#include <string_view>

namespace holdfast::sim::redis {

struct JsonSettings {
  enum Invalid : int { rejected, allowed, as_null };  // How to treat NaN, infinity and hex numbers.
  int sparse_convert = 0;                             // Encodes sparse arrays as objects if set.
  int sparse_ratio = 2;                               // 0 disables the check for sparse arrays.
  int sparse_safe = 10;
  int encode_max_depth = 1000;
  int decode_max_depth = 1000;
  int precision = 14;
  int keep_buffer = 1;  // Stored, but has no effect.
  int encode_invalid = rejected;
  int decode_invalid = allowed;
  std::uint64_t generation = 0;  // The settings are reset when ScriptEngine::generation() changes.
};

// Encodes the value on top of the stack and appends it to `text`.
void write_json(lua_State* lua, const JsonSettings& settings, std::string& text);
// Decodes `text`, which must be followed by a NUL byte, and pushes the value.
void read_json(lua_State* lua, const JsonSettings& settings, std::string_view text);

}  // namespace holdfast::sim::redis
