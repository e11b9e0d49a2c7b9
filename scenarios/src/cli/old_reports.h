// Removes the reports of an earlier command, so that CI cannot mistake them for the reports of the
// current command if that fails early.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/src/cli/parse_arguments.h"

namespace holdfast::cli {

// Deletes the summaries that `command` writes below `out`, and their copies at --junit
// and --json. Call it before reading any input. Errors are ignored, because the command reports an
// unwritable output itself.
void remove_old_reports(std::string_view command, const std::string& out,
                        const po::variables_map& values);

}  // namespace holdfast::cli
