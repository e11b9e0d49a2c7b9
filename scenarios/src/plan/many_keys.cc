#include "scenarios/src/plan/many_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "reports/check/thresholds.h"

namespace holdfast::plan {
namespace {

using model::Step;

// With half of these keys each, two callers almost surely collide in a table of 4,096 entries.
constexpr std::size_t kManyKeys = 300;
// The outsider is a process of its own, and more tries would only repeat what these show.
constexpr std::size_t kOutsidersKeys = 8;

// A and B take every other key. An outsider tries some of them, and again after their release.
Workload holding(const TrialParts& parts, const std::vector<std::string>& keys) {
  // A round of calls takes a few round trips for each key, and then its background work must end.
  const Ms round = std::chrono::ceil<Ms>(Duration(check::kBackgroundGrace + check::kTransit) +
                                         4 * std::ssize(keys) * parts.scenario.latency.median);
  const Step pause{.kind = Step::Kind::sleep, .duration = round};

  Clients clients{{.name = "A", .steps = {}}, {.name = "B", .steps = {}}};
  if (worlds::can_share_process(parts.scenario)) clients[1].process = "A";
  for (std::size_t i = 0; i < keys.size(); ++i) {
    clients[i % 2].steps.push_back(acquire_step(parts.scenario, keys[i], {}));
  }
  std::ranges::move(reads_of_all(parts.scenario), std::back_inserter(clients[0].steps));
  for (model::ClientSpec& client : clients) {
    client.steps.push_back({.kind = Step::Kind::work, .duration = round});
  }
  // A refused acquire skips ahead to its release, so the order of the releases is the reverse.
  for (std::size_t i = keys.size(); i-- > 0;) {
    clients[i % 2].steps.push_back({Step::Kind::release, keys[i]});
  }

  std::vector<Step> tries;
  for (std::size_t i = 0; i < std::min(keys.size(), kOutsidersKeys); ++i) {
    tries.insert(tries.end(), {acquire_step(parts.scenario, keys[i], {}),
                               timed_step(Step::Kind::work, 1),
                               {Step::Kind::release, keys[i]}});
  }
  std::vector<Step> outsider{pause};
  outsider.insert(outsider.end(), tries.begin(), tries.end());
  outsider.insert(outsider.end(), 2, pause);
  outsider.insert(outsider.end(), tries.begin(), tries.end());
  clients.push_back({.name = "N", .steps = outsider});
  return {clients, {keys.front()}, 3 * round.count(), (3 * round + parts.long_wait).count()};
}

}  // namespace

std::vector<PlannedTrial> many_keys_trials(const Subject& subject, const TrialParts& parts) {
  if (subject.has_fixed_key || is_election(subject.scenario)) return {};

  std::vector<std::string> keys{"jobs:42", "jobs:4", "jobs", "orders:42"};
  std::vector<PlannedTrial> trials{{"", "", "similar keys", {holding(parts, keys)}}};
  for (std::size_t number = 100; keys.size() < kManyKeys; ++number) {
    // The names must not hash to consecutive numbers, which would never collide.
    keys.push_back(fmt::format("{}{}", number % 3 == 0 ? "jobs:" : "task-", number * number));
  }
  trials.push_back({"", "", "many keys", {holding(parts, keys)}});
  trials.back().is_large = true;
  return trials;
}

}  // namespace holdfast::plan
