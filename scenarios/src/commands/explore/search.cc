#include "scenarios/src/commands/explore/search.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "scenarios/src/commands/explore/application_trials.h"
#include "scenarios/src/commands/explore/plan.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

void keep_best(SearchResult& result, const std::string& group, const Example& example) {
  Example& best = result.examples.try_emplace(group, example).first->second;
  const std::uint64_t first_run = std::min(best.first_run, example.first_run);
  if (example.rank < best.rank) best = example;
  best.first_run = first_run;
}

// Counts what the run exercised: its grants, the invariants that it checked and its faults.
void add_coverage(const model::Scenario& scenario, const history::History& history,
                  const check::CheckResult& checked, const SearchOptions& options,
                  SearchResult& result) {
  result.grants += checked.grants;
  result.jobs += checked.jobs;
  result.contended_grants += checked.contended_grants;
  result.ttl_margin = std::max(result.ttl_margin, checked.ttl_margin);
  if (!history.setup.evidence.server_keys) {
    result.key_gap = std::max(result.key_gap, history.setup.evidence.key_gap);
  }

  for (const check::InvariantInfo& invariant : check::kRegistry) {
    const bool is_wanted = !options.invariant || options.invariant == invariant.id;
    if (!is_wanted || checked[invariant.id].state == check::State::not_checked) continue;
    ++result.checked[std::string(invariant.name)];
  }

  for (const std::string& name : history.setup.application) {
    if (!options.invariant) result.checked.try_emplace(name, 0);
  }

  for (const history::Event& event : history.events) {
    if (!event.is(history::Kind::fault_fired)) continue;
    const auto& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    ++result.faults[std::string(kind_of(fault).name())];
  }
}

// Simulates the trial with the number `index`, and adds its coverage and violations to `result`.
// It has no scenario if it exceeds a limit of the file format. See PlannedTrial for `has_sites`.
void run_trial(const std::optional<model::Scenario>& scenario, const SearchOptions& options,
               std::uint64_t index, SearchResult& result, std::uint64_t seed,
               bool has_sites = false) {
  PlannedRun random;
  PlannedRun& planned = index < result.planned.size() ? result.planned[index] : random;
  if (!scenario) {
    planned.state = PlannedRun::State::unfinished;
    ++result.runs;
    ++result.unfinished;
    return;
  }

  simulated::SimRun run(*scenario);
  const check::CheckResult& checked = run.run(seed);
  auto violations = analysis::classify(*scenario, run.history(), checked, options.invariant);

  ++result.runs;
  add_coverage(*scenario, run.history(), checked, options, result);

  // A run that a busy loop ends has shown what its trial does, but it hides its later sites.
  const bool was_cut = run.history().events.back().run_end() == history::RunEnd::out_of_budget;
  if (was_cut && (violations.empty() || has_sites)) {
    planned.state = PlannedRun::State::unfinished;
    ++result.unfinished;
  } else {
    const bool had_effect = scenario->faults.empty() ||
                            std::ranges::count(run.history().events, history::Kind::fault_verified,
                                               &history::Event::kind) > 0;
    planned.state = had_effect ? PlannedRun::State::tested : PlannedRun::State::no_effect;
  }
  if (!violations.empty()) planned.worst = violations.front().group();

  for (const analysis::Violation& violation : violations) {
    keep_best(result, violation.group(),
              {.trial = trial_text(*scenario),
               .invariant = violation.invariant,
               .rank = {violation.symptom_of.has_value(), !run.history().setup.evidence.server_keys,
                        violation.diagnosis.is_overdetermined,
                        violation.is_limit() ? 0 : unusualness(scenario->faults),
                        violation.severity_rank(), scenario->faults.size(),
                        run.history().events.size(), index},
               .first_run = index + 1,
               .seed = seed});
  }
  std::erase_if(violations, [](const analysis::Violation& one) { return one.symptom_of; });
  options.on_run(violations);
}

