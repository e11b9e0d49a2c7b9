// The library version (semver.org). The changelog says what stays compatible.
#pragma once

// CMake reads the version from these three lines.
#define HOLDFAST_VERSION_MAJOR 1
#define HOLDFAST_VERSION_MINOR 0
#define HOLDFAST_VERSION_PATCH 0

// The version as one number, for use in #if. Version 1.2.3 is 1002003.
#define HOLDFAST_VERSION_NUMBER \
  (HOLDFAST_VERSION_MAJOR * 1000000 + HOLDFAST_VERSION_MINOR * 1000 + HOLDFAST_VERSION_PATCH)

// The version as a string literal, such as "1.2.3".
#define HOLDFAST_VERSION \
  HOLDFAST_DETAIL_EXPAND(HOLDFAST_VERSION_MAJOR, HOLDFAST_VERSION_MINOR, HOLDFAST_VERSION_PATCH)
#define HOLDFAST_DETAIL_EXPAND(major, minor, patch) HOLDFAST_DETAIL_QUOTE(major, minor, patch)
#define HOLDFAST_DETAIL_QUOTE(major, minor, patch) #major "." #minor "." #patch
