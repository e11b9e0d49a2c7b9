#include "reports/explain/loss.h"

#include <string_view>

#include "reports/explain/words.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

constexpr std::int64_t kReleased = 4;  // a LossReason that is none

bool tells(const Event& e) {
  if (e.kind == Kind::held_returned) return e.a == 0;
  return e.kind == Kind::loss_notified && e.a != kReleased;
}

bool was_refused(const Record& record, EventIndex written) {
  const Event& sent = record.event(written);
  for (EventIndex i = written; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool its = e.kind == Kind::access_executed && e.actor == sent.actor &&
                     e.resource == sent.resource && e.a == sent.a;
    if (its) return (e.flag & 2U) == 0;
  }
  return false;
}

}  // namespace

IgnoredLoss ignored_loss(const Record& record, const Grant& grant) {
  const history::LockSetup* lock = record.lock(grant.resource);
  const bool can_be_told = lock == nullptr || lock->belief == history::Belief::handle;
  if (!can_be_told) return {};  // a raw protocol has nobody who would
  IgnoredLoss found;
  bool on_its_way = false;  // past the point before an access that has not been sent
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.actor != grant.actor) continue;
    if (e.kind == Kind::point_passed) {
      const std::string_view point = point_name(e.a);
      on_its_way = point == "before_write" || point == "before_read";
    } else if (e.kind == Kind::write_sent || e.kind == Kind::read_sent) {
      const bool ignored = found.told != kNoEvent && !on_its_way && e.grant == grant.id;
      if (ignored && e.kind == Kind::write_sent) {
        found.written = i;
        found.refused = was_refused(record, i);
        return found;
      }
      on_its_way = false;
    } else if (found.told == kNoEvent && e.grant == grant.id && tells(e)) {
      found.told = i;
    }
  }
  return {};
}

bool left_at_once(const Record& record, const Grant& grant, EventIndex resumed) {
  // On a busy host a process takes its time to find out.
  constexpr history::Nanos kAtOnce = 250'000'000;
  if (grant.section_end == kNoEvent) return false;
  if (record.event(grant.section_end).at - record.event(resumed).at > kAtOnce) return false;
  bool learned = false;
  for (EventIndex i = resumed; i < grant.section_end; ++i) {
    const Event& e = record.event(i);
    if (e.grant != grant.id) continue;
    if (e.kind == Kind::write_sent || e.kind == Kind::read_sent) return false;
    const bool no = e.kind == Kind::held_returned && e.a == 0;
    learned = learned || no || e.kind == Kind::loss_notified;
  }
  return learned;
}

bool stood_still(const Record& record, const Grant& grant) {
  bool stopped = false;
  for (EventIndex i = grant.returned; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool watchdog_alone = e.a == 2;
    if (e.actor != grant.actor || watchdog_alone) continue;
    if (e.kind == Kind::process_paused && i < grant.promise_end) stopped = true;
    if (e.kind != Kind::process_resumed) continue;
    if (i > grant.promise_end) return stopped && left_at_once(record, grant, i);
    stopped = false;
  }
  return stopped;
}

}  // namespace holdfast::report
