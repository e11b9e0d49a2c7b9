#include "scenarios/src/suite/measure/observation.h"

#include <algorithm>

#include "reports/check/record/record.h"
#include "scenarios/src/engine/classify.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::suite {
namespace {

using check::Grant;
using history::Event;
using history::Kind;
using history::Nanos;
using report::Record;

// Adds `rival`, unless one of `rivals` arrives at nearly the same time.
void add_distinct(const Stage& stage, Rival rival, std::vector<Rival>& rivals) {
  rival.arrival = std::max(Stage::kStart, std::chrono::ceil<Ms>(rival.arrival));
  rival.wait = std::chrono::ceil<Ms>(rival.wait);
  const auto is_near = [&](const Rival& other) {
    return std::chrono::abs(other.arrival - rival.arrival) <= stage.round_trip;
  };
  if (std::ranges::none_of(rivals, is_near)) rivals.push_back(rival);
}

// Returns true if the event can leave the holder without its key.
bool may_free_lock(const Event& event, const Grant& holder) {
  if (event.is(Kind::key_deleted)) return event.at > holder.returned.at;
  return event.is(Kind::key_expired, Kind::key_dropped, Kind::node_started, Kind::node_promoted,
                  Kind::master_changed);
}

void add_rivals_at_losses(const Stage& stage, const Record& record, const Grant& holder,
                          std::vector<Rival>& rivals) {
  for (std::size_t i = holder.called.event; i < record.history.events.size(); ++i) {
    const Event& event = record.history.events[i];
    if (event.at >= holder.section.end) break;
    if (!may_free_lock(event, holder)) continue;

    // The other masters lose their keys within one trip of the first.
    const Duration arrival =
        Duration(std::max(event.at, holder.section.begin)) + stage.round_trip / 2;
    const Duration left = Duration(holder.section.end) - arrival;
    add_distinct(stage, {arrival, std::max(left, Duration())}, rivals);
  }
}

// Returns when the first command changed a key after the fault had lasted for `size`. That command
// can restore a key that has expired, or remove that of a rival.
std::optional<Nanos> first_late_command(const Record& record, Duration size) {
  if (record.faults.empty()) return std::nullopt;
  const Event& fired = record.event(record.faults.front());
  const bool hits_client = fired.actor != 0;
  const Nanos over = fired.at + (hits_client ? size.count() : 0);
  if (!record.history.setup.evidence.server_keys) return over;

  const auto late = std::ranges::find_if(record.history.events, [&](const Event& event) {
    return event.is(Kind::command_executed) && event.at >= over;
  });
  return late == record.history.events.end() ? std::nullopt : std::optional(late->at);
}

void add_rivals(const Stage& stage, const Record& record, Duration size, Observation& seen) {
  const auto add_before = [&](Nanos end) {
    const Rival rival{Duration(end) - stage.lead, stage.lead, /*is_hasty=*/true};
    add_distinct(stage, rival, seen.rivals_at_ends);
  };

  // A hold that ends before the fault is one without a fault. Only its successor is of interest.
  const Nanos fault = record.faults.empty() ? 0 : record.event(record.faults.front()).at;
  for (const check::GrantIndex index : record.acquired) {
    const Grant& holder = record.grants[index];
    if (holder.section.end <= fault) continue;
    add_rivals_at_losses(stage, record, holder, seen.rivals_at_losses);
    add_before(holder.section.end);
  }
  if (const auto late = first_late_command(record, size)) add_before(*late);
}

std::vector<CriticalSection> holds_of(const Record& record, const std::string& client) {
  std::vector<CriticalSection> holds;
  for (const check::GrantIndex index : record.acquired) {
    const Grant& grant = record.grants[index];
    if (record.actor(grant.actor) != client) continue;
    const auto is_its_write = [&](check::EventIndex access) {
      return record.event(access).grant == grant.id && record.event(access).is_accepted_write();
    };
    holds.push_back({Duration(grant.section.begin), Duration(grant.section.end),
                     std::ranges::any_of(record.accesses, is_its_write)});
  }
  return holds;
}

}  // namespace

Observation observe(const Stage& stage, const model::Scenario& scenario, std::uint64_t seed,
                    Duration size) {
  simulated::SimRun run(scenario);
  const check::CheckResult& result = run.run(seed);
  const Record record(run.history());
  const auto has = [&](Kind kind) {
    return std::ranges::count(record.history.events, kind, &Event::kind) > 0;
  };

  Observation seen{
      .measured = result.measured,
      .bugs = engine::classify(scenario, record.history, result),
      .is_complete = !record.out_of_budget,
      .has_skipped_polls = run.has_skipped_polls(),
      .had_effect = scenario.faults.empty() || has(Kind::fault_verified),
      .has_ordered_tokens = result[check::Check::token_order].state != check::State::violated,
      .holds_of_a = holds_of(record, "A")};
  std::erase_if(seen.bugs, [](const check::Finding& one) { return !one.is_bug(); });

  const auto promoted = std::ranges::find(record.history.events, Kind::node_promoted, &Event::kind);
  if (promoted != record.history.events.end()) seen.promotion = Duration(promoted->at);
  if (seen.measured.two_holders) {
    const check::Finding& overlap = result[check::Check::mutual_exclusion].findings.front();
    seen.before_overlap = Duration(overlap.second.begin - overlap.first.begin);
    seen.after_overlap = Duration(overlap.first.end - overlap.second.begin);
  }
  add_rivals(stage, record, size, seen);
  return seen;
}

}  // namespace holdfast::suite
