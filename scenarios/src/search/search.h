// Simulates the planned trials (see plan.h) and then random ones, and keeps the best example of
// each finding. Trials are numbered and independent, so the result does not depend on
// how they are divided among threads or shards.
//
// A trial includes the runs that follow its leads (see leads.h) and its error path.
//
// The trials use the subject's model::Shortcuts, but no waiter of a random trial sleeps. A run that
// is not exact is no example. If it has a bug or a weakness that shows more than the examples so
// far, the trial is repeated exactly. Design limits are far more common, so only the best example
// of each is repeated, by confirm_design_limits().
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "scenarios/src/engine/classify.h"
#include "scenarios/src/engine/gate.h"
#include "scenarios/src/engine/runner.h"
#include "scenarios/src/plan/plan.h"

namespace holdfast::search {

using engine::ShouldStop;

// A finding's violation occurs with one of the seeds from 1 to this.
inline constexpr std::uint64_t kSeedsPerFinding = 10;

// Thrown for an example from a forged shard, or from a driver that is not deterministic.
struct NotReproducible : std::runtime_error {
  NotReproducible()
      : std::runtime_error("a violation did not occur again when its run was repeated") {}
};

// When a test that can no longer pass is to end. suite/stop_rule.h has the rule.
enum class Ending : std::uint8_t {
  after_all_runs,
  once_failed,       // The search then soon stops following the leads to a known bug.
  at_first_failure,  // A trial that has failed then follows no lead.
};

struct SearchOptions {
  plan::FaultFilter filter = {};
  // If set, other violations are ignored.
  std::optional<check::Check> check = {};
  std::uint64_t seed = 1;                                         // Selects the random trials.
  std::uint64_t runs = std::numeric_limits<std::int64_t>::max();  // The most trials.
  unsigned jobs = 1;
  ShouldStop should_stop = [] { return false; };
  bool follows_leads = true;
  bool has_random_runs = true;  // Random trials follow the planned ones.
  Ending ending = Ending::after_all_runs;
  bool is_strict = false;      // Weaknesses and design limits also fail the test.
  std::string asked_for = {};  // The name of a saved finding that the user has passed by its path.
};

// Returns true if the finding fails the subject's test.
bool fails(const plan::Subject& subject, const SearchOptions& options,
           const check::Finding& finding);

// Of the examples with the same Finding::key(), the one with the lowest rank is kept. The members
// are compared in their order. A bug is printed as soon as it is found, so only an example that
// shows more may replace its first one. Its second cause and its sizes therefore count as 0.
struct Rank {
  bool is_inexact = false;  // See SimRun::is_exact().
  bool is_accepted = false;
  bool lacks_keys = false;        // The run had no evidence about the Redis keys.
  bool has_second_cause = false;  // See Finding::is_overdetermined.
  // For a weakness, see unusualness(). It is 1 for a bug that needs a fault, and otherwise 0.
  std::uint64_t unusualness = 0;
  std::uint64_t severity = 0;  // See Finding::severity_rank().
  std::uint64_t faults = 0, events = 0;
  std::uint64_t trial_number = 0;
  friend auto operator<=>(const Rank&, const Rank&) = default;
};

// A finding with a trial that shows it.
struct Example {
  std::string trial;            // See trial_text(). It may come from a shard.
  check::Finding finding = {};  // If read from a shard, has only its names and its label.
  Rank rank = {};
  std::uint64_t first_run = 0;  // The first trial that showed such a finding, counted from 1.
  std::uint64_t seed = plan::kTrialSeed;
  bool complete = true;  // False if shrinking or the test of fixes was cut short.
  // These two summarize all runs that had a finding with the same Finding::key().
  check::Check worst_harm = finding.check;
  bool needs_no_fault = finding.needs_no_fault;

  // Returns the finding whose id an "accept" entry needs in order to cover all those runs.
  check::Finding widest() const {
    check::Finding wide = finding;
    wide.check = finding.is_bug() ? worst_harm : finding.check;
    wide.needs_no_fault |= needs_no_fault;
    return wide;
  }
  std::string id() const { return widest().id(); }
};

// What became of a planned trial.
struct PlannedRun {
  enum class State : std::uint8_t { not_run, unfinished, no_effect, tested };
  std::string site, command, fault;  // These four are as in PlannedTrial.
  bool is_large = false;

