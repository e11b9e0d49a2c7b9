# The soak test: several processes use the blocking API while real servers are killed and paused.
# The test suite runs it for seconds. Run holdfast_soak directly for minutes or hours.
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS program_options)
find_package(fmt REQUIRED)
file(GLOB soak_sources CONFIGURE_DEPENDS *.cc)
list(FILTER soak_sources EXCLUDE REGEX "_test\\.cc$")
add_executable(holdfast_soak ${soak_sources})
holdfast_group_sources(holdfast_soak)
target_include_directories(holdfast_soak PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(holdfast_soak PRIVATE holdfast_warnings holdfast_live holdfast_hiredis
  nlohmann_json::nlohmann_json Boost::program_options fmt::fmt)
target_compile_options(holdfast_soak PRIVATE -O0)
set_target_properties(holdfast_soak PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_dependencies(holdfast_soak holdfast_host_shim)
