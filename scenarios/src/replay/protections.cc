#include "scenarios/src/replay/protections.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "reports/explain/harm.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/engine/runner.h"
#include "scenarios/src/model/guarding_keys.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::replay {
namespace {

using model::Scenario;

// Sets a member of each element to its zero value. Returns true if that changed any.
bool switch_off(auto& all, auto member) {
  bool changed = false;
  for (auto& one : all) changed |= static_cast<bool>(std::exchange(one.*member, {}));
  return changed;
}

struct Protection {
  const char* name;
  bool (*remove)(Scenario&);  // Returns false if the scenario does not have it.
};

constexpr auto kProtections = std::to_array<Protection>({
    {"the watchdog", [](Scenario& s) { return std::exchange(s.lock.options.watchdog, false); }},
    {"WAIT", [](Scenario& s) { return std::exchange(s.lock.options.replicas, 0) > 0; }},
    {"min_hold",
     [](Scenario& s) { return std::exchange(s.lock.options.min_hold, {}) > Duration(); }},
    {"the restart delay",
     [](Scenario& s) {
       return !std::exchange(s.lock.options.durable_nodes, true).value_or(s.lock.nodes.size() == 1);
     }},
    {"the stop on loss",
     [](Scenario& s) { return switch_off(s.clients, &model::ClientSpec::abort_on_loss); }},
    {"the check of fencing tokens",
     [](Scenario& s) { return switch_off(s.guarded, &model::GuardedSpec::fencing); }},
    {"persistence",
     [](Scenario& s) { return switch_off(s.servers, &model::ServerSpec::persistence); }},
});

// Returns true if the lock has a watchdog, or one that a setting turns on.
bool can_have_watchdog(const Scenario& scenario) {
  if (const model::Protocol* const protocol = scenario.lock.protocol()) {
    return !protocol->renew.empty();
  }
  const model::DriverSpec* const driver = scenario.lock.driver();
  return driver == nullptr || scenario.lock.options.watchdog ||
         external::describe(scenario, *driver).watchdog;
}

}  // namespace

std::string what_saved_run(const Scenario& scenario, std::uint64_t seed) {
  std::string text;
  for (const Protection& protection : kProtections) {
    Scenario weaker = scenario;
    if (!protection.remove(weaker) || !external::drivers_accept(weaker)) continue;
    simulated::SimRun run(weaker);
    const check::CheckResult& result = run.run(seed);

    std::vector<check::Check> harms;
    for (const check::CheckInfo& one : check::all_checks()) {
      if (one.is_felt && result[one.id].state == check::State::violated) harms.push_back(one.id);
    }
    if (harms.empty()) continue;
    text += fmt::format(" Without {}, this run has {}.", protection.name,
                        report::what_happened(harms, scenario.lock.permits > 1));
  }
  return text;
}

std::string remedy_for_blocked_lock(const Scenario& scenario, std::uint64_t seed, Duration limit) {
  // 30 s is the usual TTL of libraries with a watchdog. Half of the limit is left for the retries.
  const Duration ttl = std::chrono::floor<std::chrono::seconds>(
      std::min<Duration>(std::chrono::seconds(30), limit / 2));
  const auto has_own_ttl = [](const model::Step* step) { return step->ttl.has_value(); };
  if (ttl <= Duration() || ttl >= scenario.lock.options.ttl || !can_have_watchdog(scenario) ||
      std::ranges::any_of(all_steps(scenario), has_own_ttl)) {
    return "";
  }

  Scenario fixed = scenario;
  model::LockSpec& lock = fixed.lock;
  lock.options.ttl = ttl;
  lock.options.watchdog = true;
  if (model::Protocol* const protocol = lock.protocol()) {
    protocol->lease = ttl;
    protocol->every = ttl / 3;
  }
  if (!validate_options("key", lock.options, lock.nodes.size()).empty() ||
      !external::drivers_accept(fixed)) {
    return "";
  }

  const std::uint32_t grants = simulated::SimRun(scenario).run(seed).grants;
  const auto fails = [&](const history::History& history, const check::CheckResult& result) {
    const bool is_finished = result.verdict >= check::RunVerdict::vacuous;
    return !is_finished || Duration(result.measured.blocked) > limit ||
           result.grants < (history.setup.seed == seed ? grants : 1);
  };
  constexpr std::uint64_t kSeeds = 6;  // As many as confirm a fix for a violation, at the least.
  if (engine::find_seed(fixed, {seed, kSeeds}, fails)) return "";
  return fmt::format(
      "Use a shorter TTL with a watchdog (ttl: {}, watchdog: true). The price: a holder that is "
      "paused for that long loses the lock.",
      model::duration_literal(ttl));
}

}  // namespace holdfast::replay
