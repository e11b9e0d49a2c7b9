#include "scenarios/src/commands/explore/subject.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/overrides.h"
#include "scenarios/src/model/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using Json = nlohmann::ordered_json;

// Formats JSON with one line for each value that is short enough.
std::string pretty(const Json& value, const std::string& indent = "") {
  if (!value.is_structured() || value.empty()) return value.dump();
  std::vector<std::string> parts;
  for (const auto& item : value.items()) {
    const std::string key = value.is_object() ? Json(item.key()).dump() + ": " : "";
    parts.push_back(key + pretty(item.value(), indent + "  "));
  }
  const std::string_view brackets = value.is_object() ? "{}" : "[]";
  std::string line = fmt::format("{} {} {}", brackets[0], fmt::join(parts, ", "), brackets[1]);
  if (indent.size() + line.size() <= 100) return line;
  return fmt::format("{0}\n{1}  {2}\n{1}{3}", brackets[0], indent,
                     fmt::join(parts, ",\n  " + indent), brackets[1]);
}

// Returns values for the keys that a file may omit.
Json default_keys(const Json& document, const std::string& file) {
  Json keys = {{"holdfast", 1}, {"name", model::stem(file)}, {"description", "Explored"}};
  if (document.contains("clients")) return keys;
  const Json::json_pointer fencing("/lock/fencing");
  keys["guarded"]["data"]["fencing"] = document.contains(fencing) && document[fencing] == true;
  keys["clients"] = Json::parse(R"({ "A": [ { "acquire": "job" }, { "release": "job" } ] })");
  return keys;
}

// Makes the paths of drivers absolute, because findings are saved in another folder.
void relocate_drivers(const model::Scenario& model, Json& document) {
  const auto relocate = [](const model::DriverSpec& driver, Json& lock) {
    if (!driver.file.empty()) lock["driver"] = driver.file;
    if (!driver.command.empty()) lock["driver"] = driver.command;
  };
  if (model.lock.driver()) relocate(*model.lock.driver(), document["lock"]);
  for (const model::ClientSpec& client : model.clients) {
    if (client.driver)
      relocate(*client.driver,
               document["clients"][client.group.empty() ? client.name : client.group]["lock"]);
  }
}

// Runs the file's clients without faults, to learn their keys and how long they are active.
Workload measure_workload(const model::Scenario& scenario, const Json& document) {
  simulated::SimRun run(scenario);
  run.run(kTrialSeed);
  const history::History& history = run.history();
  Workload workload{.clients = document["clients"].dump(),
                    .abort_on_loss = document.value("abort_on_loss", false),
                    .names = client_names(scenario),
                    .active_ms = 1 + history.events.back().at / 1'000'000};
  for (const auto& lock : history.setup.locks) {
    workload.keys.push_back(history.resources[lock.resource]);
  }
  workload.until_ms = to_ms(scenario.until);
  if (history.events.back().run_end() == history::RunEnd::clients_done) {
    workload.until_ms += 20 * to_ms(scenario.lock.options.ttl);
  }
  return workload;
}

}  // namespace

std::optional<model::Scenario> Subject::parse(const std::string& trial) const {
  auto parsed = model::parse_workload(scenario, trial);
  if (auto* valid = std::get_if<model::Scenario>(&parsed)) return std::move(*valid);
  return std::nullopt;
}

std::string Subject::file_text(const std::string& trial, const std::string& patch) const {
  Json document = Json::parse(setup);
  document.update(Json::parse(trial));
  document.merge_patch(Json::parse(patch));
  return pretty(document) + "\n";
}

std::variant<Subject, std::vector<model::ParseError>> parse_subject(
    const std::string& text, const std::string& file, std::map<std::string, std::string> set) {
  model::Errors errors;
  auto located = model::read_document(text, file, errors);
  if (!located) return errors.sorted();
  apply_overrides(set, *located, errors);
  Subject subject;
  model::Scenario& model = subject.scenario;
  model.file = file;
  include_sample_files(*located, model, errors);
  if (!errors.empty()) return errors.sorted();
  Json document = Json::parse(model::to_json(*located));
  Json setup = default_keys(document, file);
  for (const auto& item : setup.items()) {
    if (document.is_object() && !document.contains(item.key())) {
      set["/" + item.key()] = item.value().dump();
    }
  }
  auto parsed = model::parse_text(text, file, set, model::Worlds::sim_only);
  if (auto* problems = std::get_if<std::vector<model::ParseError>>(&parsed)) return *problems;

  model = std::get<model::Scenario>(std::move(parsed));
  relocate_drivers(model, document);
  model.faults.clear();
  model.required_facts.clear();
  model.negative_controls.clear();
  model.expect.clear();
  model.guarded_server.persistence = model::Persistence::none;
  model.live = false;
  if (document.contains("clients")) subject.workload = measure_workload(model, document);
  if (subject.workload && subject.workload->keys.empty()) {
    errors.add(located->find("clients")->origin,
               "no client acquires a lock; add an \"acquire\" step or remove \"clients\"");
    return errors.sorted();
  }
  setup.update(document);
  for (const char* key : {"faults", "requires", "expect", "negative_controls", "seeds"}) {
    if (setup.erase(key) > 0 && !document[key].empty()) subject.ignored.emplace_back(key);
  }
  for (const char* key : {"abort_on_loss", "until"}) {
    if (setup.erase(key) > 0 && !subject.workload) subject.ignored.emplace_back(key);
  }
  for (const char* key : {"$schema", "source", "worlds", "live_scale", "min_checked", "clients"}) {
    setup.erase(key);
  }
  if (model.lock.protocol() && setup["lock"]["protocol"].is_string()) {
    const auto protocol = model::read_text_file(model.lock.protocol()->origin.file);
    setup["lock"]["protocol"] = Json::parse(protocol.value_or(""), nullptr,
                                            /*allow_exceptions=*/true, /*ignore_comments=*/true);
  }
  subject.setup = setup.dump();
  return subject;
}

}  // namespace holdfast::explore
