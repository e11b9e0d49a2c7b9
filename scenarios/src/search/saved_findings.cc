#include "scenarios/src/search/saved_findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <stdexcept>

#include "reports/render/masked_json.h"
#include "reports/render/output_files.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/files/user_text.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/write/write.h"
#include "scenarios/src/search/anchors.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

// Returns the scenario of the finding's clients and faults, if the subject's lock supports them.
std::optional<model::Scenario> with_current_lock(const plan::Subject& subject, model::Value saved) {
  constexpr std::array kTrialKeys{"clients", "faults", "until", "abort_on_loss", "load", "network"};
  if (model::Value* const network = saved.find("network")) {
    std::erase_if(network->members, [](const model::Member& member) {
      const model::Value* const p99 = member.key == "latency" ? member.value.find("p99") : nullptr;
      return p99 == nullptr || p99->text != model::duration_literal(model::kFastLatency);
    });
  }
  std::erase_if(saved.members, [&](const model::Member& member) {
    return std::ranges::count(kTrialKeys, member.key) == 0 ||
           (member.key == "clients" && subject.scenario.application);
  });
  auto scenario = subject.parse(to_json(saved));
  return scenario && external::drivers_accept(*scenario) ? scenario : std::nullopt;
}

// Returns true if the finding in `file` names a lock file that exists, and is not the subject's.
bool is_of_other_lock(const plan::Subject& subject, const model::Value& saved,
                      const std::string& file) {
  const model::Value* const source = saved.find("finding")->find("file");
  if (source == nullptr) return false;
  const std::string lock_file = model::find_in_checkout(source->text, file);
  std::error_code ignored;
  return model::is_file(lock_file) &&
         !std::filesystem::equivalent(lock_file, subject.scenario.file, ignored);
}

// Returns true if an edit of the lock can make the fault hit another command than it once did.
bool may_move(const model::FaultSpec& fault) {
  const model::Trigger& when = fault.when;
  return counts_all_commands(when) || when.at.value_or(when.after) > Duration();
}

// Returns false if the replay shows no bug but is inconclusive, because a fault did not fire or may
// have hit a different command than when the finding was saved.
bool still_fits(const model::Scenario& scenario) {
  simulated::SimRun run(scenario);
  const check::CheckResult& result = run.run(plan::kTrialSeed);
  const auto found = engine::classify(scenario, run.history(), result);
  if (std::ranges::any_of(found, &check::Finding::is_bug)) return true;

  const auto fired =
      std::ranges::count(run.history().events, history::Kind::fault_fired, &history::Event::kind);
  return fired >= std::ssize(scenario.faults) && std::ranges::none_of(scenario.faults, may_move);
}

}  // namespace

SavedFindings::SavedFindings(const plan::Subject& subject, const std::string& parent,
                             const std::string& only)
    : folder(parent.empty()
                 ? std::filesystem::path(
                       model::beside_lock_file(subject.scenario.file, model::kFindingsSuffix))
                 : std::filesystem::path(parent) / (subject.output_name + model::kFindingsSuffix)) {
  model::Errors problems;
  for (const std::string& file : only.empty() ? model::json_files(folder) : std::vector{only}) {
    auto text = model::read_user_text(file, problems);
    if (!text) continue;
    // The lock's code gets the variables anyway. A file that may run none must not get them.
    if (model::is_exec_allowed()) text = report::unmasked_json(*text);
    const auto document = model::read_document(*text, file, problems);
    if (!document) continue;
    if (document->find("finding") == nullptr) {
      problems.add(document->origin,
                   R"(a saved finding needs "finding"; move or delete this file)");
      continue;
    }

    // Separate tests of two files with the same name share a folder in `parent`.
    if (only.empty() && !parent.empty() && is_of_other_lock(subject, *document, file)) continue;

    // Check the fit only for a single file. After a whole folder is replayed, a search follows
    // anyway.
    auto scenario = with_current_lock(subject, *document);
    if (scenario && !only.empty() && !scenario->application && !still_fits(*scenario)) {
      unfitting = true;
    } else if (scenario) {
      if (const model::Value* name = document->find("name")) scenario->name = name->text;
      scenario->finding = {.file = file};
      // Without a driver, runs are cheap enough to try every seed that a finding can have.
      const model::Value* const seeds = document->find("seeds");
      const auto own =
          seeds == nullptr ? plan::kTrialSeed : static_cast<std::uint64_t>(seeds->integer);
      scenario->seeds = uses_drivers(*scenario)
                            ? std::clamp(own, plan::kTrialSeed, kSeedsPerFinding)
                            : kSeedsPerFinding;
      scenarios.push_back(std::move(*scenario));
    } else if (const auto alone = model::parse_text(*text, file);
               std::holds_alternative<model::Scenario>(alone)) {
      outdated.push_back(file);
    } else {
      errors.push_back(std::get<std::vector<model::ParseError>>(alone).front());
    }
  }
  if (!problems.empty()) errors = problems.sorted();
}

SearchResult SavedFindings::replay(const plan::Subject& subject, const SearchOptions& options) {
  SearchResult result = search::replay(subject, scenarios, options);
  std::erase_if(result.examples,
                [&](const auto& entry) { return !fails(subject, options, entry.second.finding); });
  for (const auto& [group, example] : result.examples) {
    reproducing_[group] = scenarios.at(example.rank.trial_number).finding->file;
  }
  return result;
}

std::string SavedFindings::save(const ExplainedExample& example) {
  const auto known = std::ranges::find_if(reproducing_, [&](const auto& one) {
    return check::begins_with_words(example.finding.key(), one.first);
  });
  if (known != reproducing_.end()) return known->second;

  const std::string& text = example.text.masked;
  if (const auto own = written_.find(example.finding.key()); own != written_.end()) {
    if (const auto problem = report::write_file(own->second, text)) {
      throw std::runtime_error(*problem);
    }
    return own->second;
  }

  auto problem = report::create_folder(folder.parent_path(), folder.filename());
  const std::string start = folder / example.finding.title();
  for (int number = 1; !problem; ++number) {
    std::string file = number == 1 ? start + ".json" : fmt::format("{}-{}.json", start, number);
    problem = report::write_file(file, text, report::IfExists::keep);
    if (report::is_plain_file(file) && model::read_text_file(file) == text) {
      return written_[example.finding.key()] = file;
    }
  }
  throw std::runtime_error(*problem);
}

}  // namespace holdfast::search
