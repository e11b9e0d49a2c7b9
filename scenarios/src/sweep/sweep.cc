#include "scenarios/src/sweep/sweep.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace holdfast::sweep {
namespace {

constexpr std::uint64_t kFewestRuns = 2;  // An interval needs the variance between runs.

// The run counts of one swept value, by series: first the plain runs, then each variant's.
using Series = std::vector<std::uint64_t>;

// Divides `total` in proportion to `weights`, without losing any to rounding.
Series apportion(std::uint64_t total, const std::vector<double>& weights) {
  const double sum = std::accumulate(weights.begin(), weights.end(), 0.0);
  Series counts;
  double weight_so_far = 0;
  std::uint64_t given = 0;
  for (const double weight : weights) {
    weight_so_far += weight;
    const double due = sum > 0 ? std::round(static_cast<double>(total) * weight_so_far / sum) : 0;
    counts.push_back(static_cast<std::uint64_t>(due) - given);
    given += counts.back();
  }
  return counts;
}

// Returns the share of a boosted value's runs for each series. The plain runs, the background and
// the controls only check the estimate, and each get a sixteenth as many runs as the causes.
std::vector<double> series_weights(const Boosting& boosting, const ValueRuns& evidence) {
  // Neyman allocation minimizes the variance of the summed rates. Each cause is credited with one
  // more violation than it has shown, so that no weight is zero. Before the first run, all causes
  // are assumed to be equally frequent.
  std::vector<double> weights{0};
  for (std::size_t i = 0; i < boosting.variants.size(); ++i) {
    const Variant& variant = boosting.variants[i];
    const Series& runs = evidence.tallies[i].violations;
    const double days = static_cast<double>(runs.size()) * variant.days_per_run;
    const double rate =
        runs.empty() ? 1 : std::accumulate(runs.begin(), runs.end(), 1.0, std::plus()) / days;
    const bool is_cause =
        variant.role == Variant::Role::client || variant.role == Variant::Role::server;
    weights.push_back(is_cause ? std::sqrt(rate / variant.days_per_run) : 0);
  }

  const double causes = std::accumulate(weights.begin(), weights.end(), 0.0);
  std::ranges::replace(weights, 0.0, causes / 16);
  return weights;
}

// Returns how much of the next runs a value deserves, or zero if it is settled.
double urgency(const Estimate& estimate, const model::Scenario& scenario, const Samples& plain,
               std::optional<double> target) {
  constexpr double kPrecision = 1.5;  // The largest ratio of a limit to the estimate.
  // The interval must clear the target by this factor. Otherwise, checking after every round would
  // stop as soon as chance moved a confidence limit past the target.
  constexpr double kMargin = 1.25;
  const std::optional<Rate>& rate = estimate.per_day;
  if (!rate) return 1;
  if (target && rate->overlaps({*target, *target / kMargin, *target * kMargin})) return 10;
  const bool seems_met = target && rate->high <= *target;
  if (seems_met && !reason_to_doubt(estimate, scenario, plain, *target).empty()) return 1;
  const bool is_precise =
      rate->high <= rate->estimate * kPrecision && rate->estimate <= rate->low * kPrecision;
  return is_precise ? 0 : 1;
}

// Simulates a sweep in rounds. The evidence of the earlier rounds decides the runs of the next.
class Rounds {
 public:
  Rounds(const Sweep& sweep, engine::RunnerOptions options)
      : sweep_(sweep), options_(std::move(options)) {
    for (const Boosting& boosting : sweep.boostings) {
      evidence_.push_back({{}, std::vector<VariantRuns>(boosting.variants.size())});
      started_.emplace_back(1 + boosting.variants.size());
    }
  }

  // Gives each value `seeds` plain runs, and as many runs of its variants.
  void run_seeds(std::uint64_t seeds, engine::Share share) {
    for (std::size_t row = 0; row < evidence_.size(); ++row) {
      std::vector<double> weights = series_weights(sweep_.boostings[row], evidence_[row]);
      weights.front() = 0;
      Series counts = apportion(seeds, weights);
      for (std::uint64_t& count : counts) count = std::max(count, kFewestRuns);
      counts.front() = seeds;
      simulate(row, counts, share);
    }
  }

