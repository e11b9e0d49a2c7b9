// Reads "requires", "expect" and "negative_controls".
#include <fmt/format.h>

#include <algorithm>

#include "scenarios/format/fields.h"
#include "scenarios/format/nearest_name.h"
#include "scenarios/format/read.h"
#include "scenarios/format/requires.h"

namespace holdfast::scenario {
namespace {

bool check_invariant(const std::string& name, const Scenario& scenario, const Origin& origin,
                     Errors& errors) {
  if (!check_known(name, invariant_names(), "invariant", origin, errors)) return false;
  const auto has = [&](const std::vector<std::string>& words) {
    return std::find(words.begin(), words.end(), name) != words.end();
  };
  if (!has(workload_invariant_names())) return true;
  for (const GuardedSpec& resource : scenario.guarded) {
    if (has(resource.checked_by)) return true;
  }
  errors.add(
      origin,
      fmt::format("invariant \"{}\" is not enabled; add it to a guarded resource's \"checked_by\"",
                  name));
  return false;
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
  if (const Value* set = fields.find("set")) {
    if (set->type != Value::Type::object) {
      fields.error(
          "set", fmt::format("\"set\" must be an object of JSON pointers, not {}", describe(*set)));
    }
    for (const Member& change : set->members) {
      if (!change.key.starts_with('/')) {
        errors.add(change.origin, fmt::format("\"{}\" is not a JSON pointer; expected a path as in "
                                              "\"/lock/watchdog\"",
                                              change.key));
      }
      control.set[change.key] = to_json(change.value);
    }
  }
  return control;
}

}  // namespace

void read_requires(const Value& facts, Scenario& scenario, Errors& errors) {
  for (const std::string& text : strings_of(facts, "\"requires\"", errors)) {
    scenario.required_facts.push_back({text, {}});
  }
  if (facts.items.size() != scenario.required_facts.size()) return;
  for (std::size_t i = 0; i < facts.items.size(); ++i) {
    RequiredFact& fact = scenario.required_facts[i];
    fact.origin = facts.items[i].origin;
    if (auto error = validate_fact(fact, scenario)) errors.add(fact.origin, *error);
  }
}

void read_negative_controls(const Value& negative_controls, Scenario& scenario, Errors& errors) {
  if (negative_controls.type != Value::Type::array) {
    errors.add(
        negative_controls.origin,
        fmt::format("\"negative_controls\" must be an array, not {}", describe(negative_controls)));
    return;
  }
  for (const Value& value : negative_controls.items)
    scenario.negative_controls.push_back(read_negative_control(value, scenario, errors));
}

void read_expect(const Value& expect, Scenario& scenario, Errors& errors) {
  if (expect.type != Value::Type::object) {
    errors.add(expect.origin,
               fmt::format("\"expect\" must be an object of invariants, not {}", describe(expect)));
    return;
  }
  for (const Member& member : expect.members) {
    if (!check_invariant(member.key, scenario, member.origin, errors)) continue;
    const auto word = string_of(member.value, fmt::format("\"{}\"", member.key), errors);
    if (!word) continue;
    const auto expectation = expectation_names().find(*word);
    if (expectation) {
      scenario.expect[member.key] = *expectation;
    } else {
      errors.add(member.value.origin,
                 fmt::format("\"{}\" must be one of \"holds\", \"violated\", \"can-be-violated\", "
                             "not \"{}\"",
                             member.key, *word));
    }
  }
}

}  // namespace holdfast::scenario
