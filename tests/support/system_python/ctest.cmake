# CTest runs this file before the tests, which inherit its environment.
set(ENV{PATH} "${CMAKE_CURRENT_LIST_DIR}:$ENV{PATH}")
unset(ENV{VIRTUAL_ENV})
unset(ENV{HOLDFAST_PYTHON})
