// A baseline is the table of an earlier test, which `holdfast test --update` has recorded. That of
// src/mylock.json is src/mylock.baseline.json. It stores results, and never the faults that gave
// them, so a later test derives its faults from what the lock file says then.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "scenarios/src/search/table.h"

namespace holdfast::search {

struct Baseline {
  // These map names such as "lock.fencing" or "Holdfast" to JSON text. They only explain a change.
  std::map<std::string, std::string> settings = {}, versions = {};
  Duration ttl{};
  // By the name of the row. A row that was not tested has no measurement.
  std::vector<std::pair<std::string, std::optional<check::Measurement>>> rows = {};
};

std::string baseline_path(const Subject& subject);

// Returns the baseline that records `table`, which must not be filtered.
Baseline make_baseline(const Subject& subject, const Table& table);

// Returns the text of a baseline's file, which has one line for each row and each setting.
std::string baseline_text(const Baseline& baseline);
// Returns the baseline in `text`, or its first error. `file` is the name for that error.
std::variant<Baseline, model::ParseError> parse_baseline(const std::string& text,
                                                         const std::string& file);

// Returns true if the time `now`, with the TTL `ttl_now`, is worse than the time `before`. A time
// may depend on the TTL or not, so a longer TTL may make it grow in proportion.
bool is_unused_longer(history::Nanos now, Duration ttl_now, history::Nanos before,
                      Duration ttl_before);

// Marks how each cell of the subject's table differs from the baseline. A cell or a row that is no
// longer tested is worse. Adds the rows that the table has lost, unless it is filtered.
void compare(const Subject& subject, const Baseline& baseline, Table& table);

}  // namespace holdfast::search
