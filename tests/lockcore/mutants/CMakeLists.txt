# Mutation tests. Each mutant puts a known bug into the lock library. Every catalogue scenario that
# scenarios.json lists for the mutant must detect the bug. A row has the keys of a negative control,
# or names one of the checks in ../random/fleet.h.
#
# A *.mutant file starts with a description of the bug. Each change then has the form
#   --- lockcore/FILE
#   code that occurs exactly once in FILE (comments and line breaks in FILE are ignored)
#   --- becomes
#   the replacement
# and the last line is "--- end".
#
# A mutant links its patched sources with the object files of the other sources, which are not
# recompiled: a patched header may add inline functions, but no data members.
file(GLOB mutants CONFIGURE_DEPENDS *.mutant)

get_target_property(lock_sources holdfast_lockcore SOURCES)
add_library(holdfast_lock_objects OBJECT ${lock_sources})
target_include_directories(holdfast_lock_objects PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/lockcore/include)
set_target_properties(holdfast_lock_objects PROPERTIES UNITY_BUILD OFF)
holdfast_precompile(holdfast_lock_objects)

add_library(holdfast_mutant_main OBJECT mutant_test_main.cc first_bug.cc)
target_link_libraries(holdfast_mutant_main PUBLIC holdfast_random_runs
  PRIVATE holdfast_warnings nlohmann_json::nlohmann_json)
target_compile_definitions(holdfast_mutant_main PUBLIC
  HOLDFAST_CATALOGUE="${PROJECT_SOURCE_DIR}/scenarios/catalogue")
# To save build time, mutants are not optimized and share one precompiled header.
target_compile_options(holdfast_mutant_main PUBLIC -O0)
target_precompile_headers(holdfast_mutant_main PRIVATE <algorithm> <chrono> <coroutine> <functional>
  <map> <memory> <optional> <span> <string> <variant> <vector>)

add_executable(holdfast_unmutated $<TARGET_OBJECTS:holdfast_mutant_main>)
target_link_libraries(holdfast_unmutated PRIVATE holdfast_random_runs)
add_custom_target(holdfast_mutants DEPENDS holdfast_unmutated)

# Adds the executable holdfast_mutant_NAME. The sources are patched at build time, so a mutant that
# no longer matches them breaks only its own target.
function(holdfast_add_mutant name mutant)
  set(target holdfast_mutant_${name})
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${name})
  set(script ${CMAKE_CURRENT_SOURCE_DIR}/apply_mutant.cmake)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutant})
  file(STRINGS ${mutant} files REGEX "^--- lockcore/")
  list(REMOVE_DUPLICATES files)
  list(TRANSFORM files REPLACE "^--- " "${PROJECT_SOURCE_DIR}/" OUTPUT_VARIABLE originals)
  list(TRANSFORM files REPLACE "^--- " "${folder}/" OUTPUT_VARIABLE patched)
  add_custom_command(OUTPUT ${patched} DEPENDS ${mutant} ${script} ${originals} VERBATIM
    COMMAND ${CMAKE_COMMAND} -DMUTANT=${mutant} -DSOURCE_DIR=${PROJECT_SOURCE_DIR}
      -DOUTPUT_DIR=${folder} -P ${script})
  list(TRANSFORM files REPLACE "^--- " "")
  list(JOIN files "|" replaced)
  add_executable(${target} ${patched} "$<FILTER:$<TARGET_OBJECTS:holdfast_lock_objects>,EXCLUDE,${replaced}>")
  target_include_directories(${target} BEFORE PRIVATE ${folder} ${folder}/lockcore/include)
  target_link_libraries(${target} PRIVATE holdfast_mutant_main)
  target_precompile_headers(${target} REUSE_FROM holdfast_mutant_main)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  add_dependencies(holdfast_mutants ${target})
endfunction()

set(names)
foreach(mutant IN LISTS mutants)
  cmake_path(GET mutant STEM name)
  list(APPEND names ${name})
  holdfast_add_mutant(${name} ${mutant})
  add_test(NAME "mutants: ${name} is caught" COMMAND holdfast_mutant_${name} caught ${name})
  add_test(NAME "mutants: the scenarios for ${name} pass without it"
    COMMAND holdfast_unmutated silent ${name})
endforeach()
add_test(NAME "mutants: scenarios.json lists exactly these mutants"
  COMMAND holdfast_unmutated named ${names})
add_test(NAME "mutants: the search names a missing drift allowance"
  COMMAND holdfast_mutant_no-drift-allowance search 60)
set_tests_properties("mutants: the search names a missing drift allowance"
  PROPERTIES PASS_REGULAR_EXPRESSION "wrong-deadline")
add_test(NAME "mutants: the search reaches a missing validity check"
  COMMAND holdfast_mutant_validity-unchecked search 4)
set_tests_properties("mutants: the search reaches a missing validity check"
  PROPERTIES PASS_REGULAR_EXPRESSION "rules .validity")  # To the contract, it looks like a pause.
get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES TIMEOUT 120 LABELS "long;mutants")
