#include "scenarios/src/commands/compare/suite.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <stdexcept>

#include "reports/explain/harm.h"
#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/analysis/expectations.h"
#include "scenarios/src/commands/compare/roles.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/requires.h"
#include "scenarios/src/model/write/write.h"

namespace holdfast::compare {
namespace {

using nlohmann::ordered_json;

// These keep the simulation of a suite within a few seconds.
constexpr std::uint64_t kSuiteSeeds = 100, kSuiteDriverSeeds = 20;

// Returns the number of TTLs in which a master is replaced and a waiter takes over the lock.
std::int64_t failover_ttls(const model::Scenario& lock, const Roles& roles) {
  constexpr std::int64_t kTakeover = 2;  // The old key expires, and the waiter has its turn.
  if (roles.at("$monitored").empty()) return kTakeover;

  // Sentinels announce a result every 2 s. A cluster needs up to two timeouts to agree on a
  // failure.
  constexpr std::chrono::seconds kElection(5);
  const Duration detection =
      lock.cluster ? 2 * lock.cluster->node_timeout
                   : find_server(lock, roles.at("$monitored").front())->monitor.down_after;
  return (detection + kElection) / lock.lock.options.ttl + 1 + kTakeover;
}

// Completes the steps and faults of faults.json, and replaces their placeholders.
void fit_to_lock(ordered_json& value, const model::Scenario& lock, std::int64_t failover) {
  if (value.contains("suite")) {
    value.update(ordered_json(value["suite"]));
    value.erase("suite");
  }

  // A holder that finishes before a resync or a restart delay would hide that it has lost the lock.
  const std::int64_t resync = std::chrono::seconds(10) / lock.lock.options.ttl;
  if (value.is_object() && value.erase("outlasts_recovery") > 0 && lock.lock.options.watchdog) {
    value["work"] = fmt::format("{}ttl", failover + resync + 1);
  }
  if (value.contains("acquire")) {
    // The wait outlasts the fault and a resync. A library may give up after one attempt or error.
    value["wait"] = fmt::format("{}ttl", 3 * failover + resync);
    value["on_failure"] = "retry";
  }

  if (value.is_structured()) {
    for (ordered_json& part : value) fit_to_lock(part, lock, failover);
  } else if (value == "$resource") {
    value = lock.guarded.empty() ? "data" : lock.guarded.front().name;
  } else if (value.is_string()) {
    const auto text = value.get<std::string>();
    // Such as "2failover". A name would not start with a digit.
    const bool is_time = text.ends_with("failover") && text.front() <= '9';
    if (is_time) value = fmt::format("{:g}ttl", std::stod(text) * static_cast<double>(failover));
  }
}

// What the runs of a scenario showed.
struct Observed {
  // `fact` is an entry for "requires", or empty.
  Observed(const model::Scenario& scenario, const std::string& fact) : has_fact(!fact.empty()) {
    simulated::SimRun run(scenario);
    for (std::uint64_t seed = 1; seed <= scenario.seeds; ++seed) {
      const check::CheckResult& result = run.run(seed);
      batch.add(run.history(), result, &scenario);
      has_fact =
          has_fact && occurred(std::get<model::Fact>(model::parse_fact(fact)), run.history());
      for (const check::Finding& one : analysis::classify(scenario, run.history(), result)) {
        titles[one.label()].insert(one.title());
      }
    }
  }

  // Returns the value of "expect". A check with a bug is left out, so that it must hold.
  ordered_json expect() const {
    const analysis::RunStatistics& all = batch.statistics;
    ordered_json expected;
    for (const check::CheckInfo& one : check::all_checks()) {
      const auto& count = all.checks[static_cast<std::size_t>(one.id)];
      if (count.violated == 0 || count.first_bug_seed) continue;
      const bool is_certain =
          one.is_felt && count.violated == all.checked && all.violated_vacuous == 0;
      expected[std::string(one.name)] = is_certain ? "violated" : "can-be-violated";
    }
    return expected.is_null() ? ordered_json("no violation") : expected;
  }

