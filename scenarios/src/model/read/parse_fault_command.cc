// Translates a `holdfast fault` command to the JSON object that a scenario file would contain, and
// validates that object. For example, "pause n1 5s" becomes {"pause": "n1", "for": "5s"}.
#include "scenarios/src/model/read/parse_fault_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/read/read_fault.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

class CommandTranslator {
 public:
  CommandTranslator(const Command& command, const CommandForm& form, Errors& errors)
      : command_(command), form_(form), errors_(errors), object_(json(form.implied)) {}

  // Converts the command's words to the JSON object that a scenario file would contain.
  Value translate(std::string_view kind) {
    Value target = text(take("a node"));
    if (allows(" -> ") || form_.verb() == "hold") {
      Value ends = json("[]");
      ends.items.push_back(target);
      if (allows(" -> ") && take("->") == "->") ends.items.push_back(text(take("a second node")));
      target = ends;
    }
    set(kind, target);

    if (!form_.argument.empty() && next_ < command_.size()) read_argument();
    while (next_ < command_.size() && errors_.empty()) read_option();
    return object_;
  }

 private:
  // Reads the value that follows the target, and stores it under the form's argument key.
  void read_argument() {
    const std::string word = take("a value");
    if (form_.argument != "count" && form_.argument != "rate_ppm") {
      return set(form_.argument, text(word));
    }

    char* end = nullptr;
    double number = std::strtod(word.c_str(), &end);
    if (*end != '\0' || !std::isfinite(number)) {
      return errors_.add({}, "expected a number, not '{}'", word);
    }

    // The command gives a speed such as 1.25, and the file gives its difference from 1 in ppm.
    if (form_.argument == "rate_ppm") number = std::round((number - 1) * 1e6);
    set(form_.argument, json(fmt::format("{}", number)));
  }

  void read_option() {
    const std::string word = take("an option");
    std::string key = word == "writes" ? "writes_only" : word;
    std::replace(key.begin(), key.end(), '-', '_');
    if (allows("[" + word + "]")) return set(key, json("true"));
    if (allows("[" + word + " ")) return set(key, text(take("a value after " + word)));
    if (word.starts_with("to-") && allows(word)) return set("direction", text(key));
    if (allows("[for ") && object_.find("for") == nullptr) return set("for", text(word));
    errors_.add({}, "unexpected '{}'", word);
  }

  bool allows(std::string_view part) const { return form_.usage.find(part) != std::string::npos; }
  std::string take(const std::string& expected) {
    if (next_ < command_.size()) return std::string(command_[next_++]);
    errors_.add({}, "expected " + expected);
    return {};
  }
  void set(std::string_view key, const Value& value) {
    if (object_.find(key) != nullptr) errors_.add({}, "\"{}\" is given twice", key);
    object_.members.push_back({std::string(key), {}, value});
  }
  Value json(std::string_view source) {
    return read_document(source, "", errors_).value_or(Value{});
  }
  static Value text(const std::string& word) {
    return {.type = Value::Type::string, .text = word, .members = {}};
  }

  const Command& command_;
  const CommandForm& form_;
  Errors& errors_;
  Value object_;
  std::size_t next_ = 1;
};

// Parses a command by translating it to JSON and reading that like a fault in a file.
FaultCommand parse_form(const Command& command, const FaultKind& kind, const CommandForm& form,
                        const Scenario& scenario) {
  FaultCommand result;
  Errors errors;
  const Value object = CommandTranslator(command, form, errors).translate(kind.name());
  if (errors.empty()) {
    // A value of zero or "" heals the fault instead of injecting it.
    result.heals =
        form.zero_heals && command.size() > 2 &&
        (command[2].empty() || command[2] == "0" || parse_duration(command[2]) == Duration::zero());
    Fields fields(object, kind.object, errors);
    result.fault = read_fault_target(kind, fields, scenario, FaultSource::command);
    if (!result.heals) read_fault_options(result.fault, fields, scenario, FaultSource::command);
  }

  if (errors.empty()) return result;
  return {.error = fmt::format("{} (usage: {})", errors.sorted().front().message, form.usage)};
}

}  // namespace

std::optional<FaultCommand> parse_fault_command(const Command& command, const Scenario& scenario) {
  const bool has_arrow = command.size() > 2 && command[2] == "->";
  for (const FaultKind& kind : fault_kinds()) {
    for (const CommandForm& form : kind.commands) {
      if (form.verb() != command[0]) continue;
      if (has_arrow || form.usage.find(" -> ") == std::string::npos) {
        return parse_form(command, kind, form, scenario);
      }

      // The form needs an arrow, and the command has none. A later form may still match.
      if (command.size() > 2 &&
          (find_server(scenario, command[2]) || is_sentinel(scenario, command[2]))) {
        return FaultCommand{
            .error = fmt::format("two nodes need an arrow between them; write '{} {} -> {}'",
                                 command[0], command[1], command[2])};
      }
    }
  }
  return std::nullopt;
}

}  // namespace holdfast::model
