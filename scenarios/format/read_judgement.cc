// What a scenario must show: requires, expect, kills.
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
  if (!check_known(name, invariant_words(), "invariant", origin, errors)) return false;
  const auto has = [&](const std::vector<std::string>& words) {
    return std::find(words.begin(), words.end(), name) != words.end();
  };
  if (!has(workload_invariant_words())) return true;
  for (const GuardedSpec& resource : scenario.guarded) {
    if (has(resource.checked_by)) return true;
  }
  errors.add(origin, fmt::format("no guarded resource is \"checked_by\" \"{}\"", name));
  return false;
}

NegativeControl read_kill(const Value& value, const Scenario& scenario, Errors& errors) {
  NegativeControl control;
  control.origin = value.origin;
  if (value.type == Value::Type::string) {  // the short form: a mutant of that name
    control.name = value.text;
    control.mutant = value.text;
    if (control.name.empty()) errors.add(value.origin, "a kill must not be empty");
    return control;
  }
  Fields fields(value, keys::negative_control, errors);
  fields.read("name", control.name);
  fields.read("mutant", control.mutant);
  fields.read("violates", control.violates);
  const Value* violates = fields.find("violates");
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
    scenario.requires_facts.push_back({text, {}});
  }
  if (facts.items.size() != scenario.requires_facts.size()) return;
  for (std::size_t i = 0; i < facts.items.size(); ++i) {
    Require& fact = scenario.requires_facts[i];
    fact.origin = facts.items[i].origin;
    if (auto wrong = check_require(fact, scenario)) errors.add(fact.origin, *wrong);
  }
}

void read_kills(const Value& negative_controls, Scenario& scenario, Errors& errors) {
  if (negative_controls.type != Value::Type::array) {
    errors.add(
        negative_controls.origin,
        fmt::format("\"negative_controls\" must be an array, not {}", describe(negative_controls)));
    return;
  }
  for (const Value& value : negative_controls.items)
    scenario.negative_controls.push_back(read_kill(value, scenario, errors));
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
    const auto expectation = expectation_words().find(*word);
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
