#include "scenarios/runner/tally.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <vector>

#include "reports/explain/explain.h"
#include "reports/explain/words.h"
#include "scenarios/format/enum_names.h"
#include "scenarios/runner/run_facts.h"

namespace holdfast::runner {

using check::Invariant;
using check::RunVerdict;
using check::State;
using report::grouped;
using report::InvariantCount;
using report::ScenarioResult;
using scenario::Expectation;
using scenario::Scenario;

namespace {

using Seed = std::optional<std::uint64_t>;

// Whether `seed` comes before what was first so far; it is first then.
bool comes_first(Seed& first, Seed seed) {
  if (!seed || (first && *first <= *seed)) return false;
  first = seed;
  return true;
}

void count_finding(Tally::Count& count, const check::Finding& finding, std::uint64_t seed) {
  switch (finding.state) {
    case State::held:
      ++count.held;
      return;
    case State::violated:
      ++count.violated;
      comes_first(count.first_violated_seed, seed);
      return;
    case State::not_judged:
      ++count.not_judged;
      if (comes_first(count.first_not_judged_seed, seed)) count.why_not_judged = finding.why;
      return;
  }
}

}  // namespace

void Tally::add(const history::History& history, const check::Judgement& judgement) {
  const std::uint64_t seed = history.setup.seed;
  ++runs;
  kernel_events += history.kernel_events;
  fingerprints += history.fingerprint * 0x9e3779b97f4a7c15ULL + seed;
  if (judgement.verdict == RunVerdict::environment_failure) {
    ++environment_failures;
    return;
  }
  if (judgement.verdict == RunVerdict::out_of_budget) {
    ++out_of_budget;
    return;
  }
  const bool proves_nothing = !judgement.vacuous_because.empty();
  if (proves_nothing && comes_first(first_vacuous_seed, seed)) {
    vacuous_because = judgement.vacuous_because + who_failed(history, judgement);
  }
  if (judgement.verdict == RunVerdict::vacuous) {
    ++vacuous;
    return;
  }
  // A violation is one whether or not the run proves what the file wants: it counts as judged.
  ++judged;
  if (proves_nothing) ++runs_unproved;
  grants += judgement.grants;
  contended_grants += judgement.contended_grants;
  for (const auto& [actor, lock] : judgement.unserved) {
    ++unserved[{history.resources[lock], history.actors[actor]}];
  }
  if (!judgement.unserved.empty()) {
    for (const auto node : dead_masters(history)) ++not_replaced[history.nodes[node]];
    for (const auto actor : inside_at_the_end(history)) ++cut_short[history.actors[actor]];
  }
  for (const std::size_t fault : judgement.by_chance) ++struck[fault - 1];
  for (const auto node : promoted_with_lock(history)) ++replaced_with_lock[history.nodes[node]];
  if (judgement.verdict == RunVerdict::violated) {
    ++runs_violated;
    comes_first(first_violated_seed, seed);
  }
  Kind& kind = kinds[static_cast<std::size_t>(judgement.blame)];
  ++kind.runs;
  comes_first(kind.first_seed, seed);
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    count_finding(invariants[i], judgement.findings[i], seed);
  }
}

void Tally::add(const Tally& other) {
  runs += other.runs;
  judged += other.judged;
  vacuous += other.vacuous;
  out_of_budget += other.out_of_budget;
  environment_failures += other.environment_failures;
  runs_violated += other.runs_violated;
  runs_unproved += other.runs_unproved;
  grants += other.grants;
  contended_grants += other.contended_grants;
  for (const auto& [who, count] : other.unserved) unserved[who] += count;
  for (const auto& [client, count] : other.cut_short) cut_short[client] += count;
  for (const auto& [fault, count] : other.struck) struck[fault] += count;
  for (const auto& [node, count] : other.not_replaced) not_replaced[node] += count;
  for (const auto& [node, count] : other.replaced_with_lock) replaced_with_lock[node] += count;
  kernel_events += other.kernel_events;
  fingerprints += other.fingerprints;
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    Count& mine = invariants[i];
    const Count& more = other.invariants[i];
    mine.held += more.held;
    mine.violated += more.violated;
    mine.not_judged += more.not_judged;
    comes_first(mine.first_violated_seed, more.first_violated_seed);
    if (comes_first(mine.first_not_judged_seed, more.first_not_judged_seed)) {
      mine.why_not_judged = more.why_not_judged;
    }
  }
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    kinds[i].runs += other.kinds[i].runs;
    comes_first(kinds[i].first_seed, other.kinds[i].first_seed);
  }
  comes_first(first_violated_seed, other.first_violated_seed);
  if (comes_first(first_vacuous_seed, other.first_vacuous_seed)) {
    vacuous_because = other.vacuous_because;
  }
  if (environment_failure.empty()) environment_failure = other.environment_failure;
}

