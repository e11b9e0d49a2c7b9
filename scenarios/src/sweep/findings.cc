#include "scenarios/src/sweep/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "reports/text/plain_text.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::sweep {
namespace {

// Rounds to two significant digits, or to a whole number below 100. A `bias` just below 0.5 rounds
// up, and its negative rounds down.
std::uint64_t round_number(double value, double bias = 0) {
  const double unit = std::pow(10, std::max(0.0, std::floor(std::log10(value)) - 1));
  return static_cast<std::uint64_t>(std::min(std::round(value / unit + bias) * unit, 1e18));
}

// Returns how many times more runs are needed for the confidence interval to exclude `target`, if
// the estimate stays the same. Returns nullopt if the estimate is within the systematic error of
// the target.
std::optional<double> effort_to_settle(const Rate& rate, double target) {
  if (rate.estimate == 0) return rate.high / target;
  const double gap = std::abs(target - rate.estimate) - kBoostedTime * rate.estimate;
  if (gap <= 0) return std::nullopt;

  // The part of the width that allows for one more violation shrinks in proportion to the runs. The
  // rest, which is about as wide as the lower side, shrinks with their square root.
  const double below = rate.estimate - rate.low;
  if (target < rate.estimate) return std::pow(below / gap, 2);
  const double width = rate.high - rate.estimate;
  return std::max(width / gap, std::pow(std::min(width, 2 * below) / gap, 2));
}

// Returns text such as "needs about --budget 90s".
std::string advice_to_settle(const Rate& rate, double target, const Budget& budget) {
  const auto factor = effort_to_settle(rate, target);
  if (!factor) return "too close to the target to settle";

  // The estimate itself will move, so ask for half as much again.
  const double amount = std::ceil(1.5 * std::max(*factor, 1.0) * budget.amount);
  if (budget.unit == Budget::Unit::seeds) {
    return fmt::format("needs about --seeds {}", round_number(amount));
  }
  if (budget.unit == Budget::Unit::runs) {
    return fmt::format("needs about --budget {}runs", round_number(amount));
  }
  if (amount < 600) return fmt::format("needs about --budget {}s", round_number(amount));
  return fmt::format("needs about --budget {}m", round_number(amount / 60));
}

// Recommends the first value that meets the target. Of TTLs it takes the shortest, because a
// crashed holder blocks the lock for that long.
std::string recommend(const Sweep& sweep, const std::vector<std::string>& verdicts) {
  const auto& [path, values] = sweep.parameter;
  const bool is_ttl = path == "lock.ttl" || path == "/lock/ttl";
  std::vector<std::string> good;
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    if (verdicts[i] == "met") good.push_back(values[i]);
  }

  if (good.empty()) {
    return std::ranges::count(verdicts, "open") > 0 ? "No value can be recommended yet."
                                                    : "Use none of these values.";
  }
  if (!is_ttl) {
    return path.empty() ? "Keep these settings." : fmt::format("Set {} to {}.", path, good.front());
  }
  return fmt::format("Use a TTL of {}.", std::ranges::min(good, {}, model::parse_duration));
}

// Says which values meet the target, miss it, or have a confidence interval that includes it.
void conclude(const Sweep& sweep, const std::vector<Estimate>& estimates, Findings& findings) {
  std::vector<std::string> met, missed, undecided;
  bool any_violation = false;
  for (std::size_t i = 0; i < estimates.size(); ++i) {
    const std::optional<Rate>& rate = estimates[i].per_day;
    std::string& verdict = findings.verdicts.emplace_back("open");
    if (!rate) continue;
    any_violation = any_violation || rate->estimate > 0;
    const std::string& value = sweep.parameter.values[i];
    const std::string doubt =
        reason_to_doubt(estimates[i], sweep.scenarios[i], sweep.evidence[i].plain, findings.target);
    if (rate->high <= findings.target && doubt.empty()) {
      verdict = "met";
      met.push_back(value + (estimates[i].is_boosted() ? "*" : ""));
    } else if (rate->low > findings.target) {
      verdict = "missed";
      missed.push_back(value);
    } else {
      undecided.push_back(fmt::format(
          "{} ({})", value,
          doubt.empty() ? advice_to_settle(*rate, findings.target, sweep.budget) : doubt));
    }
  }
  findings.is_met = !met.empty();
  if (!any_violation && !sweep.target) return;

  findings.recommendation = recommend(sweep, findings.verdicts);
  std::string& text = findings.conclusion;
  text =
      fmt::format("Target of at most {:g} per day: {}", findings.target,
                  met.empty() ? "no value is shown to meet it" : "met by " + report::listed(met));
  if (!missed.empty()) text += "; missed by " + report::listed(missed);
  if (!undecided.empty()) text += "; open for " + report::listed(undecided);
  text += ".";
}

