# The simulator. It links the C++ build of Lua 5.1, which raises errors as exceptions: the longjmp
# of the C build would skip destructors.
find_path(LUA51_INCLUDE lua.hpp PATH_SUFFIXES lua5.1 REQUIRED)
find_library(LUA51_CXX NAMES liblua5.1-c++.a lua5.1-c++ REQUIRED)
find_library(LIBMD md REQUIRED)  # SHA-1
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS *.cc)
holdfast_library(holdfast_sim ${sim_sources})
add_library(holdfast::sim ALIAS holdfast_sim)
target_include_directories(holdfast_sim SYSTEM PRIVATE ${LUA51_INCLUDE})
target_link_libraries(holdfast_sim PUBLIC holdfast_lockcore holdfast_history ${LIBMD}
  PRIVATE ${LUA51_CXX} ${CMAKE_DL_LIBS})
