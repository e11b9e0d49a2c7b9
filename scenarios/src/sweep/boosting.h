// Divides a scenario's violation rate by cause. For each cause, it builds a variant of the scenario
// in which that cause is more frequent by a known factor, the boost. scenarios/docs/sweep.md
// describes the method and its assumptions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "reports/check/vocabulary.h"
#include "scenarios/src/model/model.h"

namespace holdfast::sweep {

// The fraction of the time that boosted pauses or boosted work may take. They displace normal
// activity, so this fraction is also the systematic error of an estimate. With a value of 0.5,
// estimates were a fifth too low.
inline constexpr double kBoostedTime = 0.05;
// A run must last this many TTLs and client cycles. Its start and end then hide about 5 % of the
// violations at most.
inline constexpr int kCyclesPerRun = 20;
// One firing of a fault can break many locks. If one in seven does, this many firings show such a
// burst with a probability of 95 %.
inline constexpr std::uint64_t kFewestFirings = 20;

// A server fault that a trial injects once.
struct InjectedFault {
  model::FaultSpec fault;  // The recurring fault of the scenario.
  Duration warm_up{};      // The fault starts between one and two times this.
  Duration recovery{};     // How long the trial continues after the fault has ended.
  std::uint64_t per_run = 1;
};

struct Variant {
  enum class Role : std::uint8_t {
    background,  // Has none of the causes. It must show no violation.
    client,      // Boosts long pauses or long work.
    control,     // Repeats a `client` variant with a quarter of the boost.
    server,      // Tests one server fault at a time. A run consists of several short trials.
  };
  Role role = Role::background;
  model::Scenario scenario;
  std::string cause = {};  // For example, "pauses of each worker above 10 s (line 23)".
  double boost = 1;
  double days_per_run = 0;  // How many days of the original scenario one run stands for.
  std::optional<InjectedFault> trial = {};
  // Sentinels take most of the CPU time, but act only after a server fault. A run of this scenario
  // can replace a run of `scenario` if it has no server fault. Both have the same fault times.
  std::optional<model::Scenario> without_sentinels = {};
};

struct Boosting {
  std::vector<Variant> variants = {};  // The background is first. Empty if the method is refused.
  std::string refusal = {};            // Completes "brute force, because ...".
  // An upper bound of the violations per day from several short pauses, which no variant boosts.
  double stacked_per_day = 0;
};

// Returns the variants of `scenario`, or the first assumption of the method that it does not meet.
Boosting plan_boosting(const model::Scenario& scenario, check::Check check);

// Returns what a run of `scenario` is too short for, such as "20 TTLs", or "".
std::string too_long_for_a_run(const model::Scenario& scenario);

// Returns text such as "the fault on each server (line 26)".
std::string name_of(const model::FaultSpec& fault, const model::Scenario& scenario);

// Returns the scenario of one trial of a `server` variant. `seed` selects the fault's target, start
// and duration.
model::Scenario trial_scenario(const Variant& variant, std::uint64_t seed);

}  // namespace holdfast::sweep
