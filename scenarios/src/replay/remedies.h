// The one list of changes that Holdfast recommends for a lock, its servers or its resource. A
// remedy is only a candidate. fixes.h tests it on one scenario, and suite/setting_fixes.h on a
// whole table.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "reports/history/event.h"
#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

enum class Remedy : std::uint8_t {
  renew_after_errors,
  watchdog,
  wait,  // It can be applied repeatedly, and is stricter each time.
  aof_always,
  restart_delay,
  drift_allowance,
  fencing,
  fencing_clock,
  longer_ttl,
  redlock,
  stop_on_loss,
  min_hold,
  no_max_hold,
  clean_up,
  faster_retry,
  shorter_ttl,
  faster_failover,
};

// The sizes for the remedies that need one. A remedy does not apply if its size is no change in
// the direction that its name says.
struct Goal {
  Duration ttl{};          // For longer_ttl and shorter_ttl.
  Duration max_blocked{};  // For faster_retry and faster_failover.
};

// A scenario with some remedies applied. Fix(scenario) has none yet.
struct Fix {
  explicit Fix(model::Scenario unchanged) : scenario(std::move(unchanged)) {}

  model::Scenario scenario;                 // With a remedy, it has no `requires` and no `text`.
  std::string name, change, advice, price;  // As in report::TestedFix.
  // The overrides that make the same change in a file; see overrides.h. Empty if there are none, as
  // for a change to a protocol's steps.
  std::map<std::string, std::string> settings;
  report::FixScope scope = report::FixScope::option;
  // If set, the fix can help only in a run with an event for which this returns true. In other
  // runs, the fix merely shifts the timing.
  bool (*acts_on)(const history::Event&) = nullptr;
  bool may_refuse = false;  // Its price is that acquires fail during some faults.
};

// Returns `fix` with one more remedy, or nullopt if the lock has that already or cannot use it.
std::optional<Fix> with_remedy(Fix fix, Remedy remedy, const Goal& goal = {});

// Returns a fix for each set of options that the driver of the scenario's lock proposes.
std::vector<Fix> driver_fixes(const model::Scenario& scenario);

// Multiplies the TTLs that single steps have, also in loops.
void scale_step_ttls(std::vector<model::Step>& steps, double factor);

// The advice for harm that no setting prevents.
inline constexpr std::string_view kProtectResource =
    "Make the resource check a fencing token, or a version with each write.";

// Returns advice for a blocked lock that no setting frees, or "". It has not been tested.
std::string_view advice_for(report::Blockage::Kind blockage);

// Marks sentences as advice that no run has tested. Leaves "" as it is.
std::string untested(std::string_view advice);

}  // namespace holdfast::replay
