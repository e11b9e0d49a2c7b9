#include "scenarios/src/plan/giving_up.h"

#include <algorithm>

#include "reports/check/record/record.h"
#include "reports/check/thresholds.h"

namespace holdfast::plan {
namespace {

using model::Step;

// A call that counts its attempts gives up within this many, and one that has a deadline within
// this time. Both are far beyond the usual settings, and cost a driver a few seconds.
constexpr std::int64_t kMostPolls = 7'000, kMostRetries = 1'200, kMostBusyJobs = 400;
constexpr Ms kLongestDeadline = std::chrono::hours(2);

// B calls once, while A does its first job.
model::ClientSpec single_caller(const TrialParts& parts, Ms wait) {
  model::ClientSpec caller = parts.client("B", parts.percent(10), {}, parts.percent(50));
  caller.steps[1].wait = wait;
  return caller;
}

// Returns the mean time between B's attempts under these faults, or nullopt if its call gives up
// within one job of A. The other trials have such a call.
std::optional<Duration> time_between_attempts(const Subject& subject, const TrialParts& parts,
                                              const Faults& faults) {
  const Ms watched = parts.percent(85);
  Workload load = parts.workload({parts.holder(90), single_caller(parts, parts.long_wait)});
  load.until_ms = watched.count();
  load.makes_every_poll = true;
  const auto seen = probe(subject.scenario_of({load, faults}));
  if (!seen) return std::nullopt;

  const report::Record record(seen->history());
  const auto has_returned = [&](const report::Grant& one) {
    return record.actor(one.actor) == "B" && one.returned.happened();
  };
  if (std::ranges::any_of(record.all_grants(), has_returned)) return std::nullopt;

  // An attempt may have several exchanges, which follow each other closely.
  std::int64_t attempts = 1;
  history::Nanos answered = 0;
  for (const history::Exchange& one : seen->history().exchanges.value()) {
    if (record.actor(one.process) != "B") continue;
    attempts += one.begin - std::exchange(answered, one.end) > check::kBusyGap ? 1 : 0;
  }
  return Duration(watched) / attempts;
}

// A has a backlog of jobs. The lock is free for one round trip between two of them, so only a fast
// network keeps all of B's polls out of those gaps.
Trial with_backlog(const TrialParts& parts, Faults faults, Duration between_attempts) {
  const Ms job = parts.percent(90);
  const std::int64_t attempts = faults.empty() ? kMostPolls : kMostRetries;
  const Duration length = std::min<Duration>(attempts * between_attempts, kLongestDeadline);
  const int jobs = static_cast<int>(std::clamp<std::int64_t>(length / job + 1, 2, kMostBusyJobs));
  model::ClientSpec busy = parts.holder(90);
  busy.steps = {{.kind = Step::Kind::repeat, .times = jobs, .steps = busy.steps}};

  Workload load = parts.workload({busy, single_caller(parts, jobs * job)}, jobs * job);
  load.makes_every_poll = true;
  load.has_fast_network = faults.empty();
  for (model::FaultSpec& one : faults) one.duration = jobs * job;
  return {std::move(load), std::move(faults)};
}

// B is paused until any deadline has passed, which costs no polls. A has the lock again by then.
Trial with_passed_deadline(const TrialParts& parts, Faults faults) {
  const Ms pause_begin = parts.percent(50);
  const model::ClientSpec second_job =
      parts.client("A", kLongestDeadline - parts.percent(50), parts.long_wait, parts.percent(90));
  const Ms length = kLongestDeadline + parts.percent(200);
  for (model::FaultSpec& one : faults) one.duration = length;
  faults.push_back(on_process(model::Pause{}, "B", {.at = pause_begin}, kLongestDeadline));
  Workload load = parts.workload(
      {followed_by(parts.holder(90), second_job), single_caller(parts, length)}, length);
  load.makes_every_poll = true;
  return {std::move(load), std::move(faults)};
}

}  // namespace

std::vector<PlannedTrial> giving_up_trials(const Subject& subject, const TrialParts& parts) {
  if (is_election(subject.scenario)) return {};
  if (!parts.has_own_wait()) return {};

  const Faults refused = parts.on_masters(model::Partition{model::PartitionMode::refuse}, "B",
                                          {.at = parts.percent(5)}, parts.ttl);
  std::vector<PlannedTrial> trials;
  for (const auto& [name, faults] :
       {std::pair("lock stays taken", Faults()), std::pair("Redis stays away", refused)}) {
    const auto between_attempts = time_between_attempts(subject, parts, faults);
    if (!between_attempts) continue;
    trials.push_back({"", "", name, with_backlog(parts, faults, *between_attempts)});
    trials.push_back({"", "", name, with_passed_deadline(parts, faults)});
  }
  return trials;
}

}  // namespace holdfast::plan