  // Gives `runs` runs to the values that are not settled. Returns false if there are none.
  bool run_round(std::uint64_t runs, engine::Share share = {}) {
    std::vector<Estimate> estimates;
    std::vector<double> urgencies;
    for (std::size_t row = 0; row < evidence_.size(); ++row) {
      estimates.push_back(estimate(sweep_.boostings[row], evidence_[row]));
      urgencies.push_back(
          urgency(estimates.back(), sweep_.scenarios[row], evidence_[row].plain, sweep_.target));
    }

    const Series per_row = apportion(runs, urgencies);
    for (std::size_t row = 0; row < evidence_.size(); ++row) {
      Series counts{per_row[row]};
      if (estimates[row].is_boosted()) {
        counts = apportion(per_row[row], series_weights(sweep_.boostings[row], evidence_[row]));
      }
      simulate(row, counts, share);
    }
    return std::ranges::max(urgencies) > 0;
  }

  // Returns the size of the next round. It adds a sixth, which limits the overshoot, and is large
  // enough for the smallest series to get a run.
  std::uint64_t next_round() const { return std::max(total_ / 6, 20 * evidence_.size()); }
  std::uint64_t total() const { return total_; }
  // Returns the evidence of all rounds, or only that of the last.
  std::vector<ValueRuns> take(bool all) { return std::move(all ? evidence_ : latest_); }

 private:
  // Simulates a share of the next `counts` runs of a value's series.
  void simulate(std::size_t row, Series counts, engine::Share share) {
    options_.share = share;
    counts.resize(started_[row].size());
    ValueRuns& latest = latest_[row] = {};
    for (std::size_t i = 0; i < counts.size(); ++i) {
      // All values use the same seeds. Each series has its own range, so that they are independent.
      const engine::Seeds seeds{sweep_.first_seed + (i << 40) + started_[row][i], counts[i]};
      started_[row][i] += counts[i];
      total_ += counts[i];
      if (i == 0) {
        latest.plain = measure_seeds(sweep_.scenarios[row], seeds, sweep_.check, options_);
      } else {
        latest.tallies.push_back(
            tally_seeds(sweep_.boostings[row].variants[i - 1], seeds, options_));
      }
    }
    evidence_[row].add(latest);
  }

  const Sweep& sweep_;
  engine::RunnerOptions options_;
  std::vector<ValueRuns> evidence_;
  std::vector<ValueRuns> latest_{sweep_.boostings.size()};
  std::vector<Series> started_;  // The runs of all shares.
  std::uint64_t total_ = 0;
};

}  // namespace

std::uint64_t fewest_runs(const Sweep& sweep) {
  std::uint64_t series = 0;
  for (const Boosting& boosting : sweep.boostings) series += 1 + boosting.variants.size();
  return kFewestRuns * series;
}

std::vector<ValueRuns> gather_evidence(const Sweep& sweep, const engine::RunnerOptions& options) {
  const Budget& budget = sweep.budget;
  const engine::Share share = options.share;
  Rounds rounds(sweep, options);
  const auto runs = static_cast<std::uint64_t>(budget.amount);

  if (budget.unit == Budget::Unit::seeds) {
    rounds.run_seeds(runs, share);
    return rounds.take(true);
  }

  rounds.run_seeds(kFewestRuns, {});
  if (budget.unit == Budget::Unit::seconds) {
    while (!options.should_stop()) {
      if (!rounds.run_round(rounds.next_round())) break;
    }
    return rounds.take(true);
  }

  // Shards cannot see each other's results. So each runs the same pilot rounds, from which all
  // derive the same last round, and only the first shard reports the pilot. The pilot is a quarter
  // of the budget, up to 200 runs per value, so that it stays a small part of a large sweep.
  const std::uint64_t pilot = std::min(runs / 4, 200 * sweep.boostings.size());
  while (rounds.total() + rounds.next_round() <= pilot) {
    if (!rounds.run_round(rounds.next_round())) break;
  }
  rounds.run_round(runs - rounds.total(), share);
  return rounds.take(share.first == 0);
}

}  // namespace holdfast::sweep
