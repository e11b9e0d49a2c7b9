#include "scenarios/src/commands/explore/saved_findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/document.h"
#include "scenarios/src/model/file_text.h"

namespace holdfast::explore {
namespace {

// Returns the scenario of the finding's clients and faults, if the subject's lock supports them.
std::optional<model::Scenario> with_current_lock(const Subject& subject, model::Value finding) {
  constexpr std::array kTrialKeys{"clients", "faults", "until", "abort_on_loss"};
  std::erase_if(finding.members, [&](const model::Member& member) {
    return std::ranges::count(kTrialKeys, member.key) == 0 ||
           (member.key == "clients" && subject.scenario.application);
  });
  auto scenario = subject.parse(to_json(finding));
  try {
    if (scenario) external::check_drivers(*scenario);
    return scenario;
  } catch (const external::Failure& failure) {
    if (failure.exit_code != external::Failure::kRejected) throw;
    return std::nullopt;
  }
}

}  // namespace

SavedFindings::SavedFindings(const Subject& lock)
    : subject(lock),
      folder(model::folder_of(lock.scenario.file) + model::stem(lock.scenario.file) + ".findings") {
  model::Errors problems;
  for (const std::string& file : model::json_files(folder)) {
    const auto document =
        model::read_document(model::read_text_file(file).value_or(""), file, problems);
    if (!document) continue;
    const model::Value* const source = document->find("finding");
    const model::Value* const cause = source == nullptr ? nullptr : source->find("cause");
    if (cause == nullptr) {
      problems.add(document->origin,
                   R"(a saved finding needs "finding" with its "cause"; move or delete this file)");
      continue;
    }

    if (auto scenario = with_current_lock(subject, *document)) {
      scenario->name = model::stem(file);
      scenario->finding = {.file = file, .cause = cause->text};
      // The shrinker changes the seed only for a lock that is cheap to simulate.
      scenario->seeds = uses_drivers(*scenario) ? kTrialSeed : kSeedsPerFinding;
      if (const model::Value* seeds = document->find("seeds"); seeds && scenario->application) {
        scenario->seeds =
            std::clamp(static_cast<std::uint64_t>(seeds->integer), kTrialSeed, kSeedsPerFinding);
      }
      scenarios.push_back(std::move(*scenario));
    } else {
      outdated.push_back(file);
    }
  }
  errors = problems.sorted();
}

SearchResult SavedFindings::failing_replays(const SearchOptions& options) const {
  SearchResult result = replay(scenarios, options);
  std::erase_if(result.examples, [&](const auto& entry) {
    constexpr std::string_view kBug = "bug-";
    const auto& [group, example] = entry;
    return !group.starts_with(kBug) || subject.accepted.contains(group.substr(kBug.size()));
  });
  return result;
}

std::string SavedFindings::file_of(const Finding& finding) const {
  HOLDFAST_CHECK(finding.first_run - 1 < scenarios.size());
  const model::FindingSource& source = *scenarios[finding.first_run - 1].finding;
  return source.cause == finding.violation.title() ? source.file : "";
}

std::string SavedFindings::new_file(const Finding& finding) const {
  const std::string start = folder + "/" + finding.violation.title();
  std::string file = start + ".json";
  for (int number = 2; std::filesystem::exists(file); ++number) {
    file = fmt::format("{}-{}.json", start, number);
  }
  return file;
}

}  // namespace holdfast::explore
