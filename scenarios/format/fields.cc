#include "scenarios/format/fields.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/format/duration.h"
#include "scenarios/format/nearest_name.h"
#include "scenarios/format/option_synonyms.h"

namespace holdfast::scenario {
namespace {

using namespace std::chrono_literals;

std::vector<std::string> quoted(const std::vector<std::string>& words) {
  std::vector<std::string> out;
  out.reserve(words.size());
  for (const std::string& word : words) out.push_back('"' + word + '"');
  return out;
}

// Returns a hint that lists the objects in which `key` is valid, if there are at most three.
std::string misplaced_key_hint(std::string_view key, const ObjectKeys& keys) {
  constexpr std::size_t kMax = 3;
  const auto all = all_object_keys();
  const bool protocol_file = std::any_of(all.begin(), all.end(), [&](const DefinedKeys& one) {
    return one.protocol_file && one.object->name == keys.name;
  });
  std::string locations;
  std::size_t count = 0;
  for (const DefinedKeys& one : all) {
    const auto& known = one.object->keys;
    if (one.protocol_file != protocol_file) continue;
    if (std::find(known.begin(), known.end(), key) == known.end()) continue;
    locations += fmt::format("{}{}", locations.empty() ? "" : " or ", one.object->what);
    ++count;
  }
  if (count == 0 || count > kMax) return "";
  return fmt::format("; it belongs in {}", locations);
}

// Returns a hint for an unknown key, which may be misplaced, misspelled or another library's name
// for a lock option.
std::string unknown_key_hint(const std::string& key, const ObjectKeys& keys,
                             const std::vector<std::string>& known) {
  std::string elsewhere = misplaced_key_hint(key, keys);
  if (!elsewhere.empty()) return elsewhere;
  const bool is_typo = !nearest_name(key, known).empty();
  const std::string_view match =
      keys.name == keys::lock.name && !is_typo ? equivalent_lock_option(key) : std::string_view();
  return match.empty() ? suggestion(key, known) : fmt::format("; did you mean \"{}\"?", match);
}

void check_keys(const Value& object, const ObjectKeys& keys, Errors& errors) {
  const std::vector<std::string> known(keys.keys.begin(), keys.keys.end());
  for (const Member& member : object.members) {
    if (std::find(known.begin(), known.end(), member.key) != known.end()) continue;
    errors.add(member.origin, fmt::format("unknown key \"{}\" in {}{}", member.key, keys.what,
                                          unknown_key_hint(member.key, keys, known)));
  }
  for (const std::string_view key : keys.required) {
    if (object.find(key) != nullptr) continue;
    errors.add(object.origin, fmt::format("\"{}\" is missing in {}", key, keys.what));
  }
}

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_name_digit(char c) { return c >= '0' && c <= '9'; }

bool is_valid_name(std::string_view name) {
  return !name.empty() && is_letter(name.front()) &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return is_letter(c) || is_name_digit(c) || c == '-' || c == '_';
         });
}

}  // namespace

Fields::Fields(const Value& value, const ObjectKeys& keys, Errors& errors)
    : value_(value), errors_(errors) {
  if (is_object()) {
    check_keys(value, keys, errors);
  } else {
    errors.add(value.origin,
               fmt::format("{} must be an object, not {}", keys.what, describe(value)));
  }
}

const Origin& Fields::origin(std::string_view key) const {
  const Value* value = find(key);
  return value == nullptr ? value_.origin : value->origin;
}

void Fields::read(std::string_view key, std::string& out) {
  if (!has(key)) return;
  if (auto text = string_of(*find(key), fmt::format("\"{}\"", key), errors_)) out = *text;
}

void Fields::read(std::string_view key, bool& out) {
  if (!has(key)) return;
  if (find(key)->type == Value::Type::boolean) {
    out = find(key)->boolean;
  } else {
    error(key, fmt::format("\"{}\" must be true or false, not {}", key, describe(*find(key))));
  }
}

void Fields::read(std::string_view key, std::int64_t& out, std::int64_t min, std::int64_t max) {
  if (!has(key)) return;
  const Value& value = *find(key);
  if (value.type == Value::Type::integer && value.integer >= min && value.integer <= max) {
    out = value.integer;
    return;
  }
  const std::string range =
      min == max ? fmt::format("{}", min) : fmt::format("a whole number from {} to {}", min, max);
  error(key, fmt::format("\"{}\" must be {}, not {}", key, range, describe(value)));
}

