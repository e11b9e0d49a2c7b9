// Usage: holdfast_random [COUNT [FIRST [FILE...]]]
// Runs COUNT random scenarios starting at seed FIRST and prints statistics. Exits with 1 if a
// guarantee was violated, and writes the violating scenarios to the working directory. With files,
// runs COUNT trials of the correct lock in each (see correct_locks.h).
#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include "scenarios/src/model/files/trust.h"
#include "tests/lockcore/random/correct_locks.h"
#include "tests/lockcore/random/random_runs.h"

namespace holdfast::random {
namespace {

// Prints one line for the file, and one for each violation. Returns false if there was any.
bool check_correct_lock(const std::string& file, std::uint64_t first, std::uint64_t count) {
  const Outcome outcome = run_correct_lock(file, first, count);
  const std::string name = std::filesystem::path(file).stem();
  fmt::print("{}: {} runs, {} violations; held:", name, outcome.runs, outcome.violation_count);
  for (const check::Check check : kUnconditionalInvariants) {
    fmt::print(" {} {}", check::name(check), outcome.of(check).held);
  }
  fmt::print("\n");

  for (const Violation& violation : outcome.violations) {
    const std::string saved = fmt::format("{}-{}.json", name, violation.seed);
    std::ofstream(saved) << violation.file;
    fmt::print("VIOLATED {}: holdfast run {} --seed 1\n", check::name(violation.check), saved);
  }
  std::fflush(stdout);
  return outcome.violation_count == 0;
}

}  // namespace
}  // namespace holdfast::random

int main(int argc, char** argv) {
  using namespace holdfast;
  const std::uint64_t count = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1'000;
  const std::uint64_t first = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 1;
  if (count == 0) {
    std::fprintf(stderr, "usage: holdfast_random [COUNT [FIRST [FILE...]]]\n");
    return 2;
  }
  if (argc > 3) {
    model::allow_exec();
    bool passed = true;
    for (int i = 3; i < argc; ++i) passed &= random::check_correct_lock(argv[i], first, count);
    return passed ? 0 : 1;
  }

  const random::Outcome outcome = random::run_random(first, count, std::nullopt);
  std::printf("%llu runs, %llu with all guarantees applicable, %llu grants, %llu contended\n",
              static_cast<unsigned long long>(outcome.runs),
              static_cast<unsigned long long>(outcome.fully_guaranteed),
              static_cast<unsigned long long>(outcome.grants),
              static_cast<unsigned long long>(outcome.contended_grants));
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    const auto check = static_cast<check::Check>(i);
    std::printf("  %-18s held %8llu  violated %8llu\n", std::string(check::name(check)).c_str(),
                static_cast<unsigned long long>(outcome.counts[i].held),
                static_cast<unsigned long long>(outcome.counts[i].violated));
  }
  std::printf(
      "held:violated for lease-exclusion, key-lost and token-order, by fault class and "
      "deployment\n");
  for (const random::Row& row : random::kGuaranteeTable) {
    std::printf("%s\n", std::string(row.name).c_str());
    for (const random::Coverage& coverage :
         outcome.coverage[static_cast<std::size_t>(row.fault_class)]) {
      std::printf("  ");
      for (const random::Count& part : coverage) {
        std::printf("%6llu:%-5llu", static_cast<unsigned long long>(part.held),
                    static_cast<unsigned long long>(part.violated));
      }
    }
    std::printf("\n");
  }
  for (const random::Violation& violation : outcome.violations) {
    const std::string name = "random-" + std::to_string(violation.seed) + ".json";
    std::ofstream(name) << violation.file;
    std::printf("VIOLATED %s: holdfast run %s --seed %llu\n",
                std::string(check::name(violation.check)).c_str(), name.c_str(),
                static_cast<unsigned long long>(violation.seed));
  }
  std::printf("%llu guarantee violations\n",
              static_cast<unsigned long long>(outcome.violation_count));
  return outcome.violation_count == 0 ? 0 : 1;
}
