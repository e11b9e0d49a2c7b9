// The Lua `cjson` library. It matches the errors, key order and number format of lua-cjson. Unlike
// lua-cjson, it charges its output to the script's time and memory limits.

#include <strings.h>

#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <lua.hpp>
#include <new>
#include <string>
#include <string_view>

#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_sandbox.h"
#include "sim/redis/scripting/script_engine.h"

namespace holdfast::sim::redis {

namespace {

// The characters that have a short escape sequence, and the letters of those sequences.
constexpr std::string_view kJsonSpecials = "\"\\/\b\f\n\r\t";
constexpr std::string_view kJsonEscapes = "\"\\/bfnrt";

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

// -- Encoding

class JsonWriter {
 public:
  JsonWriter(lua_State* lua, const JsonSettings& settings, std::string& text)
      : lua_(lua), settings_(settings), text_(text) {}

  // Encodes the value on top of the stack.
  void value(int depth) {
    charge_encoded_value(lua_, text_.size());
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return string(-1);
      case LUA_TNUMBER:
        return number(-1);
      case LUA_TBOOLEAN:
        text_ += lua_toboolean(lua_, -1) != 0 ? "true" : "false";
        return;
      case LUA_TTABLE:
        return table(depth + 1);
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA:  // cjson.null is the only light userdata.
        text_ += "null";
        return;
      default:
        return raise_invalid(-1, "type not supported");
    }
  }

 private:
  void raise_invalid(int index, const char* reason) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), reason);
  }

  void string(int index) {
    text_ += '"';
    for (const char letter : text_at(lua_, index)) character(letter);
    text_ += '"';
  }

  void character(char letter) {
    const std::size_t position = kJsonSpecials.find(letter);
    if (position != std::string_view::npos) {
      text_ += '\\';
      text_ += kJsonEscapes[position];
    } else if (const auto byte = static_cast<unsigned char>(letter); byte < 32 || byte == 127) {
      std::array<char, 8> code{};
      std::snprintf(code.data(), code.size(), "\\u%04x", byte);
      text_ += code.data();
    } else {
      text_ += letter;
    }
  }

  void number(int index) {
    const lua_Number value = lua_tonumber(lua_, index);
    if (!std::isfinite(value) && settings_.encode_invalid != JsonSettings::allowed) {
      if (settings_.encode_invalid == JsonSettings::rejected) {
        return raise_invalid(index, "must not be NaN or Inf");
      }
      text_ += "null";
      return;
    }
    if (std::isnan(value)) {
      text_ += "nan";  // printf would add a platform-dependent sign.
      return;
    }
    std::array<char, 64> digits{};
    std::snprintf(digits.data(), digits.size(), "%.*g", settings_.precision, value);
    text_ += digits.data();
  }

  void table(int depth) {
    if (depth > settings_.encode_max_depth || lua_checkstack(lua_, 4) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    const int length = array_length();
    length > 0 ? array(length, depth) : object(depth);
  }

  // Returns the highest index of an array, 0 for an empty table, or -1 for an object.
  int array_length() {
    lua_Number greatest = 0;
    int count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      const lua_Number key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || key != std::floor(key)) {
        lua_pop(lua_, 2);
        return -1;
      }
      greatest = std::max(greatest, key);
      ++count;
    }
    const bool sparse = settings_.sparse_ratio > 0 &&
                        greatest > lua_Number{1} * count * settings_.sparse_ratio &&
                        greatest > settings_.sparse_safe;
    if (sparse && settings_.sparse_convert == 0) raise_invalid(-1, "excessively sparse array");
    return sparse || greatest > 2'147'483'647 ? -1 : static_cast<int>(greatest);
  }

  void array(int length, int depth) {
    text_ += '[';
    for (int i = 1; i <= length; ++i) {
      if (i > 1) text_ += ',';
      lua_rawgeti(lua_, -1, i);
      value(depth);
      lua_pop(lua_, 1);
    }
    text_ += ']';
  }

  void object(int depth) {
    text_ += '{';
    bool first = true;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (!first) text_ += ',';
      first = false;
      key();
      value(depth);
    }
    text_ += '}';
  }

  // Encodes the table key at stack index -2.
  void key() {
    switch (lua_type(lua_, -2)) {
      case LUA_TNUMBER:
        text_ += '"';
        number(-2);
        text_ += "\":";
        return;
      case LUA_TSTRING:
        string(-2);
        text_ += ':';
        return;
      default:
        return raise_invalid(-2, "table key must be a number or string");
    }
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  std::string& text_;
};

