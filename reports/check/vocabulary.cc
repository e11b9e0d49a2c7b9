#include "reports/check/vocabulary.h"

#include <utility>

namespace holdfast::check {
namespace tables {

using enum LockCall;
#define HOLDFAST_ENTRY(id, ...) Entry{.name = __VA_ARGS__},

constexpr std::array kCheckRows{
#define PROPERTY(id, ...) CheckInfo{{.name = __VA_ARGS__}, Check::id, check_##id},
#define CHECKED_CAUSE PROPERTY
#include "reports/check/vocabulary/rows.def"
};

constexpr std::array kCauseRows{
#define CAUSE HOLDFAST_ENTRY
#define CHECKED_CAUSE HOLDFAST_ENTRY
#include "reports/check/vocabulary/rows.def"
};

constexpr std::array kExcuseRows{
#define EXCUSE HOLDFAST_ENTRY
#include "reports/check/vocabulary/rows.def"
};

#undef HOLDFAST_ENTRY

}  // namespace tables

std::span<const CheckInfo> all_checks() { return tables::kCheckRows; }

std::vector<std::string> all_names() {
  std::vector<std::string> names;
  for (const CheckInfo& row : all_checks()) {
    if (property_of(row.id) != Property::none) names.emplace_back(row.name);
  }
  for (const Entry& row : tables::kCauseRows) names.emplace_back(row.name);
  for (const Entry& row : tables::kExcuseRows) names.emplace_back(row.name);
  return names;
}

const CheckInfo& info(Check check) { return tables::kCheckRows.at(static_cast<unsigned>(check)); }
const Entry& info(Cause cause) { return tables::kCauseRows.at(static_cast<unsigned>(cause) - 1); }
const Entry& info(Excuse excuse) {
  return tables::kExcuseRows.at(static_cast<unsigned>(excuse) - 1);
}

std::size_t find_check(std::string_view name) {
  const auto row = std::ranges::find(all_checks(), name, &Entry::name);
  return static_cast<std::size_t>(row - all_checks().begin());
}

}  // namespace holdfast::check
