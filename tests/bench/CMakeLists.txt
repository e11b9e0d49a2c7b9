# Benchmarks (-DHOLDFAST_BENCH=ON). holdfast_bench measures the simulator, and compares its event
# kernel with ns-3 if that is installed (Debian: libns3-dev).
find_package(benchmark REQUIRED)
file(GLOB bench_sources CONFIGURE_DEPENDS *_bench.cc)
add_executable(holdfast_bench ${bench_sources})
target_link_libraries(holdfast_bench PRIVATE holdfast_warnings holdfast_run holdfast_sim benchmark::benchmark_main)
target_compile_definitions(holdfast_bench PRIVATE HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

find_path(NS3_INCLUDE ns3/simulator.h PATH_SUFFIXES ns3.37)
find_library(NS3_CORE NAMES ns3-core ns3.37-core)
if(NS3_INCLUDE AND NS3_CORE)
  target_include_directories(holdfast_bench SYSTEM PRIVATE ${NS3_INCLUDE})
  target_link_libraries(holdfast_bench PRIVATE ${NS3_CORE})
  target_compile_definitions(holdfast_bench PRIVATE HOLDFAST_NS3)
else()
  message(STATUS "ns-3 not found: its scheduler is not measured")
endif()

# Compares the lock library with raw hiredis, redis-benchmark and other lock libraries.
find_package(Hiredis REQUIRED)
file(GLOB lock_bench_sources CONFIGURE_DEPENDS locks/*.cc)
add_executable(holdfast_lock_bench ${lock_bench_sources})
target_link_libraries(holdfast_lock_bench PRIVATE holdfast_warnings holdfast_hiredis holdfast_live Hiredis::Hiredis)
target_include_directories(holdfast_lock_bench PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(holdfast_lock_bench PRIVATE HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
# The program looks for the preload shims in its parent directory.
set_target_properties(holdfast_lock_bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(holdfast_contention_worker contention/worker.cc)
target_link_libraries(holdfast_contention_worker PRIVATE holdfast_warnings holdfast_hiredis)