// -- Decoding

enum class JsonToken : std::uint8_t {
  object_begins,
  object_ends,
  array_begins,
  array_ends,
  string,
  number,
  boolean,
  null,
  colon,
  comma,
  end,
  invalid
};
constexpr const char* kJsonTokenNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                           "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",
                                           "T_COLON",     "T_COMMA",   "T_END"};

// Like lua-cjson, stops at the first NUL byte, which must exist, and parses numbers with strtod.
class JsonReader {
 public:
  JsonReader(lua_State* lua, const JsonSettings& settings, std::string_view text)
      : lua_(lua), settings_(settings), begin_(text.data()), at_(text.data()) {}

  void parse_document() {
    next();
    value();
    next();
    if (token_ != JsonToken::end) expected("the end");
  }

 private:
  void expected(const char* what) {
    const char* found =
        token_ == JsonToken::invalid ? error_ : kJsonTokenNames[static_cast<int>(token_)];
    luaL_error(lua_, "Expected %s but found %s at character %d", what, found,
               static_cast<int>(token_start_ - begin_) + 1);
  }

  void invalid(const char* what) {
    token_ = JsonToken::invalid;
    error_ = what;
    token_start_ = at_;
  }

  // Pushes the value that starts at the current token, and stops at its last token.
  void value() {
    switch (token_) {
      case JsonToken::string:
        lua_pushlstring(lua_, text_.data(), text_.size());
        return;
      case JsonToken::number:
        lua_pushnumber(lua_, number_);
        return;
      case JsonToken::boolean:
        lua_pushboolean(lua_, number_ != 0);
        return;
      case JsonToken::null:
        lua_pushlightuserdata(lua_, nullptr);
        return;
      case JsonToken::object_begins:
        return object();
      case JsonToken::array_begins:
        return array();
      default:
        return expected("value");
    }
  }

