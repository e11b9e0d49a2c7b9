// What a live test says when a lock did harm. Live tests are tried again when they fail, because
// machines are busy; one that has said this stays failed (findings.sh).
#pragma once

namespace holdfast::test {

inline constexpr const char* kFinding = "SAFETY FINDING: ";

}  // namespace holdfast::test
