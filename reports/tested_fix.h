// The result of rerunning a violation with one change to the lock or its servers.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::report {

enum class FixOutcome : std::uint8_t {
  prevents,
  protects_data,  // The violation remains, but no longer damages a guarded resource.
  moves_window,   // The violation gets rarer, but returns with other timing.
  blocks_lock,    // The violation disappears only because clients no longer get the lock.
  inconclusive,   // The rerun did not test the change, for example because a fault did not fire.
  still_violated,
};
inline constexpr std::array<std::string_view, 6> kFixOutcomeNames = {
    "prevents it",          "protects the data", "delays it",
    "only blocks the lock", "inconclusive",      "does not prevent it"};
inline std::string_view name(FixOutcome outcome) {
  return kFixOutcomeNames[static_cast<std::size_t>(outcome)];
}

// What a fix changes.
enum class FixScope : std::uint8_t {
  option,  // An option of the lock, the servers or the guarded resources, other than the TTL.
  ttl,
  deployment,  // The set of servers.
};

struct TestedFix {
  std::string name;    // For example, "longer TTL".
  std::string change;  // The changed settings, such as "ttl: 30s".
  FixOutcome outcome = FixOutcome::inconclusive;
  std::string detail = {};  // Qualifies the outcome. May be empty.
  FixScope scope = FixScope::option;
  bool violates_another = false;  // The fix breaks a check that held. `detail` names it.
  std::string advice = {};        // The change as an instruction, without a full stop.
  std::string price = {};         // What the change costs, as a clause. May be empty.

  // Returns all of the above in one line.
  std::string text() const {
    if (change.empty() && outcome == FixOutcome::still_violated) {
      return "tested without success: " + name;
    }
    return name + (change.empty() ? "" : " (" + change + ")") + ": " +
           std::string(report::name(outcome)) + (detail.empty() ? "" : "; ") + detail;
  }
};

}  // namespace holdfast::report
