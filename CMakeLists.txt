cmake_minimum_required(VERSION 3.25)
# The version stands where programs can read it, too.
file(STRINGS lockcore/include/holdfast/version.h version_line REGEX "HOLDFAST_VERSION \"")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" holdfast_version "${version_line}")
project(holdfast VERSION ${holdfast_version} LANGUAGES C CXX
  DESCRIPTION "Deterministic simulation and fault injection for Redis locks")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# Others who add this folder to their project want the lock library alone, with their own warnings.
option(HOLDFAST_PROGRAM "Build the holdfast program (scenarios, live lab)" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_HIREDIS "Build the lock core's real world (needs hiredis and libuv)" ON)
option(HOLDFAST_TESTS "Build the tests" OFF)
option(HOLDFAST_BENCH "Build the benchmarks" OFF)
option(HOLDFAST_FUZZ "Build the libFuzzer targets (preset fuzz)" OFF)
set(HOLDFAST_SANITIZE "" CACHE STRING "Sanitizers, e.g. address,undefined or thread")

# Warnings and sanitizers are for our own build alone: never in exported properties.
add_library(holdfast_warnings INTERFACE)
target_compile_options(holdfast_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wshadow $<$<BOOL:${PROJECT_IS_TOP_LEVEL}>:-Werror>)
# g++ 12 reports uses of uninitialised and dangling memory in coroutine frames and std::string under
# -O2 and the sanitizers that are not there (GCC PR 105562, PR 105329).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(holdfast_warnings INTERFACE
    -Wno-maybe-uninitialized -Wno-restrict -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread)
endif()
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(holdfast_warnings INTERFACE -Wno-subobject-linkage)  # seen as a header's
endif()
if(HOLDFAST_SANITIZE)
  add_compile_options(-fsanitize=${HOLDFAST_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HOLDFAST_SANITIZE})
endif()

# Whole builds (all presets but dev) compile about ten sources of a target as one: a third of the time.
# Names in unnamed namespaces must then differ within a group. The hash of a file's name chooses its
# group, so that a new file does not move the others.
function(holdfast_group_sources target)
  get_target_property(sources ${target} SOURCES)
  list(LENGTH sources count)
  set(groups 1)
  while(count GREATER 12)
    math(EXPR groups "2 * ${groups}")
    math(EXPR count "${count} / 2")
  endwhile()
  foreach(source IN LISTS sources)
    cmake_path(GET source STEM stem)
    string(MD5 hash ${stem})
    string(SUBSTRING ${hash} 0 4 hash)
    math(EXPR group "0x${hash} % ${groups}")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP group_${group})
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
endfunction()

# holdfast_library(NAME sources...): one library a room, with the house's warnings.
function(holdfast_library name)
  add_library(${name} STATIC ${ARGN})
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_compile_features(${name} PUBLIC cxx_std_20)
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:holdfast_warnings>)
  holdfast_group_sources(${name})
endfunction()

# Defines HOLDFAST_CHECK. It is separate so that the checker can use it without linking the lock core.
add_library(holdfast_assert INTERFACE)
target_include_directories(holdfast_assert INTERFACE ${PROJECT_SOURCE_DIR}/lockcore/include)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/lockcore/package)

add_subdirectory(lockcore)
if(HOLDFAST_PROGRAM)
  add_subdirectory(reports)
  add_subdirectory(sim)
  add_subdirectory(scenarios)
endif()
if(HOLDFAST_FUZZ)
  add_subdirectory(tests/system/fuzz)
endif()
if(HOLDFAST_TESTS OR HOLDFAST_BENCH)
  enable_testing()
  add_subdirectory(tests)
endif()