  void descend() {
    ++depth_;
    if (depth_ <= settings_.decode_max_depth && lua_checkstack(lua_, 4) != 0) return;
    luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth_,
               static_cast<int>(at_ - begin_));
  }

  void object() {
    descend();
    lua_newtable(lua_);
    next();
    while (token_ != JsonToken::object_ends) {
      if (token_ != JsonToken::string) expected("object key string");
      lua_pushlstring(lua_, text_.data(), text_.size());
      next();
      if (token_ != JsonToken::colon) expected("colon");
      next();
      value();
      lua_rawset(lua_, -3);
      next();
      if (token_ == JsonToken::object_ends) break;
      if (token_ != JsonToken::comma) expected("comma or object end");
      next();
      if (token_ == JsonToken::object_ends) expected("object key string");
    }
    --depth_;
  }

  void array() {
    descend();
    lua_newtable(lua_);
    next();
    for (int i = 1; token_ != JsonToken::array_ends; ++i) {
      value();
      lua_rawseti(lua_, -2, i);
      next();
      if (token_ == JsonToken::array_ends) break;
      if (token_ != JsonToken::comma) expected("comma or array end");
      next();
      if (token_ == JsonToken::array_ends) expected("value");
    }
    --depth_;
  }

  // Reads the next token.
  void next() {
    while (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r') ++at_;
    token_start_ = at_;
    constexpr std::string_view kSigns = "{}[]:,";
    constexpr JsonToken kTokens[] = {JsonToken::object_begins, JsonToken::object_ends,
                                     JsonToken::array_begins,  JsonToken::array_ends,
                                     JsonToken::colon,         JsonToken::comma};
    const std::size_t sign = kSigns.find(*at_);
    if (*at_ == '\0') {
      token_ = JsonToken::end;
    } else if (sign != std::string_view::npos) {
      token_ = kTokens[sign];
      ++at_;
    } else if (*at_ == '"') {
      string();
    } else if (!word("true", JsonToken::boolean, 1) && !word("false", JsonToken::boolean, 0) &&
               !word("null", JsonToken::null, 0)) {
      number();
    }
  }

  bool word(std::string_view text, JsonToken token, int value) {
    if (std::strncmp(at_, text.data(), text.size()) != 0) return false;
    token_ = token;
    number_ = value;
    at_ += text.size();
    return true;
  }

  void number() {
    const bool plain = *at_ == '-' || (*at_ >= '0' && *at_ <= '9');
    const bool allowed = settings_.decode_invalid != JsonSettings::rejected;
    if (!plain && !(allowed && is_nonstandard_number())) return invalid("invalid token");
    if (!allowed && is_nonstandard_number()) return invalid("invalid number");
    char* end = nullptr;
    number_ = std::strtod(at_, &end);
    if (end == at_) return invalid("invalid number");
    token_ = JsonToken::number;
    at_ = end;
  }

  // Returns true for a number that strtod accepts but JSON does not: +1, 01, 0x1, inf or nan.
  bool is_nonstandard_number() const {
    if (*at_ == '+') return true;
    const char* digits = *at_ == '-' ? at_ + 1 : at_;
    if (*digits == '0') {
      return digits[1] == 'x' || digits[1] == 'X' || (digits[1] >= '0' && digits[1] <= '9');
    }
    return ::strncasecmp(digits, "inf", 3) == 0 || ::strncasecmp(digits, "nan", 3) == 0;
  }

  void string() {
    text_.clear();
    for (++at_; *at_ != '"'; ++at_) {
      if (*at_ == '\0') return invalid("unexpected end of string");
      if (*at_ != '\\') {
        text_ += *at_;
      } else if (!escape()) {
        return;
      }
    }
    ++at_;
    token_ = JsonToken::string;
  }

  // Decodes the escape sequence at the cursor, and stops at its last character.
  bool escape() {
    const std::size_t position = kJsonEscapes.find(at_[1]);
    if (position != std::string_view::npos) {
      text_ += kJsonSpecials[position];
      ++at_;
      return true;
    }
    if (at_[1] == 'u' && unicode()) return true;
    invalid(at_[1] == 'u' ? "invalid unicode escape code" : "invalid escape code");
    return false;
  }

  bool unicode() {
    long code = hexadecimal(at_ + 2);
    const char* last = at_ + 5;
    if (code < 0 || (code & 0xfc00) == 0xdc00) return false;
    if ((code & 0xfc00) == 0xd800) {
      if (at_[6] != '\\' || at_[7] != 'u') return false;
      const long low = hexadecimal(at_ + 8);
      if (low < 0 || (low & 0xfc00) != 0xdc00) return false;
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
      last = at_ + 11;
    }
    add_utf8(static_cast<std::uint32_t>(code));
    at_ = last;
    return true;
  }

  static long hexadecimal(const char* digits) {
    std::uint16_t value = 0;
    const char* end = std::from_chars(digits, digits + ::strnlen(digits, 4), value, 16).ptr;
    return end - digits == 4 ? value : -1;
  }

  void add_utf8(std::uint32_t code) {
    if (code < 0x80) {
      text_ += static_cast<char>(code);
      return;
    }
    const int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    constexpr std::uint32_t kHeads[] = {0, 0xc0, 0xe0, 0xf0};
    text_ += static_cast<char>(kHeads[more] | (code >> (6 * more)));
    for (int i = more; --i >= 0;) text_ += static_cast<char>(0x80 | ((code >> (6 * i)) & 0x3f));
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  const char* begin_;
  const char* at_;
  const char* token_start_ = nullptr;
  JsonToken token_ = JsonToken::end;
  const char* error_ = "";
  std::string text_;
  lua_Number number_ = 0;
  int depth_ = 0;
};

// -- Lua functions

// Returns the settings of the cjson instance that the running function belongs to.
JsonSettings& json_settings(lua_State* lua) {
  auto& settings = *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
  const std::uint64_t now = engine_of(lua).generation();
  if (settings.generation != now) settings = {.generation = now};
  return settings;
}

int json_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  std::string text;
  JsonWriter(lua, json_settings(lua), text).value(0);
  lua_pushlstring(lua, text.data(), text.size());
  return 1;
}

