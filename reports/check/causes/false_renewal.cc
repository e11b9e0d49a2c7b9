// Finds false-renewal. The rule is that renewals do on the servers what they claim to do.
//
// If a renewal reports success, a quorum of addresses had the holder's key during the call, and
// either extended it or already kept it for about a lease. A key without a known expiry time
// counts. So does the key on a deposed master, because the holder cannot know of the failover.
//
// Not checked if no renewal reported success or extended a key.
#include <map>
#include <set>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Checks a renewal that succeeded.
void check_result(CheckContext& context, const Grant& grant, const Renewal& renewal,
                  const std::vector<KeySpanIndex>& own_spans) {
  const std::vector<KeySpan>& spans = context.timeline.key_spans;
  const Nanos slack = context.history.setup.slack;
  const Nanos long_enough = renewal.called.at + grant.lease - gross_shortfall(grant.lease) - slack;

  std::set<NodeId> addresses;
  for (const KeySpanIndex index : own_spans | std::views::reverse) {
    const KeySpan& span = spans[index];
    if (span.to < renewal.called.at - slack || span.from > renewal.returned.at + slack) continue;
    const bool was_extended =
        span.from >= renewal.called.at - slack && span.deadline > spans[span.previous].deadline;
    if (was_extended || span.deadline < 0 || span.deadline >= long_enough) {
      addresses.insert(context.timeline.address_of(span.node));
    }
    if (addresses.size() >= grant.setup->quorum) return;
  }

  context.add_violation_of_call(grant.index, LockCall::renewal, renewal.called, renewal.returned);
}

// Checks all renewals. Returns true if a renewal succeeded.
bool check_results(CheckContext& context) {
  const Timeline& timeline = context.timeline;
  if (timeline.renewals.empty()) return false;

  // Callers in one process may share a token, and a holder may adopt the key of an earlier call.
  std::map<TokenId, std::vector<KeySpanIndex>> by_token;
  for (KeySpanIndex i = 1; i < timeline.key_spans.size(); ++i) {
    const KeySpan& span = timeline.key_spans[i];
    const TokenId owners = context.grant(context.grant(span.grant).outer).token;
    by_token[span.token].push_back(i);
    if (owners != span.token) by_token[owners].push_back(i);
  }

  bool any = false;
  for (const EventIndex called : timeline.renewals) {
    const Event& event = context.event(called);
    const Grant& grant =
        context.grant(context.grant(timeline.find(event.actor, event.grant)).outer);
    if (!grant.acquired || context.has_enough_findings()) continue;
    const Renewal renewal = timeline.renewal_from(called);
    if (renewal.succeeded) check_result(context, grant, renewal, by_token[grant.token]);
    any = any || renewal.succeeded;
  }
  return any;
}

}  // namespace

void check_false_renewal(CheckContext& context) {
  context.finish(check_results(context) || has_write_during_lease(context) ? "" : "no renewal");
}

}  // namespace holdfast::check
