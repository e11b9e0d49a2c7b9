# Defines holdfast::lua (Lua 5.1 compiled as C++), holdfast::md (libmd, for SHA-1) and
# holdfast::context (Boost.Context).
find_path(LUA51_INCLUDE lua.hpp PATH_SUFFIXES lua5.1 lua-5.1)
find_library(LUA51_CXX NAMES liblua5.1-c++.a lua5.1-c++)
find_library(LIBMD md)
find_path(BOOST_CONTEXT_INCLUDE boost/context/fiber.hpp)
find_library(BOOST_CONTEXT NAMES libboost_context.a boost_context)

set(holdfast_lua_help [[
The simulator needs Lua 5.1 compiled as C++ (Debian and Ubuntu: liblua5.1-0-dev). Ordinary Lua raises errors with longjmp, which skips C++ destructors. On other systems, run this in the sources of Lua 5.1.5 from lua.org:
  sed -i 's/^#define LUA_API\s*extern$/& "C"/' src/luaconf.h
  sed -i 's/checkstack(L, p->maxstacksize/& + p->numparams/' src/ldo.c  # CVE-2014-5461
  make -C src a CC="c++ -x c++ -fPIC" LUA_A=liblua5.1-c++.a
  cp etc/lua.hpp src
Then configure with -DLUA51_INCLUDE=LUA/src -DLUA51_CXX=LUA/src/liblua5.1-c++.a, where LUA is that folder.]])

set(holdfast_missing "${holdfast_lua_help}")
if(NOT LIBMD)
  set(holdfast_missing "The simulator needs libmd (Debian and Ubuntu: libmd-dev).")
elseif(NOT BOOST_CONTEXT)
  set(holdfast_missing "The simulator needs Boost.Context (Debian and Ubuntu: libboost-context-dev).")
endif()
include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(HoldfastSimDependencies REQUIRED_VARS LUA51_CXX LUA51_INCLUDE LIBMD
  BOOST_CONTEXT BOOST_CONTEXT_INCLUDE
  REASON_FAILURE_MESSAGE "${holdfast_missing}")

if(HoldfastSimDependencies_FOUND AND NOT TARGET holdfast::lua)
  add_library(holdfast::lua UNKNOWN IMPORTED)
  set_target_properties(holdfast::lua PROPERTIES IMPORTED_LOCATION ${LUA51_CXX}
    INTERFACE_INCLUDE_DIRECTORIES ${LUA51_INCLUDE} INTERFACE_LINK_LIBRARIES "${CMAKE_DL_LIBS}")
  add_library(holdfast::md UNKNOWN IMPORTED)
  set_target_properties(holdfast::md PROPERTIES IMPORTED_LOCATION ${LIBMD})
  add_library(holdfast::context UNKNOWN IMPORTED)
  set_target_properties(holdfast::context PROPERTIES IMPORTED_LOCATION ${BOOST_CONTEXT}
    INTERFACE_INCLUDE_DIRECTORIES ${BOOST_CONTEXT_INCLUDE})
endif()