int json_decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const std::string_view text = text_argument(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  JsonReader(lua, json_settings(lua), text).parse_document();
  return 1;
}

// Checks the argument count of a settings function. Each such function takes new values, or nil for
// no change, and returns the current values.
JsonSettings& settings_for_call(lua_State* lua, int arguments) {
  luaL_argcheck(lua, lua_gettop(lua) <= arguments, arguments + 1, "found too many arguments");
  lua_settop(lua, arguments);
  return json_settings(lua);
}

int json_integer(lua_State* lua, int argument, int& setting, int minimum, int limit) {
  if (!lua_isnil(lua, argument)) {
    const auto value = static_cast<int>(luaL_checkinteger(lua, argument));
    char message[64];
    std::snprintf(message, sizeof message, "expected integer between %d and %d", minimum, limit);
    luaL_argcheck(lua, minimum <= value && value <= limit, 1, message);
    setting = value;
  }
  lua_pushinteger(lua, setting);
  return 1;
}

// Updates an enumerated setting. The first two `words` are equivalent to false and true.
int json_choice(lua_State* lua, int argument, int& setting, const char* const words[]) {
  if (lua_isboolean(lua, argument)) {
    setting = lua_toboolean(lua, argument);
  } else if (!lua_isnil(lua, argument)) {
    setting = luaL_checkoption(lua, argument, nullptr, words);
  }
  setting < 2 ? lua_pushboolean(lua, setting) : lua_pushstring(lua, words[setting]);
  return 1;
}

constexpr int kJsonMaxSetting = 2'147'483'647;
constexpr const char* kJsonOffOn[] = {"off", "on", nullptr};
constexpr const char* kJsonOffOnNull[] = {"off", "on", "null", nullptr};

int encode_sparse_array(lua_State* lua) {
  JsonSettings& settings = settings_for_call(lua, 3);
  json_choice(lua, 1, settings.sparse_convert, kJsonOffOn);
  json_integer(lua, 2, settings.sparse_ratio, 0, kJsonMaxSetting);
  json_integer(lua, 3, settings.sparse_safe, 0, kJsonMaxSetting);
  return 3;
}
int encode_max_depth(lua_State* lua) {
  return json_integer(lua, 1, settings_for_call(lua, 1).encode_max_depth, 1, kJsonMaxSetting);
}
int decode_max_depth(lua_State* lua) {
  return json_integer(lua, 1, settings_for_call(lua, 1).decode_max_depth, 1, kJsonMaxSetting);
}
int encode_number_precision(lua_State* lua) {
  return json_integer(lua, 1, settings_for_call(lua, 1).precision, 1, 14);
}
int encode_keep_buffer(lua_State* lua) {
  return json_choice(lua, 1, settings_for_call(lua, 1).keep_buffer, kJsonOffOn);
}
int encode_invalid_numbers(lua_State* lua) {
  return json_choice(lua, 1, settings_for_call(lua, 1).encode_invalid, kJsonOffOnNull);
}
int decode_invalid_numbers(lua_State* lua) {
  return json_choice(lua, 1, settings_for_call(lua, 1).decode_invalid, kJsonOffOn);
}

// Implements cjson.new(), which returns an instance with its own settings.
int new_json(lua_State* lua) {
  push_json_library(lua);
  return 1;
}

constexpr luaL_Reg kJsonFunctions[] = {{"encode", json_encode},
                                       {"decode", json_decode},
                                       {"encode_sparse_array", encode_sparse_array},
                                       {"encode_max_depth", encode_max_depth},
                                       {"decode_max_depth", decode_max_depth},
                                       {"encode_number_precision", encode_number_precision},
                                       {"encode_keep_buffer", encode_keep_buffer},
                                       {"encode_invalid_numbers", encode_invalid_numbers},
                                       {"decode_invalid_numbers", decode_invalid_numbers},
                                       {"new", new_json}};

}  // namespace

void push_json_library(lua_State* lua) {
  lua_newtable(lua);
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings();
  for (const luaL_Reg& function : kJsonFunctions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -3, function.name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  set_text(lua, "_NAME", "cjson");
  set_text(lua, "_VERSION", "2.1.0");
}

}  // namespace holdfast::sim::redis
