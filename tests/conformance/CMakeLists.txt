# Compares the simulated Redis with real Redis.
#   cases/         our own cases, each of which runs on both
#   harness/       the steps and testbeds that run the cases
#   differential/  a fuzzer that sends random commands to both
# ../CMakeLists.txt builds the other folders.
file(GLOB harness_sources CONFIGURE_DEPENDS cases/*.cc differential/*.cc harness/*.cc)
list(FILTER harness_sources EXCLUDE REGEX "_test\\.cc$|/fuzz_main\\.cc$")
add_library(holdfast_conformance STATIC ${harness_sources})
set_target_properties(holdfast_conformance PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(holdfast_conformance PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(holdfast_conformance PRIVATE holdfast_warnings
  PUBLIC holdfast_sim holdfast_live)
target_compile_options(holdfast_conformance PRIVATE -O0)  # It mostly waits for real servers.

file(GLOB test_sources CONFIGURE_DEPENDS cases/*_test.cc differential/*_test.cc harness/*_test.cc)
add_executable(holdfast_conformance_test ${test_sources})
holdfast_group_sources(holdfast_conformance_test)
target_link_libraries(holdfast_conformance_test PRIVATE holdfast_warnings holdfast_test_headers
  holdfast_conformance GTest::gtest)
target_precompile_headers(holdfast_conformance_test REUSE_FROM holdfast_test_headers)
# The program looks for the preload shims in its parent directory.
set_target_properties(holdfast_conformance_test PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
# Tests that start real servers get a separate label.
set(real "Real.*:RealCommands.*:Harness.*")
gtest_discover_tests(holdfast_conformance_test DISCOVERY_MODE PRE_TEST TEST_PREFIX "conformance: "
  TEST_FILTER "-SlowReal.*:${real}" TEST_LIST simulated_conformance
  PROPERTIES TIMEOUT 600 LABELS unit)
gtest_discover_tests(holdfast_conformance_test DISCOVERY_MODE PRE_TEST TEST_PREFIX "conformance: "
  TEST_FILTER "${real}" TEST_LIST real_conformance PROPERTIES TIMEOUT 120 LABELS long-live)

# CTest runs a few thousand sequences. For a longer run, use holdfast_fuzz --commands 1000000.
add_executable(holdfast_fuzz differential/fuzz_main.cc)
target_link_libraries(holdfast_fuzz PRIVATE holdfast_warnings holdfast_conformance)
set_target_properties(holdfast_fuzz PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME "conformance: random commands match real Redis"
  COMMAND holdfast_fuzz --seed 1 --sequences 2000)
add_test(NAME "conformance: random commands match real Redis across role changes"
  COMMAND holdfast_fuzz --seed 1 --sequences 40 --roles change)
# tests/run.sh --servers does the same with Redis 8 and Valkey 9. Longer runs reach a known difference:
# Redis 7.0 wakes a blocked XREAD, with no entries, when XADD trims away its own entry.
add_test(NAME "conformance: the commands of job queues match real Redis"
  COMMAND holdfast_fuzz --seed 1 --sequences 300 --queues 7.0)
set_tests_properties("conformance: random commands match real Redis"
  "conformance: the commands of job queues match real Redis"
  "conformance: random commands match real Redis across role changes" PROPERTIES TIMEOUT 300 LABELS long-live)
# Start this long test early, even in a fresh build where CTest has no timing data.
set_tests_properties("conformance: random commands match real Redis" PROPERTIES COST 60)
