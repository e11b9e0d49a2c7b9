#include "scenarios/src/suite/table.h"

#include <algorithm>

namespace holdfast::suite {

bool TableRow::regresses(Column column) const {
  if (forms.empty()) {
    return changes[column] == Change::worse && compliance[column] == Compliance::not_required;
  }
  return std::ranges::any_of(forms,
                             [column](const TableRow& form) { return form.regresses(column); });
}

bool TableRow::regresses() const {
  return std::ranges::any_of(kColumns, [this](Column column) { return regresses(column); });
}

bool TableRow::lacks_fix(Column column) const {
  return misses(column) &&
         std::ranges::none_of(fixes, [column](const TableFix& fix) { return fix.meets[column]; });
}

const TableRow& TableRow::failing_part() const {
  if (misses_requirement() || !measured.figures || forms.size() == 1) return *this;
  for (const Column column : kColumns) {
    const auto regresses_there = [column](const TableRow& form) {
      return form.measured.figures && form.regresses(column);
    };
    const auto shown = std::ranges::find_if(forms, [&](const TableRow& form) {
      return regresses_there(form) && form.measured.form[column] == measured.form[column];
    });
    if (shown != forms.end()) return *shown;
    const auto first = std::ranges::find_if(forms, regresses_there);
    if (first != forms.end()) return *first;
  }

  const auto lost = std::ranges::find_if(forms, [](const auto& form) { return form.regresses(); });
  return lost == forms.end() ? *this : *lost;
}

const CellEvidence& TableRow::evidence_of(Column column) const {
  const auto found = std::ranges::find_if(evidence, [column](const CellEvidence& one) {
    return std::ranges::count(one.columns, column) > 0;
  });
  HOLDFAST_CHECK(found != evidence.end());
  return *found;
}

std::vector<const CellEvidence*> TableRow::all_evidence() const {
  std::vector<const CellEvidence*> all;
  all.reserve(evidence.size());
  for (const CellEvidence& one : evidence) all.push_back(&one);
  for (const TableRow& form : forms) {
    std::ranges::copy(form.all_evidence(), std::back_inserter(all));
  }
  return all;
}

std::vector<std::string> Table::rows_where(
    const std::function<bool(const TableRow&)>& is_wanted) const {
  std::vector<std::string> names;
  for (const TableRow& row : rows) {
    if (is_wanted(row)) names.push_back(row.name());
  }
  return names;
}

}  // namespace holdfast::suite
