#include "scenarios/src/traffic/conclusions.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "reports/text/plain_text.h"

namespace holdfast::traffic {
namespace {

using history::Event;
using history::Kind;

// Finds a lock that nobody can ever get again: its holder has crashed, its key has no TTL, and the
// rivals only repeat their SET NX. It does not count if a rival also reads the key, because that
// rival may be waiting for an expiry time stored in the value.
std::optional<Misuse> find_stuck_lock(const history::History& history, const Traffic& traffic) {
  constexpr int kLeastRefusals = 3;  // Fewer do not show that anybody keeps trying.
  for (const Span* const lock : traffic.locks) {
    if (lock->end != kNever || lock->ttl > 0) continue;
    const auto death = std::ranges::find_if(history.events, [&](const Event& event) {
      return event.is(Kind::process_crashed) && event.at >= lock->acquire->sent &&
             event.actor == lock->acquire->request->actor;
    });
    if (death == history.events.end()) continue;

    std::vector<const Call*> later;
    for (const Call& call : traffic.calls) {
      const bool is_later = call.sent > std::max(death->at, lock->begin) && call.done != kNever;
      if (is_later && std::ranges::count(call.words, lock->key) > 0) later.push_back(&call);
    }
    if (std::ssize(later) < kLeastRefusals || !std::ranges::all_of(later, &Call::refused)) continue;

    // The key might instead mark a job as done, and be meant to stay. So require evidence that it
    // is a lock: another key set by the same kind of command has ended sooner, and it either had a
    // TTL or was released later in its hold than this holder lived.
    const auto has_ended_sooner = [&](const Span* other) {
      const Nanos lifetime = other->end - other->begin;
      const bool is_released_later =
          other->release != nullptr && lifetime >= death->at - lock->begin;
      return other->acquire->shape == lock->acquire->shape &&
             (other->ttl > 0 || is_released_later) && lifetime < later.back()->sent - lock->begin;
    };
    if (std::ranges::none_of(traffic.locks, has_ended_sooner)) continue;

    return Misuse{history::Pattern::no_ttl,
                  lock->acquire,
                  fmt::format("After its holder's crash, {} refused all {} attempts.", lock->key,
                              later.size()),
                  {{lock->acquire, lock->acquire}, {later.front(), later.back()}}};
  }
  return std::nullopt;
}

// Finds a stall: jobs ran regularly up to a fault, but not after the fault had healed and the lock
// keys had expired. The last job must be close to the fault, or else the program may simply have
// finished its work.
std::optional<Misuse> find_stall(const model::Scenario& scenario, const history::History& history,
                                 const Traffic& traffic) {
  Nanos last_job = 0, last_fault = -1, jobs = 0;
  Nanos patience = 1'000'000'000;  // Clients wait about this long before they connect again.
  for (const Event& event : history.events) {
    if (event.is(Kind::fault_fired)) last_fault = event.at;
    if (!event.is(Kind::job_started, Kind::section_printed)) continue;
    patience = std::max(patience, 2 * (event.at - std::exchange(last_job, event.at)));
    ++jobs;
  }

  constexpr int kLeastJobs = 3;  // Fewer jobs do not show a regular pace.
  const Nanos healed = healed_at(scenario, history);
  const bool stops_at_fault = std::abs(last_fault - last_job) < patience && last_job <= healed;
  if (jobs < kLeastJobs || healed == kNever || last_fault < 0 || !stops_at_fault) return {};

  Nanos unlocked = healed;
  for (const Span* const lock : traffic.locks) {
    if (lock->begin <= healed) {
      unlocked = std::max(unlocked, std::min(lock->end, healed + lock->ttl));
    }
  }
  if (scenario.until.count() - unlocked < patience) return {};
  return Misuse{.detail = fmt::format("No job ran in the {} after the faults had healed.",
                                      report::span(scenario.until.count() - healed))};
}

}  // namespace

Nanos healed_at(const model::Scenario& scenario, const history::History& history) {
  Nanos healed = 0;
  for (const Event& event : history.events) {
    if (!event.is(Kind::fault_fired)) continue;
    const auto& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    const bool lasts = fault.is<model::Pause, model::Crash, model::Partition, model::ErrorReply>();
    if (lasts && !fault.duration && !fault.restart_after()) return kNever;
    healed = std::max(healed, event.at + model::time_to_heal(fault).count());
  }
  return healed;
}

std::vector<Conclusion> conclude(const model::Scenario& scenario, const history::History& history,
                                 const Traffic& traffic) {
  bool had_faults = false, had_harm = false;
  std::set<history::TokenId> jobs;
  for (const Event& event : history.events) {
    had_faults |= event.is(Kind::fault_fired);
    had_harm |= event.is(Kind::job_started) && event.token != 0 && !jobs.insert(event.token).second;
    had_harm |=
        event.is(Kind::check_returned) && event.check_outcome() == history::CheckOutcome::failed;
  }

  std::vector<Conclusion> all;
  for (const Misuse& lead : find_leads(traffic, had_faults)) {
    all.push_back({Kind::pattern_seen, lead});
  }
  if (const auto collision = had_harm ? find_collision(traffic) : std::nullopt) {
    all.push_back({Kind::requests_collided, *collision});
  }
  auto stall = find_stuck_lock(history, traffic);
  if (!stall) stall = find_stall(scenario, history, traffic);
  if (stall) all.push_back({Kind::work_stopped, *stall});
  return all;
}

void describe_messages(const model::Scenario& scenario, const Traffic& traffic,
                       history::History& history) {
  for (history::Message& message : history.messages) {
    const std::string& host = history.nodes[message.node];
    if (!is_service(scenario, host)) continue;

    message.text = "(data)";
    message.reply.clear();
    for (const Call& call :
         std::ranges::equal_range(traffic.calls, message.sent, {}, &Call::sent)) {
      if (message.is_reply || call.request->actor != message.client || call.host != host) continue;
      message.text = fmt::format("{:.160}", call.text);
    }
  }
}

}  // namespace holdfast::traffic
