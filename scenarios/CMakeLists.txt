add_subdirectory(src)
include(package/install.cmake)
