// Separates implementation bugs from design limits.
//
// A correct lock guarantees each invariant under certain assumptions, such as "no server loses a
// key". A violation is a bug if all assumptions of its invariant held in the run. Otherwise it is a
// design limit. The decision uses only the scenario and the history, and no reference lock.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "reports/check/checker.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// The ways in which an assumption can fail, in the order of the report.
enum class Limit : std::uint8_t {
  pause,
  long_work,
  outage,
  late_access,
  failover,
  restart,
  eviction,
  server_clock,
  client_clock,
  abandoned_key,
  split_vote,
  no_timeout,
};
inline constexpr std::size_t kLimitCount = 12;

struct Violation {
  check::Invariant invariant = check::Invariant::mutual_exclusion;
  std::bitset<kLimitCount> limits = {};  // The failed assumptions, indexed by Limit.
  std::string title = {};                // Names the mechanism, as in "key-without-ttl" or "pause".

  bool is_bug() const { return limits.none(); }
  // Returns the name that violations with this mechanism share, such as "limit-pause".
  std::string group() const { return (is_bug() ? "bug-" : "limit-") + title; }
  std::size_t severity_rank() const;    // Is lower for a better example of the group.
  Limit first_limit() const;            // Requires !is_bug().
  std::string_view limit_text() const;  // Describes first_limit() in one sentence.
};

// Returns the run's most severe bug, or else its most severe design limit, or nullopt if it has no
// violation. If `only` is set, ignores the other invariants.
std::optional<Violation> classify(const model::Scenario& scenario, const history::History& history,
                                  const check::CheckResult& result,
                                  std::optional<check::Invariant> only = std::nullopt);

}  // namespace holdfast::analysis
