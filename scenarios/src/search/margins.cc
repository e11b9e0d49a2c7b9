#include "scenarios/src/search/margins.h"

#include <algorithm>
#include <ranges>

namespace holdfast::search {
namespace {

using model::ClientSpec;
using model::Scenario;
using model::Step;

bool is_fixed(const Step& step, Step::Kind kind) {
  return step.kind == kind && !step.random_duration;
}

// Adds `by` to the sleep with which the client begins. Returns false if that would be negative.
bool shift_start(ClientSpec& client, Duration by) {
  std::vector<Step>& steps = client.steps;
  if (steps.empty()) return true;
  const bool sleeps = is_fixed(steps.front(), Step::Kind::sleep);
  const Duration start = (sleeps ? steps.front().duration : Duration()) + by;
  if (start < Duration()) return false;
  if (sleeps) steps.erase(steps.begin());
  if (start > Duration())
    steps.insert(steps.begin(), {.kind = Step::Kind::sleep, .duration = start});
  return true;
}

// A length below the shift is meant to be over at once, as that of an error for one command is.
void shift_length(Duration& length, Duration by) {
  if (length > std::chrono::abs(by)) length += by;
}

auto work_of(auto& client) {
  return client.steps |
         std::views::filter([](const Step& one) { return is_fixed(one, Step::Kind::work); });
}

}  // namespace

std::vector<Shift> shifts_of(const Scenario& scenario) {
  std::vector<Shift> shifts;
  for (std::size_t i = 0; i < scenario.clients.size(); ++i) {
    if (!scenario.clients[i].group.empty()) return {};  // A file gives its members the same steps.
    // A client that starts at once becomes earlier if all others become later.
    shifts.emplace_back([i](Scenario& changed, Duration by) {
      if (shift_start(changed.clients[i], by)) return;
      for (ClientSpec& other : changed.clients) {
        if (&other != &changed.clients[i]) shift_start(other, -by);
      }
    });
  }

  // Faults with the same trigger are one fault on several servers.
  for (const model::FaultSpec& fault : scenario.faults) {
    if (&*std::ranges::find(scenario.faults, fault.when, &model::FaultSpec::when) != &fault)
      continue;
    shifts.emplace_back([when = fault.when](Scenario& changed, Duration by) {
      for (model::FaultSpec& one : changed.faults) {
        if (one.when == when && one.duration) shift_length(*one.duration, by);
      }
    });
  }

  for (std::size_t i = 0; i < scenario.clients.size(); ++i) {
    for (auto left = std::ranges::distance(work_of(scenario.clients[i])); left-- > 0;) {
      shifts.emplace_back([i, left](Scenario& changed, Duration by) {
        shift_length(std::next(work_of(changed.clients[i]).begin(), left)->duration, by);
      });
    }
  }
  return shifts;
}

Duration real_timing_error(const Scenario& scenario) {
  // A live run takes some tens of milliseconds to connect a client or to inject a fault, and a
  // waiter then notices the result with its next attempt. More than a tenth of the TTL would make
  // it another scenario.
  constexpr std::chrono::milliseconds kLiveDelay(100);
  const LockOptions& lock = scenario.lock.options;
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::min(std::max<Duration>(kLiveDelay, lock.retry), lock.ttl / 10));
}

}  // namespace holdfast::search
