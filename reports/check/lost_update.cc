// lost-update: of a resource that a workload declares so: no accepted write of a client that had
// read the resource while another's write was accepted in between. What the writer based its value
// on was no longer there, and the other's update is gone. Where it had read, under the lock, before
// it or in an earlier hold, is all the same.
//
// Fencing does not give this by itself: writes that are fenced while reads are not can be in the
// right order and still overwrite what their writers never saw.
//
// Not judged: not declared; the world does not see accesses; or nobody wrote after reading.
#include "reports/check/accesses.h"
#include "reports/check/invariants.h"

namespace holdfast::check {
namespace {

bool judge_resource(Case& one, ResourceId resource) {
  auto& seen = one.workspace.moments;  // by client: when it last knew the value
  seen.assign(one.history.actors.size(), Moment());
  Moment written;  // the last accepted write
  GrantIndex writer = 0;
  bool judged = false;
  EventIndex next = 0;
  each_accepted(one, resource, [&](const Event& event, Moment now, GrantIndex grant) {
    for (; next < now.event; ++next) {
      const Event& before = one.event(next);
      if (before.kind == history::Kind::process_crashed) seen[before.actor] = Moment();
    }
    Moment& known = seen[event.actor];
    if (is_write(event)) {
      judged = judged || known.happened();
      if (known.happened() && known.before(written)) {
        Witness& witness =
            witness_access(one, Invariant::lost_update, resource, now, grant, writer);
        witness.second_actor = one.event(written.event).actor;
        add_event(witness, known.event);
        add_event(witness, written.event);
      }
      written = now;
      writer = grant;
    }
    if (!is_write(event) || known.happened()) known = now;
  });
  return judged;
}

}  // namespace

void lost_update(Case& one) {
  judge_workloads(
      one, Invariant::lost_update, &history::Workload::lost_update,
      "nothing was written after it had been read",
      [&](const history::Workload& workload) { return judge_resource(one, workload.resource); });
}

}  // namespace holdfast::check
