#include "scenarios/src/sweep/estimate.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <numeric>

#include "sim/core/random.h"

namespace holdfast::sweep {
namespace {

using Role = Variant::Role;

struct RunResult {
  std::uint64_t violations = 0;
  bool cut_short = false;
  bool has_server_fault = false;
};

RunResult run_once(const model::Scenario& scenario, std::uint64_t seed) {
  simulated::SimRun simulator(scenario);
  RunResult result{simulator.run(seed)[check::Check::mutual_exclusion].violations};
  result.cut_short = simulator.history().events.back().run_end() != history::RunEnd::time_limit;
  for (const history::Event& event : simulator.history().events) {
    result.cut_short |= event.kind == history::Kind::client_done;
    result.has_server_fault |=
        event.is(history::Kind::fault_fired, history::Kind::hosts_separated) && event.node != 0;
  }
  return result;
}

RunResult run_variant(const Variant& variant, std::uint64_t seed) {
  if (variant.without_sentinels) {
    const RunResult result = run_once(*variant.without_sentinels, seed);
    if (!result.has_server_fault) return result;
  }
  if (!variant.trial) return run_once(variant.scenario, seed);

  RunResult sum;
  sim::Random trial_seeds(seed, sim::Purpose::faults);
  for (std::uint64_t i = 0; i < variant.trial->per_run; ++i) {
    const std::uint64_t trial_seed = trial_seeds.next();
    const RunResult trial = run_once(trial_scenario(variant, trial_seed), trial_seed);
    sum.violations += trial.violations;
    sum.cut_short |= trial.cut_short;
  }
  return sum;
}

std::vector<EventCount> observations_of(const Variant& variant, const VariantRuns& tally) {
  std::vector<EventCount> runs;
  runs.reserve(tally.violations.size());
  for (const std::uint64_t violations : tally.violations) {
    runs.push_back({static_cast<double>(violations), variant.days_per_run});
  }
  return runs;
}

// Returns the total rate of the server variants and of those with `role`. The interval includes the
// systematic errors.
std::optional<Rate> total_rate(const Boosting& boosting, const ValueRuns& evidence, Role role) {
  std::vector<std::vector<EventCount>> terms;
  // The estimate may be too high by kBoostedTime for displaced activity, and by half as much for
  // pairs of pauses.
  double excess = 1.5 * kBoostedTime;
  for (std::size_t i = 0; i < boosting.variants.size(); ++i) {
    const Variant& variant = boosting.variants[i];
    if (variant.role != role && variant.role != Role::server) continue;
    terms.push_back(observations_of(variant, evidence.tallies[i]));
    // A boosted variant also sees other causes, at their natural rate.
    if (variant.role != Role::background) excess += 1 / variant.boost;
  }

  const auto rate = estimate_sum(std::move(terms));
  if (!rate) return std::nullopt;
  return Rate{rate->estimate, rate->low / (1 + excess),
              rate->high * (1 + kBoostedTime) + boosting.stacked_per_day};
}

}  // namespace

void VariantRuns::add(const VariantRuns& other) {
  violations.insert(violations.end(), other.violations.begin(), other.violations.end());
  std::ranges::sort(violations);
  cut_short |= other.cut_short;
}

void ValueRuns::add(const ValueRuns& other) {
  plain.add(other.plain);
  tallies.resize(std::max(tallies.size(), other.tallies.size()));
  for (std::size_t i = 0; i < other.tallies.size(); ++i) tallies[i].add(other.tallies[i]);
}

VariantRuns tally_seeds(const Variant& variant, engine::Seeds seeds,
                        const engine::RunnerOptions& options) {
  VariantRuns tally;
  const auto run = [&](std::uint64_t number) { return run_variant(variant, seeds.first + number); };
  engine::run_trials(seeds.count, options, run, [&](std::uint64_t, RunResult result) {
    tally.violations.push_back(result.violations);
    tally.cut_short |= result.cut_short;
    return engine::Next::go_on;
  });
  return tally;
}

Estimate estimate(const Boosting& boosting, const ValueRuns& evidence) {
  HOLDFAST_CHECK(evidence.tallies.size() == boosting.variants.size());
  const auto plain = evidence.plain.violations_per_day();
  if (boosting.variants.empty()) return {plain, boosting.refusal};

  // Even if boosting is refused below, report the lower limit that its runs have shown.
  double low = 0;
  for (const auto role : {Role::background, Role::client, Role::control}) {
    low = std::max(low, total_rate(boosting, evidence, role).value_or(Rate()).low);
  }
  const auto refuse = [&](const char* why) { return Estimate{plain, why, {}, 0, 0, low}; };
  if (std::ranges::any_of(evidence.tallies, &VariantRuns::cut_short)) {
    return refuse("a client or a boosted run ended early (see --max-events)");
  }

  Estimate result{total_rate(boosting, evidence, Role::client)};
  for (std::size_t i = 0; i < boosting.variants.size(); ++i) {
    const Variant& variant = boosting.variants[i];
    const std::vector<std::uint64_t>& violations = evidence.tallies[i].violations;
    const auto rate = estimate_rate(observations_of(variant, evidence.tallies[i]));
    if (!rate) return refuse("the sweep stopped before each cause had two runs");
    if (!plain) return refuse("too few runs checked the property");

    if (variant.role == Role::background) {
      if (rate->estimate > 0) return refuse("a violation occurred without any rare cause");
      result.background_limit = rate->high;
    } else if (variant.role != Role::control) {
      result.causes.push_back({variant.cause, *rate, variant.boost});
      result.violations += std::accumulate(violations.begin(), violations.end(), 0.0, std::plus());
    }
  }

  // Two 95 % intervals of the same rate are disjoint in fewer than 1 % of cases.
  const auto control = total_rate(boosting, evidence, Role::control);
  HOLDFAST_CHECK(plain && control && result.per_day);
  if (!control->overlaps(*result.per_day)) {
    return refuse("a quarter of the boost gave a different rate");
  }
  if (!plain->overlaps(*result.per_day)) return refuse("the plain runs gave a different rate");
  if (boosting.stacked_per_day > kBoostedTime * result.per_day->high) {
    return refuse("several short pauses can add up to the TTL");
  }

  std::ranges::sort(result.causes, std::greater(),
                    [](const Estimate::Cause& cause) { return cause.per_day.estimate; });
  return result;
}

std::string reason_to_doubt(const Estimate& estimate, const model::Scenario& scenario,
                            const Samples& plain, double target) {
  // Boosting picks a sufficient run length and number of firings.
  if (estimate.is_boosted()) return "";
  if (estimate.discarded_low > target) {
    return fmt::format("boosted runs showed at least {:.3g} per day", estimate.discarded_low);
  }
  if (const std::string what = too_long_for_a_run(scenario); !what.empty()) {
    return "\"until\" is too short for " + what;
  }
  if (plain.cut_short) return "a client or a run ended early";

  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const model::FaultSpec& fault = scenario.faults[i];
    const auto found = plain.firings.find(static_cast<std::int64_t>(i) + 1);
    const std::uint64_t firings = found == plain.firings.end() ? 0 : found->second;
    if ((fault.when.every || fault.when.probability_ppm) && firings < kFewestFirings) {
      return fmt::format("{} fired {} of the {} times needed", name_of(fault, scenario), firings,
                         kFewestFirings);
    }
  }
  return "";
}

}  // namespace holdfast::sweep
