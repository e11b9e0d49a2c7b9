#include "scenarios/src/commands/explore/baseline.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "reports/render/escape.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/model/catalogue_files.h"
#include "scenarios/src/model/document.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/trust.h"

namespace holdfast::explore {
namespace {

// Returns the member `key` of `object`, or an empty value.
const model::Value& member_of(const model::Value& object, std::string_view key) {
  static const model::Value none{.members = {}};
  const model::Value* const found = object.find(key);
  return found != nullptr ? *found : none;
}

}  // namespace

// Reads only the keys that it compares, so that a finding counts even if its driver has moved.
std::string Baseline::read(const std::string& folder) {
  if (!std::filesystem::is_directory(folder)) return "expected a folder of findings";
  for (const std::string& file : model::catalogue_files(folder)) {
    model::Errors errors;
    const auto text = model::read_included_file(file, folder, {}, errors);
    if (!text) return errors.sorted().front().message;
    const auto document = model::read_document(*text, file, errors);
    if (!document || member_of(*document, "name").text.empty()) {
      return file + " is not a finding; repair or remove it";
    }

    // Accept each invariant that the file expects to be violated, always or sometimes.
    Known known{.violated = {},
                .faults = member_of(*document, "faults").items.size(),
                .command = member_of(member_of(*document, "finding"), "command").text};
    for (const check::InvariantInfo& invariant : check::kRegistry) {
      const auto expected = model::kExpectationNames.find(
          member_of(member_of(*document, "expect"), invariant.name).text);
      if (expected && expected != model::Expectation::holds) known.violated.push_back(invariant.id);
    }
    known_.emplace(member_of(*document, "name").text, std::move(known));
  }
  return "";
}

std::optional<std::string> Baseline::objection(const Finding& finding) const {
  // Count the faults as the file lists them, without those that the parser derives.
  const std::size_t faults = nlohmann::json::parse(finding.trial).at("faults").size();
  const std::string command = report::valid_utf8(finding.explanation.command.guarded_id());
  const auto is_as_severe = [&](check::Invariant invariant) {
    const analysis::Violation accepted{invariant, 0, finding.violation.diagnosis};
    return accepted.severity_rank() <= finding.violation.severity_rank();
  };

  std::string reason = "is not in the baseline";
  const auto [first, last] = known_.equal_range(finding.name);
  for (auto entry = first; entry != last; ++entry) {
    const Known& known = entry->second;
    if (std::ranges::none_of(known.violated, is_as_severe)) {
      reason = fmt::format("now violates {}", name(finding.violation.invariant));
    } else if (faults < known.faults) {
      reason =
          fmt::format("now needs {} instead of {}", report::counted(faults, "fault"), known.faults);
    } else if (!finding.violation.is_limit() && !command.empty() && !known.command.empty() &&
               command != known.command) {
      reason = fmt::format(R"(now comes from "{}" instead of "{}")", command, known.command);
    } else {
      return std::nullopt;
    }
  }
  return reason;
}

}  // namespace holdfast::explore
