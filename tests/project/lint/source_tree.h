// Reads the project's sources for the lint tests.
#pragma once

#include <string>
#include <vector>

namespace holdfast::lint {

struct SourceFile {
  std::string path;  // Relative to the project root.
  std::vector<std::string> lines;
};

// Returns all .h and .cc files of the project, sorted by path.
std::vector<SourceFile> sources();

// Replaces comments and the contents of literals with spaces. Line and column numbers are
// preserved.
std::vector<std::string> code_only(const std::vector<std::string>& lines);

}  // namespace holdfast::lint
