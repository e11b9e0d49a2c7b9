#include "sim/redis/scripting/functions.h"

#include <algorithm>
#include <lua.hpp>
#include <utility>

#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_sandbox.h"
#include "sim/redis/scripting/shebang.h"
#include "sim/redis/text/letter_case.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::sim::redis {

namespace {

bool is_name(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char letter) {
    return letter == '_' || (letter >= '0' && letter <= '9') || (letter >= 'a' && letter <= 'z') ||
           (letter >= 'A' && letter <= 'Z');
  });
}

// Parses a line such as "#!lua name=mylib". Returns an error, or an empty string.
std::string parse_library_shebang(std::string_view line, std::string& name) {
  Command words;
  if (!line.starts_with("#!")) return "ERR Missing library metadata";
  if (!split_words(line, words)) return "ERR Invalid library metadata";
  bool is_named = false;
  const std::string_view engine = words[0].substr(2);
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (!equals_lowercase(words[i].substr(0, 5), "name=")) {
      return "ERR Invalid metadata value given: " + std::string(words[i]);
    }
    if (is_named) return "ERR Invalid metadata value, name argument was given multiple times";
    is_named = true;
    name = words[i].substr(5);
  }
  if (!is_named) return "ERR Library name was not given";
  if (!is_name(name)) {
    return "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
           "least one character long";
  }
  if (!equals_lowercase(engine, "lua")) return "ERR Engine '" + std::string(engine) + "' not found";
  return {};
}

// Parses the table of flag names on top of the stack. Returns false if a name is unknown.
bool read_flags(lua_State* lua, std::uint32_t& flags) {
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    const char* word = lua_type(lua, -1) == LUA_TSTRING ? lua_tostring(lua, -1) : nullptr;
    const bool finished = lua_isnil(lua, -1);
    lua_pop(lua, 1);
    if (finished) return true;
    const std::uint32_t flag = word == nullptr ? 0 : script_flag(word);
    if (flag == 0) return false;
    flags |= flag;
  }
}

// Parses named arguments and pushes the callback. Returns an error, or an empty string.
std::string_view read_named(lua_State* lua, Script& function) {
  int callback = 0;
  lua_pushnil(lua);
  while (lua_next(lua, 1) != 0) {
    const char* key = lua_type(lua, -2) == LUA_TSTRING ? lua_tostring(lua, -2) : "";
    const std::string_view field(key);
    if (field == "function_name") {
      if (lua_isstring(lua, -1) == 0) {
        return "function_name argument given to redis.register_function must be a string";
      }
      function.sha = text_at(lua, -1);
    } else if (field == "callback") {
      if (!lua_isfunction(lua, -1)) {
        return "callback argument given to redis.register_function must be a function";
      }
      callback = luaL_ref(lua, LUA_REGISTRYINDEX);
      continue;
    } else if (field == "flags") {
      if (!lua_istable(lua, -1)) {
        return "flags argument to redis.register_function must be a table representing function "
               "flags";
      }
      if (!read_flags(lua, function.flags)) return "unknown flag given";
    } else if (field == "description") {
      if (lua_isstring(lua, -1) == 0) {
        return "description argument given to redis.register_function must be a string";
      }
      function.description = text_at(lua, -1);
    } else {
      return "unknown argument given to redis.register_function";
    }
    lua_pop(lua, 1);
  }
  if (function.sha.empty()) return "redis.register_function must get a function name argument";
  if (callback == 0) return "redis.register_function must get a callback argument";
  lua_rawgeti(lua, LUA_REGISTRYINDEX, callback);
  luaL_unref(lua, LUA_REGISTRYINDEX, callback);
  return {};
}

std::string_view read_registration(lua_State* lua, Script& function) {
  const int count = lua_gettop(lua);
  if (count < 1 || count > 2) return "wrong number of arguments to redis.register_function";
  if (count == 1) {
    if (lua_istable(lua, 1)) return read_named(lua, function);
    return "calling redis.register_function with a single argument is only applicable to Lua table "
           "(representing named arguments).";
  }
  if (lua_isstring(lua, 1) == 0) {
    return "first argument to redis.register_function must be a string";
  }
  if (!lua_isfunction(lua, 2)) {
    return "second argument to redis.register_function must be a function";
  }
  function.sha = text_at(lua, 1);
  return {};
}

