// Registers each case twice, as "Simulated.E1..." and "Real.E1...". Slow cases use the suite
// "SlowReal" instead of "Real". CTest skips that suite, which prints its measured times.
#include <gtest/gtest.h>

#include <iostream>
#include <sstream>
#include <string>

#include "tests/conformance/harness/case_runner.h"

namespace holdfast::conformance {
namespace {

class CaseTest : public testing::Test {
 public:
  CaseTest(World world, const Case& test_case) : world_(world), case_(test_case) {}
  void TestBody() override {
    std::ostringstream times;
    const Mismatch mismatch = run_case(world_, case_, &times);
    EXPECT_FALSE(mismatch) << case_.id << ": " << mismatch.text;
    if (case_.label == Label::slow && world_ == World::real) std::cout << times.str() << "\n";
  }

 private:
  World world_;
  const Case& case_;
};

void add(const std::string& suite, World world, const Case& test_case) {
  const std::string name = std::string(test_case.id) + std::string(test_case.name);
  testing::RegisterTest(
      suite.c_str(), name.c_str(), nullptr, nullptr, __FILE__, __LINE__,
      [world, &test_case]() -> CaseTest* { return new CaseTest(world, test_case); });
}

}  // namespace
}  // namespace holdfast::conformance

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  using holdfast::conformance::Label;
  using holdfast::conformance::World;
  for (const holdfast::conformance::Case* test_case : holdfast::conformance::all_cases()) {
    holdfast::conformance::add("Simulated", World::simulated, *test_case);
    holdfast::conformance::add(test_case->label == Label::ci ? "Real" : "SlowReal", World::real,
                               *test_case);
  }
  return RUN_ALL_TESTS();
}
