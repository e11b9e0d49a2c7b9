find_package(Boost 1.74 REQUIRED COMPONENTS program_options)
find_package(nlohmann_json 3.10 REQUIRED)
find_package(fmt REQUIRED)

# The scenario model and its parser.
file(GLOB format_sources CONFIGURE_DEPENDS format/*.cc)
holdfast_library(holdfast_format ${format_sources})
target_link_libraries(holdfast_format PUBLIC holdfast_lockcore holdfast_check
  PRIVATE nlohmann_json::nlohmann_json fmt::fmt)
target_compile_options(holdfast_format PRIVATE -ffp-contract=off)  # See format/distribution.cc.

# The fault scheduler and the simulator's injector.
file(GLOB faults_sources CONFIGURE_DEPENDS faults/*.cc)
holdfast_library(holdfast_faults ${faults_sources})
target_link_libraries(holdfast_faults PUBLIC holdfast_format holdfast_history holdfast_sim)

# Child processes, RESP bytes, and the drivers that run other lock libraries with both.
file(GLOB driver_sources CONFIGURE_DEPENDS process/*.cc resp/*.cc driver/*.cc)
holdfast_library(holdfast_driver ${driver_sources})
target_link_libraries(holdfast_driver PUBLIC holdfast_workload holdfast_sim nlohmann_json::nlohmann_json
  PRIVATE holdfast_reports Boost::headers fmt::fmt)

# The client workload, which simulated and live runs share, and the runner for simulations.
file(GLOB workload_sources CONFIGURE_DEPENDS workload/*.cc)
holdfast_library(holdfast_workload ${workload_sources})
target_link_libraries(holdfast_workload PUBLIC holdfast_format holdfast_lockcore holdfast_history)
file(GLOB runner_sources CONFIGURE_DEPENDS runner/*.cc)
holdfast_library(holdfast_runner ${runner_sources})
target_link_libraries(holdfast_runner PUBLIC holdfast_driver holdfast_faults holdfast_reports
  PRIVATE fmt::fmt)

# `holdfast sweep`: rates, percentiles and their charts.
file(GLOB sweep_sources CONFIGURE_DEPENDS sweep/*.cc)
holdfast_library(holdfast_sweep ${sweep_sources})
target_link_libraries(holdfast_sweep PUBLIC holdfast_runner PRIVATE Boost::headers fmt::fmt)

# `holdfast explore`: the search for faults, and shrinking.
file(GLOB explore_sources CONFIGURE_DEPENDS explore/*.cc)
holdfast_library(holdfast_explore ${explore_sources})
target_link_libraries(holdfast_explore PUBLIC holdfast_runner
  PRIVATE nlohmann_json::nlohmann_json fmt::fmt)

# `holdfast compare`: the lock-by-fault matrix.
file(GLOB compare_sources CONFIGURE_DEPENDS compare/*.cc)
holdfast_library(holdfast_compare ${compare_sources})
target_link_libraries(holdfast_compare PUBLIC holdfast_explore
  PRIVATE nlohmann_json::nlohmann_json fmt::fmt)

# Live runs against real redis-server processes.
file(GLOB_RECURSE live_sources CONFIGURE_DEPENDS live/*.cc)
holdfast_library(holdfast_live ${live_sources})
find_package(Hiredis REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET libuv)
target_link_libraries(holdfast_live PUBLIC holdfast_runner holdfast_hiredis holdfast_reports
  PRIVATE Hiredis::Hiredis PkgConfig::LIBUV nlohmann_json::nlohmann_json fmt::fmt)
# LD_PRELOAD libraries that skew clocks, slow down disks and route connections through the proxy.
foreach(shim clock host)
  add_library(holdfast_${shim}_shim MODULE live/shim/${shim}_shim.c)
  target_compile_options(holdfast_${shim}_shim PRIVATE -Wall -Wextra -Werror -O2 -fno-sanitize=all)
  target_link_options(holdfast_${shim}_shim PRIVATE -fno-sanitize=all)
  set_target_properties(holdfast_${shim}_shim PROPERTIES PREFIX ""
    OUTPUT_NAME holdfast-${shim}-shim LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  add_dependencies(holdfast_live holdfast_${shim}_shim)
endforeach()

# `holdfast serve`: simulated servers on real TCP ports.
file(GLOB serve_sources CONFIGURE_DEPENDS serve/*.cc)
holdfast_library(holdfast_serve ${serve_sources})
add_library(holdfast::serve ALIAS holdfast_serve)
target_link_libraries(holdfast_serve PUBLIC holdfast_driver holdfast_faults holdfast_hiredis
  PkgConfig::LIBUV PRIVATE holdfast_runner nlohmann_json::nlohmann_json fmt::fmt)

file(GLOB cli_sources CONFIGURE_DEPENDS cli/*.cc)
add_executable(holdfast ${cli_sources})
holdfast_group_sources(holdfast)
set_target_properties(holdfast PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_link_libraries(holdfast PRIVATE holdfast_warnings holdfast_runner holdfast_live holdfast_serve
  holdfast_compare holdfast_explore holdfast_sweep Boost::program_options nlohmann_json::nlohmann_json fmt::fmt)
target_compile_definitions(holdfast PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
add_dependencies(holdfast holdfast_clock_shim holdfast_host_shim)

include(package/install.cmake)
