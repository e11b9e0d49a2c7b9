#include "scenarios/src/search/search.h"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <mutex>
#include <ranges>

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/search/leads.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {

// Remembers the leads that could only show a known bug of a failing test again. Thread-safe.
class SpentLeads {
 public:
  bool contains(const check::Finding& lead) const {
    const std::lock_guard lock(mutex_);
    const auto found = bugs_.find(lead.key());
    return found != bugs_.end() && found->second >= kEnoughBugs;
  }

  // Counts a follow-up that has a bug that is not accepted.
  void count_bug(const check::Finding& lead) {
    const std::lock_guard lock(mutex_);
    ++bugs_[lead.key()];
  }

 private:
  // The first follow-ups may show only a mild harm of the bug. Its id must name the worst.
  static constexpr int kEnoughBugs = 5;

  mutable std::mutex mutex_;
  std::map<std::string, int> bugs_;  // By the Finding::key() of the lead.
};

namespace {

void keep_best(SearchResult& result, Example example) {
  Example& best = result.examples.try_emplace(example.finding.key(), example).first->second;
  if (example.rank < best.rank) std::swap(best, example);
  best.first_run = std::min(best.first_run, example.first_run);
  best.worst_harm = std::min(best.worst_harm, example.worst_harm);
  best.needs_no_fault |= example.needs_no_fault;
}

// Counts what the run exercised: its grants, the checks that it checked and its faults.
void add_coverage(const model::Scenario& scenario, const history::History& history,
                  const check::CheckResult& checked, const SearchOptions& options,
                  SearchResult& result) {
  result.totals = engine::Totals::of_run(history, checked);
  if (!history.setup.evidence.server_keys) {
    result.key_gap = std::max(result.key_gap, history.setup.evidence.key_gap);
  }

  for (const check::CheckInfo& check : check::all_checks()) {
    const bool is_wanted = !options.check || options.check == check.id;
    if (!is_wanted || checked[check.id].state == check::State::not_checked) continue;
    ++result.checked[std::string(check.name)];
  }

  for (const std::string& name : history.setup.application) {
    if (!options.check) result.checked.try_emplace(name, 0);
  }

  for (const history::Event& event : history.events) {
    if (!event.is(history::Kind::fault_fired)) continue;
    const auto& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    ++result.faults[std::string(kind_of(fault).name())];
  }
}

struct FollowUp;

// What one trial adds to a search.
struct TrialResult {
  SearchResult sum = {};  // Its `planned` list is empty.
  PlannedRun::State state = PlannedRun::State::unfinished;
  std::vector<check::Finding> violations = {};
  std::exception_ptr error = nullptr;  // It counts only if the trial is not skipped.
  std::vector<FollowUp> follow_ups;    // See with_follow_ups().

  bool ends_test(const plan::Subject& subject, const SearchOptions& options) const {
    const auto is_failure = [&](const check::Finding& one) { return fails(subject, options, one); };
    return options.ending == Ending::at_first_failure &&
           std::ranges::any_of(violations, is_failure);
  }

  // Takes over the bugs of a run that was derived from this one.
  void add_bugs_of(const TrialResult& derived) {
    for (const check::Finding& one : derived.violations | std::views::reverse) {
      if (!one.is_bug()) continue;
      keep_best(sum, derived.sum.examples.at(one.key()));
      violations.insert(violations.begin(), one);
    }
  }
};

// The run that has followed a lead.
struct FollowUp {
  check::Finding lead;
  TrialResult result;
};

// Adds the bugs of the trial's follow-ups to it. A thread that was ahead of the others may have
// followed a lead that is spent by now, which must not change the result.
TrialResult with_follow_ups(TrialResult trial, const SpentLeads& spent = {}) {
  std::erase_if(trial.follow_ups, [&](const FollowUp& one) { return spent.contains(one.lead); });
  for (const FollowUp& one : trial.follow_ups) trial.add_bugs_of(one.result);
  return trial;
}

// How to simulate a trial. PlannedTrial explains `has_sites`.
struct TrialSettings {
  std::uint64_t index = 0;
  std::uint64_t seed = plan::kTrialSeed;
  bool has_sites = false;
  const SpentLeads* spent_leads = nullptr;
  bool follows_leads = true;
  bool ends_if_stuck = follows_leads;  // A lead may ask for a long wait.
};

// Returns true if two callers of one process held the lock, which may hide who wrote its key.
bool has_unknown_writer(const history::History& history, const check::Finding& finding) {
  return finding.harmed == check::Property::mutual_exclusion && finding.is(check::Cause::none) &&
         history.setup.process_of(finding.first_actor) ==
             history.setup.process_of(finding.second_actor);
}

Example example_of(const check::Finding& finding, const model::Scenario& scenario,
                   const simulated::SimRun& run, const TrialSettings& trial, bool is_accepted) {
  const history::History& history = run.history();
  Example example{.trial = plan::trial_text(scenario),
                  .finding = finding,
                  .first_run = trial.index + 1,
                  .seed = trial.seed};
  const bool is_bug = finding.is_bug();
  const std::uint64_t rarity = is_bug ? !finding.needs_no_fault : unusualness(scenario.faults);
  example.rank = {
      .is_inexact = !run.is_exact(),
      .is_accepted = is_accepted,
      .lacks_keys = !history.setup.evidence.server_keys || has_unknown_writer(history, finding),
      .has_second_cause = !is_bug && finding.is_overdetermined,
      .unusualness = finding.is_limit() ? 0 : rarity,
      .severity = finding.severity_rank(),
      .faults = is_bug ? 0 : scenario.faults.size(),
      .events = is_bug ? 0 : history.events.size(),
      .trial_number = trial.index};
  return example;
}

// Simulates one trial. It has no scenario if it exceeds a limit of the file format.
TrialResult run_trial(const plan::Subject& subject, const std::optional<model::Scenario>& scenario,
                      const SearchOptions& options, TrialSettings trial) {
  TrialResult result{.sum = {.totals = {.runs = 1}, .unfinished = 1}, .follow_ups = {}};
  if (!scenario) return result;

  simulated::SimRun run(*scenario);
  if (trial.ends_if_stuck && uses_drivers(*scenario)) run.end_if_stuck();
  const check::CheckResult& checked = run.run(trial.seed);
  const auto& stalls = checked[check::Check::progress].findings;
  if (run.has_ended_stuck() && std::ranges::none_of(stalls, &check::Finding::is_bug)) {
    trial.ends_if_stuck = false;
    return run_trial(subject, scenario, options, trial);
  }

  result.violations = engine::classify(*scenario, run, checked, options.check);
  // A flush still serves to find bugs. But servers that never evict do not have this design limit.
  if (std::ranges::all_of(scenario->servers, [](const model::ServerSpec& one) {
        return one.evicts == model::Evicts::nothing;
      })) {
    std::erase_if(result.violations, [](const check::Finding& one) {
      return one.is_limit() && one.is(check::Excuse::eviction);
    });
  }
  const bool was_cut = run.history().events.back().run_end() == history::RunEnd::out_of_budget;
  // A driver that catches up with its timers can look like a busy loop.
  if (was_cut && !run.is_exact() && uses_drivers(*scenario)) {
    model::Scenario exact = *scenario;
    exact.shortcuts = {};
    return run_trial(subject, exact, options, trial);
  }

  add_coverage(*scenario, run.history(), checked, options, result.sum);
  for (const check::Finding& finding : result.violations) {
    const bool is_accepted = !fails(subject, options, finding);
    keep_best(result.sum, example_of(finding, *scenario, run, trial, is_accepted));
  }

  // Try to turn each suspicious command into harm (see leads.h), until such a run ends the test.
  const bool follows_leads = trial.follows_leads && options.follows_leads && !was_cut;
  bool has_ended = !follows_leads || result.ends_test(subject, options);
  for (const check::Finding& lead : result.violations) {
    if (has_ended) break;
    if (lead.is_bug() || (trial.spent_leads && trial.spent_leads->contains(lead))) continue;
    for (const auto& next : follow_lead(*scenario, run.history(), lead, options.filter)) {
      if (has_ended) break;
      const TrialSettings once{.index = trial.index, .seed = trial.seed, .follows_leads = false};
      result.follow_ups.push_back({lead, run_trial(subject, next, options, once)});
      has_ended = result.follow_ups.back().result.ends_test(subject, options);
    }
  }

  // A run that was cut short, as by a busy loop, counts as finished only if it found a violation
  // and no other trials are derived from its commands: the later commands are missing.
  if (was_cut && (result.violations.empty() || trial.has_sites)) return result;
  const bool had_effect = scenario->faults.empty() ||
                          std::ranges::count(run.history().events, history::Kind::fault_verified,
                                             &history::Event::kind) > 0;
  result.state = had_effect ? PlannedRun::State::tested : PlannedRun::State::no_effect;
  result.sum.unfinished = 0;
  return result;
}

// Simulates a planned trial, and then its error path.
TrialResult run_planned(const plan::Subject& subject, const SearchOptions& options,
                        const plan::PlannedTrial& planned, std::uint64_t index,
                        const SpentLeads& spent) {
  const auto scenario = subject.scenario_of(planned.trial);
  TrialResult result = run_trial(subject, scenario, options,
                                 {.index = index,
                                  .seed = planned.trial.seed,
                                  .has_sites = planned.has_sites,
                                  .spent_leads = &spent});

  if (!planned.error_path || result.ends_test(subject, options)) return result;
  for (const plan::Trial& deeper : planned.error_path()) {
    if (!options.filter.allows_all(deeper.faults) || options.filter.max_faults < 2) continue;
    const TrialResult next = run_trial(subject, subject.scenario_of(deeper), options,
                                       {.index = index, .spent_leads = &spent});
    result.add_bugs_of(next);
    std::ranges::copy(next.follow_ups, std::back_inserter(result.follow_ups));
  }
  return result;
}

TrialResult result_or_error(const std::function<TrialResult()>& run) try {
  return run();
} catch (const std::exception&) {
  return {.error = std::current_exception(), .follow_ups = {}};
}

plan::Subject with_shortcuts(plan::Subject subject, const model::Shortcuts& shortcuts) {
  subject.shortcuts = shortcuts;
  return subject;
}

// Returns true if `known` has the example's finding and, for a bug, an id that is at least as wide.
bool is_covered(const Example& example, const SearchResult& known) {
  const auto found = known.examples.find(example.finding.key());
  if (found == known.examples.end()) return false;
  const Example& best = found->second;
  return !example.finding.is_bug() ||
         (best.worst_harm <= example.worst_harm && best.needs_no_fault >= example.needs_no_fault);
}

// Returns true if `example` would improve on what `known` has in more than its size.
bool shows_more(const Example& example, const SearchResult& known) {
  const auto quality = [](const Rank& rank) {
    return std::tie(rank.is_accepted, rank.lacks_keys, rank.has_second_cause, rank.unusualness,
                    rank.severity);
  };
  return !is_covered(example, known) ||
         quality(example.rank) < quality(known.examples.at(example.finding.key()).rank);
}

// Removes the bugs and weaknesses that `trial` had in inexact runs. If any of them shows more
// than is `known`, returns the result of `run_exactly` instead.
TrialResult confirmed(TrialResult trial, const SearchResult& known,
                      const std::function<TrialResult()>& run_exactly) {
  std::vector<Example> news;
  std::erase_if(trial.sum.examples, [&](const auto& entry) {
    const Example& example = entry.second;
    const bool is_inexact = example.rank.is_inexact && !example.finding.is_limit();
    if (is_inexact && shows_more(example, known)) news.push_back(example);
    return is_inexact;
  });
  if (news.empty()) return trial;

  // A lock that counts its attempts is known to return late after a sleep.
  TrialResult exact = run_exactly();
  std::erase_if(news, [&](const Example& one) {
    return one.finding.check == check::Check::bounded_calls || is_covered(one, exact.sum);
  });
  exact.sum.unconfirmed = std::move(news);
  return exact;
}

// Adds the trial with the number `index` to `result`.
void add_trial(std::uint64_t index, const TrialResult& trial, SearchResult& result) {
  result.add(trial.sum);
  if (index >= result.planned.size()) return;
  PlannedRun& planned = result.planned[index];
  planned.state = trial.state;
  if (!trial.violations.empty()) planned.worst = trial.violations.front().slug();
}

// Runs those trials of the search for whose number `is_wanted` is true.
SearchResult run_where(const plan::Subject& subject, const SearchOptions& options,
                       const std::function<bool(const Search&, std::uint64_t)>& is_wanted) {
  std::optional<Search> search;
  const auto make_plan = [&] {
    search.emplace(subject, options, plan::plan_trials(subject, options.filter));
  };
  if (!util::run_unless(options.should_stop, make_plan)) return {.was_planned = false};

  SearchResult result = search->empty_result();
  const auto run = [&](std::uint64_t number) {
    return is_wanted(*search, number) ? search->run(number) : nullptr;
  };
  const auto add = [&](std::uint64_t, const Search::AddTrial& add_to) {
    return !add_to || add_to(result) ? engine::Next::go_on : engine::Next::stop;
  };
  engine::run_trials(search->size(), {options.jobs, {}, options.should_stop}, run, add);
  return result;
}

}  // namespace

bool fails(const plan::Subject& subject, const SearchOptions& options,
           const check::Finding& finding) {
  // The name of a saved finding's scenario ends with its Finding::slug().
  const bool is_asked_for =
      !options.asked_for.empty() && options.asked_for.ends_with("-" + finding.slug());
  return engine::fails_test(subject.scenario, finding, options.is_strict, is_asked_for);
}

// A random trial depends too much on its timing to be confirmed after a waiter has slept.
Search::Search(const plan::Subject& subject, SearchOptions options,
               std::vector<plan::PlannedTrial> plan)
    : subject_(subject),
      options_(std::move(options)),
      exact_(with_shortcuts(subject, {})),
      awake_(with_shortcuts(subject, {subject.shortcuts.has_late_timers})),
      plan_(std::move(plan)),
      spent_leads_(std::make_unique<SpentLeads>()) {
  if (size() > plan_.size()) {
    further_ = plan::further_trials(awake_, options_.filter, options_.seed);
  }
}

Search::~Search() = default;

SearchResult Search::empty_result() const {
  SearchResult result;
  if (!plan_.empty()) result.exercise = plan_.front().exercise;
  for (const plan::PlannedTrial& one : plan_) {
    result.planned.push_back({one.site, one.command, one.fault, one.is_large});
  }

  const auto shows_site = [this](const plan::PlannedTrial& one) {
    return subject_.scenario.application ? one.has_sites : !one.site.empty();
  };
  result.lacks_sites = !options_.filter.removes_planned_trials() && !plan_.empty() &&
                       std::ranges::none_of(plan_, shows_site);
  return result;
}

Search::AddTrial Search::run(std::uint64_t number) {
  const auto simulate = [this, number](bool is_exact) {
    if (number < plan_.size()) {
      return run_planned(is_exact ? exact_ : subject_, options_, plan_[number].completed(), number,
                         *spent_leads_);
    }
    const plan::Trial trial = further_(number - plan_.size());
    return run_trial(subject_, (is_exact ? exact_ : awake_).scenario_of(trial), options_,
                     {.index = number, .seed = trial.seed, .spent_leads = spent_leads_.get()});
  };

  TrialResult made = result_or_error([&] { return simulate(/*is_exact=*/false); });
  return [this, number, simulate, trial = std::move(made)](SearchResult& result) mutable {
    if (trial.error) std::rethrow_exception(trial.error);
    bool was_stopped = false;
    trial = confirmed(with_follow_ups(std::move(trial), *spent_leads_), result, [&] {
      TrialResult again;
      was_stopped =
          !util::run_unless(options_.should_stop, [&] { again = simulate(/*is_exact=*/true); });
      return with_follow_ups(std::move(again));
    });
    if (was_stopped) return false;

    // A second plan is worth its time only for what could fail the test.
    std::erase_if(trial.sum.unconfirmed, [&](const Example& one) {
      return number >= plan_.size() || (options_.filter.only_for_bugs && !one.finding.is_bug());
    });
    const auto is_failing_bug = [this](const check::Finding& one) {
      return one.is_bug() && fails(subject_, options_, one);
    };
    const bool spends_leads =
        options_.ending != Ending::after_all_runs && !options_.has_random_runs;
    for (const auto& [lead, followed] : trial.follow_ups) {
      if (spends_leads && std::ranges::any_of(followed.violations, is_failing_bug)) {
        spent_leads_->count_bug(lead);
      }
    }
    add_trial(number, trial, result);
    return true;
  };
}

void SearchResult::add(const SearchResult& other) {
  totals.add(other.totals);
  unfinished += other.unfinished;
  key_gap = std::max(key_gap, other.key_gap);
  exercise = std::max(exercise, other.exercise);
  lacks_sites |= other.lacks_sites;
  unconfirmed.insert(unconfirmed.end(), other.unconfirmed.begin(), other.unconfirmed.end());
  for (const auto& [kind, count] : other.faults) faults[kind] += count;
  for (const auto& [check, count] : other.checked) checked[check] += count;
  for (const auto& [key, example] : other.examples) keep_best(*this, example);

  planned.resize(std::max(planned.size(), other.planned.size()));
  for (std::size_t i = 0; i < other.planned.size(); ++i) {
    if (planned[i].state == PlannedRun::State::not_run) planned[i] = other.planned[i];
  }
}

std::size_t SearchResult::count(PlannedRun::State state) const {
  return static_cast<std::size_t>(std::ranges::count(planned, state, &PlannedRun::state));
}

// A run may lack evidence about the lock's keys, for example if nobody got the lock, and then
// cannot name a bug's cause. If other runs had that evidence, a later one may have it too.
bool SearchResult::may_be_named_later(const Example& example) const {
  const bool has_keys = checked.contains(std::string(name(check::Check::non_owner_write)));
  return example.rank.lacks_keys && example.finding.is(check::Cause::none) && has_keys &&
         !is_replay && count(PlannedRun::State::not_run) > 0;
}

engine::Coverage SearchResult::coverage() const {
  return {.totals = totals,
          .is_replay = is_replay,
          .has_ended_early = has_ended_early(),
          .was_planned = was_planned,
          .unfinished_runs = unfinished,
          .planned = planned.size(),
          .planned_not_run = count(PlannedRun::State::not_run),
          .planned_unfinished = count(PlannedRun::State::unfinished),
          .lacks_sites = lacks_sites,
          .checked_any_property = !checked.empty(),
          .lacks_application_check = std::ranges::count(checked | std::views::values, 0U) > 0};
}

std::string SearchResult::gap_text(engine::Gap gap) const {
  const std::size_t all = planned.size();
  switch (gap) {
    using enum engine::Gap;
    case not_planned:
      return "the search ended before its first run";
    case no_finished_run:
      return "no run finished; end any busy loop, or lower lock.ttl together with the client's "
             "timeouts (a run lasts about 40 TTLs, "
             "and at most a year)";
    case no_grant:
      return "no client acquired the lock or ran a job; `run --trace` shows why";
    case no_contention:
      return "no two clients wanted the lock at once";
    case no_command:
      return "no command for the lock reached a server";
    case no_property:
      return "no run could check any property";
    case runs_left:
      return fmt::format("the search ended after {} of its {} planned runs",
                         all - count(PlannedRun::State::not_run), all);
    case runs_too_long:
      return fmt::format(
          "{} of its {} planned runs were too long; end any busy loop, raise lock.retry, or lower "
          "lock.ttl together with the client's timeouts",
          count(PlannedRun::State::unfinished), all);
    case no_evidence: {
      const auto unchecked = std::ranges::find(checked | std::views::values, 0U).base();
      return fmt::format(R"(no run had evidence for {}; correct "app")", unchecked->first);
    }
    case empty_plan:
      return "no runs can be planned for this file";
  }
  HOLDFAST_UNREACHABLE();
}

std::string SearchResult::why_incomplete() const {
  const auto gap = engine::why_incomplete(coverage());
  return gap ? gap_text(*gap) : "";
}

std::uint64_t unusualness(const std::vector<model::FaultSpec>& faults) {
  const auto rank = [](const model::FaultSpec& fault) -> std::uint64_t {
    using namespace model;
    if (fault.is<Pause>()) return 1;
    if (fault.is<Delay, Partition, DropReply, Reset>()) return 2;
    if (fault.is<Crash>()) return 3;
    return fault.is<Flush, Evict, ErrorReply, ClockChange, SlowFsync>() ? kMostUnusual : 4;
  };
  return faults.empty() ? 0 : rank(*std::ranges::max_element(faults, {}, rank));
}

SearchResult search(const plan::Subject& subject, const SearchOptions& options) {
  return run_where(subject, options, [](const Search&, std::uint64_t) { return true; });
}

void search_for_unconfirmed(const plan::Subject& subject, SearchOptions options,
                            SearchResult& result) {
  const auto is_known = [&](const Example& one) { return is_covered(one, result); };
  if (result.has_ended_early() || std::ranges::all_of(result.unconfirmed, is_known)) return;

  // The pairs share one PlannedTrial::fault, so the kinds of their faults tell them apart.
  std::map<std::string, plan::FaultFilter> doubted;
  for (const Example& example : result.unconfirmed) {
    if (is_known(example)) continue;
    const auto scenario = subject.parse(example.trial);
    if (!scenario) throw NotReproducible();
    plan::FaultFilter& filter = doubted[result.planned.at(example.rank.trial_number).fault];
    for (const auto& fault : scenario->faults) filter.kinds.emplace(kind_of(fault).name());
  }
  const auto is_doubted = [&](const Search& search, std::uint64_t number) {
    const plan::PlannedTrial& one = search.plan().at(number);
    const auto found = doubted.find(one.fault);
    const std::vector<model::FaultSpec>& faults = one.trial.faults;
    return found != doubted.end() && (faults.empty() || found->second.allows(faults.front()));
  };

  options.has_random_runs = false;
  const SearchResult exact = run_where(with_shortcuts(subject, {}), options, is_doubted);
  for (const auto& [key, example] : exact.examples) {
    if (!is_known(example)) keep_best(result, example);
  }
}

void confirm_design_limits(const plan::Subject& subject, const SearchOptions& options,
                           SearchResult& result) {
  std::vector<Example> unconfirmed;
  std::erase_if(result.examples, [&](const auto& entry) {
    if (entry.second.rank.is_inexact) unconfirmed.push_back(entry.second);
    return entry.second.rank.is_inexact;
  });

  const auto repeat = [&](std::uint64_t i) {
    const Example& example = unconfirmed[i];
    return with_follow_ups(run_trial(subject, subject.parse(example.trial), options,
                                     {.index = example.rank.trial_number, .seed = example.seed}));
  };
  const auto add = [&](std::uint64_t, const TrialResult& repeated) {
    for (const auto& [key, example] : repeated.sum.examples) keep_best(result, example);
    return engine::Next::go_on;
  };
  engine::run_trials(unconfirmed.size(), {options.jobs, {}, options.should_stop}, repeat, add);
}

void add_bugs_of_run(const plan::Subject& subject, const model::Scenario& scenario,
                     std::uint64_t seed, const SearchOptions& options, SearchResult& result) {
  if (seed > kSeedsPerFinding) {
    for (seed = 1; seed <= kSeedsPerFinding; ++seed) {
      add_bugs_of_run(subject, scenario, seed, options, result);
    }
    return;
  }

  const TrialResult run =
      run_trial(subject, scenario, options,
                {.index = result.totals.runs, .seed = seed, .follows_leads = false});
  for (const auto& [key, example] : run.sum.examples) {
    if (example.finding.is_bug()) keep_best(result, example);
  }
}

SearchResult replay(const plan::Subject& subject, const std::vector<model::Scenario>& scenarios,
                    SearchOptions options) {
  options.ending = Ending::at_first_failure;
  SearchResult result{.is_replay = true};
  for (const model::Scenario& scenario : scenarios) {
    const std::size_t index = result.planned.size();
    result.planned.push_back({"", "", scenario.name});
    const auto run = [&](std::uint64_t number) {
      return with_follow_ups(run_trial(subject, scenario, options,
                                       {index, 1 + number, /*has_sites=*/scenario.faults.empty()}));
    };
    const auto add = [&](std::uint64_t, const TrialResult& trial) {
      add_trial(index, trial, result);
      return trial.ends_test(subject, options) ? engine::Next::stop : engine::Next::go_on;
    };
    engine::run_trials(scenario.seeds, {.should_stop = options.should_stop}, run, add);
  }
  return result;
}

}  // namespace holdfast::search
