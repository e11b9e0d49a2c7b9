#include "scenarios/src/model/json/fields.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "scenarios/src/model/json/all_keys.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::model {
namespace {

using namespace std::chrono_literals;

// Returns a hint that lists the objects in which `key` is valid, if there are at most three.
std::string misplaced_key_hint(std::string_view key, const ObjectKeys& keys) {
  constexpr std::size_t kMax = 3;

  // Suggest only objects of the same kind of file: scenario or protocol.
  const auto all = all_object_keys();
  const auto own = std::ranges::find(all, &keys, &DefinedKeys::object);
  const bool protocol_file = own != all.end() && own->protocol_file;
  std::vector<std::string_view> locations;
  for (const auto& [in_protocol, object] : all) {
    if (in_protocol == protocol_file && std::ranges::count(object->keys, key) > 0) {
      locations.push_back(object->what);
    }
  }

  if (locations.empty() || locations.size() > kMax) return "";
  return fmt::format("; it belongs in {}", fmt::join(locations, " or "));
}

// Returns how a scenario expresses what a server's unknown key asks for, or "". Such keys come from
// redis.conf, sentinel.conf, or the settings of a client's connection.
std::string_view server_key_hint(std::string_view key) {
  constexpr std::array kOfConnection{"host", "hostname", "ip",   "address",  "addr", "url",
                                     "uri",  "password", "user", "username", "db"};
  if (std::count(kOfConnection.begin(), kOfConnection.end(), key) > 0) {
    return "; remove it, and reach your own server with --world live --redis HOST:PORT";
  }
  if (key == "lag" || key.ends_with("_lag") || key.ends_with("delay") || key.ends_with("latency")) {
    return R"(; use "replication_lag" or "latency" in "network", or a "delay" fault)";
  }
  if (key.starts_with("maxmemory")) {
    return R"(; use "config", or add the fault { "evict": SERVER, "key": KEY, "at": TIME })";
  }
  if (key.starts_with("append") || key == "save") return R"(; use "persistence" or "config")";
  if (key.starts_with("down-after")) return R"(; use "down_after")";
  return key == "slaveof" ? R"(; use "replica_of")" : "";
}

// Returns a hint for an unknown key, which may be misplaced, misspelled or another library's name
// for a lock option.
std::string unknown_key_hint(const std::string& key, const ObjectKeys& keys,
                             const std::vector<std::string>& known) {
  std::string elsewhere(keys.name == keys::server.name ? server_key_hint(key) : "");
  if (elsewhere.empty()) elsewhere = misplaced_key_hint(key, keys);
  if (!elsewhere.empty()) return elsewhere;
  const bool is_typo = !nearest_name(key, known).empty();
  const std::string_view match =
      keys.name == keys::lock.name && !is_typo ? equivalent_lock_option(key) : std::string_view();
  return match.empty() ? suggestion(key, known) : fmt::format("; did you mean \"{}\"?", match);
}

void check_keys(const Value& object, const ObjectKeys& keys, Errors& errors) {
  const std::vector<std::string> known(keys.keys.begin(), keys.keys.end());
  for (const Member& member : object.members) {
    if (errors.is_full()) return;
    if (std::find(known.begin(), known.end(), member.key) != known.end()) continue;
    errors.add(member.origin, "unknown key \"{}\" in {}{}", member.key, keys.what,
               unknown_key_hint(member.key, keys, known));
  }

  for (const std::string_view key : keys.required) {
    if (object.find(key) != nullptr) continue;
    errors.add(object.origin, "\"{}\" is missing in {}", key, keys.what);
  }
}

}  // namespace