namespace {

std::string_view word(Expectation expectation) {
  switch (expectation) {
    case Expectation::violated:
      return "violated";
    case Expectation::can_be_violated:
      return "can-be-violated";
    default:
      return "holds";
  }
}

bool met(Expectation expectation, const Tally::Count& count, const Tally& tally) {
  switch (expectation) {
    case Expectation::violated:
      return tally.judged > 0 && count.violated == tally.judged && tally.runs_unproved == 0;
    case Expectation::can_be_violated:
      return count.violated > 0;
    default:
      return count.violated == 0;
  }
}

// What was not as expected: for each kind of difference how often, and of which invariants it is
// the same.
class Differences {
 public:
  void add(const std::string& kind, const std::string& how, Invariant invariant) {
    auto& ways = kinds_[kind];
    const auto same =
        std::find_if(ways.begin(), ways.end(), [&how](const Way& way) { return way.how == how; });
    Way& way = same == ways.end() ? ways.emplace_back(Way{how}) : *same;
    way.names.emplace_back(name(invariant));
  }
  // "expected holds, violated: leak and promise in 9 of 10 (seed 1), backed in 3 of 10 (seed 2)".
  std::string text() const {
    std::string text;
    for (const auto& [kind, ways] : kinds_) {
      text += (text.empty() ? "" : "; ") + kind + ": ";
      for (const Way& way : ways) {
        text += (&way == &ways.front() ? "" : ", ") + report::listed(way.names) + " in " + way.how;
      }
    }
    return text;
  }

 private:
  struct Way {
    std::string how;
    std::vector<std::string> names = {};
  };
  std::map<std::string, std::vector<Way>> kinds_;
};

std::string of_judged(std::uint64_t count, const Tally& tally) {
  return fmt::format("{} of {}{}", grouped(count), grouped(tally.judged),
                     tally.judged == tally.runs ? "" : " judged");
}

std::string how_often_violated(Expectation expectation, const InvariantCount& count,
                               const Tally& tally) {
  std::string text = of_judged(count.violated, tally);
  if (expectation == Expectation::violated && tally.runs_unproved > 0) {
    text += fmt::format(", in {} of them not as forced: {}", grouped(tally.runs_unproved),
                        tally.vacuous_because);
  }
  if (expectation == Expectation::holds) {
    text += fmt::format(" (seed {})", count.first_violated_seed.value_or(0));
  }
  if (count.not_judged > 0) {
    text += fmt::format(", not judged in {} ({})", grouped(count.not_judged), count.why_not_judged);
  }
  return text;
}

std::string expectation_text(const Scenario& scenario) {
  std::string violated;
  std::string possible;
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const std::string invariant(name(static_cast<Invariant>(i)));
    const auto found = scenario.expect.find(invariant);
    if (found == scenario.expect.end()) continue;
    std::string* list = nullptr;
    if (found->second == Expectation::violated) list = &violated;
    if (found->second == Expectation::can_be_violated) list = &possible;
    if (list != nullptr) *list += (list->empty() ? "" : ", ") + invariant;
  }
  if (violated.empty() && possible.empty()) return "all hold";
  std::string text = violated.empty() ? "" : "violated: " + violated;
  if (!possible.empty()) text += (text.empty() ? "" : "; ") + ("can be violated: " + possible);
  return text;
}

// "lied 47 (seed 3), outlived 53 (seed 1)"; nothing when all were of one kind.
std::string kinds_text(const std::vector<report::KindCount>& kinds) {
  std::string text;
  for (const auto& kind : kinds) {
    text += fmt::format("{}{} {} (seed {})", text.empty() ? "" : ", ",
                        report::blame_word(kind.blame), grouped(kind.runs), kind.first_seed);
  }
  return kinds.size() > 1 ? ": " + text : "";
}

