#include "tests/lockcore/mutants/first_bug.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <vector>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/plan/plan.h"
#include "scenarios/src/search/shrink.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/lockcore/random/lock_core_rules.h"

namespace holdfast::test {
namespace {

double cpu_time() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

// The trials of `holdfast test` for one file.
struct Search {
  std::shared_ptr<const plan::Subject> subject;  // The plan refers to it, so it must not move.
  std::vector<plan::PlannedTrial> plan = plan::plan_trials(*subject, {});
  std::size_t runs = 0;
  double seconds = 0;

  plan::Trial next_trial() {
    const std::size_t index = runs++;
    if (index < plan.size()) return plan[index].completed().trial;
    return plan::random_trial(*subject, {}, /*seed=*/1, index - plan.size());
  }
};

Search load_example(const std::string& file, const std::map<std::string, std::string>& set = {}) {
  const std::string text = model::read_text_file(file).value_or("");
  return {std::make_shared<plan::Subject>(
      std::get<plan::Subject>(plan::parse_subject(text, file, set)))};
}

std::vector<Search> searches_for(const std::string& protocol) {
  const std::string folder = HOLDFAST_CATALOGUE "/../examples/locks/";
  if (!protocol.empty()) {
    const std::string lock = R"({ "protocol": ")" + protocol + "\" }";
    const char* file = protocol.starts_with("redlock") ? "redlock.json" : "single.json";
    return {load_example(folder + file, {{"/lock", lock}})};
  }
  std::vector<Search> all;
  for (const std::string& file : model::json_files(folder)) all.push_back(load_example(file));
  return all;
}

// Shrinks a violation, and returns the columns "faults", "clients" and "finding".
std::string describe(const Search& search, const model::Scenario& scenario,
                     const check::Finding& bug) {
  const search::Example example{plan::trial_text(scenario), bug};
  const auto shrunk = search::shrink(*search.subject, example, [] { return false; });
  const auto found = search.subject->parse(shrunk.trial).value_or(model::Scenario());
  return fmt::format("{:6} {:7}  {}: {} ({})", found.faults.size(), found.clients.size(),
                     found.name, shrunk.finding.slug(), name(bug.check));
}

// The search would follow a lead up, and a protocol's reliance on the wall clock is never a bug.
bool is_mistake(const check::Finding& one) {
  return one.is_bug() || random::is_lead(one) || one.is(check::Excuse::wall_clock);
}

}  // namespace

bool print_first_bug(double cpu_seconds, const std::string& protocol) {
  std::vector<Search> searches = searches_for(protocol);
  std::size_t runs = 0;
  const auto effort = [&] { return fmt::format("{:7} {:7.2f}", runs, cpu_time()); };
  std::string by_stricter_rule;

  for (double start = 0; (start = cpu_time()) < cpu_seconds;) {
    Search& next = *std::ranges::min_element(searches, {}, &Search::seconds);
    const auto scenario = next.subject->scenario_of(next.next_trial());
    if (!scenario) continue;
    simulated::SimRun run(*scenario);
    const check::CheckResult& result = run.run(plan::kTrialSeed);
    ++runs;

    const auto violations = engine::classify(*scenario, run.history(), result);
    if (const auto bug = std::ranges::find_if(violations, is_mistake); bug != violations.end()) {
      const std::string until_found = effort();
      fmt::print("{} {}\n", until_found, describe(next, *scenario, *bug));
      return true;
    }

    const auto broken = by_stricter_rule.empty()
                            ? random::find_bug(*scenario, run.history(), result)
                            : std::nullopt;
    if (broken) {
      by_stricter_rule = fmt::format("{} {:6} {:7}  {}: only by the lock core's rules ({})",
                                     effort(), scenario->faults.size(), scenario->clients.size(),
                                     scenario->name, name(*broken));
    }
    next.seconds += cpu_time() - start;
  }

  const bool was_found = !by_stricter_rule.empty();
  fmt::print("{}\n", was_found ? by_stricter_rule : effort() + "      -       -  no bug found");
  return was_found;
}

}  // namespace holdfast::test
