#include "reports/check/record/effects.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace holdfast::report {
namespace {

// Each kind of effect, and the kind of event that ends or replaces it.
constexpr std::pair<Kind, Kind> kEndings[] = {
    {Kind::process_paused, Kind::process_resumed},
    {Kind::process_crashed, Kind::process_started},
    {Kind::node_paused, Kind::node_resumed},
    {Kind::node_crashed, Kind::node_started},
    {Kind::link_down, Kind::link_up},
    {Kind::fault_fired, Kind::fault_ended},
    {Kind::replication_held, Kind::replication_resumed},
    {Kind::clock_rate, Kind::clock_rate},
    {Kind::node_impaired, Kind::node_impaired},
};

// Returns the symptoms of the faults that can produce the effect, or none if no fault does.
std::vector<history::Symptom> symptoms_behind(const Event& effect) {
  using enum history::Symptom;
  if (effect.is(Kind::process_paused, Kind::node_paused)) return {paused};
  // A restart fault, whose symptom is `started`, also crashes its target.
  if (effect.is(Kind::process_crashed, Kind::node_crashed, Kind::node_started)) {
    return {crashed, started};
  }
  if (effect.is(Kind::call_cancelled)) return {none};
  if (effect.is(Kind::node_promoted)) return {promoted};
  if (effect.is(Kind::node_demoted)) return {started};  // The node restarted as a replica.
  if (effect.is(Kind::connection_lost)) return {disconnected};
  if (effect.changes_clock()) return {clock_changed};
  if (effect.is(Kind::link_down, Kind::replication_held)) return {partitioned};
  if (effect.is(Kind::node_impaired)) return {effect.delay_only() ? slow_replies : failed_replies};

  // A resync is no fault's direct effect. A flush or an eviction has the symptom `none`.
  if (!effect.is(Kind::key_dropped) || effect.drop_cause() == history::DropCause::resync) return {};
  if (effect.drop_cause() == history::DropCause::restart) return {crashed, started};
  return {none};
}

}  // namespace

bool is_effect(const Event& e) {
  using enum Kind;
  if (e.is(clock_rate)) return e.drift_ppm() != 0;
  if (e.is(node_impaired)) return e.impaired();
  return e.is(process_paused, process_crashed, node_paused, node_crashed, node_promoted, link_down,
              clock_stepped, replication_held, call_cancelled);
}

// Finds the next event on the same target whose kind kEndings pairs with that of `begin`.
EventIndex end_of_effect(const Record& record, EventIndex begin) {
  const Event& from = record.event(begin);
  StateChange end{Kind::none, from.actor, from.node};
  for (const auto& [effect, ending] : kEndings) {
    if (from.is(effect)) end.kind = ending;
  }
  if (from.is(Kind::process_paused)) end.detail = static_cast<std::int64_t>(from.pause_scope());
  if (from.is(Kind::fault_fired)) end.detail = from.fault_number();
  return record.next(end, begin);
}

bool is_active(const Record& record, const StateChange& effect, EventIndex index) {
  const EventIndex begin = record.previous(effect, index);
  return begin != kNoEvent && end_of_effect(record, begin) > index;
}

// Finds the injection (fault_fired) that has the effect's target and a matching symptom, and is
// nearest to it in time.
std::uint32_t fault_behind(const Record& record, EventIndex effect) {
  // In a live run, different processes log a fault and its effect, so the effect may come first.
  constexpr Nanos kLogSkew = 50'000'000;
  const bool live = record.history.setup.world != history::World::sim;
  const Event& e = record.event(effect);
  if (e.is(Kind::fault_fired)) return static_cast<std::uint32_t>(e.fault_number());

  const auto distance = [&](EventIndex i) {  // In time and then, to break ties, in events.
    return std::pair(std::abs(record.event(i).at - e.at), std::abs(std::int64_t{i} - effect));
  };

  EventIndex nearest = kNoEvent;
  for (const history::Symptom symptom : symptoms_behind(e)) {
    StateChange fired{Kind::fault_fired, e.actor, e.node, static_cast<std::int64_t>(symptom)};
    if (e.is(Kind::key_dropped)) fired.actor = 0;  // Such a fault targets only the node.
    // Any fault but a cancellation names the first client of the process.
    if (!e.is(Kind::call_cancelled)) fired.actor = record.history.setup.process_of(fired.actor);
    const EventIndex after = live ? record.next(fired, effect) : kNoEvent;

    for (const EventIndex i : {record.previous(fired, effect), after}) {
      if (i == kNoEvent || record.event(i).at > e.at + kLogSkew) continue;
      // A restart explains a demotion only if it named the same master.
      if (e.is(Kind::node_demoted) && record.event(i).peer() != e.master()) continue;
      if (nearest == kNoEvent || distance(i) < distance(nearest)) nearest = i;
    }
  }
  return nearest == kNoEvent ? 0 : static_cast<std::uint32_t>(record.event(nearest).fault_number());
}

std::uint32_t split_behind(const Record& record, EventIndex effect) {
  if (!record.event(effect).is(Kind::link_down, Kind::replication_held)) return 0;
  const std::uint32_t fault = fault_behind(record, effect);
  return record.is_split(fault) ? fault : 0;
}

std::vector<EventIndex> initial_clocks(const Record& record) {
  std::vector<EventIndex> clocks;
  for (EventIndex i = 0; i < record.history.events.size() && record.event(i).at == 0; ++i) {
    if (record.event(i).changes_clock() && fault_behind(record, i) == 0) clocks.push_back(i);
  }
  return clocks;
}

}  // namespace holdfast::report
