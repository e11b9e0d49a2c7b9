// One entry of "requires". requires.h has the grammar.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::model {

enum class FactEvent : std::uint8_t {
  acquired,
  failed,
  renewed,
  lost,
  released,
  left,
  wrote,
  was_refused,
  read,
  executed,
  deleted,
  expired,
  paused,
  crashed,
  restarted,
  promoted,
};

// Selects events, as in "A released already_expired or not_owner".
struct FactPattern {
  std::string subject;
  FactEvent event = FactEvent::acquired;
  // AcquireOutcome or ReleaseOutcome values. An empty list matches any outcome.
  std::vector<std::int64_t> outcomes = {};
};

struct Fact {
  enum class Relation : std::uint8_t { none, during, before, after };
  enum class State : std::uint8_t { paused, crashed, inside, holding };
  std::string text;  // As written in the scenario.
  FactPattern pattern;
  bool never = false;
  std::uint64_t times = 1;
  Relation relation = Relation::none;
  std::string other = {};                     // The NAME in "while NAME is STATE".
  State state = State::paused;                // The STATE in "while NAME is STATE".
  std::optional<Duration> time = {};          // Set for "before/after DURATION".
  std::optional<FactPattern> reference = {};  // Set for "before/after NAME EVENT".
};

}  // namespace holdfast::model
