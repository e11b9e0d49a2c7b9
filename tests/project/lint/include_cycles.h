// Finds include cycles between modules. A module is x.h together with x.cc, and is named by its
// path without the extension.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tests/project/lint/source_tree.h"

namespace holdfast::lint {

using Cycle = std::set<std::string>;  // Modules that all include each other, perhaps indirectly.

// Returns the strongly connected components of the include graph that have several modules.
std::set<Cycle> include_cycles(const std::vector<SourceFile>& files);

}  // namespace holdfast::lint
