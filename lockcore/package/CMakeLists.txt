# Install rules for the libraries, their public headers, a CMake package
# (find_package(holdfast [COMPONENTS lockcore hiredis prometheus])) and files for pkg-config.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)

# Each component is exported separately, so users of the core need no third-party libraries.
foreach(component lockcore hiredis prometheus)
  if(NOT TARGET holdfast_${component})
    continue()
  endif()
  set_target_properties(holdfast_${component} PROPERTIES EXPORT_NAME ${component})
  install(TARGETS holdfast_${component} EXPORT holdfast-${component}
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}
    FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
  install(EXPORT holdfast-${component} NAMESPACE holdfast:: DESTINATION ${package_dir})
endforeach()

# The libraries are static, so their users must also link the TLS dependencies.
set(has_tls OFF)
if(TARGET holdfast_hiredis)
  get_target_property(has_tls holdfast_hiredis HOLDFAST_TLS)
endif()
set(tls_requires)
if(has_tls)
  set(tls_requires " hiredis_ssl libssl libcrypto")
endif()
configure_package_config_file(holdfast-config.cmake.in holdfast-config.cmake
  INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(holdfast-config-version.cmake
  COMPATIBILITY SameMajorVersion)
file(RELATIVE_PATH prefix_from_pc /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
# The headers need C++20. GCC and clang place an option given with -Wp before the user's own -std, so
# this one is only a default, wherever it appears on the command line.
set(default_standard -Wp,-std=c++20)
configure_file(holdfast.pc.in holdfast.pc @ONLY)
configure_file(holdfast-prometheus.pc.in holdfast-prometheus.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/holdfast-config.cmake
  ${CMAKE_CURRENT_BINARY_DIR}/holdfast-config-version.cmake
  ${PROJECT_SOURCE_DIR}/lockcore/package/FindHiredis.cmake DESTINATION ${package_dir})
if(TARGET holdfast_hiredis)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/holdfast.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endif()
if(TARGET holdfast_prometheus)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/holdfast-prometheus.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endif()
