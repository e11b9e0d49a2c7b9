# The host of C++ drivers, and the shipped driver. launch.sh expects both beside holdfast-runtime.
include(GNUInstallDirs)
find_package(nlohmann_json 3.10 REQUIRED)
find_package(Threads REQUIRED)

add_library(holdfast_driver STATIC host/host.cc)
add_library(holdfast::driver ALIAS holdfast_driver)
target_sources(holdfast_driver PUBLIC FILE_SET HEADERS BASE_DIRS include FILES include/holdfast/driver.h)
target_compile_features(holdfast_driver PUBLIC cxx_std_20)
target_link_libraries(holdfast_driver PUBLIC Threads::Threads
  PRIVATE $<BUILD_INTERFACE:holdfast_warnings> $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
# Reports show the frames that have debug information: those of the driver, but not of the host.
target_compile_options(holdfast_driver PRIVATE -O0 -g0 -fno-lto -fno-sanitize=all
  INTERFACE -g -fno-optimize-sibling-calls)
set_target_properties(holdfast_driver PROPERTIES EXPORT_NAME driver POSITION_INDEPENDENT_CODE ON
  UNITY_BUILD OFF ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

add_executable(holdfast_lock_driver drivers/holdfast-lock.cc)
target_link_libraries(holdfast_lock_driver PRIVATE holdfast_warnings holdfast_driver holdfast_hiredis)
target_compile_options(holdfast_lock_driver PRIVATE -O0)
set_target_properties(holdfast_lock_driver PROPERTIES OUTPUT_NAME holdfast-lock-driver
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(HOLDFAST_TESTS OR HOLDFAST_BENCH)  # The first command of the README needs no driver.
  add_dependencies(holdfast holdfast_lock_driver)
endif()

install(TARGETS holdfast_lock_driver DESTINATION lib/holdfast)
install(TARGETS holdfast_driver EXPORT holdfast-driver ARCHIVE DESTINATION lib/holdfast
  FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(EXPORT holdfast-driver NAMESPACE holdfast:: DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)
