#include "scenarios/src/search/leads.h"

#include <algorithm>
#include <optional>

#include "reports/check/record/record.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/plan/probe.h"
#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::search {
namespace {

// Like with_workload(), but drops the faults at or after `end`, which would be invalid in the
// scenario file of a saved finding.
std::optional<model::Scenario> ending_at(const model::Scenario& scenario,
                                         const plan::Clients& clients, plan::Faults faults,
                                         Duration end) {
  std::erase_if(faults, [end](const model::FaultSpec& fault) { return fault.when.at >= end; });
  return with_workload(scenario, clients, std::move(faults), end);
}

// Adds `more` to each wait of at least `least`. A candidate in an election also waits during its
// work.
void lengthen_waits(std::vector<model::Step>& steps, Duration least, Duration more,
                    bool is_candidate) {
  for (model::Step& step : steps) {
    if (step.wait >= least) *step.wait += more;
    if (is_candidate && step.kind == model::Step::Kind::work && step.duration >= least) {
      step.duration += more;
    }
    lengthen_waits(step.steps, least, more, is_candidate);
  }
}

std::optional<model::Scenario> with_patient_waiter(const model::Scenario& scenario,
                                                   const check::Finding& stall,
                                                   const plan::FaultFilter& filter) {
  const Duration more(check::kLongestRecovery);
  plan::Clients clients = scenario.clients;
  model::ClientSpec& waiter = clients[stall.first_actor - 1U];
  lengthen_waits(waiter.steps, Duration(stall.overlap.end - stall.overlap.begin), more,
                 plan::is_election(scenario));

  plan::Faults faults = scenario.faults;
  for (const model::ClientSpec& other : clients) {
    if (!other.process.empty() || other.name == process_of(scenario, waiter.name)) continue;
    const model::FaultSpec crash =
        plan::on_process(model::Crash{}, other.name,
                         {.at = std::chrono::floor<plan::Ms>(Duration(stall.overlap.end))});
    if (filter.allows(crash)) faults.push_back(crash);
  }
  const Duration end = Duration(stall.overlap.end) + more;
  return ending_at(scenario, clients, faults, std::chrono::ceil<plan::Ms>(end));
}

void lengthen_work(std::vector<model::Step>& steps, Duration more) {
  for (model::Step& step : steps) {
    if (step.kind == model::Step::Kind::work) step.duration += more;
    lengthen_work(step.steps, more);
  }
}

// Lets a holder that has lost its lock work for long enough to show whether its watchdog has ended.
std::optional<model::Scenario> with_longer_hold(const model::Scenario& scenario,
                                                const check::Finding& loss) {
  const Duration more = 2 * scenario.lock.options.ttl + Duration(check::kLongestRecovery);
  plan::Clients clients = scenario.clients;
  lengthen_work(clients[loss.first_actor - 1U].steps, more);
  return ending_at(scenario, clients, scenario.faults,
                   std::chrono::ceil<plan::Ms>(Duration(loss.overlap.end) + 2 * more));
}

// Returns for how long the end of a fault may excuse a blocked lock.
Duration excused_time(const report::Record& record, const report::Grant& owner) {
  return Duration(check::longest_stall(owner.lease, owner.setup->poll) +
                  record.contract_input.reconnect);
}

// Adds rivals for all permits of the owner's lock. They wait for longer than any stall may last.
std::optional<model::Scenario> with_rivals(const model::Scenario& scenario,
                                           const report::Record& record, const report::Grant& owner,
                                           Duration from, plan::Faults faults) {
  using enum model::Step::Kind;
  const plan::Ms wait = std::chrono::ceil<plan::Ms>(2 * excused_time(record, owner));
  const std::string key = record.resource(owner.resource);

  plan::Clients clients = scenario.clients;
  for (int permit = 1; permit <= scenario.lock.permits; ++permit) {
    const std::string name =
        plan::unused_name(scenario, clients, permit == 1 ? "R" : "R" + std::to_string(permit));
    clients.push_back(
        {.name = name,
         .steps = {{.kind = sleep, .duration = std::chrono::ceil<plan::Ms>(from)},
                   plan::acquire_step(scenario, key, wait),
                   {.kind = work, .duration = Duration(check::lease_margin(owner.lease))},
                   {release, key}}});
  }
  return ending_at(scenario, clients, std::move(faults), std::chrono::ceil<plan::Ms>(from + wait));
}

// Pauses the owner for the interval `promised`: from when it learns its lease's deadline until that
// deadline. The owner thus neither renews nor releases the key. Rivals arrive when the key expires.
std::optional<model::Scenario> with_idle_owner(const model::Scenario& scenario,
                                               const report::Record& record,
                                               const report::Grant& owner,
                                               check::Interval promised) {
  const report::KeySpan* key = &record.key_spans[owner.last_key];
  while (key->previous != 0 && key->from > promised.begin) key = &record.key_spans[key->previous];
  if (promised.empty() || key->deadline < 0) return std::nullopt;

  plan::Faults faults = scenario.faults;
  faults.push_back(plan::on_process(model::Pause{}, process_of(scenario, record.actor(owner.actor)),
                                    {.at = Duration(promised.begin + 1)},
                                    Duration(promised.length())));
  return with_rivals(scenario, record, owner, Duration(key->deadline), std::move(faults));
}

// Removes what the client does while it holds a lock.
void remove_jobs(std::vector<model::Step>& steps) {
  using enum model::Step::Kind;
  std::erase_if(steps, [](const model::Step& step) {
    return step.kind == read || step.kind == work || step.kind == check_held ||
           step.kind == extend || step.kind == write;
  });
  for (model::Step& step : steps) remove_jobs(step.steps);
}

// Leaves only the calls of the owner: the other clients are silent, and it has no job.
plan::Clients only_calls_of(const std::string& owner, plan::Clients clients) {
  for (model::ClientSpec& client : clients) {
    if (client.name != owner) client.steps.clear();
    remove_jobs(client.steps);
  }
  return clients;
}

// Adds a rival that tries once, because a key that survives its release may expire too soon to harm
// a waiter. That try must succeed only if nobody else wants the lock, and if the release came
// within the lease, most of which a repeated acquire may have used up.
std::optional<model::Scenario> with_single_try(const model::Scenario& scenario,
                                               const report::Record& record,
                                               const report::Grant& owner, Duration at) {
  model::Scenario alone = scenario;
  alone.clients = only_calls_of(record.actor(owner.actor), scenario.clients);
  auto next = with_rivals(alone, record, owner, at, scenario.faults);
  if (!next) return std::nullopt;

  next->clients.back().steps.at(1) =
      plan::acquire_step(scenario, record.resource(owner.resource), {});
  return with_workload(scenario, next->clients, next->faults, next->until);
}

// Lets the owner take the lock periodically from the time `at`, when it has left a key behind. If
// that key counts holds, each turn renews it, and no release removes it. A rival tries after the
// last turn, when the faults are too long ago to excuse its failure.
std::optional<model::Scenario> with_returning_owner(const model::Scenario& scenario,
                                                    const report::Record& record,
                                                    const report::Grant& owner, Duration at) {
  using enum model::Step::Kind;
  const std::string key = record.resource(owner.resource);
  const auto period = std::chrono::ceil<plan::Ms>(Duration(owner.lease * 3 / 4));
  const auto turns = static_cast<int>(2 + (at + excused_time(record, owner)) / period);

  plan::Clients clients = only_calls_of(record.actor(owner.actor), scenario.clients);
  std::vector<model::Step>& steps = clients[owner.actor - 1U].steps;
  const auto lets_key_expire = [&](const model::Step& step) {
    return step.kind == sleep && step.duration > period && &step != &steps.front();
  };
  steps.erase(std::ranges::find_if(steps, lets_key_expire), steps.end());
  steps.push_back({.kind = repeat,
                   .times = turns,
                   .steps = {plan::acquire_step(scenario, key, {}),
                             {release, key},
                             {.kind = sleep, .duration = period}}});

  // Only a run shows when the last turn ends.
  const auto seen = plan::probe(ending_at(scenario, clients, scenario.faults, 2 * turns * period));
  if (!seen) return std::nullopt;
  Duration released = {};
  for (const history::Event& event : seen->history().events) {
    if (event.is(history::Kind::release_returned)) released = Duration(event.at);
  }
  return with_single_try(seen->scenario, record, owner,
                         released + Duration(check::kBackgroundGrace + check::kTransit));
}

// Returns the addition that fits the lead's cause best.
std::optional<model::Scenario> with_chance_of_harm(const model::Scenario& scenario,
                                                   const history::History& history,
                                                   const check::Finding& lead,
                                                   const plan::FaultFilter& filter) {
  using enum check::Cause;
  if (lead.is(check::Excuse::slow_recovery)) return with_patient_waiter(scenario, lead, filter);
  if (lead.is(check::Excuse::watchdog_gives_up) && lead.first_actor != 0) {
    return with_longer_hold(scenario, lead);
  }

  // No rival can harm a holder whose lease is over.
  const bool is_lead = lead.cause != none && !lead.is(unchecked_validity, wait_ignored, busy_loop);
  if (!is_lead || lead.grant == 0) return std::nullopt;

  const report::Record record(history);
  const report::Grant& owner = record.grants[lead.grant];
  if (lead.is(acquire_ran_twice)) {
    const history::Nanos job = owner.release_called.at - owner.returned.at;
    return with_single_try(scenario, record, owner,
                           Duration(lead.overlap.begin - job + check::kTransit));
  }

  history::Nanos at =
      lead.event == check::kNoEvent ? lead.overlap.begin : record.event(lead.event).at;
  if (lead.is(short_ttl, wrong_deadline, false_renewal)) {
    at = record.key_spans[owner.last_key].to;
    if (at >= owner.section.end) {
      if (lead.check != check::Check::validity) return std::nullopt;
      return with_idle_owner(scenario, record, owner, lead.first);
    }
  }

  plan::Faults faults = scenario.faults;
  if (lead.is(key_without_ttl, long_ttl, extended_by_non_owner)) {
    const std::string process = process_of(scenario, record.actor(owner.actor));
    faults.push_back(plan::on_process(model::Crash{}, process, {.at = Duration(at + 1)}));
  }
  return with_rivals(scenario, record, owner, Duration(at), std::move(faults));
}

}  // namespace

std::vector<model::Scenario> follow_lead(const model::Scenario& scenario,
                                         const history::History& history,
                                         const check::Finding& lead,
                                         const plan::FaultFilter& filter) {
  std::vector<model::Scenario> all;
  const auto add = [&](std::optional<model::Scenario> next) {
    if (next && filter.allows_all(next->faults)) all.push_back(std::move(*next));
  };
  add(with_chance_of_harm(scenario, history, lead, filter));

  if (lead.is(check::Cause::key_left_behind) && lead.grant != 0 && !scenario.faults.empty()) {
    const report::Record record(history);
    add(with_returning_owner(scenario, record, record.grants[lead.grant],
                             Duration(lead.overlap.begin)));
  }
  return all;
}

}  // namespace holdfast::search
