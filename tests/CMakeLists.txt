# Tests mirror the rooms: tests/ROOM/*_test.cc become one executable holdfast_ROOM_test.
if(HOLDFAST_TESTS)
  find_package(GTest REQUIRED)
  find_package(nlohmann_json 3.10 REQUIRED)
  find_package(prometheus-cpp CONFIG QUIET)
  find_package(fmt REQUIRED)
  include(GoogleTest)

  # One precompiled set of headers for all of them. gmock and json stay out: their few users gain less
  # than everybody pays for mapping a file twice as large (measured: 5.2 s a test file with them, 2.6 s
  # without).
  add_library(holdfast_test_headers OBJECT support/precompiled.cc)
  target_link_libraries(holdfast_test_headers PRIVATE holdfast_warnings
    PUBLIC GTest::gtest GTest::gmock nlohmann_json::nlohmann_json)
  # The tests' own code is not what is tested or timed: compiled without optimising, it takes half
  # the time.
  target_compile_options(holdfast_test_headers PUBLIC -O0)
  target_precompile_headers(holdfast_test_headers PUBLIC
    <gtest/gtest.h> <algorithm> <map> <memory> <string> <vector>)

  # holdfast_tests(ROOM libraries...)
  function(holdfast_tests room)
    file(GLOB sources CONFIGURE_DEPENDS ${room}/*_test.cc)
    if(NOT sources)
      return()
    endif()
    cmake_path(GET room FILENAME leaf)
    set(name holdfast_${leaf}_test)
    add_executable(${name} ${sources})
    target_link_libraries(${name} PRIVATE holdfast_warnings holdfast_test_headers GTest::gtest_main ${ARGN})
    target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
    target_precompile_headers(${name} REUSE_FROM holdfast_test_headers)
    holdfast_group_sources(${name})
    target_compile_definitions(${name} PRIVATE
      HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}" HOLDFAST_BINARY_DIR="${CMAKE_BINARY_DIR}")
    # Under a sanitizer a program's start takes longer than most tests, so the pure rooms have a process
    # a quarter there, not one a test.
    if(HOLDFAST_SANITIZE AND NOT room MATCHES "hiredis")
      foreach(quarter RANGE 3)
        add_test(NAME "${room}: quarter ${quarter}" COMMAND ${name} --gtest_brief=1)
        set_tests_properties("${room}: quarter ${quarter}" PROPERTIES TIMEOUT 900 LABELS ${room}
          ENVIRONMENT "GTEST_TOTAL_SHARDS=4;GTEST_SHARD_INDEX=${quarter}")
      endforeach()
      return()
    endif()
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST TEST_PREFIX "${room}: "
      PROPERTIES TIMEOUT 120 LABELS ${room})
  endfunction()

  holdfast_tests(lockcore holdfast_sim)
  add_test(NAME "lockcore: the SQL of its README refuses who comes late"
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/lockcore/fenced_sql_test.py
      ${PROJECT_SOURCE_DIR}/lockcore/README.md)
  set_tests_properties("lockcore: the SQL of its README refuses who comes late"
    PROPERTIES TIMEOUT 60 LABELS lockcore)
  holdfast_tests(lockcore/io holdfast_hiredis)
  get_target_property(has_tls holdfast_hiredis HOLDFAST_TLS)
  if(has_tls)
    find_package(OpenSSL REQUIRED)
    holdfast_tests(lockcore/io/tls holdfast_hiredis OpenSSL::Crypto)
  endif()
  if(TARGET holdfast_prometheus)
    holdfast_tests(lockcore/prometheus holdfast_prometheus holdfast_hiredis prometheus-cpp::pull)
  endif()
  holdfast_tests(sim holdfast_sim)
  holdfast_tests(reports holdfast_reports)
  holdfast_tests(scenarios/format holdfast_format)
  add_test(NAME "scenarios/format: SchemaValidation"
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/format/schema_validation_test.py)
  set_tests_properties("scenarios/format: SchemaValidation" PROPERTIES TIMEOUT 120 LABELS scenarios/format)
  # What the sanitizer builds build and run: no program, no live lab.
  add_custom_target(holdfast_unit_tests DEPENDS holdfast_lockcore_test holdfast_io_test
    holdfast_sim_test holdfast_reports_test holdfast_format_test)
  if(TARGET holdfast_tls_test)
    add_dependencies(holdfast_unit_tests holdfast_tls_test)
  endif()
  holdfast_tests(reports/browser holdfast_reports)
  holdfast_tests(scenarios/runner holdfast_runner)
  foreach(room cli live)
    holdfast_tests(scenarios/${room} holdfast_live holdfast_runner)
    add_dependencies(holdfast_${room}_test holdfast)
  endforeach()
  find_package(Hiredis REQUIRED)
  holdfast_tests(scenarios/serve holdfast_serve holdfast_live Hiredis::Hiredis)
  add_dependencies(holdfast_serve_test holdfast)
  holdfast_tests(scenarios/faults holdfast_serve holdfast_live)
  # The catalogue's live forms on real servers, three at a time, as a user runs them.
  add_test(NAME "live: the catalogue meets its expectations on real servers"
    COMMAND holdfast run ${PROJECT_SOURCE_DIR}/scenarios/catalogue --world live
      --out ${CMAKE_CURRENT_BINARY_DIR}/live-catalogue)
  set_tests_properties("live: the catalogue meets its expectations on real servers"
    PROPERTIES TIMEOUT 400 LABELS live PROCESSORS 2 COST 1000)  # the longest: it begins first
  add_subdirectory(conformance)
  add_subdirectory(system/soak)
  holdfast_tests(system/soak holdfast_live fmt::fmt)
  target_sources(holdfast_soak_test PRIVATE system/soak/verdict.cc system/soak/grant_record.cc system/soak/replica_progress.cc)
  add_dependencies(holdfast_soak_test holdfast_soak)
  add_executable(holdfast_fingerprints scenarios/runner/fingerprints.cc)
  target_link_libraries(holdfast_fingerprints PRIVATE holdfast_warnings holdfast_runner)
  target_compile_definitions(holdfast_fingerprints PRIVATE
    HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  # The lock core under random faults: 1,000 scenarios as a test, more by the program.
  holdfast_tests(system/random holdfast_runner)
  set(random system/random/random_runs.cc system/random/random_scenario.cc system/random/random_faults.cc
    system/random/fault_list.cc system/random/replication_faults.cc system/random/clock_faults.cc)
  target_sources(holdfast_random_test PRIVATE ${random})
  add_executable(holdfast_random system/random/random_main.cc ${random})
  target_link_libraries(holdfast_random PRIVATE holdfast_warnings holdfast_runner)
  target_compile_definitions(holdfast_random PRIVATE HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  holdfast_tests(lint)
  target_sources(holdfast_lint_test PRIVATE lint/rules.cc lint/source_tree.cc)
  add_test(NAME "findings: what was seen once is not tried away"
    COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/support/findings_test.sh)
  set_tests_properties("findings: what was seen once is not tried away"
    PROPERTIES TIMEOUT 120 LABELS findings)
  # Sanitized libraries are nobody's package.
  if(NOT HOLDFAST_SANITIZE)
    add_test(NAME "package: others can install, find and link the library"
      COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/system/package/package_test.sh ${PROJECT_BINARY_DIR}
        ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/package ${CMAKE_CXX_COMPILER})
    set_tests_properties("package: others can install, find and link the library"
      PROPERTIES TIMEOUT 600 LABELS package)
  endif()
  add_subdirectory(system/mutants)
  add_subdirectory(system/suites)
endif()
if(HOLDFAST_BENCH)
  add_subdirectory(bench)
endif()
