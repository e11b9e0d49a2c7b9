# Install rules for find_package(holdfast COMPONENTS sim).
include(GNUInstallDirs)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)
# The headers include each other as "sim/...", so they get their own include directory.
set(include_dir ${CMAKE_INSTALL_INCLUDEDIR}/holdfast-sim)

# Installs the two entry points and the headers that they include.
set(pending sim/fake_redis.h sim/world.h)
set(installed)
while(pending)
  list(POP_FRONT pending header)
  if(header IN_LIST installed)
    continue()
  endif()
  list(APPEND installed ${header})
  cmake_path(GET header PARENT_PATH folder)
  install(FILES ${PROJECT_SOURCE_DIR}/${header} DESTINATION ${include_dir}/${folder})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${header})
  file(STRINGS ${PROJECT_SOURCE_DIR}/${header} includes REGEX "^#include \"")
  list(TRANSFORM includes REPLACE "^#include \"([^\"]+)\".*" "\\1")
  list(APPEND pending ${includes})
endwhile()

foreach(name sim history assert)
  set_target_properties(holdfast_${name} PROPERTIES EXPORT_NAME ${name})
  install(TARGETS holdfast_${name} EXPORT holdfast-sim INCLUDES DESTINATION ${include_dir})
endforeach()
install(EXPORT holdfast-sim NAMESPACE holdfast:: DESTINATION ${package_dir})
install(FILES FindHoldfastSimDependencies.cmake DESTINATION ${package_dir})
