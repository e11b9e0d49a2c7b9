# The simulated world. Lua 5.1 in its C++ build: errors are exceptions, no longjmp over destructors.
find_path(LUA51_INCLUDE lua.hpp PATH_SUFFIXES lua5.1 REQUIRED)
find_library(LUA51_CXX NAMES liblua5.1-c++.a lua5.1-c++ REQUIRED)
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS *.cc)
holdfast_library(holdfast_sim ${sim_sources})
add_library(holdfast::sim ALIAS holdfast_sim)
target_include_directories(holdfast_sim SYSTEM PRIVATE ${LUA51_INCLUDE})
target_link_libraries(holdfast_sim PUBLIC holdfast_lockcore holdfast_history PRIVATE ${LUA51_CXX} ${CMAKE_DL_LIBS})
