// The lock and servers under test. A *trial* adds clients and faults to them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "reports/check/finding_name.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/plan/probe.h"
#include "scenarios/src/plan/workload.h"

namespace holdfast::plan {

struct Trial {
  Workload workload;
  std::vector<model::FaultSpec> faults = {};
  std::uint64_t seed = kTrialSeed;
  model::Load load = {};    // For an application.
  Duration last_site = {};  // When its last fault at a site begins, in a trial of fault_pairs.h.
};

// Returns the trial with this number, or nullopt if the list has none. Thread-safe. It may
// simulate, and then throws like SimRun::run().
using TrialList = std::function<std::optional<Trial>(std::uint64_t number)>;

// A trial with its place in the report of what was covered.
struct PlannedTrial {
  std::string site;     // Unique for each site. Empty if the trial belongs to none.
  std::string command;  // As in Site.
  std::string fault;    // The fault tried at the site, or a name for the whole trial.
  Trial trial;
  bool has_sites = false;  // Further trials are derived from the commands of this one.
  // If set, simulates the trial, and returns trials for the commands that only its fault provokes.
  std::function<std::vector<Trial>()> error_path = {};
  // If set, fills in the parts of the trial that need a simulation. It is called only when the
  // trial is due, so a search that stops early saves that work.
  std::function<void(PlannedTrial&)> complete = {};
  bool is_large = false;      // Shrinking it may take as many runs as for a random trial.
  std::string exercise = {};  // For an application's first trial, what its programs did.

  // Returns the trial as it is to be run. Throws like SimRun::run().
  PlannedTrial completed() const {
    PlannedTrial whole = *this;
    if (complete) complete(whole);
    return whole;
  }
};

// Returns the clients, faults and time limit as a JSON object. Shards store a trial in this form,
// and the shrinker edits it.
std::string trial_text(const model::Scenario& scenario);

// The text of a scenario file.
struct FileText {
  std::string plain;   // It has the user's secrets, and so is only for runs.
  std::string masked;  // For files and pages.
};

struct Subject {
  model::Scenario scenario;               // Has no faults and no expectations.
  std::string setup = {};                 // A JSON object with the keys that all trials share.
  std::optional<Workload> workload = {};  // The file's own clients, if it has any.
  std::vector<std::string> ignored = {};  // The keys of the file that the search replaces.
  std::vector<std::string> refuted = {};  // See engine::refuted_settings().
  bool has_fixed_key = false;  // The lock cannot hold a second key independently of the first.
  bool answers_held = true;    // False for a driver whose library has no held().
  // For the scenarios of scenario_of(). Those of parse() are exact, as a saved file is.
  model::Shortcuts shortcuts = {};
  bool aborts_on_loss = false;  // The file's "abort_on_loss", which the planned callers follow.
  // Names the pages, the evidence and the findings. It is safe in a path and in a link, and has at
  // most about 100 bytes. See make_names_unique().
  std::string output_name = {};

  bool accepts(const check::Finding& finding) const { return scenario.accepts(finding); }

  // Returns the resource that the planned callers read and write, or null if the file has none. It
  // is the one that is least protected.
  const model::GuardedSpec* planned_resource() const;

  // Returns the scenario of a generated trial, or nullopt if it exceeds a limit of the file format.
  std::optional<model::Scenario> scenario_of(const Trial& trial) const;
  // Returns the key in which the servers store the lock `name`, or `name` if that is unknown. Finds
  // out by simulating one acquire, and so may throw external::Failure.
  std::string stored_key(const std::string& name) const;
  // Returns the scenario for the text of a trial, or nullopt if it is invalid. The text may come
  // from an untrusted source.
  std::optional<model::Scenario> parse(const std::string& trial) const;
  // Returns a scenario file for a trial's text. The JSON object `keys` adds or replaces keys.
  FileText file_text(const std::string& trial, const std::string& keys = "{}") const;
};

// Parses a scenario file. See overrides.h for `set`.  May throw external::Failure.
std::variant<Subject, std::vector<model::ParseError>> parse_subject(
    const std::string& text, const std::string& file,
    const std::map<std::string, std::string>& set = {}, bool finds_shortcuts = true);

// Gives each subject an output name and a scenario name that no other has. Equal stems get their
// folders, as in "orders-lock", and then a number if they need one. No output name is "index".
void make_names_unique(std::vector<Subject>& subjects);

}  // namespace holdfast::plan
