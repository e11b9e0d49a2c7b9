// The version of the library, semantic (semver.org): programs written for x.y compile and link
// with every later x.z. While x is 0, y takes x's place.
#pragma once

#define HOLDFAST_VERSION_MAJOR 0
#define HOLDFAST_VERSION_MINOR 1
#define HOLDFAST_VERSION_PATCH 0
#define HOLDFAST_VERSION "0.1.0"
// For #if: 1.2.3 is 1'002'003.
#define HOLDFAST_VERSION_NUMBER \
  (HOLDFAST_VERSION_MAJOR * 1000000 + HOLDFAST_VERSION_MINOR * 1000 + HOLDFAST_VERSION_PATCH)
