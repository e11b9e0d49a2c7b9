#include "reports/explain/late_writes.h"

#include <string_view>

#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

bool reveals_loss(const Event& e) {
  if (e.kind == Kind::held_returned) return !e.held();
  return e.kind == Kind::loss_notified && e.loss_reason() != history::LossReason::released;
}

bool was_refused(const Record& record, EventIndex written) {
  const Event& sent = record.event(written);
  for (EventIndex i = written; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool its = e.kind == Kind::access_executed && e.actor == sent.actor &&
                     e.resource == sent.resource && e.value() == sent.value();
    if (its) return !e.is_accepted();
  }
  return false;
}

}  // namespace

LateWrite late_write(const Record& record, history::GrantId first, history::GrantId second) {
  LateWrite refused;
  EventIndex later_owner = kNoEvent;
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::access_executed || e.grant == 0) continue;
    if (e.grant == second && e.is_accepted_write()) later_owner = i;
    if (e.grant != first || later_owner == kNoEvent) continue;
    if (e.resource != record.event(later_owner).resource) continue;
    if (e.is_accepted_write()) return {later_owner, i, true};
    if (!e.is_accepted() && refused.late == kNoEvent) refused = {later_owner, i, false};
  }
  return refused;
}

IgnoredLoss ignored_loss(const Record& record, const Grant& grant) {
  // Protocol files have no loss notifications.
  if (!record.history.setup.claims.tracks_leases()) return {};
  IgnoredLoss found;
  bool access_started = false;  // True between an access's failpoint and its request.
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.actor != grant.actor) continue;
    if (e.kind == Kind::failpoint_hit) {
      const std::string_view point = failpoint_name(e.failpoint());
      access_started = point == "before_write" || point == "before_read";
    } else if (e.kind == Kind::write_sent || e.kind == Kind::read_sent) {
      const bool ignored = found.notified != kNoEvent && !access_started && e.grant == grant.id;
      if (ignored && e.kind == Kind::write_sent) {
        found.written = i;
        found.refused = was_refused(record, i);
        return found;
      }
      access_started = false;
    } else if (found.notified == kNoEvent && e.grant == grant.id && reveals_loss(e)) {
      found.notified = i;
    }
  }
  return {};
}

bool left_immediately(const Record& record, const Grant& grant, EventIndex resumed) {
  // On a busy host, a resumed process needs some time to notice the loss.
  constexpr history::Nanos kReactionTime = 250'000'000;
  if (grant.section_end == kNoEvent) return false;
  if (record.event(grant.section_end).at - record.event(resumed).at > kReactionTime) return false;
  bool learned = false;
  for (EventIndex i = resumed; i < grant.section_end; ++i) {
    const Event& e = record.event(i);
    if (e.grant != grant.id) continue;
    if (e.kind == Kind::write_sent || e.kind == Kind::read_sent) return false;
    const bool no = e.kind == Kind::held_returned && !e.held();
    learned = learned || no || e.kind == Kind::loss_notified;
  }
  return learned;
}

bool lease_ended_while_paused(const Record& record, const Grant& grant) {
  bool paused = false;
  for (EventIndex i = grant.returned; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool watchdog_only = e.is(Kind::process_paused, Kind::process_resumed) &&
                               e.pause_scope() == history::PauseScope::watchdog;
    if (e.actor != grant.actor || watchdog_only) continue;
    if (e.kind == Kind::process_paused && i < grant.window_end) paused = true;
    if (e.kind != Kind::process_resumed) continue;
    if (i > grant.window_end) return paused && left_immediately(record, grant, i);
    paused = false;
  }
  return paused;
}

}  // namespace holdfast::report