void Fields::read(std::string_view key, double& out, double min, double max) {
  if (!has(key)) return;
  const Value& value = *find(key);
  const bool whole = value.type == Value::Type::integer;
  const double number = whole ? static_cast<double>(value.integer) : value.real;
  if ((whole || value.type == Value::Type::real) && number >= min && number <= max) {
    out = number;
    return;
  }
  error(key, fmt::format("\"{}\" must be a number from {} to {}, not {}", key, min, max,
                         describe(value)));
}

void Fields::read(std::string_view key, Duration& out, LowerBound min) {
  if (!has(key)) return;
  if (auto duration = duration_of(*find(key), fmt::format("\"{}\"", key), min, errors_)) {
    out = *duration;
  }
}

void Fields::read(std::string_view key, std::optional<Duration>& out, LowerBound min) {
  if (!has(key)) return;
  Duration duration{};
  read(key, duration, min);
  out = duration;
}

void Fields::read(std::string_view key, std::vector<std::string>& out) {
  if (has(key)) out = strings_of(*find(key), fmt::format("\"{}\"", key), errors_);
}

std::optional<std::size_t> Fields::read_enum(std::string_view key, const Value& value,
                                             const std::vector<std::string>& words) {
  const auto text = string_of(value, fmt::format("\"{}\"", key), errors_);
  if (!text) return std::nullopt;
  const auto found = std::find(words.begin(), words.end(), *text);
  if (found != words.end()) return static_cast<std::size_t>(found - words.begin());
  error(key, fmt::format("\"{}\" must be one of {}, not \"{}\"", key, join(quoted(words)), *text));
  return std::nullopt;
}

std::optional<std::string> string_of(const Value& value, std::string_view what, Errors& errors) {
  if (value.type == Value::Type::string && !value.text.empty()) return value.text;
  if (value.type == Value::Type::string) {
    errors.add(value.origin, fmt::format("{} must not be empty", what));
  } else {
    errors.add(value.origin, fmt::format("{} must be a string, not {}", what, describe(value)));
  }
  return std::nullopt;
}

std::optional<Duration> duration_of(const Value& value, std::string_view what, LowerBound min,
                                    Errors& errors) {
  const auto duration =
      value.type == Value::Type::string ? parse_duration(value.text) : std::nullopt;
  if (!duration && value.type == Value::Type::string && is_too_long(value.text)) {
    errors.add(value.origin, fmt::format("{} is too long ({}); the maximum is {}h", what,
                                         value.text, kMaxDuration / 1h));
    return std::nullopt;
  }
  if (!duration) {
    errors.add(value.origin, fmt::format("{} must be a duration, not {}; expected {}", what,
                                         describe(value), kDurationSyntax));
    return std::nullopt;
  }
  const Duration zero = Duration::zero();
  if (min == LowerBound::zero && *duration < zero) {
    errors.add(value.origin, fmt::format("{} must be 0s or longer, not {}", what, value.text));
    return std::nullopt;
  }
  if (min == LowerBound::above_zero && *duration <= zero) {
    errors.add(value.origin, fmt::format("{} must be longer than 0s, not {}", what, value.text));
    return std::nullopt;
  }
  return duration;
}

std::vector<std::string> strings_of(const Value& value, std::string_view what, Errors& errors) {
  std::vector<std::string> out;
  if (value.type != Value::Type::array) {
    errors.add(value.origin,
               fmt::format("{} must be an array of strings, not {}", what, describe(value)));
    return out;
  }
  for (const Value& item : value.items) {
    if (auto text = string_of(item, fmt::format("each of {}", what), errors)) out.push_back(*text);
  }
  return out;
}

bool check_named_members(const Value& object, std::string_view what, std::size_t min,
                         Errors& errors) {
  if (object.type != Value::Type::object) {
    errors.add(object.origin, fmt::format("\"{}\" must be an object keyed by name, not {}", what,
                                          describe(object)));
    return false;
  }
  if (object.members.size() < min) {
    errors.add(object.origin, fmt::format("\"{}\" must not be empty", what));
  }
  for (const Member& member : object.members) {
    if (is_valid_name(member.key)) continue;
    errors.add(member.origin, fmt::format("\"{}\" is not a valid name; start with a letter and use "
                                          "only letters, digits, '-' and '_'",
                                          member.key));
  }
  return true;
}

bool check_known(std::string_view name, const std::vector<std::string>& known,
                 std::string_view kind, const Origin& origin, Errors& errors) {
  if (std::find(known.begin(), known.end(), name) != known.end()) return true;
  errors.add(origin, fmt::format("no {} is named \"{}\"{}", kind, name, suggestion(name, known)));
  return false;
}

}  // namespace holdfast::scenario
