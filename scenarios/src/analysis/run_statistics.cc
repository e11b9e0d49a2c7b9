#include "scenarios/src/analysis/run_statistics.h"

#include <algorithm>
#include <set>
#include <vector>

#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/analysis/related_violations.h"
#include "scenarios/src/analysis/unserved_clients.h"

namespace holdfast::analysis {

using check::RunVerdict;
using check::State;

namespace {

// Returns the masters with replicas that are down at the end, or none if there was a promotion.
std::vector<history::NodeId> dead_masters(const history::History& history) {
  std::vector<history::NodeId> dead;
  for (const history::Event& event : history.events) {
    if (event.kind == history::Kind::node_promoted) return {};
    if (event.kind == history::Kind::node_started) std::erase(dead, event.node);
    if (event.kind != history::Kind::node_crashed) continue;
    const auto is_replica = [&](const auto& node) { return node.replica_of == event.node; };
    if (std::ranges::any_of(history.setup.nodes, is_replica)) dead.push_back(event.node);
  }
  return dead;
}

// Returns the replicas that had a lock key when they were promoted.
std::vector<history::NodeId> promoted_with_lock(const history::History& history) {
  const history::Setup& setup = history.setup;
  const auto is_replica = [](const auto& node) { return node.replica_of != 0; };
  if (std::none_of(setup.nodes.begin(), setup.nodes.end(), is_replica)) return {};

  // Track which server has which key, and look at each promotion.
  std::set<std::pair<history::NodeId, history::ResourceId>> held;
  std::vector<history::NodeId> promoted;
  for (const history::Event& event : history.events) {
    using enum history::Kind;
    if (event.is(key_set, key_revived)) held.emplace(event.node, event.resource);
    if (event.is(key_deleted, key_expired, key_dropped)) held.erase({event.node, event.resource});

    const auto has_key = [&](const auto& lock) {
      return held.contains({event.node, lock.resource});
    };
    if (event.is(node_promoted) && std::ranges::any_of(setup.locks, has_key)) {
      promoted.push_back(event.node);
    }
  }
  return promoted;
}

// Returns the clients that were in a critical section when the time limit ended the run.
std::set<history::ActorId> holders_at_time_limit(const history::History& history) {
  std::set<history::ActorId> inside;
  bool timed_out = false;
  for (const history::Event& e : history.events) {
    if (e.kind == history::Kind::acquire_returned && e.acquired()) inside.insert(e.actor);
    if (e.kind == history::Kind::section_left || e.kind == history::Kind::process_crashed) {
      inside.erase(e.actor);
    }
    if (e.kind == history::Kind::run_ended) timed_out = e.run_end() == history::RunEnd::time_limit;
  }
  return timed_out ? inside : std::set<history::ActorId>();
}

// Diagnoses the violations of `check`, and adds to `names` those of their causes and design limits
// that `expect` lists. Returns true if `expect` thereby allows all of these violations. Listing the
// cause is not enough for harm to a caller, which `expect` must name itself.
bool has_expected_causes(const model::Scenario& scenario, const history::History& history,
                         const check::CheckResult& result, check::Check check,
                         std::set<std::string>& names) {
  // A diagnosis costs about as much as a run, and most scenarios need none.
  if (scenario.expect_causes.empty()) return false;

  // "pause causes two holders" asks for the cause of that harm, and not of anything else.
  const Outcome harms = expected_outcome(scenario);
  const bool counts = harms.empty() || std::ranges::count(harms, check) > 0;

  bool are_expected = true;
  for (const check::Finding& finding : classify(scenario, history, result, check)) {
    bool is_expected = false;
    for (const auto& [name, expectation] : scenario.expect_causes) {
      if (name != finding.title() && name != finding.entry().name) continue;
      if (counts) names.insert(name);
      is_expected |= expectation != model::Expectation::holds;
    }
    are_expected &= is_expected &&
                    (property_of(check) == check::Property::none || finding.is(check::Cause::none));
  }
  return are_expected;
}

using Seed = std::optional<std::uint64_t>;

void keep_lowest(Seed& first, Seed seed) {
  if (seed && (!first || *seed < *first)) first = seed;
}

}  // namespace

void RunStatistics::add(const history::History& history, const check::CheckResult& check_result,
                        const model::Scenario* scenario) {
  const std::uint64_t seed = history.setup.seed;
  ++runs;
  kernel_events += history.kernel_events;
  fingerprints += history.fingerprint * 0x9e3779b97f4a7c15ULL + seed;

  // A failed, cut-off or vacuous run counts only as such.
  if (check_result.verdict == RunVerdict::environment_failure) {
    ++environment_failures;
    return;
  }
  if (check_result.verdict == RunVerdict::out_of_budget) {
    ++out_of_budget;
    return;
  }
  if (!check_result.has_required_facts) ++missed_facts;
  const bool is_vacuous = !check_result.vacuous_reason.empty();
  if (is_vacuous) keep_lowest(first_vacuous_seed, seed);
  if (check_result.verdict == RunVerdict::vacuous) {
    ++vacuous;
    return;
  }

  // A violation counts even if the run did not go as the scenario intended.
  ++checked;
  if (is_vacuous) ++violated_vacuous;
  grants += check_result.grants;
  contended_grants += check_result.contended_grants;

  // Count who never got a lock, and the likely reasons.
  for (const auto& [actor, lock] : check_result.unserved) {
    std::string label = history.resources[lock];
    if (!history.setup.all_claim(&history::LockClaims::records_requests) &&
        (check_result.grants == 0 || history.setup.world != history::World::sim)) {
      label += last_acquire_text(history, actor, lock);  // Shows the driver's exception.
    }
    ++unserved[{label, history.actors[actor]}];
  }
  for (const auto actor : check_result.starved) ++starved[history.actors[actor]];
  if (!check_result.unserved.empty()) {
    for (const auto node : dead_masters(history)) ++down_without_failover[history.nodes[node]];
    for (const auto actor : holders_at_time_limit(history)) ++timed_out[history.actors[actor]];
  }

  for (const std::size_t fault : check_result.random_faults) ++random_faults[fault - 1];
  for (const auto node : promoted_with_lock(history)) ++promoted_with_key[history.nodes[node]];

  // Count the verdicts, and keep the lowest seed of each as its example.
  if (check_result.verdict == RunVerdict::violated) ++runs_violated;
  add_checks(history, check_result, scenario);
}

void RunStatistics::add_checks(const history::History& history,
                               const check::CheckResult& check_result,
                               const model::Scenario* scenario) {
  const std::uint64_t seed = history.setup.seed;
  std::set<std::string> names;
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    const State state = check_result.statuses[i].state;
    Count& count = checks[i];
    if (state == State::held) {
      ++count.held;
    } else if (state == State::violated) {
      ++count.violated;
      keep_lowest(count.first_violated_seed, seed);
      const auto check = static_cast<check::Check>(i);
      if (std::ranges::any_of(check_result[check].findings, &check::Finding::is_bug)) {
        keep_lowest(count.first_bug_seed, seed);
      }
      const bool is_related =
          scenario != nullptr &&
          (has_expected_causes(*scenario, history, check_result, check, names) ||
           is_cause_or_effect(check_result, expected_outcome(*scenario), check));
      if (!is_related) keep_lowest(count.first_unrelated_seed, seed);
    } else {
      ++count.not_checked;
      keep_lowest(count.first_not_checked_seed, seed);
    }
  }
  for (const std::string& name : names) ++named[name];
}