Fields::Fields(const Value& value, const ObjectKeys& keys, Errors& errors)
    : value_(value), errors_(errors) {
  if (is_object()) {
    check_keys(value, keys, errors);
  } else {
    errors.add(value.origin, "{} must be an object, not {}", keys.what, describe(value));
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
    error(key, "\"{}\" must be true or false, not {}", key, describe(*find(key)));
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
  error(key, "\"{}\" must be {}, not {}", key, range, describe(value));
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
  error(key, "\"{}\" must be a number from {} to {}, not {}", key, min, max, describe(value));
}

void Fields::read(std::string_view key, Duration& out, LowerBound min) {
  if (!has(key)) return;
  out = duration_of(*find(key), fmt::format("\"{}\"", key), min, errors_).value_or(out);
}

void Fields::read(std::string_view key, std::optional<Duration>& out, LowerBound min) {
  if (has(key)) read(key, out.emplace(), min);
}

void Fields::read(std::string_view key, std::vector<std::string>& out) {
  if (has(key)) out = strings_of(*find(key), fmt::format("\"{}\"", key), errors_);
}

void Fields::read(std::string_view key, std::vector<std::string>& out,
                  const std::vector<std::string>& known, std::string_view kind) {
  if (!has(key)) return;
  read(key, out);
  for (const Value& name : find(key)->items) {
    if (!name.text.empty()) check_known(name.text, known, kind, name.origin, errors_);
  }
}

bool check_choice(const Value& value, std::string_view key, const std::vector<std::string>& words,
                  Errors& errors) {
  if (std::ranges::count(words, value.text) > 0) return true;
  if (!string_of(value, fmt::format("\"{}\"", key), errors)) return false;
  errors.add(value.origin, R"("{}" must be one of "{}", not "{}")", key, fmt::join(words, "\", \""),
             value.text);
  return false;
}

bool check_array(const Value& value, std::string_view what, Errors& errors) {
  if (value.type == Value::Type::array) return true;
  errors.add(value.origin, "{} must be an array, not {}", what, describe(value));
  return false;
}

void report_unknown_kind(const Value& value, std::string_view noun,
                         const std::vector<std::string>& kinds, Errors& errors) {
  if (value.type != Value::Type::object) {
    return errors.add(value.origin, "{} must be an object, not {}", noun, describe(value));
  }
  const bool empty = value.members.empty();
  const std::string nearest = nearest_name(empty ? "" : value.members.front().key, kinds);
  std::string ending = nearest.empty() ? "" : "; did you mean \"" + nearest + "\"?";
  if (nearest.empty() && !empty) ending = ", not \"" + value.members.front().key + "\"";
  errors.add(empty ? value.origin : value.members.front().origin, "{} must be one of {}{}", noun,
             join(kinds), ending);
}

std::optional<std::string> string_of(const Value& value, std::string_view what, Errors& errors) {
  if (value.type == Value::Type::string && !value.text.empty()) return value.text;
  if (value.type == Value::Type::string) {
    errors.add(value.origin, "{} must not be empty", what);
  } else {
    errors.add(value.origin, "{} must be a string, not {}", what, describe(value));
  }
  return std::nullopt;
}

std::optional<Duration> duration_of(const Value& value, std::string_view what, LowerBound min,
                                    Errors& errors) {
  const std::string text = resolve_ttl(value.text, value.ttl);
  const auto duration = parse_duration(text);
  if (text.ends_with("ttl") && value.ttl <= 0s) {
    errors.add(value.origin,
               R"({} is {}, but no "ttl" of a lock applies here; write a time such as 10s)", what,
               text);
  } else if (!duration && is_too_long(text)) {
    errors.add(value.origin, "{} is too long ({}); the maximum is {}h", what, value.text,
               kMaxDuration / 1h);
  } else if (!duration) {
    errors.add(value.origin, "{} must be a duration, not {}; expected {}", what, describe(value),
               kDurationSyntax);
  } else if (min == LowerBound::zero && *duration < 0s) {
    errors.add(value.origin, "{} must be 0s or longer, not {}", what, value.text);
  } else if (min == LowerBound::above_zero && *duration <= 0s) {
    errors.add(value.origin, "{} must be longer than 0s, not {}", what, value.text);
  } else {
    return duration;
  }
  return std::nullopt;
}

std::vector<std::string> strings_of(const Value& value, std::string_view what, Errors& errors) {
  std::vector<std::string> out;
  if (value.type != Value::Type::array) {
    errors.add(value.origin, "{} must be an array of strings, not {}", what, describe(value));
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
    errors.add(object.origin, "\"{}\" must be an object keyed by name, not {}", what,
               describe(object));
    return false;
  }

  if (object.members.size() < min) {
    errors.add(object.origin, "\"{}\" must not be empty", what);
  }
  for (const Member& member : object.members) check_name(member.key, member.origin, errors);
  return true;
}

void check_name(std::string_view name, const Origin& origin, Errors& errors) {
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; };
  if (name.find_first_not_of("0123456789-_") == 0 && std::ranges::all_of(name, allowed)) return;
  errors.add(origin,
             "\"{}\" is not a valid name; start with a letter and use "
             "only letters, digits, '-' and '_'",
             name);
}

bool check_known(std::string_view name, const std::vector<std::string>& known,
                 std::string_view kind, const Origin& origin, Errors& errors) {
  if (std::find(known.begin(), known.end(), name) != known.end()) return true;
  errors.add(origin, "no {} is named \"{}\"{}", kind, name,
             errors.is_full() ? "" : suggestion(name, known));
  return false;
}

}  // namespace holdfast::model
