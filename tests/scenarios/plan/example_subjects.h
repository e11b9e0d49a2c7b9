// The lock files that the tests of the plan and the search start from.
#pragma once

#include <nlohmann/json.hpp>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/plan/subject.h"

namespace holdfast::example_subjects {

using Json = nlohmann::json;
using model::Scenario;
using Overrides = std::map<std::string, std::string>;

inline const std::string kScenarios = HOLDFAST_SOURCE_DIR "/scenarios/";

inline plan::Subject example(const std::string& name, const Overrides& set = {}) {
  const std::string file = kScenarios + "examples/locks/" + name + ".json";
  return std::get<plan::Subject>(
      plan::parse_subject(model::read_text_file(file).value_or(""), file, set));
}

// Returns a shipped protocol with a TTL of 2 s, changed by a JSON merge patch.
inline plan::Subject with_protocol(const std::string& name, const std::string& patch = "{}") {
  const auto text = model::read_text_file(kScenarios + "protocols/" + name + ".json");
  Json protocol = Json::parse(text.value_or(""), nullptr, true, true);
  protocol["lease"] = "2s";
  if (protocol.contains("every")) protocol["every"] = "700ms";
  protocol.merge_patch(Json::parse(patch));
  return example(protocol.contains("quorum") ? "redlock" : "single",
                 {{"/lock", Json({{"protocol", protocol}, {"request_timeout", "250ms"}}).dump()}});
}

}  // namespace holdfast::example_subjects
