// Maps the frames of a driver's or program's stack to the user's source files.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

using Frames = std::vector<report::Frame>;

// Returns true if the name of a file, class or function has a word such as "lock" or "mutex".
bool names_a_lock(const std::string& name);

// Returns the path that reports show: within its package, or from the working directory.
std::string short_path(const std::string& file);

// Returns true if the frame is in the user's own code, and not in a package or a shipped driver.
bool is_users(const report::Frame& frame);

// Returns true if the frame is in the application's own code. This needs more than is_users(),
// because a program's stacks also include the standard library and launch scripts.
bool is_in_project(const report::Frame& frame, const model::DriverSpec& program);

// Returns true if the frame is in a Redis client library. A lock that ships with a client, such as
// redis/lock.py or RedissonLock.java, does not count. Native code without line numbers, such as
// libhiredis.so, does.
bool is_in_client(const report::Frame& frame);

// Parses one line of a stack that Python, Node.js, Java, Go or PHP has printed. Returns nothing if
// the line names no source line.
std::optional<report::Frame> read_frame(const std::string& line, const model::DriverSpec& driver);

// Java names a file only by its package. Returns the file in the user's project, or else `file`.
std::string with_source_root(const std::string& file, const model::DriverSpec& driver);

// Returns the text of the frame's line, or "" if its file cannot be read.
std::string source_line(const report::Frame& frame);

// Builds the location to report. It shows the innermost frame of the lock's own code, which may be
// the user's or an installed package.
report::SourceLocation describe_location(Frames frames, const model::DriverSpec& driver);

}  // namespace holdfast::replay
