#include "tests/lockcore/random/correct_locks.h"

#include <gtest/gtest.h>

#include "scenarios/src/model/files/file_text.h"

namespace holdfast::random {
namespace {

TEST(CorrectLocks, NoFaultMakesTheCheckerAccuseThem) {
  const auto files = model::json_files(HOLDFAST_SOURCE_DIR "/tests/lockcore/random/correct");
  ASSERT_FALSE(files.empty());
  for (const std::string& file : files) {
    const Outcome outcome = run_correct_lock(file, 1, 25);
    for (const Violation& violation : outcome.violations) {
      ADD_FAILURE() << check::name(violation.check) << " in " << violation.file;
    }
    EXPECT_GT(outcome.of(check::Check::progress).held, 0U) << file;
    EXPECT_GT(outcome.of(check::Check::key_left_behind).held, 0U) << file;
  }
}

}  // namespace
}  // namespace holdfast::random
