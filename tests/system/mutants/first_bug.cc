#include "tests/system/mutants/first_bug.h"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <vector>

#include "scenarios/src/commands/explore/shrink.h"
#include "scenarios/src/model/file_text.h"

namespace holdfast::test {
namespace {

double cpu_time() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

struct Search {
  explore::Subject subject;
  std::uint64_t runs = 0;
  double seconds = 0;
};

Search load_example(const std::string& file, const std::map<std::string, std::string>& set = {}) {
  const std::string text = model::read_text_file(file).value_or("");
  return {std::get<explore::Subject>(explore::parse_subject(text, file, set))};
}

std::vector<Search> searches_for(const std::string& protocol) {
  const std::string folder = HOLDFAST_CATALOGUE "/../examples/explore/";
  if (!protocol.empty()) {
    const std::string lock = R"({ "protocol": ")" + protocol + "\" }";
    const char* file = protocol.starts_with("redlock") ? "redlock.json" : "single.json";
    return {load_example(folder + file, {{"/lock", lock}})};
  }
  std::vector<Search> all;
  for (const std::string& file : model::json_files(folder)) all.push_back(load_example(file));
  return all;
}

}  // namespace

bool print_first_bug(double cpu_seconds, const std::string& protocol) {
  std::vector<Search> searches = searches_for(protocol);
  std::size_t runs = 0;
  while (cpu_time() < cpu_seconds) {
    Search& next = *std::ranges::min_element(searches, {}, &Search::seconds);
    const double start = cpu_time();
    // Each search plans its trials anew, which takes a few runs, so the batches grow.
    const std::uint64_t batch = std::max<std::uint64_t>(25, next.runs / 4);
    const auto result =
        explore::search(next.subject, {.runs = next.runs + batch, .share = {next.runs}});
    const double end = cpu_time();
    next.seconds += end - start;
    next.runs += batch;
    runs += batch;
    for (const auto& [group, example] : result.examples) {
      // A step of the wall clock is a bug only for the lock library, which claims to survive it.
      if (!group.starts_with("bug-") && group != "weakness-wall-clock") continue;
      const auto shrunk = explore::shrink(next.subject, group, example, [] { return false; });
      const auto found = next.subject.parse(shrunk.trial).value_or(model::Scenario());
      std::printf("%7zu %7.2f %6zu %7zu  %s: %s (%s)\n", runs, end, found.faults.size(),
                  found.clients.size(), found.name.c_str(), shrunk.violation.title().c_str(),
                  std::string(name(example.invariant)).c_str());
      return true;
    }
  }
  std::printf("%7zu %7.2f %6s %7s  no bug found\n", runs, cpu_time(), "-", "-");
  return false;
}

}  // namespace holdfast::test