// Runs the planned and then the random trials whose numbers belong to `share`.
SearchResult run_share(const Subject& subject, const SearchOptions& options,
                       const std::vector<PlannedTrial>& plan, analysis::Share share) {
  SearchResult result;
  for (const PlannedTrial& one : plan) result.planned.push_back({one.site, one.command, one.fault});

  const auto draw_trial = subject.scenario.application ? random_application_trial : random_trial;
  for (std::uint64_t next = share.first; next < options.runs; next += share.stride) {
    if (next >= plan.size() && options.should_stop_random()) break;
    const auto run_next = [&] {
      const Trial trial = next < plan.size() ? with_final_durations(subject, plan[next].trial)
                                             : draw_trial(subject, options.filter, options.seed,
                                                          next - plan.size());
      run_trial(subject.scenario_of(trial), options, next, result, trial.seed,
                next < plan.size() && plan[next].has_sites);
    };
    if (!util::run_unless(options.should_stop, run_next)) break;
  }
  return result;
}

}  // namespace

void SearchResult::add(const SearchResult& other) {
  runs += other.runs;
  unfinished += other.unfinished;
  grants += other.grants;
  jobs += other.jobs;
  contended_grants += other.contended_grants;
  ttl_margin = std::max(ttl_margin, other.ttl_margin);
  key_gap = std::max(key_gap, other.key_gap);
  for (const auto& [kind, count] : other.faults) faults[kind] += count;
  for (const auto& [invariant, count] : other.checked) checked[invariant] += count;
  for (const auto& [group, example] : other.examples) keep_best(*this, group, example);

  planned.resize(std::max(planned.size(), other.planned.size()));
  for (std::size_t i = 0; i < other.planned.size(); ++i) {
    if (planned[i].state == PlannedRun::State::not_run) planned[i] = other.planned[i];
  }
}

std::size_t SearchResult::count(PlannedRun::State state) const {
  return static_cast<std::size_t>(std::ranges::count(planned, state, &PlannedRun::state));
}

std::string SearchResult::why_incomplete() const {
  if (!was_planned) return "the search ended before its first run; it needs --budget sites";

  const std::size_t all = planned.size();
  if (const std::size_t left = count(PlannedRun::State::not_run); left > 0) {
    return fmt::format("the search ended after {} of its {} planned runs; it needs --budget {}runs",
                       all - left, all, all);
  }
  if (const std::size_t failed = count(PlannedRun::State::unfinished); failed > 0) {
    return fmt::format(
        "{} of its {} planned runs were too long; end any busy loop, lower lock.ttl or raise "
        "lock.retry",
        failed, all);
  }
  for (const auto& [invariant, count] : checked) {
    if (count == 0) return fmt::format(R"(no run had evidence for {}; correct "app")", invariant);
  }
  if (needs_keys && !checked.contains("leak") && !key_gap.empty()) {
    return "a saved finding needs the lock's keys, which could not be followed: " + key_gap;
  }
  return all == 0 ? "no runs can be planned for this lock; give the file \"clients\"" : "";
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

SearchResult search(const Subject& subject, const SearchOptions& options) {
  std::vector<PlannedTrial> plan;
  const auto make_plan = [&] { plan = plan_trials(subject, options.filter); };
  if (!util::run_unless(options.should_stop, make_plan)) return {.was_planned = false};
  options.on_plan(plan.size());

  return analysis::run_batch(options.runs, options.share, options.jobs, [&](analysis::Share share) {
    return run_share(subject, options, plan, share);
  });
}

SearchResult replay(const std::vector<model::Scenario>& scenarios, const SearchOptions& options) {
  SearchResult result;
  for (const model::Scenario& scenario : scenarios) {
    const std::size_t index = result.planned.size();
    result.planned.push_back({"", "", scenario.name});
    for (std::uint64_t seed = 1; seed <= scenario.seeds; ++seed) {
      util::run_unless(options.should_stop, [&] {
        run_trial(scenario, options, index, result, seed, scenario.faults.empty());
      });
    }
  }
  return result;
}

}  // namespace holdfast::explore
