# pytest finds the Python tests by itself. Every test here has one label, by which tests/run.sh selects it:
#   unit       runs in simulated time
#   live       depends on real time, as with real servers; only such tests are retried
#   long       is too slow for the default run
#   long-live  is both
#   threads, long-threads   like live and long-live, but never retried, because a race fails only now and then
#   drivers    needs the packages of scenarios/drivers/install.sh and tests/drivers/install.sh
if(HOLDFAST_BENCH)
  add_subdirectory(bench)
endif()
if(NOT HOLDFAST_TESTS)
  return()
endif()

find_package(GTest REQUIRED)
find_package(Hiredis REQUIRED)
find_package(nlohmann_json 3.10 REQUIRED)
find_package(prometheus-cpp CONFIG QUIET)
find_package(fmt REQUIRED)
include(GoogleTest)
set(python /usr/bin/python3 -B)  # The system interpreter sees modules from Debian packages.
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/support/system_python/ctest.cmake)

# The default linker takes three times as long for each test program.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=gold has_gold)
if(has_gold AND NOT HOLDFAST_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_link_options(-fuse-ld=gold)
endif()

# To save build time, test code is not optimized and shares one precompiled header. Adding gmock and
# nlohmann/json to that header costs more than their few users gain.
add_library(holdfast_test_headers OBJECT support/precompiled.cc)
target_link_libraries(holdfast_test_headers PRIVATE holdfast_warnings
  PUBLIC GTest::gtest GTest::gmock nlohmann_json::nlohmann_json)
target_compile_options(holdfast_test_headers PUBLIC -O0)
target_precompile_headers(holdfast_test_headers PUBLIC
  <gtest/gtest.h> <algorithm> <chrono> <filesystem> <functional> <map> <memory> <string> <vector>)

# Builds everything that the unit, live and thread tests need.
add_custom_target(holdfast_fast_tests DEPENDS holdfast holdfast_conformance_test holdfast_record_rows)

# holdfast_tests(FOLDER LABEL libraries... [AND folders...]
#                [LIVE patterns...] [LONG patterns...] [LONG-LIVE patterns...] [LONG-THREADS patterns...])
# Builds *_test.cc of the folders into holdfast_NAME_test, where NAME is the last component of FOLDER.
# Tests that match one of the GoogleTest patterns get that label instead of LABEL.
#
# Every unit instantiates the same templates, which takes about nine seconds. So a program is one
# unity group, and small folders share a program.
function(holdfast_tests folder label)
  set(keywords LIVE LONG LONG-LIVE LONG-THREADS)
  cmake_parse_arguments(arg "" "" "AND;${keywords}" ${ARGN})
  cmake_path(GET folder FILENAME name)
  set(target holdfast_${name}_test)
  list(TRANSFORM arg_AND APPEND /*_test.cc)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*_test.cc ${arg_AND})
  add_executable(${target} ${sources})
  target_link_libraries(${target} PRIVATE holdfast_warnings holdfast_test_headers GTest::gtest_main
    ${arg_UNPARSED_ARGUMENTS})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_precompile_headers(${target} REUSE_FROM holdfast_test_headers)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  target_compile_definitions(${target} PRIVATE
    HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}" HOLDFAST_BINARY_DIR="${CMAKE_BINARY_DIR}")
  set(timeout 1800)
  if(label MATCHES "^(unit|live|threads)$")
    set(timeout 600)  # The slowest takes 30 s, and ten times as long on a busy machine.
    add_dependencies(holdfast_fast_tests ${target})
  endif()

  # A sanitized process takes longer to start than most unit tests take to run, so batch the tests.
  if(HOLDFAST_SANITIZE AND label STREQUAL unit)
    foreach(shard RANGE 3)
      add_test(NAME "${name}: shard ${shard}" COMMAND ${target} --gtest_brief=1)
      set_tests_properties("${name}: shard ${shard}" PROPERTIES TIMEOUT 900 LABELS unit
        ENVIRONMENT "GTEST_TOTAL_SHARDS=4;GTEST_SHARD_INDEX=${shard}")
    endforeach()
    return()
  endif()
  set(excluded "")
  foreach(keyword IN LISTS keywords)
    if(arg_${keyword})
      list(JOIN arg_${keyword} ":" filter)
      string(APPEND excluded ":${filter}")
      string(TOLOWER ${keyword} other_label)
      gtest_discover_tests(${target} DISCOVERY_MODE PRE_TEST TEST_PREFIX "${name}: "
        TEST_FILTER "${filter}" PROPERTIES TIMEOUT 900 LABELS ${other_label})
    endif()
  endforeach()
  gtest_discover_tests(${target} DISCOVERY_MODE PRE_TEST TEST_PREFIX "${name}: "
    TEST_FILTER "*-${excluded}" PROPERTIES TIMEOUT ${timeout} LABELS ${label})
endfunction()

# holdfast_command_test(NAME LABEL command...) adds a test that runs in the project's root folder.
function(holdfast_command_test name label)
  add_test(NAME "${name}" COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties("${name}" PROPERTIES TIMEOUT 600 LABELS ${label})
endfunction()

# The lock library.
holdfast_tests(lockcore unit holdfast_sim AND lockcore/async lockcore/lock lockcore/redis)
holdfast_tests(lockcore/io threads holdfast_hiredis
  LONG-THREADS DeadHost.* LockTimeouts.* RefusedChannels.* SentinelIncidents.* *.LockGivesUp*)
holdfast_tests(lockcore/cluster live holdfast_live LONG-LIVE RealClusterFaults.*)
holdfast_tests(lockcore/transports live holdfast_live)
get_target_property(has_tls holdfast_hiredis HOLDFAST_TLS)
if(has_tls)
  find_package(OpenSSL REQUIRED)
  holdfast_tests(lockcore/io/tls threads holdfast_hiredis OpenSSL::Crypto)
  add_dependencies(holdfast_io_test holdfast_tls_test)  # tests/run.sh runs them together.
endif()
if(TARGET holdfast_prometheus)
  holdfast_tests(lockcore/prometheus long-live holdfast_prometheus holdfast_hiredis prometheus-cpp::pull)
endif()

# The simulator, the checker and the reports.
holdfast_tests(sim unit holdfast_sim AND sim/client sim/core sim/redis sim/redis/* sim/unit_testing
  LONG LuaSandbox.BuffersOutsideLuaAreLimited LuaSandbox.LongStringDelimiterIsLimitedByMemory
    *.ResumingWithoutMemory* *.MemoryIsReclaimedAfter* *.ExponentialEncoding* *.CatastrophicBacktracking*)
add_subdirectory(conformance)
holdfast_library(holdfast_tcp conformance/tcp/tcp_server.cc)
target_link_libraries(holdfast_tcp PUBLIC holdfast_sim)
add_executable(holdfast_tcp_server conformance/tcp/main.cc)
target_link_libraries(holdfast_tcp_server PRIVATE holdfast_warnings holdfast_tcp)
holdfast_tests(reports unit holdfast_reports
  AND reports/check reports/check/* reports/explain reports/history reports/render)
holdfast_command_test("browser: the HTML pages work in Chromium" long-live
  bash tests/reports/browser/run.sh $<TARGET_FILE:holdfast> ${CMAKE_CURRENT_BINARY_DIR}/browser)

# Scenarios and the program.
holdfast_tests(scenarios/model unit holdfast_model)
holdfast_tests(scenarios/run unit holdfast_run fmt::fmt
  AND scenarios/clients scenarios/replay scenarios/traffic scenarios/worlds/common scenarios/worlds/simulated
  LONG *.ReportOfTenThousand*)
holdfast_tests(scenarios/search unit holdfast_sweep holdfast_suite
  AND scenarios/clients/external scenarios/engine scenarios/plan scenarios/suite scenarios/sweep
  LONG *BoostedAccuracy* *.IntervalCoversCorrelated* PlannedTrials.AreValid* PlanGrid.Every*)
holdfast_tests(scenarios/worlds/live live holdfast_live_run holdfast_tcp Hiredis::Hiredis
  AND conformance/tcp scenarios/faults
  LONG-LIVE LiveSentinels.* RoleWatcherTest.*)
add_dependencies(holdfast_live_test holdfast)
holdfast_command_test("live: connections may use the same source port" long-live
  bash tests/scenarios/worlds/live/source_ports_test.sh $<TARGET_FILE:holdfast>)
holdfast_command_test("cli: --redis accepts URLs and never reveals the password" live
  bash tests/program/live/redis_url_test.sh $<TARGET_FILE:holdfast> $<IF:$<BOOL:${has_tls}>,rediss,redis>)
add_executable(holdfast_fingerprints scenarios/run/fingerprints.cc)
target_link_libraries(holdfast_fingerprints PRIVATE holdfast_warnings holdfast_run)
target_compile_definitions(holdfast_fingerprints PRIVATE HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64)$")
  add_subdirectory(sim/runtime)
endif()

add_executable(holdfast_record_rows support/record_rows.cc)
target_link_libraries(holdfast_record_rows PRIVATE holdfast_warnings holdfast_test_headers holdfast_suite)
target_precompile_headers(holdfast_record_rows REUSE_FROM holdfast_test_headers)

# Real lock libraries.
holdfast_tests(drivers drivers holdfast_random_runs)
foreach(world sim live)
  holdfast_command_test("libraries: every ${world} scenario meets its expectations" drivers
    holdfast run scenarios/comparisons/libraries --world ${world} --out ${CMAKE_CURRENT_BINARY_DIR}/libraries-${world})
endforeach()
holdfast_command_test("libraries: the documented matrix is current" drivers
  ${python} scenarios/comparisons/update_matrix.py $<TARGET_FILE:holdfast> --check)
set_tests_properties("libraries: the documented matrix is current"
  "libraries: every sim scenario meets its expectations"
  "libraries: every live scenario meets its expectations" PROPERTIES TIMEOUT 3600)
set_tests_properties("libraries: every live scenario meets its expectations" PROPERTIES RUN_SERIAL ON)

# The lock core under random faults.
file(GLOB random_sources CONFIGURE_DEPENDS lockcore/random/*.cc)
list(FILTER random_sources EXCLUDE REGEX "_(test|main)\\.cc$")
holdfast_library(holdfast_random_runs ${random_sources})
target_link_libraries(holdfast_random_runs PUBLIC holdfast_search)
target_compile_options(holdfast_random_runs PRIVATE -O0)  # A run spends its time in the simulator.
holdfast_tests(lockcore/random unit holdfast_random_runs
  LONG *.EveryOmittedGuarantee* *.DocumentedGuaranteesHold)
add_executable(holdfast_random lockcore/random/random_main.cc)
target_link_libraries(holdfast_random PRIVATE holdfast_warnings holdfast_random_runs)

# With the tests' unoptimized copies of the standard library's templates, a simulation takes twice as long.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  foreach(target lockcore_test sim_test conformance_test)
    holdfast_link_first(holdfast_${target} sim lockcore history)
  endforeach()
  foreach(target run_test search_test random_test drivers_test random record_rows)
    holdfast_link_first(holdfast_${target} sim lockcore history check clients faults simulated model reports run)
  endforeach()
endif()

# Comparisons with real systems, mutants, the soak test and the package.
add_subdirectory(conformance/fidelity)
holdfast_tests(conformance/kernel long-live holdfast_sim)
add_subdirectory(lockcore/mutants)
add_subdirectory(conformance/client_suites)
add_subdirectory(lockcore/soak)
holdfast_tests(lockcore/soak long-live holdfast_live fmt::fmt)
target_sources(holdfast_soak_test PRIVATE
  lockcore/soak/verdict.cc lockcore/soak/grant_record.cc lockcore/soak/replica_progress.cc)
add_dependencies(holdfast_soak_test holdfast_soak)
if(NOT HOLDFAST_SANITIZE)  # An unsanitized project cannot link sanitized libraries.
  holdfast_command_test("package: another project can install, find and link the library" long
    bash tests/project/package/package_test.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}
      ${CMAKE_CURRENT_BINARY_DIR}/package ${CMAKE_CXX_COMPILER})
  holdfast_command_test("workflow: a finding fails CI in another checkout" unit
    bash tests/project/package/workflow_test.sh ${PROJECT_BINARY_DIR})
endif()

holdfast_command_test("package: without apt, the set-up script lists what it needs" unit
  bash tests/project/package/without_apt_test.sh)

# The source rules and the test script.
holdfast_tests(project/lint unit)
target_sources(holdfast_lint_test PRIVATE project/lint/include_cycles.cc project/lint/rules.cc project/lint/source_tree.cc)
holdfast_command_test("run_ctest: retries are reported and hide no safety violation" unit
  bash tests/support/run_ctest_test.sh)
