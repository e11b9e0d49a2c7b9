// Finds the files that `holdfast test` is to test.
#pragma once

#include "scenarios/src/cli/command_line.h"

namespace holdfast::cli {

// Like scenario_files(), but expands a folder to its lock files alone. Those include a file with a
// typo or a syntax error, so that it gets its message. The default is the working directory.
Arguments lock_files(const Arguments& paths);

}  // namespace holdfast::cli
