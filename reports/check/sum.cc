// sum: the resources that a workload declares so (accounts) hold together, when the last client is
// done, what they held together at the start: transfers move value, they do not make or destroy it.
//
// A lock is no transaction: a client that dies between the two writes of a transfer breaks the sum
// with a perfect lock.
//
// Not judged: not declared; the world does not see accesses; nothing was written; or a client was
// still at work at the end of the run.
#include "reports/check/accesses.h"
#include "reports/check/invariants.h"

namespace holdfast::check {
namespace {

struct Account {
  std::int64_t value = 0;
  Moment written;
  GrantIndex writer = 0;
};

Account balance(const Case& one, const history::Workload& workload) {
  Account account;
  account.value = workload.start;
  each_accepted(one, workload.resource, [&](const Event& event, Moment now, GrantIndex grant) {
    if (is_write(event)) account = {event.a, now, grant};
  });
  return account;
}

// The last writes, of whichever account: half a transfer is among them, most often.
void add_writes(const Case& one, Witness& witness) {
  constexpr std::size_t kShown = 6;
  const auto& accesses = one.timeline.accesses;
  for (auto index = accesses.rbegin(); index != accesses.rend(); ++index) {
    const Event& event = one.event(*index);
    if (is_write(event) && (event.flag & kAccepted) != 0) add_event(witness, *index);
    if (witness.events.size() >= kShown) return;
  }
}

}  // namespace

void sum(Case& one) {
  std::int64_t start = 0;
  std::int64_t end = 0;
  Account last;
  history::ResourceId resource = 0;
  for (const history::Workload& workload : one.history.setup.workloads) {
    if (!workload.sum) continue;
    const Account account = balance(one, workload);
    start += workload.start;
    end += account.value;
    if (!account.written.happened()) continue;
    if (last.written.happened() && !last.written.before(account.written)) continue;
    last = account;
    resource = workload.resource;
  }
  const bool over = one.timeline.clients_over >= 0;
  if (over && start != end && last.written.happened()) {
    Witness& witness = witness_access(one, Invariant::sum, resource, last.written, last.writer, 0);
    add_writes(one, witness);
  }
  judge_workloads(one, Invariant::sum, &history::Workload::sum,
                  over ? "nothing was written" : "a client was still at work at the end",
                  [&](const history::Workload&) { return over && last.written.happened(); });
}

}  // namespace holdfast::check
