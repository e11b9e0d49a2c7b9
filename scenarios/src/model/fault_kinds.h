// The table of fault kinds.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reports/history/event.h"
#include "scenarios/src/model/keys.h"
#include "scenarios/src/model/model.h"

namespace holdfast::model {

// Visitors of Fault list the kinds that they ignore with OneOf, instead of a catch-all overload. A
// new kind then fails to compile until every visitor handles it.
template <class Kind, class... Kinds>
concept OneOf = (std::same_as<Kind, Kinds> || ...);
template <class... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};
template <class... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

enum class FaultTarget : std::uint8_t {
  server,   // One of the scenario's "servers".
  node,     // Also a Sentinel or the guarded resources' server.
  process,  // Also a client.
  link,     // Two connected processes.
};

using history::Symptom;

struct FaultKind {
  Fault prototype;
  FaultTarget target;
  Symptom symptom;
  ObjectKeys object;                  // The first key names the kind, and its value is the target.
  bool needs_running_target = false;  // The fault has no effect while its target is down.
  std::string_view name() const { return object.keys.front(); }
};

std::span<const FaultKind> fault_kinds();  // In the order of the Fault variant.
const FaultKind& kind_of(const FaultSpec& fault);

inline constexpr std::int64_t kDefaultSlewPpm = 83'333;  // chronyd's default maxslewrate.
inline constexpr Duration kMaxSlew = std::chrono::hours(1);

// Makes `fault` a change of rate that lasts until the clock has gained `amount`, which may be
// negative. Its absolute value must be at most kMaxSlew, and `rate_ppm` must be positive.
void slew_clock(FaultSpec& fault, Duration amount, std::int64_t rate_ppm = kDefaultSlewPpm);

// Returns the fault's clock step or added latency, or null if it has none. --scale applies to it.
const Duration* magnitude(const Fault& effect);
inline Duration* magnitude(Fault& effect) {
  return const_cast<Duration*>(magnitude(std::as_const(effect)));
}
// Returns why a live run cannot inject the fault, or an empty string if it can.
std::string live_limitation(const Scenario& scenario, const FaultSpec& fault);

}  // namespace holdfast::model
