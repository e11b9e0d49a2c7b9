// The table of fault kinds.
//
// To add a kind, take these steps. The scheduler already handles triggers, durations, faults that
// overlap, and the events in the history.
//
// 1. Define a struct with its options in model.h, and add it to the variant Fault. The compiler
//    then reports each visitor that does not handle it.
// 2. Add a row to this table, at the same position as in the variant. Its Symptom selects the
//    fault's events, from which the contract decides which harm the fault can explain. Read its
//    options in read/read_fault_options.cc, and write them in write/write.cc.
// 3. Start and end it in sim_injector.cc and live_injector.cc. If a live run cannot inject it, say
//    why in live_limitation(). If it has nothing to undo, add it to is_instantaneous().
// 4. Add it to the schema, to faults.md, and in tests/ to injector_contract_test.cc,
//    vacuous_faults_test.cc, run/settings.json and random/guarantees.cc.
// 5. For random runs, add a generator to plan/random_faults.cc. To make it part of every test, add
//    it to plan/fault_menu.h, which is tried at each command, or to plan/situations.h. Those and
//    the table build a failover, a restart or an eviction from the same plan/incidents.h.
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
