#include "reports/check/record/application_harm.h"

#include <cstdlib>
#include <map>
#include <set>

#include "reports/check/record/effects.h"

namespace holdfast::report {
namespace {

// Returns true if healthy machines also show the effect: a short delay, or a small clock error.
// Adds a clock step to `offset`, the sum of that clock's steps so far. A step back after the start
// is never ordinary, because NTP does not make one.
bool is_ordinary_effect(const Event& effect, history::Nanos& offset) {
  if (effect.is(Kind::node_impaired)) return effect.delay() > 0 && effect.delay() <= kOrdinaryDelay;
  if (effect.is(Kind::clock_rate)) return std::abs(effect.drift_ppm()) <= check::kHarmlessDriftPpm;
  if (!effect.is(Kind::clock_stepped)) return false;
  offset += effect.clock_step();
  return std::abs(offset) <= kOrdinaryOffset && (effect.at == 0 || effect.clock_step() > 0);
}

// Returns true if a copy of the application is paused at time 0, before it has begun any work. Such
// a copy merely starts later.
bool is_late_start(const Record& record, EventIndex index) {
  const Event& pause = record.event(index);
  if (!pause.is(Kind::process_paused) || pause.at != 0) return false;
  const auto has_worked = [&](const Event& event) {
    return event.is(Kind::job_started, Kind::section_printed) && event.actor == pause.actor;
  };
  return record.history.nodes.find(record.actor(pause.actor)) == 0 &&
         std::none_of(&record.event(0), &pause, has_worked);
}

}  // namespace

std::vector<EventIndex> unusual_faults(const Record& record, history::Nanos at) {
  std::set<std::int64_t> ordinary;
  std::map<std::pair<history::ActorId, history::NodeId>, history::Nanos> offsets;
  std::vector<EventIndex> found;
  for (EventIndex i = 0; i < index_after(record, at); ++i) {
    const Event& event = record.event(i);
    if (is_ordinary_effect(event, offsets[{event.actor, event.node}]) || is_late_start(record, i)) {
      ordinary.insert(fault_behind(record, i));
    } else if (event.changes_clock() && fault_behind(record, i) != 0) {
      // The steps of a recurring fault have added up to an offset that is no longer ordinary.
      ordinary.erase(fault_behind(record, i));
    } else if (event.is(Kind::fault_fired) || (event.changes_clock() && event.at == 0)) {
      found.push_back(i);
    }
  }

  std::erase_if(found, [&](EventIndex index) {
    const Event& event = record.event(index);
    return event.is(Kind::fault_fired) && ordinary.contains(event.fault_number());
  });
  return found;
}

const Event* pattern_event(const history::History& history, const check::Finding& finding) {
  const Event& last = history.events[finding.events.back()];
  if (last.is(Kind::pattern_seen, Kind::work_stopped)) return &last;
  const auto found = std::ranges::find_if(history.events, [&](const Event& event) {
    if (event.is(Kind::requests_collided)) return last.is(Kind::check_returned, Kind::job_started);
    return last.is(Kind::key_deleted) && event.is(Kind::pattern_seen) &&
           event.pattern() == history::Pattern::foreign_unlock;
  });
  return found == history.events.end() ? nullptr : &*found;
}

Property harm_to_application(const Record& record, const check::Finding& finding) {
  using check::Check;
  if (finding.check == Check::printed_overlap || finding.check == Check::lock_misuse) {
    return Property::none;
  }
  // The application's file declares this key as its lock, so changing another holder's key breaks
  // mutual exclusion.
  if (finding.check == Check::non_owner_write) return Property::mutual_exclusion;

  const Event* const seen = pattern_event(record.history, finding);
  const auto shows = [&](history::Pattern one) {
    return seen != nullptr && seen->pattern() == one;
  };
  std::vector<EventIndex> unusual = unusual_faults(record, finding.overlap.begin);
  if (finding.check == Check::keeps_working) {
    // Two cases count as harm: a key without a TTL, because a lock must survive its holder's crash,
    // and a program that dies without an unusual fault. Any other stall may be a long back-off.
    const bool has_died = seen == nullptr && unusual.empty();
    return has_died || shows(history::Pattern::no_ttl) ? Property::keeps_working : Property::none;
  }

  // Slow replies from the called service excuse nothing: a dependency may be slow at any time, and
  // a timeout would have kept the work within the TTL. Nor does a pause of a copy whose update
  // reaches beyond its unexpired lock: that gap is in the order of its calls, and the pause only
  // widens it.
  const bool has_gap =
      finding.check == Check::final_data &&
      (shows(history::Pattern::after_unlock) || shows(history::Pattern::before_lock));
  std::erase_if(unusual, [&](EventIndex index) {
    const Event& fault = record.event(index);
    if (!fault.is(Kind::fault_fired)) return false;
    if (fault.symptom() == history::Symptom::paused) return has_gap && fault.actor == seen->actor;
    return shows(history::Pattern::slow_call) &&
           fault.symptom() == history::Symptom::slow_replies && fault.node == seen->node;
  });
  return unusual.empty() ? property_of(finding.check) : Property::none;
}

}  // namespace holdfast::report
