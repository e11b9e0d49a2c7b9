// lost-update: the resource accepts no write from a client if it has accepted another client's
// write since this client's last read. It does not matter whether the read was under the lock.
//
// Fencing only the writes does not guarantee this. Writes can be in token order and still overwrite
// a value that the writer never read.
//
// Without the resource's execution order, only a counter is checked: each write must follow a read
// and raise its value. No value can then recur, so two accepted writes must not start from the
// same.
//
// Not checked if no client wrote after reading.
#include <algorithm>
#include <map>

#include "reports/check/accesses.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Replays the resource's accesses, and reports each write whose client had not seen the previous
// write. Returns true if any client wrote after reading.
bool check_resource(CheckContext& context, ResourceId resource) {
  auto& seen = context.workspace.moments;  // When each client last saw the value.
  seen.assign(context.history.actors.size(), Moment());
  Moment written;  // The last accepted write.
  GrantIndex writer = 0;
  bool checked = false;

  for_each_accepted(context, resource, [&](const Event& event, Moment now, GrantIndex grant) {
    // A crash makes the client forget what it has seen.
    Moment& known = seen[event.actor];
    const auto& crashes = context.timeline.crashes[event.actor];
    const auto crash = std::ranges::upper_bound(crashes, known.event);
    if (crash != crashes.end() && *crash < now.event) known = Moment();

    if (event.is_write()) {
      checked = checked || known.happened();
      if (known.happened() && known.before(written)) {
        Finding& finding = report_access(context, resource, now, grant, writer);
        finding.second_actor = context.event(written.event).actor;
        add_event(finding, known.event);
        add_event(finding, written.event);
      }
      written = now;
      writer = grant;
    }

    // A read shows the client the current value. So does its own write, unless it wrote blindly.
    if (!event.is_write() || known.happened()) known = now;
  });
  return checked;
}

// Checks a counter from the clients' events alone, and reports two accepted writes that started
// from the same value. Returns false if nothing was written or the resource is not used as a
// counter.
bool check_counter(CheckContext& context, ResourceId resource) {
  std::map<history::ActorId, std::int64_t> read;     // The value that each client has just read.
  std::map<history::ActorId, std::int64_t> writing;  // The value on which its write is based.
  std::map<std::int64_t, EventIndex> raised_by;      // The first accepted write from each value.
  EventIndex promoted = 0;  // The last failover, which may explain a lost write.
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    const Event& event = context.event(i);
    if (event.is(Kind::node_promoted)) promoted = i;
    if (event.resource != resource) continue;

    // A counter's write follows a read, and raises the value.
    if (event.is(Kind::read_sent)) writing.erase(event.actor);
    if (event.is(Kind::write_sent)) {
      const auto base = read.extract(event.actor);
      if (!base || event.value() <= base.mapped()) return false;
      writing[event.actor] = base.mapped();
    }

    // A successful reply completes either a read or a write.
    if (!event.is(Kind::access_returned)) continue;
    if (event.access_outcome() != history::AccessOutcome::accepted) continue;
    if (!writing.contains(event.actor)) {
      read[event.actor] = event.value_read();
    } else if (const auto [first, added] = raised_by.emplace(writing[event.actor], i); !added) {
      Finding& finding = report_access(context, resource, {event.at, i}, 0, 0);
      finding.second_actor = context.event(first->second).actor;
      add_event(finding, first->second);
      if (promoted > first->second) add_event(finding, promoted);
    }
  }
  return !raised_by.empty();
}

}  // namespace

void check_lost_update(CheckContext& context) {
  const bool ordered = context.history.setup.evidence.resource;
  const bool checked = check_workloads(context, [&](const history::DataChecks& workload) {
    return (ordered ? check_resource : check_counter)(context, workload.resource);
  });
  if (!ordered && !checked) return context.finish("no access log, and no counter was raised");
  context.finish(checked ? "" : "nothing was written after it had been read");
}

}  // namespace holdfast::check
