#include "scenarios/src/model/read/read_distribution.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <sstream>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/lock_file.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

// Fits a lognormal distribution to the two percentiles that `value` gives.
void read_lognormal(const Value& value, Distribution& distribution, Errors& errors) {
  constexpr std::array kFractions{0.5, 0.9, 0.95, 0.99, 0.999, 0.9999};  // As in keys::lognormal.
  const std::size_t earlier_errors = errors.size();
  Fields fields(value, keys::lognormal, errors);

  std::vector<Distribution::Percentile> given;
  for (std::size_t i = 0; i < kFractions.size(); ++i) {
    std::optional<Duration> duration;
    fields.read(keys::lognormal.keys[i], duration, LowerBound::above_zero);
    if (duration) given.push_back({kFractions[i], *duration});
  }
  if (errors.size() > earlier_errors) return;

  if (given.size() != 2 || given[0].value >= given[1].value) {
    return errors.add(value.origin,
                      "\"lognormal\" needs exactly two increasing percentiles, as in "
                      R"({"median":"50ms","p99":"2s"}, not )" +
                          to_json(value));
  }

  distribution.fit_lognormal(given[0], given[1]);
  if (distribution.values.front() < std::chrono::microseconds(1)) {
    errors.add(value.origin, to_json(value) + " implies a median below 1us; give the \"median\"");
  }
}

// Reads the two bounds of "uniform" or the list of "samples".
void read_duration_list(const Member& list, Distribution& distribution, Errors& errors) {
  std::vector<Duration>& values = distribution.values;
  const std::string what = fmt::format("each of \"{}\"", list.key);
  for (const Value& item : list.value.items) {
    const auto duration = duration_of(item, what, LowerBound::zero, errors);
    if (!duration) return;
    values.push_back(*duration);
  }

  if (list.key == "uniform") {
    distribution.kind = Distribution::Kind::uniform;
    if (values.size() == 2 && values[0] <= values[1]) return;
    return errors.add(list.value.origin,
                      "\"uniform\" needs a lower and an upper bound, as in "
                      R"(["1s","3s"], not )" +
                          to_json(list.value));
  }

  std::ranges::sort(values);
  if (values.empty()) {
    errors.add(list.value.origin,
               "\"samples\" needs an array or a file with at least one duration");
  }
}

// Reads an object with one kind of distribution and an optional "max".
void read_shape(const Value& value, Distribution& distribution, Errors& errors) {
  Fields fields(value, keys::distribution, errors);
  fields.read("max", distribution.max, LowerBound::above_zero);
  if (value.members.size() != (fields.has("max") ? 2U : 1U)) {
    return errors.add(value.origin,
                      "a distribution needs exactly one of \"uniform\", "
                      "\"exponential\", \"lognormal\" and \"samples\"");
  }

  for (const Member& member : value.members) {
    if (member.key == "lognormal") {
      read_lognormal(member.value, distribution, errors);
    } else if (member.key == "exponential") {
      distribution.kind = Distribution::Kind::exponential;
      fields.read(member.key, distribution.values.emplace_back(), LowerBound::above_zero);
    } else if (member.key == "uniform" || member.key == "samples") {
      read_duration_list(member, distribution, errors);
    }
  }
}

// Replaces the file name with an array of the file's durations, one per line. "#" starts a comment.
void include_sample_file(Value& name, Scenario& scenario, Errors& errors) {
  const std::string folder = folder_of(file_at(name.origin, scenario));
  const std::string path = (name.text.starts_with('/') ? "" : folder) + name.text;
  const auto text = read_included_file(path, folder, name.origin, errors);
  if (!text) return;
  scenario.included_files.push_back(path);

  name.type = Value::Type::array;
  std::istringstream lines(*text);
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    line = line.substr(0, line.find('#'));
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.empty()) continue;
    Value& sample = name.items.emplace_back();
    sample.type = Value::Type::string;
    sample.text = line.substr(line.find_first_not_of(" \t"));
    sample.origin = {path, number, 1};
    if (parse_duration(sample.text) < Duration::zero()) {  // Also true if it is not a duration.
      return errors.add(sample.origin, "a sample must be a duration of 0s or more; expected {}",
                        kDurationSyntax);
    }
  }
}

}  // namespace

RandomDuration read_distribution(Fields& fields, std::string_view key, LowerBound min) {
  const Value* const value = fields.find(key);
  if (value == nullptr) return nullptr;

  // A plain duration becomes a distribution with one value.
  const std::size_t earlier_errors = fields.errors().size();
  Distribution distribution{.json = to_json(*value), .origin = value->origin};
  if (value->type == Value::Type::object) {
    read_shape(*value, distribution, fields.errors());
  } else {
    fields.read(key, distribution.values.emplace_back(), min);
  }
  if (fields.errors().size() > earlier_errors) return nullptr;

  if (min == LowerBound::above_zero && distribution.values.back() == Duration::zero()) {
    fields.errors().add(value->origin, "\"{}\" is always zero; give a duration above zero", key);
    return nullptr;
  }
  return std::make_shared<const Distribution>(std::move(distribution));
}

void read_random_duration(Fields& fields, std::string_view key, LowerBound min,
                          std::optional<Duration>& duration, RandomDuration& random) {
  if (!fields.has(key) || fields.find(key)->type != Value::Type::object) {
    return fields.read(key, duration, min);
  }
  random = read_distribution(fields, key, min);
  duration = random ? random->median() : Duration::zero();
}

void include_sample_files(Value& value, Scenario& scenario, Errors& errors) {
  for (Value& item : value.items) include_sample_files(item, scenario, errors);
  for (Member& member : value.members) include_sample_files(member.value, scenario, errors);
  Value* const name = value.find("samples");
  if (name != nullptr && name->type == Value::Type::string) {
    include_sample_file(*name, scenario, errors);
  }
}

}  // namespace holdfast::model
