# Stops with instructions unless a Lua error runs the destructors of the C++ frames that it leaves.
if(CMAKE_CROSSCOMPILING)  # The check runs a program.
  return()
endif()
include(CheckCXXSourceRuns)
block()
  set(CMAKE_REQUIRED_LIBRARIES holdfast::lua)
  string(MAKE_C_IDENTIFIER "LUA_UNWINDS${LUA51_CXX}" result)  # Another library is checked again.
  check_cxx_source_runs([[
    #include <lua.hpp>
    bool destroyed = false;
    struct Guard { ~Guard() { destroyed = true; } };
    int fail(lua_State* lua) { Guard guard; return luaL_error(lua, "error"); }
    lua_State* const state = luaL_newstate();
    int main() { lua_cpcall(state, fail, nullptr); lua_close(state); return destroyed ? 0 : 1; }
  ]] ${result})
  if(NOT ${result})
    unset(${result} CACHE)
    message(FATAL_ERROR "${LUA51_CXX} cannot be used. ${holdfast_lua_help}")
  endif()
endblock()
