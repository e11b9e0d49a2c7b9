// lost-update: the resource accepts no write from a client if it has accepted another client's
// write since this client's last read. It does not matter whether the read was under the lock.
//
// Fencing only the writes does not guarantee this. Writes can be in token order and still overwrite
// a value that the writer never read.
//
// Not checked if no client wrote after reading.
#include <algorithm>

#include "reports/check/accesses.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

bool check_resource(CheckContext& context, ResourceId resource) {
  auto& seen = context.workspace.moments;  // When each client last saw the value.
  seen.assign(context.history.actors.size(), Moment());
  Moment written;  // The last accepted write.
  GrantIndex writer = 0;
  bool checked = false;
  for_each_accepted(context, resource, [&](const Event& event, Moment now, GrantIndex grant) {
    Moment& known = seen[event.actor];
    const auto& crashes = context.timeline.crashes[event.actor];
    const auto crash = std::ranges::upper_bound(crashes, known.event);
    if (crash != crashes.end() && *crash < now.event) known = Moment();
    if (event.is_write()) {
      checked = checked || known.happened();
      if (known.happened() && known.before(written)) {
        Witness& witness = report_access(context, resource, now, grant, writer);
        witness.second_actor = context.event(written.event).actor;
        add_event(witness, known.event);
        add_event(witness, written.event);
      }
      written = now;
      writer = grant;
    }
    if (!event.is_write() || known.happened()) known = now;
  });
  return checked;
}

}  // namespace

void check_lost_update(CheckContext& context) {
  const bool checked = check_workloads(context, [&](const history::Workload& workload) {
    return check_resource(context, workload.resource);
  });
  context.finish(checked ? "" : "nothing was written after it had been read");
}

}  // namespace holdfast::check
