#include "scenarios/src/suite/baseline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>

#include <holdfast/version.h>

#include "reports/check/thresholds.h"
#include "reports/render/masked_json.h"
#include "reports/render/wrap.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/read/config_directives.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/replay/lock_sources.h"
#include "scenarios/src/replay/recorded_runs.h"
#include "scenarios/src/suite/requirements.h"

namespace holdfast::suite {
namespace {

using plan::Subject;
using Json = nlohmann::ordered_json;
using TextByName = std::map<std::string, std::string>;

constexpr int kBaselineFormat = 3;
constexpr const char *kNotTested = "not tested", *kForEverText = "for ever",
                     *kUntilRepairedText = "until repaired";
constexpr std::string_view kBeforeForm = ": ";  // As in "failover: planned failover".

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

// Returns a stored setting as settings_of() would spell it. A baseline may have a directive's value
// as its user wrote it, such as "KEA" for "AKE".
Json normalized(const std::string& name, const Json& value) {
  static const RE2 of_config(R"(servers\..*\.config\.(.*))");
  std::string directive;
  if (!value.is_string() || !RE2::FullMatch(name, of_config, &directive)) return value;
  const model::DirectiveInfo* const info = model::find_directive(directive);
  if (info == nullptr) return value;

  model::Directive stored;
  stored.arguments = {value.get<std::string>()};
  model::Errors ignored;
  return model::value_of(*info, stored, ignored).value_or(stored.arguments.front());
}

TextByName settings_of(const Subject& subject) {
  Json file = Json::parse(subject.setup);
  for (const char* key : {"holdfast", "name", "description"}) file.erase(key);
  file["abort_on_loss"] = subject.aborts_on_loss;
  if (subject.workload) {
    file["clients"] = Json::parse(plan::trial_text(subject.scenario))["clients"];
  }

  TextByName settings;
  add_settings("", report::masked_json(file), settings);
  return settings;
}

TextByName versions_of(const model::Scenario& scenario) {
  TextByName versions;
  if (const model::DriverSpec* driver = scenario.lock.driver()) {
    for (const auto& [package, version] : external::describe(scenario, *driver).versions) {
      versions[package] = Json(version).dump();
    }
  }
  for (const auto& [file, checksum] : replay::checksums_of_lock(scenario)) {
    versions["checksum of " + file] = Json(checksum).dump();
  }
  versions["Holdfast"] = Json(HOLDFAST_VERSION).dump();
  versions["simulated servers"] = Json(replay::simulated_versions(scenario)).dump();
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
    if (name.find(".env.") != name.npos) {
      differences.push_back(name + ": changed");  // No report has the values of "env".
      continue;
    }
    differences.push_back(fmt::format("{}: {} -> {}", name, report::shortened(was, kLongestValue),
                                      report::shortened(is, kLongestValue)));
  }
}

std::string row_text(Row row, const RecordedForm& form) {
  const std::optional<Figures>& figures = form.figures;
  if (!figures) return Json(kNotTested).dump();
  const std::string size = Json(model::duration_literal(figures->tolerance)).dump();
  std::string holders = Json(figures->has_one_holder).dump();
  if (info(row).has_size) {
    const char* const key = figures->is_bounded ? "completed" : "tried";
    holders = figures->has_one_holder ? fmt::format(R"(true, "{}": {})", key, size) : size;
  }
  if (figures->servers > 0) holders += fmt::format(R"(, "servers": {})", figures->servers);

  std::string blocked = figures->blocked == kForEver ? kForEverText : kUntilRepairedText;
  if (figures->blocked < kUntilRepaired) blocked = model::duration_literal(figures->blocked);
  const std::string incidents =
      form.incidents.empty()
          ? ""
          : fmt::format(R"(, "incidents": [{}])", fmt::join(form.incidents, ", "));
  return fmt::format(R"({{ "one_holder": {}, "data": "{}", "blocked": "{}"{} }})", holders,
                     name(figures->data), blocked, incidents);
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

std::set<int> read_incidents(model::Fields& fields) {
  const model::Value* const list = fields.find("incidents");
  if (list == nullptr) return {};
  const Json numbers = Json::parse(to_json(*list));
  const auto is_incident = [](const Json& one) {
    return one.is_number_integer() && one >= 1 && one <= kLastIncident;
  };
  if (numbers.is_array() && std::ranges::all_of(numbers, is_incident)) return numbers;
  fields.error("incidents", R"("incidents" must be a list of numbers from 1 to {})", kLastIncident);
  return {};
}

RecordedForm read_form(const RowInfo& row, const std::string& form, const model::Value& value,
                       model::Errors& errors) {
  static const model::ObjectKeys keys{
      "",
      "a row",
      {"one_holder", "tried", "completed", "servers", "data", "blocked", "incidents"},
      {"one_holder", "data", "blocked"}};
  static const model::EnumNames<Data> states{kDataNames[0], kDataNames[1], kDataNames[2],
                                             kDataNames[3], kDataNames[4]};
  if (value.text == kNotTested) return {form, std::nullopt};

  Figures figures{.has_one_holder = false, .blocked = kForEver};
  model::Fields fields(value, keys, errors);
  if (row.has_size && !fields.has("tried") && !fields.has("completed")) {
    fields.read("one_holder", figures.tolerance, model::LowerBound::zero);
  } else {
    fields.read("one_holder", figures.has_one_holder);
    fields.read("tried", figures.tolerance, model::LowerBound::above_zero);
    fields.read("completed", figures.tolerance, model::LowerBound::above_zero);
    figures.is_bounded = figures.has_one_holder && fields.has("completed");
  }
  fields.read("servers", figures.servers, 1, INT_MAX);
  fields.read("data", figures.data, states);
  const std::string blocked = fields.has("blocked") ? fields.find("blocked")->text : "";
  if (blocked == kUntilRepairedText) {
    figures.blocked = kUntilRepaired;
  } else if (blocked != kForEverText) {
    fields.read("blocked", figures.blocked, model::LowerBound::zero);
  }
  return {form, figures, read_incidents(fields)};
}

// Returns true if `one` has two holders and `other` has none, or only with a larger fault. A
// tolerance is rounded by up to 2 %, and jitter moves it by some milliseconds, so 5 % and 10 ms
// mean nothing.
bool tolerates_less(const Figures& one, const Figures& other) {
  if (!one.has_one_holder && other.has_one_holder) return true;
  if (one.limit() == kForEver) return false;
  return one.tolerance < other.tolerance - other.tolerance / 20 - Ms(10);
}

// Whether a run damages data that nothing protects is luck, so `at_risk` counts as `damaged`.
bool protects_less(const Figures& one, const Figures& other) {
  return one.data >= Data::at_risk && other.data == Data::fenced;
}

ByColumn<Change> changes_between(const Figures& before, const Figures& now, Duration retry) {
  const auto change_by = [&](const auto& is_worse) {
    if (is_worse(now, before)) return Change::worse;
    return is_worse(before, now) ? Change::better : Change::none;
  };

  ByColumn<Change> changes;
  changes[Column::holders] = change_by(tolerates_less);
  // A "yes" is no improvement if it was tried only with sizes that were safe before.
  const bool has_tried_less =
      now.limit() == kForEver && now.tolerance > Duration() && now.tolerance <= before.tolerance;
  if (has_tried_less) changes[Column::holders] = Change::none;
  changes[Column::blocked] = change_by([retry](const Figures& one, const Figures& other) {
    return is_blocked_longer(one.blocked, other.blocked, retry);
  });
  if (!before.has_one_holder && !now.has_one_holder) {
    changes[Column::data] = change_by(protects_less);
  }
  if (before.data != now.data) {
    if (before.data == Data::not_tested) changes[Column::data] = Change::added;
    if (now.data == Data::not_tested) changes[Column::data] = Change::worse;
  }
  return changes;
}

// Returns a form's cells without what only its random pass has made worse than `before`. That is no
// evidence of a change, because the earlier pass may have missed it. It still counts if it breaks
// what the whole `row` promised before: one holder, half of its tolerance, or protected data.
Figures without_luck(Figures now, const Figures& before, const Figures& row) {
  if (!now.planned) return now;
  const PlannedFigures planned = *now.planned;
  const Duration blocked = std::max(planned.blocked, std::min(now.blocked, before.blocked));
  const bool breaks_promise =
      row.has_one_holder || now.tolerance < row.tolerance / 2 || protects_less(now, row);
  if (!now.has_one_holder && !breaks_promise) {
    now.tolerance = std::max(now.tolerance, std::min(planned.tolerance, before.tolerance));
    if (planned.has_one_holder && before.has_one_holder) now = before;
  }
  now.blocked = blocked;
  return now;
}

// Sets the changes of a form whose `before` is set.
void compare_form(const std::optional<Figures>& row_before, Duration retry, TableRow& form) {
  const std::optional<Figures>& now = form.measured.figures;
  if (form.before && now) {
    form.changes =
        changes_between(*form.before, without_luck(*now, *form.before, row_before.value()), retry);
  } else if (now) {
    form.changes.values.fill(Change::added);
  } else if (form.before && !form.measured.is_filtered) {
    form.changes.values.fill(Change::worse);
  }

  // Some of a form's runs can show that it is worse. Any other statement needs all of them.
  for (Change& change : form.changes.values) {
    if (form.is_partial() && change != Change::worse) change = Change::none;
  }
}

}  // namespace

std::string baseline_path(const Subject& subject) {
  return model::beside_lock_file(subject.scenario.file, model::kBaselineSuffix);
}

Baseline make_baseline(const Subject& subject, const Table& table) {
  HOLDFAST_CHECK(!table.is_filtered);
  Baseline baseline{settings_of(subject), versions_of(subject.scenario), table.job.length,
                    table.retry};
  for (const TableRow& row : table.rows) {
    if (row.applies) baseline.rows[row.id] = recorded_forms(row);
  }
  return baseline;
}

PassOptions pass_options(const Subject& subject, const std::optional<Baseline>& baseline,
                         bool is_recording) {
  PassOptions options{.is_recording = is_recording};
  for (const RowInfo& row : kRows) {
    if (has_entry_for(subject.scenario, row.id)) options.required_rows.insert(row.id);
    if (!baseline || !baseline->rows.contains(row.id)) continue;
    for (const RecordedForm& form : baseline->rows.at(row.id)) {
      options.known[{row.id, form.name}] = form.incidents;
    }
  }
  return options;
}

std::string baseline_text(const Baseline& baseline) {
  std::vector<std::pair<std::string, std::string>> rows;
  for (const auto& [row, forms] : baseline.rows) {
    for (const RecordedForm& form : forms) {
      rows.emplace_back(
          fmt::format("{}{}{}", info(row).name, form.name.empty() ? "" : kBeforeForm, form.name),
          row_text(row, form));
    }
  }
  return fmt::format(
      "{{\n  \"holdfast_baseline\": {},\n  \"work\": \"{}\",\n  \"retry\": \"{}\",\n"
      "{},\n{},\n{}\n}}\n",
      kBaselineFormat, model::duration_literal(baseline.work),
      model::duration_literal(baseline.retry), section_text("rows", rows),
      section_text("settings", baseline.settings), section_text("versions", baseline.versions));
}

std::variant<Baseline, model::ParseError> parse_baseline(const std::string& text,
                                                         const std::string& file) {
  static const std::vector<std::string_view> names{"holdfast_baseline", "work",    "retry", "rows",
                                                   "settings",          "versions"};
  static const model::ObjectKeys keys{"", "a baseline", names, names};
  model::Errors errors;
  Baseline baseline;

  if (const auto document = model::read_document(text, file, errors)) {
    model::Fields fields(*document, keys, errors);
    int format = kBaselineFormat;
    fields.read("holdfast_baseline", format, kBaselineFormat, kBaselineFormat);
    fields.read("work", baseline.work, model::LowerBound::above_zero);
    fields.read("retry", baseline.retry, model::LowerBound::above_zero);
    for (const model::Member& one : members_of(fields, "rows")) {
      const std::size_t end = one.key.find(kBeforeForm);
      if (const RowInfo* const row = find_row(one.key.substr(0, end))) {
        const std::string form =
            end == one.key.npos ? "" : one.key.substr(end + kBeforeForm.size());
        baseline.rows[row->id].push_back(read_form(*row, form, one.value, errors));
      } else {
        errors.add(one.origin, R"(the table has no row "{}")", one.key);
      }
    }
    for (const model::Member& one : members_of(fields, "settings")) {
      // The file may have been recorded without a secret's mask.
      const Json stored{{one.key, normalized(one.key, Json::parse(to_json(one.value)))}};
      add_settings("", report::masked_json(stored), baseline.settings);
    }
    for (const model::Member& one : members_of(fields, "versions")) {
      baseline.versions[one.key] = Json::parse(to_json(one.value)).dump();
    }
  }
  if (errors.empty()) return baseline;

  model::ParseError first = errors.sorted().front();
  if (first.advice.empty()) first.advice = "restore this baseline";
  first.advice += ", or record it again with --update";
  return first;
}

bool is_from_later_version(const std::string& text) {
  // After a merge conflict, the text may have two of each.
  static const RE2 format(R"re("holdfast_baseline"\s*:\s*(\d{1,9}))re"),
      version(R"re("Holdfast"\s*:\s*"(\d{1,9})\.(\d{1,9})\.(\d{1,9}))re");
  re2::StringPiece rest(text);
  for (int number = 0; RE2::FindAndConsume(&rest, format, &number);) {
    if (number > kBaselineFormat) return true;
  }

  std::array<int, 3> own{}, other{};
  RE2::PartialMatch(R"("Holdfast": ")" HOLDFAST_VERSION, version, own.data(), &own[1], &own[2]);
  for (rest = text; RE2::FindAndConsume(&rest, version, other.data(), &other[1], &other[2]);) {
    if (other > own) return true;
  }
  return false;
}

bool is_of_other_version(const Baseline& baseline) {
  const auto recorded = baseline.versions.find("Holdfast");
  return recorded == baseline.versions.end() || recorded->second != Json(HOLDFAST_VERSION).dump();
}

Duration longest_alike(Duration before, Duration retry) {
  // Rounding can make two times that are nearly equal differ by one step.
  return before + before / 10 + std::max<Duration>(check::kPolls * retry, Ms(100));
}

bool is_blocked_longer(Duration now, Duration before, Duration retry) {
  return now > (before >= kUntilRepaired ? before : longest_alike(before, retry));
}

bool has_other_settings(const Subject& subject, Duration work, const Baseline& baseline) {
  return work != baseline.work || settings_of(subject) != baseline.settings;
}

std::vector<std::string> differences(const Subject& subject, Duration work,
                                     const Baseline& baseline) {
  const auto job_setting = [](Duration length) {
    return TextByName{{"work", Json(model::duration_literal(length)).dump()}};
  };
  std::vector<std::string> all;
  add_differences(job_setting(baseline.work), job_setting(work), all);
  add_differences(baseline.settings, settings_of(subject), all);
  add_differences(baseline.versions, versions_of(subject.scenario), all);
  return all;
}

std::vector<RecordedForm> recorded_forms(const TableRow& row) {
  std::vector<RecordedForm> forms;
  for (const TableRow& form : row.forms) {
    if (!form.applies) continue;
    forms.push_back({form.form_name(), row.measured.figures ? form.measured.figures : std::nullopt,
                     form.measured.corrections});
  }
  return forms;
}

void compare(const std::vector<RecordedForm>& before, Duration retry, TableRow& row) {
  for (const auto& [name, figures, incidents] : before) {
    if (!figures) continue;
    row.before = row.before ? worst_of(*row.before, *figures) : *figures;

    const auto form = std::ranges::find(row.forms, name, &TableRow::form_name);
    if (form != row.forms.end()) {
      form->before = figures;
    } else if (!row.measured.is_filtered) {
      // No requirement covers a form that is gone, unless it states how many servers may fail.
      const bool is_covered = row.survives && row.survives->servers > 0;
      row.forms.push_back({.id = row.id, .applies = false, .before = figures});
      if (is_covered) row.forms.back().compliance.values.fill(Compliance::met);
      row.forms.back().measured.form.values.fill(name);
    }
  }

  for (TableRow& form : row.forms) {
    if (!row.measured.figures) form.measured.figures.reset();
    compare_form(row.before, retry, form);
    for (const Column column : kColumns) {
      row.changes[column] = std::max(row.changes[column], form.changes[column]);
    }
  }
}

void compare_with(const Baseline& baseline, Row id, bool is_filtered,
                  std::optional<TableRow>& row) {
  const auto recorded = baseline.rows.find(id);
  const auto before =
      recorded == baseline.rows.end() ? std::vector<RecordedForm>() : recorded->second;
  const bool was_tested =
      std::ranges::any_of(before, [](const auto& form) { return form.figures.has_value(); });
  if (!row && was_tested && !is_filtered) row = {.id = id, .applies = false};
  if (row) compare(before, baseline.retry, *row);
}

}  // namespace holdfast::suite
