#include "scenarios/src/search/baseline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>

#include <holdfast/version.h>

#include "reports/check/thresholds.h"
#include "reports/explain/harm.h"
#include "reports/render/wrap.h"
#include "scenarios/src/analysis/recorded_runs.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::search {
namespace {

using check::DataState;
using check::Measurement;
using Json = nlohmann::ordered_json;
using TextByName = std::map<std::string, std::string>;

constexpr int kBaselineFormat = 1;
constexpr const char *kNotTested = "not tested", *kForEverText = "for ever";

// Adds the members of nested objects under names such as "servers.n1.persistence".
void add_settings(const std::string& name, const Json& value, TextByName& settings) {
  if (!value.is_object() || value.empty()) {
    settings[name] = value.dump();
    return;
  }
  for (const auto& [key, member] : value.items()) {
    add_settings(name.empty() ? key : name + "." + key, member, settings);
  }
}

TextByName settings_of(const Subject& subject) {
  Json file = Json::parse(subject.setup);
  for (const char* key : {"holdfast", "name", "description"}) file.erase(key);
  file["abort_on_loss"] = subject.aborts_on_loss;
  if (subject.workload) file["clients"] = Json::parse(trial_text(subject.scenario))["clients"];

  TextByName settings;
  add_settings("", file, settings);
  return settings;
}

TextByName versions_of(const model::Scenario& scenario) {
  TextByName versions;
  if (const model::DriverSpec* driver = scenario.lock.driver()) {
    for (const auto& [package, version] : external::describe(scenario, *driver).versions) {
      versions[package] = Json(version).dump();
    }
  }
  versions["Holdfast"] = Json(HOLDFAST_VERSION).dump();
  versions["simulated servers"] = Json(analysis::simulated_versions(scenario)).dump();
  return versions;
}

// Appends "name: before -> now" for each name whose text differs.
void add_differences(const TextByName& before, const TextByName& now,
                     std::vector<std::string>& differences) {
  const auto text_in = [](const TextByName& all, const std::string& name) {
    return all.contains(name) ? all.at(name) : "not set";
  };
  std::set<std::string> names;
  for (const auto& [name, text] : before) names.insert(name);
  for (const auto& [name, text] : now) names.insert(name);

  constexpr std::size_t kLongestValue = 40;  // A value can be a script or a list of steps.
  for (const std::string& name : names) {
    const std::string was = text_in(before, name), is = text_in(now, name);
    if (was == is) continue;
    differences.push_back(fmt::format("{}: {} -> {}", name, report::shortened(was, kLongestValue),
                                      report::shortened(is, kLongestValue)));
  }
}

std::string row_text(const std::optional<Measurement>& worst) {
  if (!worst) return Json(kNotTested).dump();
  const std::string unused = worst->unused == check::kForEver
                                 ? kForEverText
                                 : model::duration_literal(Duration(worst->unused));
  return fmt::format(R"({{ "two_holders": {}, "data": "{}", "unused": "{}" }})", worst->two_holders,
                     report::name(worst->data), unused);
}

// Returns a member of the file's top-level object, with one line for each pair of name and JSON.
std::string section_text(std::string_view key, const auto& members) {
  std::vector<std::string> lines;
  lines.reserve(members.size());
  for (const auto& [name, text] : members) lines.push_back(Json(name).dump() + ": " + text);
  return fmt::format("  \"{}\": {{\n    {}\n  }}", key, fmt::join(lines, ",\n    "));
}

// Returns the members of the object `key`, or none after an error.
const std::vector<model::Member>& members_of(model::Fields& fields, const char* key) {
  static const std::vector<model::Member> none;
  const model::Value* const object = fields.find(key);
  if (object == nullptr) return none;
  if (object->members.empty()) {
    fields.error(key, R"("{}" must be an object that is not empty)", key);
  }
  return object->members;
}

std::optional<Measurement> read_row(const model::Value& value, model::Errors& errors) {
  static const model::ObjectKeys keys{
      "", "a row", {"two_holders", "data", "unused"}, {"two_holders", "data", "unused"}};
  static const model::EnumNames<DataState> states{
      report::name(DataState::not_tested), report::name(DataState::safe),
      report::name(DataState::fenced), report::name(DataState::damaged)};
  if (value.text == kNotTested) return std::nullopt;

  Measurement row;
  model::Fields fields(value, keys, errors);
  fields.read("two_holders", row.two_holders);
  fields.read("data", row.data, states);

  Duration unused(check::kForEver);
  if (fields.has("unused") && fields.find("unused")->text != kForEverText) {
    fields.read("unused", unused, model::LowerBound::zero);
  }
  row.unused = unused.count();
  return row;
}

Change change_in(Column column, const Measurement& now, Duration ttl_now, const Measurement& before,
                 Duration ttl_before) {
  if (column == Column::unused) {
    if (is_unused_longer(now.unused, ttl_now, before.unused, ttl_before)) return Change::worse;
    const bool was_longer = is_unused_longer(before.unused, ttl_before, now.unused, ttl_now);
    return was_longer ? Change::better : Change::none;
  }

  if (harm_in(column, now) == harm_in(column, before)) return Change::none;
  if (column == Column::data && before.data == DataState::not_tested) return Change::added;
  if (column == Column::data && now.data == DataState::not_tested) return Change::worse;
  return harm_in(column, now) > harm_in(column, before) ? Change::worse : Change::better;
}

void compare_row(const Baseline& baseline, Duration ttl, TableRow& row) {
  const auto recorded =
      std::ranges::find(baseline.rows, row.name, [](const auto& one) { return one.first; });
  if (recorded != baseline.rows.end()) row.before = recorded->second;

  // Some of a row's trials can show that it is worse. Any other statement needs all of them.
  if (!row.before || !row.worst) {
    if (row.worst && !row.is_filtered) row.change = Change::added;
    if (row.before && !row.is_filtered) row.change = Change::worse;
    return;
  }
  for (const Column column : kColumns) {
    const Change change = change_in(column, *row.worst, ttl, *row.before, baseline.ttl);
    const bool has_more_harm = harm_in(column, *row.worst) > harm_in(column, *row.before);
    if (row.is_filtered && !(change == Change::worse && has_more_harm)) continue;
    row.cell_changes[static_cast<std::size_t>(column)] = change;
    row.change = std::max(row.change, change);
  }
}

}  // namespace

