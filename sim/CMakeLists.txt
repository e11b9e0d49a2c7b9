# The simulator.
list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/package)
if(holdfast_is_embedded)
  find_package(HoldfastSimDependencies)  # It says what is missing.
  if(NOT HoldfastSimDependencies_FOUND)
    message(STATUS "holdfast::sim is not available")
    return()
  endif()
else()
  find_package(HoldfastSimDependencies REQUIRED)
endif()
include(package/check_lua.cmake)
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS *.cc)
list(FILTER sim_sources EXCLUDE REGEX "/sim/(os|runtime)/[^/]+$")
holdfast_library(holdfast_sim ${sim_sources})
holdfast_group_sources(holdfast_sim 64)
add_library(holdfast::sim ALIAS holdfast_sim)
target_link_libraries(holdfast_sim PUBLIC holdfast_lockcore holdfast_history holdfast::md
  PRIVATE holdfast::lua holdfast::context)
find_path(XXHASH_INCLUDE xxhash.h REQUIRED)  # Debian and Ubuntu: libxxhash-dev
target_include_directories(holdfast_sim SYSTEM PRIVATE ${XXHASH_INCLUDE})
add_subdirectory(package)
if(holdfast_is_embedded)
  return()
endif()

holdfast_library(holdfast_os os/child_process.cc os/pinned.cc os/variables.cc)
target_link_libraries(holdfast_os PUBLIC holdfast_lockcore)
add_subdirectory(runtime)