  State state = State::not_run;
  std::string worst = {};  // The Finding::slug() of its first violation, if it had one.
};

// Why a test has left out planned trials or rows on purpose. See suite/stop_rule.h.
enum class EarlyEnd : std::uint8_t {
  none,
  first_failure,
  bug_without_fault,
  no_new_bug,
  busy_loop
};

struct SearchResult {
  engine::Totals totals = {};
  std::uint64_t unfinished = 0;  // Trials that were invalid or exceeded the event budget.
  std::map<std::string, std::uint64_t> faults = {};   // How often each kind of fault fired.
  std::map<std::string, std::uint64_t> checked = {};  // How many runs checked each check.
  std::map<std::string, Example> examples = {};       // By Finding::key().
  // The findings that a trial had with shortcuts, but not without.
  std::vector<Example> unconfirmed = {};
  std::vector<PlannedRun> planned = {};
  std::string key_gap = {};   // Why some run had no evidence about the keys, if one had none.
  std::string exercise = {};  // What an application did in its run without faults.
  bool was_planned = true;    // False if the search was stopped while planning its trials.
  bool lacks_sites = false;   // The lock sent no command at which a fault could be tried.
  EarlyEnd early_end = EarlyEnd::none;
  bool is_replay = false;  // No trial was planned, and only given runs were made.

  bool has_ended_early() const { return early_end != EarlyEnd::none; }
  void add(const SearchResult& other);
  std::size_t count(PlannedRun::State state) const;
  // Returns true if the example has no cause, and a planned run that is still to come may name one.
  bool may_be_named_later(const Example& example) const;
  engine::Coverage coverage() const;
  std::string gap_text(engine::Gap gap) const;  // With advice where there is any.
  // Returns why some planned trials were not tested. Returns "" if
  // all were tested, or if the test has ended early.
  std::string why_incomplete() const;
};

// Rates how unusual the most unusual of `faults` is: 0 for no fault, 1 for a pause, 2 for a slow or
// lost message, 3 for a crash, 4 for other failures, and 5 for those that are rare on real Redis or
// that a live run cannot inject.
std::uint64_t unusualness(const std::vector<model::FaultSpec>& faults);
inline constexpr std::uint64_t kMostUnusual = 5;

class SpentLeads;

// The trials of one search, which are numbered: first the planned ones, and then the further ones.
// Its user decides which of them run, and when to stop.
class Search {
 public:
  // Adds a trial to a result. Returns false if options.should_stop() has prevented that. Throws
  // like SimRun::run(), also for the trial itself. Call these in the order of the trials.
  using AddTrial = std::function<bool(SearchResult&)>;

  // `subject` must outlive the search. Throws like SimRun::run().
  Search(const plan::Subject& subject, SearchOptions options, std::vector<plan::PlannedTrial> plan);
  Search(const Search&) = delete;
  Search& operator=(const Search&) = delete;
  ~Search();

  const std::vector<plan::PlannedTrial>& plan() const { return plan_; }
  // Returns how many trials the options allow: planned ones, and all.
  std::uint64_t planned() const { return std::min<std::uint64_t>(options_.runs, plan_.size()); }
  std::uint64_t size() const { return options_.has_random_runs ? options_.runs : planned(); }
  bool has_faults(std::uint64_t number) const {
    return number >= plan_.size() || !plan_[number].trial.faults.empty();
  }

  SearchResult empty_result() const;
  AddTrial run(std::uint64_t number);  // Thread-safe.

 private:
  const plan::Subject& subject_;
  const SearchOptions options_;
  const plan::Subject exact_, awake_;  // With fewer shortcuts.
  const std::vector<plan::PlannedTrial> plan_;
  plan::FurtherTrials further_;
  const std::unique_ptr<SpentLeads> spent_leads_;
};

// Runs all trials that the options allow, until options.should_stop() is true.
SearchResult search(const plan::Subject& subject, const SearchOptions& options);

// Looks for the findings of `result.unconfirmed` that no example covers, in a plan that is made
// and run exactly. A fault that counts commands may have missed its command without that. So only
// the trials with the same fault are repeated, at any command and in any workload.
void search_for_unconfirmed(const plan::Subject& subject, SearchOptions options,
                            SearchResult& result);

// Reruns exactly each example that is not exact, and replaces it with the
// findings of the rerun. Once options.should_stop() is true, only removes such examples.
void confirm_design_limits(const plan::Subject& subject, const SearchOptions& options,
                           SearchResult& result);

// Simulates a run that is no trial of the search, and adds its bugs to `result`. An example that
// the search has found itself is preferred. A saved finding cannot have a seed above
// kSeedsPerFinding, so the seeds up to that take the place of a higher one.
void add_bugs_of_run(const plan::Subject& subject, const model::Scenario& scenario,
                     std::uint64_t seed, const SearchOptions& options, SearchResult& result);

// Simulates each scenario with its seeds, until one of them fails the test.
SearchResult replay(const plan::Subject& subject, const std::vector<model::Scenario>& scenarios,
                    SearchOptions options);

}  // namespace holdfast::search
