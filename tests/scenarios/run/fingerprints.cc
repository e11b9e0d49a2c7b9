// Usage: holdfast_fingerprints SEEDS WORKERS
// Prints each catalogue scenario with a hash of all its runs. The output must not depend on the
// compiler, the optimization level or the number of workers.
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/run/scenario_runs.h"

int main(int argc, char** argv) {
  using namespace holdfast;
  const auto seeds = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 100;
  const auto workers = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 1;
  const auto files = model::catalogue_files(HOLDFAST_SOURCE_DIR "/scenarios/catalogue");
  for (const auto& file : files) {
    const auto parsed = model::parse_file(file);
    const auto* one = std::get_if<model::Scenario>(&parsed);
    if (one == nullptr || !one->sim) continue;
    const auto all = run::tally_seeds(*one, {1, seeds}, {static_cast<unsigned>(workers)});
    std::printf("%s %llu runs %016llx\n", one->name.c_str(),
                static_cast<unsigned long long>(all.totals.runs),
                static_cast<unsigned long long>(all.fingerprints));
  }
  return 0;
}
