#include "scenarios/src/plan/shortcuts.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <span>

#include "reports/check/record/record.h"
#include "reports/check/thresholds.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/plan/probe.h"
#include "scenarios/src/plan/workload.h"

namespace holdfast::plan {
namespace {

// The mean of this many intervals with full jitter is seldom off by a factor of two.
constexpr std::size_t kSampledIntervals = 8;

// No planned waiter is kept out for longer than the table's longest job, which has ten TTLs. The
// other limit keeps this probe within a few seconds.
constexpr int kLongestWaitInTtls = 10, kMostProbedPolls = 5'000;
constexpr int kCallsPerTtl = 100;  // As in the table's runs.

// Returns a run in which holders take all permits, and the last client calls twice: it gives up
// after a fifth of a TTL, and then waits as a planned caller does. The holders release or crash
// after `hold`.
std::optional<model::Scenario> contended_run(const model::Scenario& lock_file, Duration hold,
                                             bool has_crash) {
  using enum model::Step::Kind;
  const std::int64_t ttl = to_ms(lock_file.lock.options.ttl), held = 1 + to_ms(hold);
  const auto take = [](std::int64_t wait) {
    return model::Step{.kind = acquire,
                       .target = kFirstKey,
                       .wait = Ms(wait),
                       .on_failure = model::Step::OnFailure::skip};
  };
  const model::Step give_back{release, kFirstKey};

  std::vector<model::ClientSpec> clients;
  std::vector<model::FaultSpec> faults;
  for (int permit = 0; permit < lock_file.lock.permits; ++permit) {
    const std::string name = unused_name(lock_file, clients, "A");
    clients.push_back({.name = name, .steps = {take(ttl), timed_step(work, held), give_back}});
    if (has_crash) {
      faults.push_back({.effect = model::Crash{}, .target = name, .when = {.at = Ms(held)}});
    }
  }
  clients.push_back({.name = unused_name(lock_file, clients, "B"),
                     .steps = {timed_step(sleep, ttl / 20), take(ttl / 5), give_back,
                               acquire_step(lock_file, kFirstKey, Ms(held + 3 * ttl)), give_back}});

  // Without a watchdog, only a stopped clock keeps a key for that long.
  if (!has_crash && !lock_file.lock.options.watchdog) {
    for (const std::string& server : server_names(lock_file)) {
      faults.push_back({model::ClockChange{model::ClockChange::Mode::freeze},
                        server,
                        "",
                        {.at = Ms(1)},
                        Ms(held + ttl)});
    }
  }
  return with_workload(lock_file, clients, faults, Ms(held + 2 * ttl));
}

// Returns a run in which all servers refuse a client's connections for two TTLs, the table's
// longest outage. The client keeps calling.
std::optional<model::Scenario> refused_run(const model::Scenario& lock_file) {
  const Ms ttl = std::chrono::ceil<Ms>(lock_file.lock.options.ttl);
  const Ms retry = std::chrono::ceil<Ms>(lock_file.lock.options.retry);
  const Ms pause = std::max(retry, ttl / kCallsPerTtl);
  model::Step acquire = acquire_step(lock_file, kFirstKey, 4 * ttl);
  acquire.on_failure = model::Step::OnFailure::retry;
  acquire.retry = pause;
  const model::ClientSpec client{
      .name = unused_name(lock_file, {}, "A"),
      .steps = {timed_step(model::Step::Kind::sleep, 2 * to_ms(pause)), acquire}};

  std::vector<model::FaultSpec> faults;
  for (const std::string& server : server_names(lock_file)) {
    const model::Partition refusal{model::PartitionMode::refuse};
    faults.push_back({refusal, client.name, server, {.at = pause}, 2 * ttl});
  }
  return with_workload(lock_file, {client}, faults, 5 * ttl);
}

// Returns the times between the polls of the last client's longest call. A poll may have several
// commands, so only one that follows a sleep begins another.
std::vector<Duration> poll_intervals(const Probe& seen) {
  const report::Record record(seen.history());
  const std::size_t waiter = seen.scenario.clients.size();
  check::Interval call;
  for (const report::Grant& grant : record.all_grants()) {
    const check::Interval time{grant.called.at,
                               grant.returned.happened() ? grant.returned.at : record.end};
    if (grant.actor == waiter && time.length() > call.length()) call = time;
  }

  std::vector<Duration> intervals;
  history::Nanos poll = call.begin, answered = call.begin;
  for (const history::Exchange& one : seen.history().exchanges.value()) {
    if (one.process != waiter || one.begin < call.begin || one.end > call.end) continue;
    if (one.begin - std::exchange(answered, one.end) <= check::kBusyGap) continue;
    intervals.emplace_back(one.begin - std::exchange(poll, one.begin));
  }
  return intervals;
}

Duration mean_of(std::span<const Duration> times) {
  return std::reduce(times.begin(), times.end()) / std::ssize(times);
}

// Returns how long the last client's calls wait, if that is not what the caller has asked for,
// within `slack`. A project's function has a limit of its own, or none.
std::optional<Duration> own_wait_in(const Probe& seen, Duration slack) {
  const report::Record record(seen.history());
  for (const report::Grant& call : record.all_grants()) {
    if (call.actor != seen.scenario.clients.size() || !call.returned.happened()) continue;
    const Duration took(call.returned.at - call.called.at), overrun = took - Duration(call.wait);
    if (call.acquired && overrun > slack) return model::kMaxDuration;
    if (!call.acquired && std::chrono::abs(overrun) > slack) return took;
  }
  return std::nullopt;
}

// Repeats the run with sleeping waiters. Returns true if each acquire ends as it did, within
// `slack`. A failed one counts only if `has_single_calls`, because other callers try again.
bool is_same_when_sleeping(const Probe& exact, model::SleepingWaiters settings, Duration slack,
                           bool has_single_calls) {
  model::Scenario scenario = exact.scenario;
  scenario.shortcuts.sleeping_waiters = settings;
  const auto sleeping = probe(std::move(scenario));
  const report::Record first(exact.history()), second(sleeping->history());
  const auto counted = std::views::filter(
      [&](const report::Grant& one) { return one.acquired || has_single_calls; });
  return std::ranges::equal(
      first.all_grants() | counted, second.all_grants() | counted,
      [&](const auto& one, const auto& other) {
        return one.actor == other.actor && one.acquired == other.acquired &&
               one.returned.happened() == other.returned.happened() &&
               std::chrono::abs(Duration(one.returned.at - other.returned.at)) <= slack;
      });
}

Duration longest_hold(const model::Scenario& lock_file) {
  const Duration ttl = lock_file.lock.options.ttl;
  return std::max(kLongestWaitInTtls * ttl, 2 * lock_file.work.value_or(ttl));
}

// Lets a caller give up, and wait for a crashed holder's key to expire, for a very long job, and
// for its servers: once with all its polls, and once sleeping. Returns the settings with which
// every call has the same result both ways, at nearly the same time. Returns nullopt if there are
// none, or if the lock backs off or hardly polls.
std::optional<model::SleepingWaiters> find_sleeping_waiters(const model::Scenario& lock_file) {
  if (lock_file.lock.is_built_in()) return model::SleepingWaiters{lock_file.lock.options.retry};
  if (lock_file.lock.driver() == nullptr || is_election(lock_file)) return std::nullopt;
  const Duration ttl = lock_file.lock.options.ttl;
  const auto crash = probe(contended_run(lock_file, ttl * 9 / 10, /*has_crash=*/true));
  const std::vector<Duration> first = crash ? poll_intervals(*crash) : std::vector<Duration>();
  if (first.size() < 2 * kSampledIntervals) return std::nullopt;

  const Duration longest = longest_hold(lock_file);
  const Duration hold =
      mean_of(first) * std::min<std::int64_t>(longest / mean_of(first), kMostProbedPolls);
  const auto release = probe(contended_run(lock_file, std::max(hold, ttl), /*has_crash=*/false));
  if (!release) return std::nullopt;

  const std::vector<Duration> measured = poll_intervals(*release);
  const std::span intervals(measured);
  if (intervals.size() < 2 * kSampledIntervals) return std::nullopt;
  const bool backs_off =
      mean_of(intervals.last(kSampledIntervals)) > 2 * mean_of(intervals.first(kSampledIntervals));
  if (backs_off) return std::nullopt;

  const auto outage = probe(refused_run(lock_file));
  if (!outage) return std::nullopt;
  const Duration pause = outage->scenario.clients.front().steps.back().retry.value_or(Duration());

  // A lock that counts its attempts gives up late if it sleeps. It may still sleep in the long
  // waits, which are meant to end with a grant.
  for (const Duration least_wait : {Duration(), 3 * ttl}) {
    const bool sleeps_always = least_wait == Duration();
    const Duration slack =
        std::ranges::max(intervals) + (sleeps_always ? Duration() : pause_between_calls(lock_file));
    const model::SleepingWaiters settings{
        mean_of(intervals), least_wait,
        sleeps_always ? own_wait_in(*release, slack) : std::nullopt};
    if (is_same_when_sleeping(*crash, settings, slack, sleeps_always) &&
        is_same_when_sleeping(*release, settings, slack, sleeps_always) &&
        is_same_when_sleeping(*outage, settings, slack + 2 * pause, /*has_single_calls=*/false)) {
      return settings;
    }
  }
  return std::nullopt;
}

// Returns false if late timers change how often a long holder writes its key, or whether that
// expires. They do for a watchdog that counts its ticks instead of reading the clock.
bool tolerates_late_timers(const model::Scenario& lock_file) {
  if (lock_file.lock.driver() == nullptr) return false;
  const Ms hold = std::chrono::ceil<Ms>(longest_hold(lock_file));
  const Ms ttl = std::chrono::ceil<Ms>(lock_file.lock.options.ttl);
  const model::ClientSpec holder{.name = unused_name(lock_file, {}, "A"),
                                 .steps = {acquire_step(lock_file, kFirstKey, ttl),
                                           timed_step(model::Step::Kind::work, hold.count())}};
  auto scenario = with_workload(lock_file, {holder}, {}, hold + ttl);
  if (!scenario) return false;
  const model::Scenario without = *scenario;
  scenario->shortcuts = {.has_late_timers = true, .has_sleeping_heartbeats = true};
  const auto late = probe(std::move(scenario));
  if (late->run.is_exact()) return true;

  // A late timer makes a renewal up to a twentieth of the TTL late, which is less than a quarter of
  // any usual interval.
  const auto exact = probe(without);
  const auto expires = [](const Probe& seen) {
    const auto& events = seen.history().events;
    return std::ranges::count(events, history::Kind::key_expired, &history::Event::kind) > 0;
  };
  const auto [fewer, more] =
      std::minmax({late->run.lock_commands_of_drivers(), exact->run.lock_commands_of_drivers()});
  return expires(*late) == expires(*exact) && 4 * more <= 5 * fewer;
}

}  // namespace

model::Shortcuts find_shortcuts(const model::Scenario& lock_file) {
  return {.has_late_timers = tolerates_late_timers(lock_file),
          .sleeping_waiters = find_sleeping_waiters(lock_file),
          .has_sleeping_heartbeats = true};
}

}  // namespace holdfast::plan
