# The simulator.
list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/package)
find_package(HoldfastSimDependencies REQUIRED)
include(package/check_lua.cmake)
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS *.cc)
list(FILTER sim_sources EXCLUDE REGEX "/sim/(os|runtime)/[^/]+$")
holdfast_library(holdfast_sim ${sim_sources})
add_library(holdfast::sim ALIAS holdfast_sim)
target_link_libraries(holdfast_sim PUBLIC holdfast_lockcore holdfast_history holdfast::md
  PRIVATE holdfast::lua holdfast::context)
add_subdirectory(package)

holdfast_library(holdfast_os os/child_process.cc os/pinned.cc)
target_link_libraries(holdfast_os PUBLIC holdfast_lockcore)
add_subdirectory(runtime)
