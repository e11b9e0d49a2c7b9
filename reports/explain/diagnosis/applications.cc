#include "reports/explain/diagnosis/applications.h"

#include <cstdlib>
#include <map>
#include <set>

#include "reports/explain/diagnosis/lost_locks.h"
#include "reports/explain/effects.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

// Adds a clock step to `offset`, which is that clock's sum so far. A running clock that NTP keeps
// never jumps back.
bool is_ordinary_effect(const Event& effect, history::Nanos& offset) {
  if (effect.is(Kind::node_impaired)) return effect.delay() > 0 && effect.delay() <= kOrdinaryDelay;
  if (effect.is(Kind::clock_rate)) return std::abs(effect.drift_ppm()) <= check::kHarmlessDriftPpm;
  if (!effect.is(Kind::clock_stepped)) return false;
  offset += effect.clock_step();
  return std::abs(offset) <= kOrdinaryOffset && (effect.at == 0 || effect.clock_step() > 0);
}

}  // namespace

std::vector<EventIndex> unusual_faults(const Record& record, history::Nanos at) {
  std::set<std::int64_t> ordinary;
  std::map<std::pair<history::ActorId, history::NodeId>, history::Nanos> offsets;
  std::vector<EventIndex> found;
  for (EventIndex i = 0; i < index_after(record, at); ++i) {
    const Event& event = record.event(i);
    if (is_ordinary_effect(event, offsets[{event.actor, event.node}])) {
      ordinary.insert(fault_behind(record, i));
    } else if (event.changes_clock() && fault_behind(record, i) != 0) {
      ordinary.erase(fault_behind(record, i));  // A recurring step has added up.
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

Diagnosis diagnose_application(const Record& record, check::Invariant invariant,
                               const check::Witness& witness) {
  if (invariant == check::Invariant::printed_overlap) return {Cause::printed_overlap};
  if (invariant == check::Invariant::non_owner_write) {
    Diagnosis foreign = diagnose_foreign_write(record, witness.events.back());
    foreign.call = info(foreign.cause).usual_call;
    if (foreign.excuse == Excuse::none) foreign.label = Label::bug;
    return foreign;
  }
  if (!unusual_faults(record, witness.overlap.begin).empty()) return {Cause::breaks_after};
  return {.cause = Cause::race, .label = Label::bug};
}

}  // namespace holdfast::report