void RunStatistics::add(const RunStatistics& other) {
  runs += other.runs;
  checked += other.checked;
  vacuous += other.vacuous;
  out_of_budget += other.out_of_budget;
  environment_failures += other.environment_failures;
  runs_violated += other.runs_violated;
  violated_vacuous += other.violated_vacuous;
  missed_facts += other.missed_facts;
  grants += other.grants;
  contended_grants += other.contended_grants;
  kernel_events += other.kernel_events;
  fingerprints += other.fingerprints;

  for (const auto& [subject, count] : other.unserved) unserved[subject] += count;
  for (const auto& [client, count] : other.starved) starved[client] += count;
  for (const auto& [client, count] : other.timed_out) timed_out[client] += count;
  for (const auto& [fault, count] : other.random_faults) random_faults[fault] += count;
  for (const auto& [node, count] : other.down_without_failover) {
    down_without_failover[node] += count;
  }
  for (const auto& [node, count] : other.promoted_with_key) promoted_with_key[node] += count;

  for (std::size_t i = 0; i < check::kChecks; ++i) {
    Count& mine = checks[i];
    const Count& more = other.checks[i];
    mine.held += more.held;
    mine.violated += more.violated;
    mine.not_checked += more.not_checked;
    keep_lowest(mine.first_violated_seed, more.first_violated_seed);
    keep_lowest(mine.first_unrelated_seed, more.first_unrelated_seed);
    keep_lowest(mine.first_not_checked_seed, more.first_not_checked_seed);
    keep_lowest(mine.first_bug_seed, more.first_bug_seed);
  }
  for (const auto& [name, count] : other.named) named[name] += count;
  keep_lowest(first_vacuous_seed, other.first_vacuous_seed);
}

}  // namespace holdfast::analysis