std::string baseline_path(const Subject& subject) {
  return model::beside_lock_file(subject.scenario.file, model::kBaselineSuffix);
}

Baseline make_baseline(const Subject& subject, const Table& table) {
  HOLDFAST_CHECK(!table.is_filtered);
  Baseline baseline{settings_of(subject), versions_of(subject.scenario), table.ttl};
  for (const TableRow& row : table.rows) {
    const bool is_planned = !row.meaning.empty();  // Otherwise compare() has added it.
    if (is_planned) baseline.rows.emplace_back(row.name, row.worst);
  }
  return baseline;
}

std::string baseline_text(const Baseline& baseline) {
  std::vector<std::pair<std::string, std::string>> rows;
  rows.reserve(baseline.rows.size());
  for (const auto& [name, worst] : baseline.rows) rows.emplace_back(name, row_text(worst));
  return fmt::format("{{\n  \"holdfast_baseline\": {},\n  \"ttl\": \"{}\",\n{},\n{},\n{}\n}}\n",
                     kBaselineFormat, model::duration_literal(baseline.ttl),
                     section_text("rows", rows), section_text("settings", baseline.settings),
                     section_text("versions", baseline.versions));
}

std::variant<Baseline, model::ParseError> parse_baseline(const std::string& text,
                                                         const std::string& file) {
  static const std::vector<std::string_view> names{"holdfast_baseline", "ttl", "rows", "settings",
                                                   "versions"};
  static const model::ObjectKeys keys{"", "a baseline", names, names};
  model::Errors errors;
  Baseline baseline;

  if (const auto document = model::read_document(text, file, errors)) {
    model::Fields fields(*document, keys, errors);
    int format = kBaselineFormat;
    fields.read("holdfast_baseline", format, kBaselineFormat, kBaselineFormat);
    fields.read("ttl", baseline.ttl, model::LowerBound::above_zero);
    for (const model::Member& row : members_of(fields, "rows")) {
      baseline.rows.emplace_back(row.key, read_row(row.value, errors));
    }
    for (const model::Member& one : members_of(fields, "settings")) {
      baseline.settings[one.key] = Json::parse(to_json(one.value)).dump();
    }
    for (const model::Member& one : members_of(fields, "versions")) {
      baseline.versions[one.key] = Json::parse(to_json(one.value)).dump();
    }
  }
  if (errors.empty()) return baseline;

  model::ParseError first = errors.sorted().front();
  first.advice = "restore this baseline, or record it again with --update";
  return first;
}

bool is_unused_longer(history::Nanos now, Duration ttl_now, history::Nanos before,
                      Duration ttl_before) {
  if (before == check::kForEver || now == check::kForEver) return before != check::kForEver;
  const double growth = std::max(1.0, std::chrono::duration<double>(ttl_now) / ttl_before);

  // Halving the TTL keeps the old allowance for noise. A much shorter TTL must not, or else a stall
  // of several TTLs would pass.
  const Duration ttl = std::clamp(ttl_before, ttl_now, 2 * ttl_now);
  // A time beyond the TTL comes from timers of the servers or the client, which vary as much.
  const history::Nanos noise = check::negligible_unused_time(std::max(ttl.count(), before));
  return static_cast<double>(now - noise) > growth * static_cast<double>(before);
}

void compare(const Subject& subject, const Baseline& baseline, Table& table) {
  for (const auto& [name, worst] : baseline.rows) {
    const bool is_lost = worst && std::ranges::count(table.rows, name, &TableRow::name) == 0;
    if (is_lost && !table.is_filtered) table.rows.push_back({name});
  }
  for (TableRow& row : table.rows) compare_row(baseline, table.ttl, row);

  add_differences(baseline.settings, settings_of(subject), table.differences.emplace());
  add_differences(baseline.versions, versions_of(subject.scenario), *table.differences);
}

}  // namespace holdfast::search
