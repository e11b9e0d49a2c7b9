cmake_minimum_required(VERSION 3.25)
# version.h is the single source of the version number.
file(STRINGS lockcore/include/holdfast/version.h version_lines REGEX "^#define HOLDFAST_VERSION_[A-Z]+ [0-9]+$")
string(REGEX MATCHALL "[0-9]+" version_numbers "${version_lines}")
list(JOIN version_numbers . holdfast_version)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS lockcore/include/holdfast/version.h)
project(holdfast VERSION ${holdfast_version} LANGUAGES C CXX
  DESCRIPTION "Deterministic simulation and fault injection for Redis locks")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(HOLDFAST_PROGRAM "Build the holdfast program" ${PROJECT_IS_TOP_LEVEL})
# A project that uses FetchContent or add_subdirectory() gets the lock library and holdfast::sim by
# default. It gets no install rules, and only their public headers.
if(NOT PROJECT_IS_TOP_LEVEL AND NOT HOLDFAST_PROGRAM)
  set(holdfast_is_embedded ON)
endif()
option(HOLDFAST_HIREDIS "Build the client for real Redis servers (needs hiredis)" ON)
option(HOLDFAST_TESTS "Build the tests" OFF)
option(HOLDFAST_BENCH "Build the benchmarks" OFF)
option(HOLDFAST_FUZZ "Build the libFuzzer targets (preset fuzz)" OFF)
option(HOLDFAST_WERROR "Treat warnings as errors; a newer compiler may then fail" OFF)
set(HOLDFAST_SANITIZE "" CACHE STRING "Sanitizers, e.g. address,undefined or thread")

# Warning and sanitizer flags are not exported to users of the library.
add_library(holdfast_warnings INTERFACE)
target_compile_options(holdfast_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wshadow $<$<BOOL:${HOLDFAST_WERROR}>:-Werror>)
# With -O2 or sanitizers, GCC 12 reports false positives in coroutine frames and std::string
# (GCC PR 105562, PR 105329).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(holdfast_warnings INTERFACE
    -Wno-maybe-uninitialized -Wno-restrict -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread)
else()
  # clang warns about a deprecated function inside libstdc++ 12's own stable_sort.
  target_compile_options(holdfast_warnings INTERFACE -Wno-deprecated-declarations)
endif()
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # In a unity build, GCC treats source files as headers and warns about their anonymous namespaces.
  target_compile_options(holdfast_warnings INTERFACE -Wno-subobject-linkage)
  # GCC collects its garbage from 128 MB on, which takes a tenth of the time of a large unit.
  add_compile_options(--param=ggc-min-heapsize=524288)
endif()
# A simulated run must be the same as on x86-64, where char is signed and a * b + c rounds twice.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
if(HOLDFAST_SANITIZE)
  add_compile_options(-fsanitize=${HOLDFAST_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HOLDFAST_SANITIZE})
endif()

# Assigns the sources of `target` to unity groups of about twenty files, which cuts build time to a quarter.
# Names in anonymous namespaces must therefore be unique within a target. A hash of the file name
# selects the group, so adding a file rarely rebuilds the other groups.
# An optional second argument is the largest size of a group, for a target with small files.
function(holdfast_group_sources target)
  set(most 24)
  if(ARGC GREATER 1)
    set(most ${ARGV1})
  endif()
  get_target_property(sources ${target} SOURCES)
  list(LENGTH sources count)
  set(groups 1)
  while(count GREATER most)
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

# holdfast_precompile(TARGET headers...) precompiles the common standard headers and the given ones.
# Builds without unity groups do not, so that they notice a missing #include.
function(holdfast_precompile target)
  if(CMAKE_UNITY_BUILD)
    target_precompile_headers(${target} PRIVATE <algorithm> <charconv> <chrono> <coroutine> <deque>
      <functional> <map> <memory> <optional> <set> <span> <stop_token> <string> <variant> <vector> ${ARGN})
  endif()
endfunction()

# holdfast_reuse_headers(SOURCE targets...) lets the targets use the precompiled headers of SOURCE.
function(holdfast_reuse_headers source)
  if(CMAKE_UNITY_BUILD)
    foreach(target IN LISTS ARGN)
      target_precompile_headers(${target} REUSE_FROM ${source})
    endforeach()
  endif()
endfunction()

# holdfast_library(NAME sources...) adds a static library with the project's warnings.
function(holdfast_library name)
  add_library(${name} STATIC ${ARGN})
  if(holdfast_is_embedded)
    target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  else()
    target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  endif()
  target_compile_features(${name} PUBLIC cxx_std_20)
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:holdfast_warnings>)
  holdfast_group_sources(${name})
endfunction()

# Lets users link the installed library `target` into a shared object. The option keeps GCC inlining
# as it does in a program.
function(holdfast_make_embeddable target)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_compile_options(${target} PRIVATE -fno-semantic-interposition)
endfunction()

# holdfast_link_first(TARGET libraries...) puts these libraries ahead of the target's own code. The
# linker keeps the first copy of an inline function, which should be an optimized one.
function(holdfast_link_first target)
  list(TRANSFORM ARGN REPLACE "(.+)" "$<TARGET_FILE:holdfast_\\1>")
  list(JOIN ARGN , files)
  target_link_options(${target} PRIVATE "LINKER:--whole-archive,${files},--no-whole-archive")
endfunction()

# Defines HOLDFAST_CHECK. It is separate so that the checker can use it without linking the lock core.
add_library(holdfast_assert INTERFACE)
target_include_directories(holdfast_assert INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/lockcore/include>)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/lockcore/package)

add_subdirectory(lockcore)
if(HOLDFAST_PROGRAM)
  add_subdirectory(reports)
  add_subdirectory(sim)
  add_subdirectory(scenarios)
elseif(holdfast_is_embedded)
  add_subdirectory(reports EXCLUDE_FROM_ALL)
  add_subdirectory(sim EXCLUDE_FROM_ALL)
endif()
if(HOLDFAST_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
if(HOLDFAST_TESTS OR HOLDFAST_BENCH)
  enable_testing()
  add_subdirectory(tests)
endif()
