// Source rules that a test can enforce. Each returns one message per offending line of a file.
#pragma once

#include <string>
#include <vector>

#include "tests/project/lint/source_tree.h"

namespace holdfast::lint {

using Findings = std::vector<std::string>;

// Finds lines longer than 100 columns.
Findings long_lines(const SourceFile& file);
// Finds function bodies longer than 70 lines.
Findings long_functions(const SourceFile& file);
// Finds a co_await that is part of a larger expression, or whose statement contains a brace or a
// bracket. GCC 12 miscompiles those forms (GCC PR 106188, PR 99576).
Findings bad_awaits(const SourceFile& file);
// Finds uses of real time, system randomness, threads, environment variables and unordered
// containers in code that runs in the simulator.
Findings nondeterminism(const SourceFile& file);
// Finds includes of a higher layer, or of a library that the file's layer may not use.
Findings layering_violations(const SourceFile& file);
// Finds output of the program that bypasses the escaping in cli/print.h.
Findings unescaped_output(const SourceFile& file);

}  // namespace holdfast::lint
