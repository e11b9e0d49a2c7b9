// Maps the frames of a driver's or program's stack to the user's source files.
#pragma once

#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

using Frames = std::vector<report::Frame>;

// Returns the path that reports show: within its package, or from the working directory.
std::string short_path(const std::string& file);

// Returns true if the frame is in the user's own code, and not in a package or a shipped driver.
bool is_users(const report::Frame& frame);

// Java names a file only by its package. Returns the file in the user's project, or else `file`.
std::string with_source_root(const std::string& file, const model::DriverSpec& driver);

// Returns the text of the frame's line, or "" if its file cannot be read.
std::string source_line(const report::Frame& frame);

// Builds the location to report. It shows the innermost frame of the lock's own code, which may be
// the user's or an installed package.
report::SourceLocation describe_location(Frames frames, const model::DriverSpec& driver);

}  // namespace holdfast::replay
