// A live test prints this prefix when it sees a lock safety violation. run_ctest.sh then fails the
// run even if the test passes on a retry.
#pragma once

namespace holdfast::test {

inline constexpr const char* kFinding = "SAFETY FINDING: ";

}  // namespace holdfast::test
