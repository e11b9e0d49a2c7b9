// The libraries loaded by FUNCTION LOAD. The command is propagated to replicas and the AOF, and RDB
// snapshots store the source code. FLUSHALL does not remove libraries.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "sim/redis/scripting/script_engine.h"

struct lua_State;

namespace holdfast::sim::redis {

struct FunctionLibrary {
  std::string code;
  std::map<std::string, Script, std::less<>> functions;  // Indexed by name.
};

class FunctionLibraries {
 public:
  using Libraries = std::map<std::string, FunctionLibrary, std::less<>>;  // Indexed by name.

  const Libraries& all() const { return libraries_; }
  std::size_t functions() const;
  Script* find(std::string_view function);  // Ignores case. Returns null if not found.
  bool erase(lua_State* lua, std::string_view library);
  void clear(lua_State* lua);
  void forget() { libraries_.clear(); }  // Replaces clear() when the Lua state is closed.

  // Runs a library's code, which registers its functions, and sets `name` to the library's name.
  // Returns the error reply, or an empty string on success.
  std::string load(lua_State* lua, std::string_view code, bool replace, std::string& name);
  bool loading() const { return loading_ != nullptr; }
  int register_function(lua_State* lua);  // Implements redis.register_function.

 private:
  std::string install(lua_State* lua, FunctionLibrary library, const std::string& name);

  Libraries libraries_;
  FunctionLibrary* loading_ = nullptr;
};

}  // namespace holdfast::sim::redis
