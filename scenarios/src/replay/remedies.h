// The one list of changes that Holdfast recommends for a lock, its servers or its resource. A
// remedy is a set of overrides for the user's file, so what is tested is what the user can paste.
// It is only a candidate. run/scenario_fixes.h judges it for a scenario, and suite/retest.h for a
// test.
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
  no_eviction,
  restart_delay,
  drift_allowance,
  fencing,
  fencing_clock,
  version_check,
  store_token,
  idempotency_key,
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

using Settings = std::map<std::string, std::string>;  // See overrides.h.

// A scenario with some remedies applied. Fix(scenario) has none yet.
struct Fix {
  explicit Fix(model::Scenario unchanged) : scenario(std::move(unchanged)) {}

  model::Scenario scenario;                 // What its file gives with `settings`.
  Settings settings;                        // They follow the overrides of the unchanged scenario.
  std::vector<Remedy> remedies;             // Without a driver's options.
  std::string name, change, advice, price;  // As in report::TestedFix.
  report::FixScope scope = report::FixScope::option;
  // If set, the fix can help only in a run with an event for which this returns true. In other
  // runs, the fix merely shifts the timing.
  bool (*acts_on)(const history::Event&) = nullptr;
  bool may_refuse = false;   // Its price is that acquires fail during some faults.
  bool guards_data = false;  // It makes the resources check their accesses.
  // If set, the built-in lock stands in for this one, which has no setting for some remedy.
  std::optional<model::LockSpec> replaced_lock = {};

  // Returns true if the lock and its servers stay as they are.
  bool changes_only_resources() const;
  // Returns the fix with its words, but without an outcome.
  report::TestedFix described() const;
};

// Parses the scenario's file again, with further overrides. Returns nullopt if the file or its
// driver rejects them. The scenario must have its text.
std::optional<model::Scenario> with_settings(const model::Scenario& scenario,
                                             const Settings& settings);

// Returns false if the lock has the remedy already, or has no setting for it.
bool applies(const model::Scenario& scenario, Remedy remedy, const Goal& goal = {});

// Returns `fix` with one more remedy, or nullopt if that does not apply or is rejected.
std::optional<Fix> with_remedy(Fix fix, Remedy remedy, const Goal& goal = {});

// Returns a fix for `scenario` with the same remedies, or nullopt if one is rejected there.
std::optional<Fix> carried_over(const Fix& fix, const model::Scenario& scenario);

// Returns `fix` with each set of options that the driver of its lock proposes.
std::vector<Fix> with_driver_options(const Fix& fix);

// Returns the scenario with the built-in lock in place of a protocol or of the user's own driver.
// Only those remedies apply to it that a user can write into any lock. Returns nullopt for a
// library, whose code is not the user's, and for a lock that the built-in one cannot imitate.
std::optional<Fix> with_stand_in(const model::Scenario& scenario);

// The advice for harm that no setting prevents.
inline constexpr std::string_view kProtectResource =
    "Make each job read a version or a token with its data, and make each write compare that.";

// Returns advice for a blocked lock that no setting frees, or "". It has not been tested.
std::string_view advice_for(report::Blockage::Kind blockage);

// Marks sentences as advice that no run has tested. Leaves "" as it is.
std::string untested(std::string_view advice);

}  // namespace holdfast::replay
