// effective-renewal: renewals do on the servers what they claim to do.
//
// 1. If a renewal reports success, a quorum of addresses had the holder's key during the call, and
//    either extended it or already kept it for about a lease. A key without a known expiry time
//    counts. So does the key on a deposed master, because the holder cannot know of the failover.
// 2. A holder's renewals do not keep giving its key less time than the one before. That happens if
//    each adds the interval to the previous expiry time, so that delays add up. This does not apply
//    with a wrong clock, to commands that were held up inside the client, or to expiry times that
//    are whole seconds, which only a simulation shows.
//
// Not checked if no renewal reported success or extended a key.
#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Checks rule 1 for a renewal that succeeded.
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

  Witness& witness = context.add_violation(grant.index, 0);
  witness.first = {renewal.called.at, renewal.returned.at};
  witness.overlap = {renewal.returned.at, renewal.returned.at};
  add_event(witness, renewal.called.event);
  add_event(witness, renewal.returned.event);
}

// Checks rule 1. Returns true if a renewal succeeded.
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
    if (!grant.acquired || context.has_enough_witnesses()) continue;
    const Renewal renewal = timeline.renewal_from(called);
    if (renewal.succeeded) check_result(context, grant, renewal, by_token[grant.token]);
    any = any || renewal.succeeded;
  }
  return any;
}

// Returns true if a clock was ever set, or if the clocks may be apart by the time `at`.
bool have_clocks_moved(const CheckContext& context, Nanos at) {
  double ppm = 0;
  for (const EventIndex index : context.timeline.disruptions) {
    const Event& event = context.event(index);
    if (event.is(Kind::clock_stepped)) return true;
    if (event.is(Kind::clock_rate)) ppm += std::abs(static_cast<double>(event.drift_ppm()));
  }
  return ppm / 1e6 * static_cast<double>(at) > static_cast<double>(kExpiryResolution);
}

// Returns true if a fault may have delayed `write` inside its client during `time`. A slow link
// does that only to a command that is queued behind another, and is thus sent when a reply arrives.
bool was_held_up(CheckContext& context, const Event& write, Interval time) {
  const history::History& history = context.history;
  if (context.calm().is_calm(write.actor, time)) return false;
  if (context.calm().process_disturbed_until(write.actor, time.end) > time.begin) return true;

  const auto releases_write = [&](const history::Message& request) {
    return context.timeline.same_process(request.client, write.actor) &&
           request.answered == write.sent_at();
  };
  return history.messages_until < write.at || std::ranges::any_of(history.messages, releases_write);
}

// Checks rule 2 for each key. Returns true if a holder extended its key.
bool check_shrinking_ttls(CheckContext& context) {
  const Timeline& timeline = context.timeline;
  // An absolute expiry time is exact from when it was sent, and a TTL from when it ran.
  const auto from_send = [&](const KeySpan& span) {
    return span.deadline - context.event(span.opened).sent_at();
  };
  const auto from_run = [](const KeySpan& span) { return span.deadline - span.from; };
  const auto is_exact_write = [&](const KeySpan& span) {
    const Event& write = context.event(span.opened);
    return write.is_command() && write.actor != 0 && span.deadline > 0 &&
           context.history.setup.world == history::World::sim;
  };
  // A key expires in the millisecond after its expiry time.
  const auto is_rounded = [](const KeySpan& span) {
    return span.deadline % kSecond <= kExpiryResolution;
  };

  // The writes in a row that each gave the key less time than the one before, by their last span.
  struct Decline {
    KeySpanIndex first = 0;
    std::size_t writes = 1;
  };
  std::map<KeySpanIndex, Decline> declines;
  bool any = false;
  for (const KeyWrite& write : timeline.key_writes) {
    const KeySpan& last = timeline.key_spans[write.next];
    const KeySpan& before = timeline.key_spans[last.previous];
    if (last.grant == 0 || last.previous == 0 || last.deadline <= before.deadline) continue;
    any = any || context.event(write.event).call() == history::Call::lease;
    const bool is_exact =
        is_exact_write(last) && is_exact_write(before) && !(is_rounded(last) && is_rounded(before));
    if (!is_exact || from_send(last) >= from_send(before)) continue;

    const auto earlier = declines.extract(last.previous);
    Decline& decline = declines[write.next] = earlier ? earlier.mapped() : Decline{last.previous};
    const KeySpan& first = timeline.key_spans[decline.first];
    const Nanos lost =
        std::min(from_send(first) - from_send(last), from_run(first) - from_run(last));
    const Interval time{first.from - context.grant(last.grant).lease, last.from};
    if (++decline.writes < kShrinkingWrites || lost <= kRounding + context.history.setup.slack ||
        was_held_up(context, context.event(last.opened), time) ||
        have_clocks_moved(context, last.from)) {
      continue;
    }

    declines.erase(write.next);
    Witness& witness = context.add_violation(last.grant, 0);
    witness.rule = Rule::shrinking_ttl;
    witness.node = last.node;
    witness.first = {first.from, first.deadline};
    witness.second = {last.from, last.deadline};
    witness.overlap = {last.from, last.from};
    add_event(witness, first.opened);
    add_event(witness, last.opened);
  }
  return any;
}

}  // namespace

void check_effective_renewal(CheckContext& context) {
  const bool any_succeeded = check_results(context);
  const bool any_extended = check_shrinking_ttls(context);
  context.finish(any_succeeded || any_extended ? "" : "no renewal");
}

}  // namespace holdfast::check
