#include "scenarios/src/suite/table.h"

#include <algorithm>

namespace holdfast::suite {

bool TableRow::regresses(Column column) const {
  return changes[column] == Change::worse && compliance[column] == Compliance::not_required;
}

bool TableRow::regresses() const {
  return std::ranges::any_of(kColumns, [this](Column column) { return regresses(column); });
}

const CellEvidence& TableRow::evidence_of(Column column) const {
  const auto found = std::ranges::find_if(evidence, [column](const CellEvidence& one) {
    return std::ranges::count(one.columns, column) > 0;
  });
  HOLDFAST_CHECK(found != evidence.end());
  return *found;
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
