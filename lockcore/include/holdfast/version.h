// The library version (semver.org). Before 1.0, a new minor version may break compatibility.
#pragma once

#define HOLDFAST_VERSION_MAJOR 0
#define HOLDFAST_VERSION_MINOR 4
#define HOLDFAST_VERSION_PATCH 0
#define HOLDFAST_VERSION "0.4.0"
// The version as one number, for use in #if. Version 1.2.3 is 1002003.
#define HOLDFAST_VERSION_NUMBER \
  (HOLDFAST_VERSION_MAJOR * 1000000 + HOLDFAST_VERSION_MINOR * 1000 + HOLDFAST_VERSION_PATCH)
