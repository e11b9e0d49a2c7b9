# The production I/O layer: hiredis on a libuv loop, and the blocking API.
find_package(Hiredis REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET libuv)
file(GLOB hiredis_sources CONFIGURE_DEPENDS *.cc)

set(HOLDFAST_TLS AUTO CACHE STRING "TLS to Redis: AUTO (if hiredis_ssl and OpenSSL are found), ON, OFF")
set_property(CACHE HOLDFAST_TLS PROPERTY STRINGS AUTO ON OFF)
if(HOLDFAST_TLS AND TARGET Hiredis::Ssl)
  set(has_tls ON)
  list(REMOVE_ITEM hiredis_sources ${CMAKE_CURRENT_SOURCE_DIR}/tls_absent.cc)
elseif(HOLDFAST_TLS STREQUAL "ON")
  message(FATAL_ERROR "HOLDFAST_TLS=ON requires hiredis_ssl (hiredis 1.x) and OpenSSL")
else()
  set(has_tls OFF)
  list(REMOVE_ITEM hiredis_sources ${CMAKE_CURRENT_SOURCE_DIR}/tls_openssl.cc)
endif()
holdfast_library(holdfast_hiredis ${hiredis_sources})
find_package(Threads REQUIRED)
target_link_libraries(holdfast_hiredis PUBLIC holdfast_lockcore
  PRIVATE Hiredis::Hiredis PkgConfig::LIBUV Threads::Threads)
add_library(holdfast::hiredis ALIAS holdfast_hiredis)
if(has_tls)
  target_link_libraries(holdfast_hiredis PRIVATE Hiredis::Ssl)
endif()
set_target_properties(holdfast_hiredis PROPERTIES HOLDFAST_TLS ${has_tls})  # Read by tests and packaging.
holdfast_public_headers(holdfast_hiredis blocking_lock.h client.h client_options.h event_loop.h
  lock_error.h tls_options.h)
