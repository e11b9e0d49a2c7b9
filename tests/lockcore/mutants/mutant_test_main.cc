// Runs the scenarios that scenarios.json lists for a mutant, using the linked lock library.
//   caught NAME     With the mutant: each listed check must be violated in some run.
//   silent NAME     Without it: none may be violated, unless the scenario expects that.
//   named NAMES...  scenarios.json must list exactly these mutants.
//   search SECONDS [PROTOCOL]  Searches for a bug instead. See first_bug.h.
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "reports/check/checker.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/run/expectations.h"
#include "scenarios/src/run/scenario_runs.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/lockcore/mutants/first_bug.h"
#include "tests/lockcore/random/fleet.h"
#include "tests/lockcore/random/retry_progress.h"
#include "tests/support/catalogue.h"

namespace {

using namespace holdfast;
using model::NegativeControl;
using model::Scenario;

constexpr std::uint64_t kSeeds = 50;

bool fail(const std::string& text) {
  std::printf("FAILED: %s\n", text.c_str());
  return false;
}

std::variant<Scenario, std::string> parse(const std::string& file,
                                          const std::map<std::string, std::string>& set) {
  auto parsed = model::parse_file(file, set);
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    return errors->front().text();
  }
  return std::move(std::get<Scenario>(parsed));
}

bool expects(const Scenario& scenario, const std::string& check) {
  const auto found = scenario.expect.find(check);
  return found != scenario.expect.end() && found->second != model::Expectation::holds;
}

// Runs one negative control. Without the mutant, the scenario's `requires` facts are ignored,
// because they often occur only with the bug.
bool check_control(const NegativeControl& control, Scenario scenario, bool mutated) {
  if (!mutated) scenario.required_facts.clear();
  engine::Tally tally;
  simulated::SimRun run(scenario);
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const check::CheckResult& result = run.run(seed);
    tally.add(run::tally_run(scenario, run.history(),
                             check::with_lock_core_rules(run.history(), result)));
  }

  bool good = true;
  bool distinguishes = false;
  std::printf("%s: %s: %llu of %llu runs checked\n", scenario.name.c_str(), control.name.c_str(),
              static_cast<unsigned long long>(tally.checked),
              static_cast<unsigned long long>(tally.totals.runs));
  if (tally.checked == 0) good = fail("no run was checked: " + tally.vacuous_reason);
  for (const std::string& check : control.violates) {
    const auto& count = tally.checks[check::find_check(check)];
    std::printf("  %s: violated in %llu, held in %llu; %s\n", check.c_str(),
                static_cast<unsigned long long>(count.violated),
                static_cast<unsigned long long>(count.held), count.not_checked_reason.c_str());
    const bool expected = expects(scenario, check);
    distinguishes = distinguishes || (!expected && (mutated || count.held > 0));
    if (mutated && count.violated == 0) good = fail("the bug does not violate " + check);
    if (!mutated && !expected && count.violated > 0) {
      good = fail(check + " is violated without the bug, too");
    }
  }
  if (!distinguishes)
    good = fail("the negative control lists no invariant that holds without the bug");
  return good;
}

nlohmann::json mutant_scenarios() {
  return nlohmann::json::parse(
      std::ifstream(HOLDFAST_CATALOGUE "/../../tests/lockcore/mutants/scenarios.json"));
}

// Runs one of the checks in fleet.h. It must fail with the mutant, and pass without it.
bool check_fleet(const std::string& name, bool mutated) {
  const std::map<std::string, std::string (*)(std::uint64_t)> checks = {
      {"contention", random::check_contention},
      {"departed-waiters", random::check_departed_waiters},
      {"queue-against-polling", random::check_queue_against_polling},
      {"no-waiter-starves", random::check_no_waiter_starves},
      {"master-found", random::check_master_is_found},
      {"replaced-master", random::check_replaced_master_is_avoided},
      {"split", random::check_split_has_one_side},
      {"maintenance", random::check_maintenance_keeps_locks},
      {"reprieve", random::check_unreplicated_lease_ends_in_time},
      {"released", random::check_released_key_stays_away},
      {"restart", random::check_restart_is_waited_out},
      {"waiters", random::check_waiters_give_up_in_time},
      {"hand-over", random::check_hand_over}};
  const std::map<std::string, std::uint64_t> long_runs = {
      {"contention", 2}, {"no-waiter-starves", 8}, {"split", 16}, {"maintenance", 20}};
  const std::uint64_t seeds = long_runs.contains(name) ? long_runs.at(name) : kSeeds;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const std::string error = checks.at(name)(seed);
    if (error.empty()) continue;
    std::printf("%s: %s\n", name.c_str(), error.c_str());
    return mutated || fail("that happens without the bug, too");
  }
  return !mutated || fail(name + " does not notice the bug");
}

bool run_all(const std::string& mutant, bool mutated) {
  bool good = true;
  int scenarios = 0;
  for (nlohmann::json& row : mutant_scenarios()) {
    if (row.at("mutant") != mutant) continue;
    ++scenarios;
    if (row.contains("fleet")) {
      good = check_fleet(row.at("fleet"), mutated) && good;
      continue;
    }
    NegativeControl control{.name = mutant, .violates = row.at("violates")};
    for (const auto& change : row["set"].items()) control.set[change.key()] = change.value().dump();
    const std::string name = row.at("scenario");
    auto broken = parse(find_in_catalogue(HOLDFAST_CATALOGUE, name).value_or(name), control.set);
    if (const auto* error = std::get_if<std::string>(&broken)) return fail(*error);
    good = check_control(control, std::move(std::get<Scenario>(broken)), mutated) && good;
  }
  if (scenarios == 0) good = fail("no scenario names the mutant " + mutant);
  return good;
}

bool all_named(std::span<char* const> names) {
  std::set<std::string> on_disk(names.begin(), names.end());
  std::set<std::string> named;
  for (const auto& row : mutant_scenarios()) named.insert(row.at("mutant").get<std::string>());
  bool good = !on_disk.empty();
  for (const std::string& name : on_disk) {
    if (!named.contains(name)) good = fail("no scenario names the mutant " + name);
  }
  for (const std::string& name : named) {
    if (!on_disk.contains(name)) good = fail("there is no mutant " + name);
  }
  return good;
}

}  // namespace

int main(int argc, char** argv) {
  const std::span<char* const> arguments(argv, static_cast<std::size_t>(argc));
  const std::string_view what = argc > 1 ? arguments[1] : "";
  if (what == "named") return all_named(arguments.subspan(2)) ? 0 : 1;
  if (argc == 3 && what == "caught") return run_all(arguments[2], true) ? 0 : 1;
  if (argc == 3 && what == "silent") return run_all(arguments[2], false) ? 0 : 1;
  if (argc >= 3 && what == "search") {
    return test::print_first_bug(std::stod(arguments[2]), argc > 3 ? arguments[3] : "") ? 0 : 1;
  }
  fail("expected: caught NAME | silent NAME | named NAMES... | search SECONDS [PROTOCOL]");
  return 2;
}
