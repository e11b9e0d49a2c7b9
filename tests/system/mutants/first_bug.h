// Measures how long `holdfast explore` takes to find a bug in the linked lock library.
#pragma once

#include <string>

namespace holdfast::test {

// Searches all of scenarios/examples/explore in turn, for `cpu_seconds` in total. If `protocol` is
// not empty, searches that protocol on one or three servers instead. Prints the runs and CPU
// seconds to the first bug, and its size after shrinking. Returns false if there was no bug.
bool print_first_bug(double cpu_seconds, const std::string& protocol);

}  // namespace holdfast::test
