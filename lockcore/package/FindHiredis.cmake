# Defines Hiredis::Hiredis for both hiredis 0.14, which has no CMake package, and 1.x.
find_path(HIREDIS_INCLUDE_DIR hiredis/hiredis.h)
find_library(HIREDIS_LIBRARY hiredis)
if(HIREDIS_INCLUDE_DIR)
  file(STRINGS ${HIREDIS_INCLUDE_DIR}/hiredis/hiredis.h version_lines
    REGEX "^#define HIREDIS_(MAJOR|MINOR|PATCH) ")
  string(REGEX REPLACE "[^0-9;]" "" version_numbers "${version_lines}")
  string(REPLACE ";" "." HIREDIS_VERSION "${version_numbers}")
endif()
include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(Hiredis
  REQUIRED_VARS HIREDIS_LIBRARY HIREDIS_INCLUDE_DIR VERSION_VAR HIREDIS_VERSION)
if(Hiredis_FOUND AND NOT TARGET Hiredis::Hiredis)
  add_library(Hiredis::Hiredis UNKNOWN IMPORTED)
  set_target_properties(Hiredis::Hiredis PROPERTIES IMPORTED_LOCATION ${HIREDIS_LIBRARY}
    INTERFACE_INCLUDE_DIRECTORIES ${HIREDIS_INCLUDE_DIR}
    INTERFACE_SYSTEM_INCLUDE_DIRECTORIES ${HIREDIS_INCLUDE_DIR})
endif()

# Defines Hiredis::Ssl if the same installation has hiredis_ssl (1.x) and OpenSSL is found.
if(Hiredis_FOUND AND EXISTS ${HIREDIS_INCLUDE_DIR}/hiredis/hiredis_ssl.h)
  cmake_path(GET HIREDIS_LIBRARY PARENT_PATH hiredis_folder)
  find_library(HIREDIS_SSL_LIBRARY hiredis_ssl PATHS ${hiredis_folder} NO_DEFAULT_PATH)
  find_package(OpenSSL 1.1.1 QUIET)
  if(HIREDIS_SSL_LIBRARY AND TARGET OpenSSL::SSL AND NOT TARGET Hiredis::Ssl)
    add_library(Hiredis::Ssl UNKNOWN IMPORTED)
    set_target_properties(Hiredis::Ssl PROPERTIES IMPORTED_LOCATION ${HIREDIS_SSL_LIBRARY}
      INTERFACE_LINK_LIBRARIES "Hiredis::Hiredis;OpenSSL::SSL;OpenSSL::Crypto")
  endif()
endif()
mark_as_advanced(HIREDIS_INCLUDE_DIR HIREDIS_LIBRARY HIREDIS_SSL_LIBRARY)