void release(lua_State* lua, const FunctionLibrary& library) {
  for (const auto& [name, function] : library.functions) {
    luaL_unref(lua, LUA_REGISTRYINDEX, function.function);
  }
}

std::string failure(lua_State* lua) {
  std::string text = "ERR Error registering functions: ";
  if (lua_istable(lua, -1)) push_raw_field(lua, -1, "err");
  if (const char* message = lua_tostring(lua, -1)) text += message;
  lua_settop(lua, kStackBase);
  return text;
}

}  // namespace

std::size_t FunctionLibraries::functions() const {
  std::size_t count = 0;
  for (const auto& [name, library] : libraries_) count += library.functions.size();
  return count;
}

Script* FunctionLibraries::find(std::string_view function) {
  for (auto& [library_name, library] : libraries_) {
    for (auto& [name, script] : library.functions) {
      if (equals_ignore_case(name, function)) return &script;
    }
  }
  return nullptr;
}

bool FunctionLibraries::erase(lua_State* lua, std::string_view library) {
  const auto it = libraries_.find(library);
  if (it == libraries_.end()) return false;
  release(lua, it->second);
  libraries_.erase(it);
  return true;
}

void FunctionLibraries::clear(lua_State* lua) {
  while (!libraries_.empty()) erase(lua, libraries_.begin()->first);
}

int FunctionLibraries::register_function(lua_State* lua) {
  if (loading_ == nullptr) {
    return raise_error(lua, "redis.register_function can only be called on FUNCTION LOAD command");
  }
  Script function;
  function.flags = kHasShebang;
  if (const std::string_view reason = read_registration(lua, function); !reason.empty()) {
    return raise_error(lua, reason);
  }
  if (!is_name(function.sha)) {
    return raise_error(lua,
                       "Library names can only contain letters, numbers, or underscores(_) and "
                       "must be at least one character long");
  }
  if (loading_->functions.contains(function.sha)) {
    return raise_error(lua, "Function already exists in the library");
  }
  function.function = luaL_ref(lua, LUA_REGISTRYINDEX);
  function.may_run_long = true;
  function.is_function = true;
  loading_->functions.emplace(function.sha, function);
  return 0;
}

std::string FunctionLibraries::install(lua_State* lua, FunctionLibrary library,
                                       const std::string& name) {
  if (library.functions.empty()) return "ERR No functions registered";
  std::string error;
  for (const auto& [function, script] : library.functions) {
    for (const auto& [other, existing] : libraries_) {
      if (other == name) continue;
      for (const auto& [existing_name, existing_script] : existing.functions) {
        if (equals_ignore_case(existing_name, function)) {
          error = "ERR Function " + function + " already exists";
        }
      }
    }
  }
  if (!error.empty()) {
    release(lua, library);
    return error;
  }
  erase(lua, name);
  libraries_.emplace(name, std::move(library));
  return {};
}

std::string FunctionLibraries::load(lua_State* lua, std::string_view code, bool replace,
                                    std::string& name) {
  const std::size_t end = code.find('\n');
  if (end == std::string_view::npos || code.find('\0') < end) {
    return code.starts_with("#!") ? "ERR Invalid library metadata" : "ERR Missing library metadata";
  }
  if (std::string error = parse_library_shebang(code.substr(0, end), name); !error.empty()) {
    return error;
  }
  if (!replace && libraries_.contains(name)) return "ERR Library '" + name + "' already exists";
  if (!compile_source(lua, code.substr(end), "@user_function")) {
    std::string text = "ERR Error compiling function: ";
    text += lua_tostring(lua, -1);
    lua_settop(lua, kStackBase);
    return text;
  }
  FunctionLibrary library;
  library.code = code;
  loading_ = &library;
  select_globals(lua, Globals::library_load);
  const int status = call_with_memory_limit(lua, 0, 0);
  select_globals(lua, Globals::all);
  loading_ = nullptr;
  if (status == 0) return install(lua, std::move(library), name);
  release(lua, library);
  return failure(lua);
}

}  // namespace holdfast::sim::redis
