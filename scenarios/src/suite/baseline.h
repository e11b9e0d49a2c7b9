// A baseline is the table of an earlier test, which `holdfast test --update` has recorded. That of
// src/mylock.json is src/mylock.baseline.json. It stores results, and the numbers of the random
// incidents behind them. A later test derives its faults from what the lock file says then.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "scenarios/src/suite/measure/meter.h"
#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

struct RecordedForm {
  std::string name;
  std::optional<Figures> figures;  // Empty if it was not tested.
  std::set<int> incidents = {};    // See RandomPass::known.
};

struct Baseline {
  // These map names such as "lock.fencing" or "Holdfast" to JSON text. They only explain a change.
  std::map<std::string, std::string> settings = {}, versions = {};
  Duration work{};   // The job's length.
  Duration retry{};  // See is_blocked_longer().
  std::map<Row, std::vector<RecordedForm>> rows = {};
};

std::string baseline_path(const plan::Subject& subject);

// Returns the baseline that records `table`, which must not be filtered.
Baseline make_baseline(const plan::Subject& subject, const Table& table);

// Returns the options for the random pass of a test that compares its table with `baseline`.
PassOptions pass_options(const plan::Subject& subject, const std::optional<Baseline>& baseline,
                         bool is_recording = false);

// Returns the text of a baseline's file, which has one line for each form and each setting.
std::string baseline_text(const Baseline& baseline);
// Returns the baseline in `text`, or its first error. `file` is the name for that error.
std::variant<Baseline, model::ParseError> parse_baseline(const std::string& text,
                                                         const std::string& file);

// Returns true if a later version of Holdfast has written `text`, even if it is no valid baseline.
bool is_from_later_version(const std::string& text);

// Returns true unless this version of Holdfast has recorded `baseline`.
bool is_of_other_version(const Baseline& baseline);

// Returns the longest blocked time that exceeds `before`, which must be finite, only by the
// measurement's resolution. That is a few of a waiter's `retry` delays, plus a tenth for the timers
// of servers and clients.
Duration longest_alike(Duration before, Duration retry);
// Returns true if the blocked time `now` exceeds `before` by more than that.
bool is_blocked_longer(Duration now, Duration before, Duration retry);

// Returns true if the job or a setting differs from the baseline's. The arguments are as below.
bool has_other_settings(const plan::Subject& subject, Duration work, const Baseline& baseline);
// Returns the settings and versions that differ from those of the baseline, each as in
// "lock.fencing: true -> false". `work` is the length of the job now.
std::vector<std::string> differences(const plan::Subject& subject, Duration work,
                                     const Baseline& baseline);

std::vector<RecordedForm> recorded_forms(const TableRow& row);

// Marks how each cell of each form differs from `before`, and adds the forms that the row has lost.
// A cell or a form that is no longer tested is worse. `retry` is that of `before`.
void compare(const std::vector<RecordedForm>& before, Duration retry, TableRow& row);

// Compares a row with the baseline. A row that no longer applies is added, unless the table is
// filtered.
void compare_with(const Baseline& baseline, Row id, bool is_filtered, std::optional<TableRow>& row);

}  // namespace holdfast::suite
