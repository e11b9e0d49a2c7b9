// holdfast_random COUNT [FIRST]: runs that many random scenarios from seed FIRST (1), prints what
// was tried and writes the file of each breach to the working folder; exit 1 when there was one.
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <string>

#include "tests/system/random/random_runs.h"

int main(int argc, char** argv) {
  using namespace holdfast;
  const std::uint64_t count = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1'000;
  const std::uint64_t first = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 1;
  if (count == 0 || argc > 3) {
    std::fprintf(stderr, "usage: holdfast_random [COUNT [FIRST]]\n");
    return 2;
  }
  const random::Outcome outcome = random::run_random(first, count, std::nullopt);
  std::printf("%llu runs, %llu inside all bounds, %llu grants, %llu contended\n",
              static_cast<unsigned long long>(outcome.runs),
              static_cast<unsigned long long>(outcome.inside),
              static_cast<unsigned long long>(outcome.grants),
              static_cast<unsigned long long>(outcome.contended_grants));
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const auto invariant = static_cast<check::Invariant>(i);
    std::printf("  %-18s held %8llu  violated %8llu\n", std::string(check::name(invariant)).c_str(),
                static_cast<unsigned long long>(outcome.counts[i].held),
                static_cast<unsigned long long>(outcome.counts[i].violated));
  }
  std::printf("promise, backed, token-order as held:violated, by harm and servers\n");
  for (const random::Row& row : random::kSurvived) {
    std::printf("%s\n", std::string(row.name).c_str());
    for (const random::Shown& shown : outcome.shown[static_cast<std::size_t>(row.harm)]) {
      std::printf("  ");
      for (const random::Count& part : shown) {
        std::printf("%6llu:%-5llu", static_cast<unsigned long long>(part.held),
                    static_cast<unsigned long long>(part.violated));
      }
    }
    std::printf("\n");
  }
  for (const random::Breach& breach : outcome.breaches) {
    const std::string name = "random-" + std::to_string(breach.seed) + ".json";
    std::ofstream(name) << breach.file;
    std::printf("BREACH %s: holdfast run %s --seed %llu\n",
                std::string(check::name(breach.invariant)).c_str(), name.c_str(),
                static_cast<unsigned long long>(breach.seed));
  }
  std::printf("%llu breaches\n", static_cast<unsigned long long>(outcome.breach_count));
  return outcome.breach_count == 0 ? 0 : 1;
}