// Gives one value's rate in words, with its method and its causes.
std::string describe(const Estimate& estimate) {
  std::string text = "not measured";
  if (const auto& rate = estimate.per_day) {
    text = rate->estimate > 0 ? "about " + frequency_in_words(rate->estimate)
                              : "none seen, at most " + frequency_in_words(rate->high, true);
  }
  if (!estimate.is_boosted()) {
    return text + ". Counted in plain runs only, because " + estimate.refusal + ".";
  }

  std::vector<std::string> causes;
  for (const auto& [name, rate, boost] : estimate.causes) {
    const bool seen = rate.estimate > 0;
    causes.push_back(
        fmt::format("{}{:.3g} from {}", seen ? "" : "< ", seen ? rate.estimate : rate.high, name));
  }
  return fmt::format("{}*. Per day, {}.", text, report::listed(causes));
}

// Names the inputs behind the last value with violations, or returns "". A brute-force rate is not
// divided by cause.
std::string dominant_inputs(const Sweep& sweep, const std::vector<Estimate>& estimates) {
  for (std::size_t i = estimates.size(); i-- > 0;) {
    const Estimate& estimate = estimates[i];
    if (!estimate.per_day || estimate.per_day->estimate == 0) continue;
    const model::LockSpec& lock = sweep.scenarios[i].lock;
    if (!lock.is_built_in() || sweep.check != check::Check::mutual_exclusion) break;

    std::string text =
        lock.options.watchdog
            ? "lock.watchdog is true; without it, long work would add to the rate."
            : "lock.watchdog is false, so work that outlasts the TTL adds to the rate.";
    if (!estimate.is_boosted()) return text;
    return fmt::format("At {}, {} dominate, and the interval takes their frequency as exact. {}",
                       sweep.parameter.values[i], estimate.causes.front().name, text);
  }
  return "";
}

}  // namespace

std::string frequency_in_words(double per_day, bool is_upper_limit) {
  const double bias = is_upper_limit ? 0.5 - 1e-9 : 0;
  const std::uint64_t times = round_number(per_day, bias);
  if (times > 1) return report::grouped(times) + " times a day";
  const std::uint64_t days = round_number(1 / per_day, -bias);
  if (days <= 1) return "once a day";
  if (days <= 730) return "once in " + report::counted(days, "day");
  return "once in " + report::counted(round_number(1 / per_day / 365, -bias), "year");
}

Findings state_findings(const Sweep& sweep, const std::vector<Estimate>& estimates) {
  Findings findings;
  findings.target = sweep.target.value_or(findings.target);
  conclude(sweep, estimates, findings);
  for (std::size_t i = 0; i < estimates.size(); ++i) {
    findings.details.push_back(sweep.parameter.values[i] + ": " + describe(estimates[i]));
  }

  if (std::ranges::any_of(estimates, &Estimate::is_boosted)) {
    findings.details.push_back(fmt::format(
        "* Computed from extra runs in which the listed causes were more frequent. Other causes "
        "are not included; the runs show only that those add at most {:.3g} per day.",
        std::ranges::max(estimates, {}, &Estimate::background_limit).background_limit));
  }
  if (std::string inputs = dominant_inputs(sweep, estimates); !inputs.empty()) {
    findings.details.push_back(std::move(inputs));
  }
  return findings;
}

}  // namespace holdfast::sweep
