add_subdirectory(src)
add_subdirectory(drivers/cpp)
include(package/install.cmake)
