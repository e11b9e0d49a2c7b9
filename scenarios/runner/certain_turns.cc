#include "scenarios/runner/certain_turns.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "reports/explain/explain.h"
#include "scenarios/format/scale.h"
#include "scenarios/runner/sim_run.h"

namespace holdfast::runner {
namespace {

using history::Kind;
using scenario::Scenario;

constexpr int kSeeds = 5;

// The nth promotion in one master's place that meets a client inside its section.
struct Met {
  std::string place;  // the master with which the scenario begins there
  int nth = 0;
  std::string inside = {};  // empty: whoever it is
  auto operator<=>(const Met&) const = default;
};
struct Turn {
  std::string words;
  int seeds = 0;  // that take it
};
struct Turns {
  std::map<Met, Turn> promotions;
  std::array<int, check::kInvariants> violated{};  // in how many of the seeds
  int idle = 0;                                    // in how many a fault had nothing to change
  std::size_t idle_fault = 0;                      // such a one
};

bool is_certain(int seeds) { return seeds == kSeeds; }
// What chance decides comes and goes with the seed, and is not lost.
bool is_lost(int before, int now) { return is_certain(before) && 2 * now < kSeeds; }

std::map<Met, std::string> promotions(const Scenario& scenario, const history::History& history) {
  std::map<Met, std::string> met;
  std::map<std::string, int> count;  // by place
  std::set<history::ActorId> inside;
  for (const history::Event& e : history.events) {
    if (e.kind == Kind::acquire_returned && e.a == 0) inside.insert(e.actor);
    const bool leaves = e.kind == Kind::section_left || e.kind == Kind::client_done ||
                        e.kind == Kind::process_crashed;
    if (leaves) inside.erase(e.actor);
    if (e.kind != Kind::node_promoted || inside.empty()) continue;
    const std::string& server = history.nodes[e.node];
    const std::string& place = first_master(scenario, server);
    const int nth = ++count[place];
    for (const history::ActorId actor : inside) {
      const std::string& client = history.actors[actor];
      const std::string words = server + " is promoted while " + client + " is inside its section";
      met.try_emplace({place, nth}, words);
      met.try_emplace({place, nth, client}, words);
    }
  }
  return met;
}

Turns turns(const Scenario& scenario) {
  SimRun run(scenario);
  Turns taken;
  for (int seed = 1; seed <= kSeeds; ++seed) {
    const check::Judgement& judgement = run.run(static_cast<std::uint64_t>(seed));
    for (std::size_t i = 0; i < check::kInvariants; ++i) {
      if (judgement.findings[i].state == check::State::violated) ++taken.violated[i];
    }
    if (judgement.idle_fault > 0) {
      ++taken.idle;
      taken.idle_fault = judgement.idle_fault;
    }
    for (auto& [met, words] : promotions(scenario, run.history())) {
      Turn& turn = taken.promotions[met];
      if (turn.seeds++ == 0) turn.words = words;
    }
  }
  return taken;
}

}  // namespace

std::optional<std::string> lost_at_scale(const Scenario& scenario, double scale) {
  const Turns whole = turns(scenario);
  Turns shortened = turns(scenario::scaled(scenario, scale));
  for (const check::Invariant invariant : report::kByStrength) {
    const auto i = static_cast<std::size_t>(invariant);
    const std::string name(check::name(invariant));
    if (is_lost(whole.violated[i], shortened.violated[i])) return name + " is violated";
    if (whole.violated[i] == 0 && 2 * shortened.violated[i] > kSeeds) return name + " holds";
  }
  for (const auto& [met, turn] : whole.promotions) {
    if (is_lost(turn.seeds, shortened.promotions[met].seeds)) return turn.words;
  }
  return std::nullopt;
}

std::optional<std::string> missing_promotion(const Scenario& scenario,
                                             const history::History& history) {
  if (scenario.sentinels.empty()) return std::nullopt;
  const std::map<Met, std::string> happened = promotions(scenario, history);
  for (const auto& [met, turn] : turns(scenario).promotions) {
    if (met.inside.empty() && is_certain(turn.seeds) && !happened.contains(met)) return turn.words;
  }
  return std::nullopt;
}

std::optional<std::string> idle_fault(const Scenario& scenario) {
  const Turns taken = turns(scenario);
  if (!is_certain(taken.idle)) return std::nullopt;
  const std::size_t fault = taken.idle_fault;
  return "anything for fault " + std::to_string(fault) + " (" +
         scenario.faults[fault - 1].describe() + ") to change, as simulated runs show";
}

}  // namespace holdfast::runner
