// Reads "requires", "expect", "negative_controls" and "finding".
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <filesystem>
#include <sstream>

#include "reports/check/registry.h"
#include "scenarios/src/model/checkout.h"
#include "scenarios/src/model/fields.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/read.h"
#include "scenarios/src/model/requires.h"

namespace holdfast::model {
namespace {

// Returns true if the invariant exists and the scenario enables it. Otherwise reports an error.
bool check_invariant(const std::string& name, const Scenario& scenario, const Origin& origin,
                     Errors& errors) {
  if (!check_known(name, invariant_names(), "invariant", origin, errors)) return false;

  // An application invariant is enabled only by a resource's "checked_by".
  const auto has = [&](const auto& words) { return std::ranges::count(words, name) > 0; };
  if (scenario.application) {
    if (!errors.empty() || has(application_invariants(scenario))) return true;
    errors.add(origin, R"("app" has no evidence for invariant "{}"; remove it)", name);
    return false;
  }
  if (!has(workload_invariant_names())) return true;
  for (const GuardedSpec& resource : scenario.guarded) {
    if (has(resource.checked_by)) return true;
  }

  errors.add(origin,
             "invariant \"{}\" is not enabled; add it to a guarded resource's \"checked_by\"",
             name);
  return false;
}

// Reads the overrides under the key "set", if there is one. See overrides.h.
std::map<std::string, std::string> read_set(Fields& fields) {
  std::map<std::string, std::string> overrides;
  const Value* const set = fields.find("set");
  if (set == nullptr) return overrides;

  if (set->type != Value::Type::object) {
    fields.error("set", "\"set\" must be an object of JSON pointers, not {}", describe(*set));
  }
  for (const Member& change : set->members) {
    if (!change.key.starts_with('/')) {
      fields.errors().add(change.origin,
                          R"("{}" is not a JSON pointer; expected a path as in "/lock/watchdog")",
                          change.key);
    }
    overrides[change.key] = to_json(change.value);
  }
  return overrides;
}

NegativeControl read_negative_control(const Value& value, const Scenario& scenario,
                                      Errors& errors) {
  NegativeControl control;
  control.origin = value.origin;

  Fields fields(value, keys::negative_control, errors);
  fields.read("name", control.name);

  fields.read("violates", control.violates);
  const Value* violates = fields.find("violates");
  if (violates != nullptr && violates->type == Value::Type::array && violates->items.empty()) {
    fields.error("violates", "\"violates\" must list at least one invariant");
  }
  for (std::size_t i = 0; violates != nullptr && i < control.violates.size(); ++i) {
    check_invariant(control.violates[i], scenario, violates->items[i].origin, errors);
  }

  control.set = read_set(fields);
  return control;
}

// Reads an outcome in the words of a result line: "no violation", or the harms of some invariants,
// as in "two holders, a lost update and a stale write".
void read_outcome(const Value& outcome, Scenario& scenario, Errors& errors) {
  constexpr const char* kNone = "no violation";
  if (!string_of(outcome, "\"expect\"", errors) || outcome.text == kNone) return;

  std::vector<std::string> usual{kNone};
  for (const check::InvariantInfo& invariant : check::kRegistry) {
    if (invariant.is_felt) usual.emplace_back(invariant.harm);
  }

  std::string list = boost::replace_all_copy(outcome.text, ", and ", ",");
  boost::replace_all(list, " and ", ",");
  boost::replace_all(list, "too many ", "two ");  // The wording for a semaphore.
  std::istringstream harms(list + ",");
  for (std::string harm; std::getline(harms >> std::ws, harm, ',');) {
    const auto row = std::ranges::find(check::kRegistry, harm, &check::InvariantInfo::harm);
    if (row == check::kRegistry.end()) {
      errors.add(
          outcome.origin,
          R"(unknown outcome "{}" in "expect"; use the words of a result line, such as "{}")", harm,
          fmt::join(usual, R"(", ")"));
      return;
    }

    const std::string name(row->name);
    if (check_invariant(name, scenario, outcome.origin, errors)) {
      scenario.expect[name] = Expectation::outcome;
    }
  }
}

}  // namespace

void read_requires(const Value& facts, Scenario& scenario, Errors& errors) {
  if (strings_of(facts, "\"requires\"", errors).size() != facts.items.size()) return;
  for (const Value& item : facts.items) {
    if (const auto error = validate_fact(item.text, scenario)) {
      errors.add(item.origin, *error);
    } else {
      scenario.required_facts.push_back(std::get<Fact>(parse_fact(item.text)));
    }
  }
}

void read_negative_controls(const Value& negative_controls, Scenario& scenario, Errors& errors) {
  if (!check_array(negative_controls, "\"negative_controls\"", errors)) return;
  for (const Value& value : negative_controls.items) {
    scenario.negative_controls.push_back(read_negative_control(value, scenario, errors));
  }
}

void read_finding(const Value& finding, Scenario& scenario, Errors& errors) {
  Fields fields(finding, keys::finding, errors);
  FindingSource source{.file = "", .set = read_set(fields)};
  fields.read("file", source.file);

  // These are only validated. Only findings of 0.4.0 have a command.
  std::string ignored;
  fields.read("cause", ignored);
  fields.read("command", ignored);

  // A lock file and its folder of findings may have moved together.
  const auto folder = std::filesystem::absolute(scenario.file).lexically_normal().parent_path();
  const std::string beside = std::filesystem::path(folder).replace_extension(".json");
  const bool is_beside = folder.extension() == ".findings" && is_file(beside);
  source.file = is_beside ? beside : find_in_checkout(source.file, scenario.file);
  scenario.finding = std::move(source);
}

void check_accept(const Value& accept, Errors& errors) {
  if (!check_named_members(accept, "accept", 0, errors)) return;
  for (const Member& member : accept.members) {
    if (!member.value.text.empty()) continue;
    errors.add(member.value.origin, "\"{}\" needs a reason, as a string that is not empty",
               member.key);
  }
}

void read_expect(const Value& expect, Scenario& scenario, Errors& errors) {
  if (expect.type != Value::Type::object) return read_outcome(expect, scenario, errors);

  for (const Member& member : expect.members) {
    if (!check_invariant(member.key, scenario, member.origin, errors)) continue;
    if (!check_choice(member.value, member.key, kExpectationNames.words(), errors)) continue;
    scenario.expect[member.key] = *kExpectationNames.find(member.value.text);
  }
}

}  // namespace holdfast::model
