// sum: when the last client is done, the total of all accounts equals their initial total. An
// account is a resource that declares this check.
//
// A lock is not a transaction. A client that crashes between the two writes of a transfer violates
// this check even with a perfect lock.
//
// Not checked if nothing was written or a client was still running at the end.
#include "reports/check/accesses.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

struct Account {
  std::int64_t value = 0;
  Moment written;
  GrantIndex writer = 0;
};

Account balance(const CheckContext& context, const history::DataChecks& workload) {
  Account account{workload.start, {}};
  for_each_accepted(context, workload.resource,
                    [&](const Event& event, Moment now, GrantIndex grant) {
                      if (event.is_write()) account = {event.value(), now, grant};
                    });
  return account;
}

// Adds the last few writes to the finding. They usually include the incomplete transfer.
void add_writes(const CheckContext& context, Finding& finding) {
  constexpr std::size_t kShown = 6;
  for (const EventIndex index : context.timeline.accesses | std::views::reverse) {
    if (context.event(index).is_accepted_write()) add_event(finding, index);
    if (finding.events.size() >= kShown) return;
  }
}

}  // namespace

// Compares the final total of the accounts with their initial total. A difference is reported at
// the last write to any of them.
void check_sum(CheckContext& context) {
  std::int64_t start = 0;
  std::int64_t end = 0;
  Account last;  // The account that was written last, and its resource.
  history::ResourceId resource = 0;
  for (const history::DataChecks& workload : context.history.setup.workloads) {
    if (!context.is_declared_by(workload)) continue;
    const Account account = balance(context, workload);
    start += workload.start;
    end += account.value;

    if (!account.written.happened()) continue;
    if (last.written.happened() && !last.written.before(account.written)) continue;
    last = account;
    resource = workload.resource;
  }

  // A client that is still running may be in the middle of a transfer.
  if (context.timeline.clients_done_at < 0) {
    return context.finish("a client was still running at the end");
  }
  if (!last.written.happened()) return context.finish("nothing was written");
  if (start != end) {
    add_writes(context, report_access(context, resource, last.written, last.writer, 0));
  }
  context.finish("");
}

}  // namespace holdfast::check