// "; B never got the lock jobs/42 in 1,000 of 1,000 runs": else "no violation" would be said of a
// lock that served nobody. Those that missed it most often are named.
std::string unserved_text(const Tally& tally) {
  constexpr std::size_t kMostClauses = 2;
  constexpr std::size_t kMostNames = 3;
  // By how many judged runs served them, and by lock.
  std::map<std::pair<std::uint64_t, std::string>, std::vector<std::string>> alike;
  for (const auto& [who, runs] : tally.unserved) {
    alike[{tally.judged - runs, who.first}].push_back(who.second);
  }
  std::string text;
  std::size_t clauses = 0;
  for (auto& [shared, clients] : alike) {
    if (++clauses > kMostClauses) return text + "; others in fewer";
    const std::size_t more = clients.size() - std::min(clients.size(), kMostNames);
    clients.resize(clients.size() - more);
    if (more > 0) clients.push_back(fmt::format("{} more", more));
    text += fmt::format("; {} never got the lock {}", report::listed(clients), shared.second);
    if (tally.judged == 1) continue;
    text += fmt::format(" in {} of {} runs", grouped(tally.judged - shared.first),
                        grouped(tally.judged));
  }
  return text;
}

// "; n1 died and no replica was promoted in 10 of 10 runs": why the lock served nobody any more.
// "; n1r had the lock when it was promoted in 10 of 10 runs": a lost write was not tried.
std::string counted_text(const std::map<std::string, std::uint64_t>& counts, std::string_view what,
                         const Tally& tally) {
  std::string text;
  for (const auto& [who, runs] : counts) {
    text += fmt::format("; {} {}", who, what);
    if (tally.judged == 1) continue;
    text += fmt::format(" in {} of {} runs", grouped(runs), grouped(tally.judged));
  }
  return text;
}

// "; F1 struck in 37 of 1,000 runs": of a fault that strikes by chance.
std::string struck_text(const Scenario& scenario, const Tally& tally) {
  std::string text;
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    if (!scenario.faults[i].when.sometimes_ppm) continue;
    const auto found = tally.struck.find(i);
    text += fmt::format("; F{} struck in {} of {} runs", i + 1,
                        grouped(found == tally.struck.end() ? 0 : found->second),
                        grouped(tally.judged));
  }
  return text;
}

std::string verdict_text(const Scenario& scenario, const ScenarioResult& result,
                         const Tally& tally) {
  if (tally.environment_failures > 0) return "environment failure";
  if (tally.runs_violated > 0) {
    return fmt::format("violated in {} of {}{}", grouped(tally.runs_violated), grouped(tally.runs),
                       kinds_text(result.kinds));
  }
  if (tally.judged == 0 && tally.vacuous > 0) {
    return fmt::format("vacuous in {} of {}", grouped(tally.vacuous), grouped(tally.runs));
  }
  return fmt::format(
      "no violation in {} run{}, {} judged, {} contended grant{}{}{}{}{}{}", grouped(result.runs),
      result.runs == 1 ? "" : "s", grouped(result.judged), grouped(result.contended_grants),
      result.contended_grants == 1 ? "" : "s", struck_text(scenario, tally), unserved_text(tally),
      counted_text(tally.cut_short, "was still inside when \"until\" ended the run", tally),
      counted_text(tally.not_replaced, "died and no replica was promoted", tally),
      counted_text(tally.replaced_with_lock, "had the lock when it was promoted", tally));
}

// What the file is about must have been looked at: the invariants that it names, and when it names
// none what users mean by a lock.
bool must_be_judged(const Scenario& scenario, Invariant invariant) {
  if (scenario.expect.empty()) return invariant == Invariant::mutual_exclusion;
  return scenario.expect.contains(std::string(name(invariant)));
}

bool judged_enough(const Scenario& scenario, const Tally::Count& count, const Tally& tally) {
  const auto judged = static_cast<double>(count.held + count.violated);
  return judged >= scenario.min_checked * static_cast<double>(tally.judged);
}

// Of what only a workload declares, and this one does not.
bool nobody_asks(const Scenario& scenario, Invariant invariant) {
  const auto& words = scenario::workload_invariant_words();
  const auto is_it = [&](const std::string& word) { return word == name(invariant); };
  if (std::none_of(words.begin(), words.end(), is_it)) return false;
  return std::none_of(scenario.guarded.begin(), scenario.guarded.end(), [&](const auto& guarded) {
    return std::any_of(guarded.checked_by.begin(), guarded.checked_by.end(), is_it);
  });
}

