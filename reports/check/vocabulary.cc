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

constexpr auto kFormerNames = std::to_array<std::pair<std::string_view, std::string_view>>({
    // Former names that "expect" and "violates" still take.
    {"quorum-backed", "key-lost"},
    {"leak", "key-left-behind"},
    {"effective-renewal", "false-renewal"},
    {"request-rate", "busy-loop"},
    {"handover", "slow-handover"},
    {"lock-use", "lock-misuse"},

    // Former names that "accept" still takes.
    {"two-holders", "mutual-exclusion"},
    {"extended-after-loss", "loss-notification (renewal)"},
    {"loss-not-reported", "loss-notification (hold)"},
    {"granted-after-expiry", "validity"},
    {"unordered-tokens", "token-order"},
    {"lost-undisturbed", "undisturbed-hold (hold)"},
    {"extend-failed", "undisturbed-hold (renewal)"},
    {"release-failed", "undisturbed-hold (release)"},
    {"refused", "progress"},
    {"stalled-waiter", "progress"},
    {"unbounded-call", "bounded-calls"},
});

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

std::string_view current_name(std::string_view name) {
  for (const auto& [former, current] : tables::kFormerNames) {
    if (name == former) return current;
  }
  return name;
}

std::size_t find_check(std::string_view name) {
  const auto row = std::ranges::find(all_checks(), current_name(name), &Entry::name);
  return static_cast<std::size_t>(row - all_checks().begin());
}

}  // namespace holdfast::check
