#include "tests/system/random/random_runs.h"

#include <stdexcept>
#include <variant>

#include "scenarios/format/parse.h"
#include "scenarios/runner/sim_run.h"
#include "tests/system/random/random_scenario.h"

namespace holdfast::random {
namespace {

using check::Invariant;
using check::State;

Left left(const RandomScenario& one, std::optional<Harm> without = std::nullopt) {
  Left left = kAll;
  for (const Row& row : kSurvived) {
    if (one.harmed(row.harm) && row.harm != without) left = left & row.left(one.servers);
  }
  return left;
}

// What must hold, whatever the faults are, or as long as they leave so much.
bool asked(Invariant invariant, const RandomScenario& one, const check::Judgement& judgement) {
  const Left kept = left(one);
  switch (invariant) {
    case Invariant::foreign_touch:
    case Invariant::zombie_renewal:
    case Invariant::leak:
    case Invariant::late_loss:
    case Invariant::bounded_calls:
      return true;
    case Invariant::promise:
      return kept.promise;
    case Invariant::backed:
    case Invariant::validity:
    case Invariant::truthful_outcome:
      return kept.backed;
    case Invariant::progress:
      return kept.backed && one.patient;
    case Invariant::token_order:
      return kept.order;
    case Invariant::stale_write:
      return one.fenced && judgement[Invariant::token_order].state == State::held;
    default:
      return false;  // what no lease lock gives, and what nobody declares
  }
}

scenario::Scenario parsed(const RandomScenario& one) {
  // Protocols are looked for beside the catalogue.
  auto result =
      scenario::parse_text(one.text, HOLDFAST_SOURCE_DIR "/scenarios/catalogue/random.json");
  if (const auto* errors = std::get_if<std::vector<scenario::ParseError>>(&result)) {
    throw std::logic_error(errors->front().text() + "\n" + one.text);
  }
  return std::get<scenario::Scenario>(std::move(result));
}

void count(Count& count, State state) {
  if (state == State::held) ++count.held;
  if (state == State::violated) ++count.violated;
}

// Whether that part of the word can be lost by this harm alone.
bool alone(const RandomScenario& one, const Row& row, const Part& part) {
  return one.harmed(row.harm) && left(one, row.harm).*part.left;
}

void show(Outcome& outcome, const RandomScenario& one, const check::Judgement& judgement) {
  for (const Row& row : kSurvived) {
    Shown& shown =
        outcome.shown[static_cast<std::size_t>(row.harm)][static_cast<std::size_t>(one.servers)];
    for (std::size_t i = 0; i < kParts.size(); ++i) {
      if (alone(one, row, kParts[i])) count(shown[i], judgement[kParts[i].invariant].state);
    }
  }
}

void look_at(Outcome& outcome, const RandomScenario& one, std::uint64_t seed,
             const check::Judgement& judgement) {
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const auto invariant = static_cast<Invariant>(i);
    const State state = judgement[invariant].state;
    count(outcome.counts[i], state);
    if (state != State::violated) continue;
    if (!asked(invariant, one, judgement)) continue;
    ++outcome.breach_count;
    if (outcome.breaches.size() < 20) outcome.breaches.push_back({seed, invariant, one.text});
  }
}

}  // namespace

Outcome run_random(std::uint64_t first, std::uint64_t count,
                   const std::optional<std::string>& protocol) {
  Outcome outcome;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const RandomScenario one = random_scenario(seed, protocol);
    const scenario::Scenario scenario = parsed(one);
    runner::SimRun run(scenario);
    const check::Judgement& judgement = run.run(seed);
    ++outcome.runs;
    if (judgement.verdict == check::RunVerdict::out_of_budget) {
      ++outcome.out_of_budget;
      continue;
    }
    if (left(one) == kAll) ++outcome.inside;
    outcome.grants += judgement.grants;
    outcome.contended_grants += judgement.contended_grants;
    look_at(outcome, one, seed, judgement);
    show(outcome, one, judgement);
  }
  return outcome;
}

std::uint64_t breaking_seed(const Row& row, Servers servers, const Part& part) {
  for (std::uint64_t seed = 1; seed <= 100'000; ++seed) {
    const RandomScenario one = random_scenario(seed, std::nullopt);
    if (one.servers != servers || !alone(one, row, part)) continue;
    const scenario::Scenario scenario = parsed(one);
    runner::SimRun run(scenario);
    if (run.run(seed)[part.invariant].state == State::violated) return seed;
  }
  return 0;
}

}  // namespace holdfast::random
