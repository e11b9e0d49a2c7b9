# The tests of the simulation runtime. A sanitizer's own use of ptrace and memory would disturb the
# two helper programs.
find_package(PkgConfig REQUIRED)
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
find_package(Threads REQUIRED)
foreach(name probe_driver deny_call)
  add_executable(holdfast_${name} ${name}.cc)
  target_link_libraries(holdfast_${name} PRIVATE holdfast_warnings PkgConfig::SECCOMP Threads::Threads)
  target_compile_options(holdfast_${name} PRIVATE -fno-sanitize=all)
  target_link_options(holdfast_${name} PRIVATE -fno-sanitize=all)
  add_dependencies(holdfast_fast_tests holdfast_${name})
endforeach()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)  # Signed return addresses must survive a snapshot.
  target_compile_options(holdfast_probe_driver PRIVATE -mbranch-protection=pac-ret)
endif()
