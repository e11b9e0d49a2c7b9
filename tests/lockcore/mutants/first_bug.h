// Measures how long `holdfast test` takes to find a bug in the linked lock library.
#pragma once

#include <string>

namespace holdfast::test {

// Searches all of scenarios/examples/locks in turn, for `cpu_seconds` in total. If `protocol` is
// not empty, searches that protocol on one or three servers instead. Prints the runs and CPU
// seconds to the first bug, and its size after shrinking. If no run is labelled as a bug, prints
// the first one that breaks a rule of lock_core_rules.h. Returns false if there was neither.
bool print_first_bug(double cpu_seconds, const std::string& protocol);

}  // namespace holdfast::test
