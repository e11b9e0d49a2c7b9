# Mutants of the lock core: real bugs put back into it, each of which the catalogue must catch.
#
# A *.mutant file says in its first paragraph which bug it is; then, for each change,
#   --- lockcore/FILE
#   the lines to replace, which stand there exactly once
#   --- becomes
#   the lines that replace them
# and a last line "--- end". The changed copies of the sources are linked before the library, which
# then does not add its own. Headers may be changed too, but only so that all objects built without
# the change still agree with it: a new inline member function, no new data.
file(GLOB mutants CONFIGURE_DEPENDS *.mutant)

# Puts the changed copies into `folder` and their names into `sources`.
function(holdfast_mutate mutant folder sources)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutant})
  file(READ ${mutant} rest)
  if(NOT "${rest}" MATCHES "\n--- end\n$")
    message(FATAL_ERROR "${mutant}: must end with the line \"--- end\"")
  endif()
  set(changed)
  string(FIND "${rest}" "\n--- lockcore/" begin)
  while(NOT begin EQUAL -1)
    math(EXPR begin "${begin} + 5")
    string(SUBSTRING "${rest}" ${begin} -1 rest)
    string(FIND "${rest}" "\n" line_end)
    string(SUBSTRING "${rest}" 0 ${line_end} file)
    string(FIND "${rest}" "\n--- becomes\n" middle)
    if(middle EQUAL -1)
      message(FATAL_ERROR "${mutant}: the change of ${file} has no line \"--- becomes\"")
    endif()
    math(EXPR old_begin "${line_end} + 1")
    math(EXPR old_length "${middle} - ${line_end}")
    string(SUBSTRING "${rest}" ${old_begin} ${old_length} old)
    math(EXPR new_begin "${middle} + 13")
    string(SUBSTRING "${rest}" ${new_begin} -1 rest)
    string(FIND "\n${rest}" "\n--- " new_length)
    string(SUBSTRING "${rest}" 0 ${new_length} new)
    string(SUBSTRING "${rest}" ${new_length} -1 rest)
    string(PREPEND rest "\n")

    if(NOT file IN_LIST changed)
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${file})
      file(READ ${PROJECT_SOURCE_DIR}/${file} text_of_${file})
      list(APPEND changed ${file})
    endif()
    string(FIND "${text_of_${file}}" "${old}" first)
    string(FIND "${text_of_${file}}" "${old}" last REVERSE)
    if(first EQUAL -1 OR NOT first EQUAL last)
      message(FATAL_ERROR "${mutant}: this must stand exactly once in ${file}:\n${old}")
    endif()
    string(REPLACE "${old}" "${new}" text_of_${file} "${text_of_${file}}")
    string(FIND "${rest}" "\n--- lockcore/" begin)
  endwhile()
  foreach(file IN LISTS changed)  # a copy that stays the same is not touched
    file(CONFIGURE OUTPUT ${folder}/${file} CONTENT "${text_of_${file}}" @ONLY)
  endforeach()
  list(FILTER changed INCLUDE REGEX "\\.cc$")
  if(NOT changed)
    message(FATAL_ERROR "${mutant}: changes no source file")
  endif()
  list(TRANSFORM changed PREPEND ${folder}/)
  set(${sources} ${changed} PARENT_SCOPE)
endfunction()

# The main program once; each mutant adds its own objects.
add_library(holdfast_mutant_main OBJECT mutant_test_main.cc)
target_link_libraries(holdfast_mutant_main PRIVATE holdfast_warnings holdfast_runner)
target_compile_definitions(holdfast_mutant_main PRIVATE
  HOLDFAST_CATALOGUE="${PROJECT_SOURCE_DIR}/scenarios/catalogue")

add_executable(holdfast_unmutated $<TARGET_OBJECTS:holdfast_mutant_main>)
target_link_libraries(holdfast_unmutated PRIVATE holdfast_runner)
set(names)
foreach(mutant IN LISTS mutants)
  cmake_path(GET mutant STEM name)
  list(APPEND names ${name})
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${name})
  holdfast_mutate(${mutant} ${folder} sources)
  add_executable(holdfast_mutant_${name} ${sources} $<TARGET_OBJECTS:holdfast_mutant_main>)
  target_include_directories(holdfast_mutant_${name} BEFORE PRIVATE ${folder} ${folder}/lockcore/include)
  target_link_libraries(holdfast_mutant_${name} PRIVATE holdfast_runner)
  target_compile_options(holdfast_mutant_${name} PRIVATE -O0)  # half the time to build all of them
  set_target_properties(holdfast_mutant_${name} PROPERTIES UNITY_BUILD OFF)
  add_test(NAME "mutants: ${name} is caught" COMMAND holdfast_mutant_${name} caught ${name})
  add_test(NAME "mutants: what catches ${name} is silent without it"
    COMMAND holdfast_unmutated silent ${name})
  set_tests_properties("mutants: ${name} is caught"
    "mutants: what catches ${name} is silent without it" PROPERTIES TIMEOUT 120 LABELS mutants)
endforeach()
add_test(NAME "mutants: the catalogue names all of them and no other"
  COMMAND holdfast_unmutated named ${names})
set_tests_properties("mutants: the catalogue names all of them and no other" PROPERTIES LABELS mutants)