  // Returns, for example, "two holders, but the data is protected (design limit: pause)".
  std::string text(const report::ScenarioResult& result) const {
    std::string words =
        report::what_happened(report::violated_checks(result), /*is_semaphore=*/false);
    if (safety_of(result) == report::Safety::safe && !words.empty()) {
      words = "no harm, but " + words;
    }
    if (safety_of(result) == report::Safety::data_protected) words += ", but the data is protected";
    for (const auto& [label, names] : titles) {
      words += fmt::format(" ({}: {})", name(label), report::listed({names.begin(), names.end()}));
    }
    return words;
  }

  analysis::BatchResult batch;
  std::map<report::Label, std::set<std::string>> titles;
  bool has_fact;  // The fact occurred in every run.
};

std::string commented(const ordered_json& file,
                      const std::map<std::string, std::string>& comments) {
  std::string text;
  for (const auto& [key, value] : file.items()) {
    text += text.empty() ? "{\n" : ",\n";
    if (comments.contains(key)) text += "\n  // " + comments.at(key) + "\n";
    text += fmt::format("  \"{}\": {}", key, model::format_json(value, "  "));
  }
  return text + "\n}\n";
}

SuiteScenario suite_scenario(const model::Scenario& lock, const ordered_json& entry) {
  using enum SuiteScenario::Result;
  const ordered_json& own = entry.at("suite");
  const auto name = own.at("name").get<std::string>();
  const Roles roles = roles_of(lock);
  const ordered_json faults = faults_for(entry, roles);
  if (faults.is_null()) return {name, left_out, "it needs a single master with a replica"};

  const std::string lock_file = std::filesystem::path(lock.file).filename();
  ordered_json file = {{"description", own.at("description")},
                       {"lock_file", lock_file},
                       {"seeds", uses_drivers(lock) ? kSuiteDriverSeeds : kSuiteSeeds},
                       {"clients", own.at("clients")},
                       {"faults", faults}};
  const std::int64_t failover = failover_ttls(lock, roles);
  for (const char* key : {"clients", "faults"}) fit_to_lock(file[key], lock, failover);
  if (faults.empty()) file.erase("faults");
  file["until"] =
      fmt::format("{}ttl", 2 * std::stoll(file["clients"]["B"][1]["wait"].get<std::string>()));
  for (const auto& client : own.at("clients").items()) {
    file["requires"].push_back(client.key() + " acquired");
  }

  // The suite's folder does not exist yet, so the scenario is parsed as if it were beside the lock.
  const auto parse = [&] {
    return model::parse_text(file.dump(), model::folder_of(lock.file) + name, {},
                             model::Worlds::sim_only);
  };
  const model::ParseResult draft = parse();
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&draft)) {
    return {name, left_out, errors->front().message};
  }

  const Observed seen(std::get<model::Scenario>(draft), own.value("may_require", ""));
  file["expect"] = seen.expect();
  const auto result =
      analysis::conclude(std::get<model::Scenario>(parse()), history::World::sim, 1, seen.batch);
  const bool has_bug = seen.titles.contains(report::Label::bug);
  if (!has_bug && !result.met) return {name, left_out, result.not_met_reason};

  SuiteScenario made{name, safety_of(result) == report::Safety::safe ? survives : harmed,
                     seen.text(result)};
  if (has_bug) made.result = bug;
  if (seen.has_fact && made.result == survives) file["requires"].push_back(own.at("may_require"));
  file["lock_file"] = "../" + lock_file;
  const std::string recorded =
      "Recorded: " + (made.detail.empty() ? "no violation" : made.detail) + ".";
  made.text = commented(
      file,
      {{"clients", own.at("comment").get<std::string>()},
       {"requires", "A lock that stops working must not pass."},
       {"expect", has_bug ? "The lock had a bug when this was recorded. A bug is never expected."
                          : recorded}});
  return made;
}

}  // namespace

void make_suite(const model::Scenario& lock, const std::function<void(SuiteScenario)>& take) {
  const std::string path = model::data_path("comparisons/faults.json");
  const auto text = model::read_text_file(path);
  if (!text) throw std::runtime_error("cannot read " + path + "; reinstall or set HOLDFAST_DATA");

  const auto file =
      ordered_json::parse(*text, nullptr, /*allow_exceptions=*/true, /*ignore_comments=*/true);
  for (const ordered_json& entry : file.at("faults")) {
    if (entry.contains("suite")) take(suite_scenario(lock, entry));
  }
}

}  // namespace holdfast::compare
