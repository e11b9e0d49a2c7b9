// CMake needs one source file to build the precompiled header that all tests share.