InvariantCount count_of(const Scenario& scenario, Invariant invariant, const Tally& tally,
                        Differences& differences) {
  const Tally::Count& counted = tally.invariants[static_cast<std::size_t>(invariant)];
  const auto found = scenario.expect.find(std::string(name(invariant)));
  const auto expected = found == scenario.expect.end() ? Expectation::holds : found->second;
  InvariantCount count;
  count.invariant = invariant;
  count.expected = word(expected);
  count.held = counted.held;
  count.violated = counted.violated;
  count.not_judged = counted.not_judged;
  count.why_not_judged = counted.why_not_judged;
  count.first_violated_seed = counted.first_violated_seed;
  count.met = met(expected, counted, tally);
  if (!count.met) {
    const bool unexpected = expected == Expectation::holds;
    differences.add(fmt::format("expected {}{}", count.expected, unexpected ? ", violated" : ""),
                    how_often_violated(expected, count, tally), invariant);
  } else if (must_be_judged(scenario, invariant) && !judged_enough(scenario, counted, tally)) {
    count.met = false;
    differences.add(
        "not judged",
        fmt::format("{} ({})", of_judged(count.not_judged, tally), count.why_not_judged),
        invariant);
  }
  return count;
}

void hold_against_expectations(const Scenario& scenario, const Tally& tally,
                               ScenarioResult& result) {
  const auto fail = [&](const std::string& why) {
    result.not_met_because += (result.not_met_because.empty() ? "" : "; ") + why;
  };
  if (tally.environment_failures > 0) {
    fail("the environment failed: " + tally.environment_failure);
  } else if (static_cast<double>(tally.judged) <
             scenario.min_checked * static_cast<double>(tally.runs)) {
    std::string why = fmt::format("only {} of {} runs judged", tally.judged, tally.runs);
    if (tally.vacuous > 0) why += ": " + tally.vacuous_because;
    if (tally.out_of_budget > 0) why += fmt::format(", {} out of budget", tally.out_of_budget);
    fail(why);
  }
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const bool by_chance = scenario.faults[i].when.sometimes_ppm.has_value();
    if (!by_chance || tally.judged == 0 || tally.runs_violated > 0) continue;
    if (tally.struck.contains(i)) continue;
    fail(fmt::format("fault {} ({}) struck in no run", i + 1, scenario.faults[i].describe()));
  }
  Differences differences;
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    if (nobody_asks(scenario, static_cast<Invariant>(i))) continue;
    result.invariants.push_back(count_of(scenario, static_cast<Invariant>(i), tally, differences));
  }
  // Of runs that were not judged, the reason for that says it all.
  const std::string text = differences.text();
  if (!text.empty() && (tally.judged > 0 || result.not_met_because.empty())) fail(text);
  result.met = result.not_met_because.empty();
}

std::vector<report::KindCount> kinds_of(const Tally& tally) {
  std::vector<report::KindCount> kinds;
  for (const check::Blame blame : report::kBlamesByBadness) {
    const Tally::Kind& kind = tally.kinds[static_cast<std::size_t>(blame)];
    if (kind.runs > 0) kinds.push_back({blame, kind.runs, *kind.first_seed});
  }
  return kinds;
}

}  // namespace

bool is_expected(const Scenario& scenario, Invariant violated) {
  const auto found = scenario.expect.find(std::string(check::name(violated)));
  return found != scenario.expect.end() && found->second != Expectation::holds;
}

ScenarioResult conclude(const Scenario& scenario, const std::string& world,
                        std::uint64_t first_seed, const Tally& tally) {
  ScenarioResult result;
  result.name = scenario.name;
  result.shows = scenario.shows;
  result.file = scenario.file;
  result.source = scenario.source;
  result.text = scenario.text;
  result.world = world;
  result.first_seed = first_seed;
  result.runs = tally.runs;
  result.judged = tally.judged;
  result.vacuous = tally.vacuous;
  result.out_of_budget = tally.out_of_budget;
  result.environment_failures = tally.environment_failures;
  result.environment_failure = tally.environment_failure;
  result.grants = tally.grants;
  result.contended_grants = tally.contended_grants;
  result.kernel_events = tally.kernel_events;
  result.vacuous_because = tally.vacuous_because;
  result.expectation_text = expectation_text(scenario);
  hold_against_expectations(scenario, tally, result);
  result.kinds = kinds_of(tally);
  result.verdict_text = verdict_text(scenario, result, tally);
  return result;
}

}  // namespace holdfast::runner
