#include "reports/explain/tracing.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "reports/check/record/effects.h"
#include "reports/explain/failover.h"
#include "reports/explain/key_loss.h"
#include "reports/explain/late_writes.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using check::Finding;

// Returns the masters that had stored the grant's token when the acquire returned.
std::vector<NodeId> voters(const Record& record, const Grant& grant) {
  std::vector<NodeId> nodes;
  for (const NodeId node : record.masters(*grant.setup, grant.returned.event)) {
    if (record.last_own_key(node, grant, grant.returned.event) != nullptr) nodes.push_back(node);
  }
  return nodes;
}

// Describes a successful acquire: "A acquired jobs on n1 and n2 with token 7".
std::string acquired_text(const Record& record, const Grant& grant) {
  std::string text =
      fmt::format("{} acquired {}{}", record.actor(grant.actor),
                  grant.setup->permits > 1 ? "a permit of " : "", record.resource(grant.resource));
  if (grant.setup->has_readers) text += grant.reads ? " for reading" : " for writing";
  if (grant.setup->nodes.size() > 1) {
    const std::vector<NodeId> nodes = voters(record, grant);
    if (!nodes.empty()) text += " on " + listed_nodes(record.history, nodes);
  }
  if (grant.fencing_token != 0) {
    text += fmt::format(" with token {}", record.fencing_text(grant.fencing_token));
  }
  return text;
}

// Returns true if the lease did not end at `until`, because it was lost earlier or the owner's
// clock drifted.
bool lease_end_changed(const Record& record, const Grant& grant, Nanos until) {
  for (EventIndex i = grant.returned.event; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.at >= until) break;
    if (e.kind == Kind::clock_rate && e.actor == grant.actor) return true;
    if (e.kind == Kind::loss_notified && e.grant == grant.id) return true;
  }
  return false;
}

// Adds what the first holder did after the second one acquired the lock: a late access to the
// guarded resource, and how it went on after a pause.
void add_aftermath(Chain& chain, const Record& record, const Grant& first, const Grant& second,
                   int late_write_weight) {
  // Add the second holder's write, and the first holder's access that came after it.
  const LateWrite write = late_write(record, first.id, second.id);
  if (write.late != kNoEvent) {
    chain.add(write.later_owner, weight::kAccess);
    std::string late = describe(record, record.event(write.late));
    if (write.accepted) late += fmt::format(", after {}'s", record.actor(second.actor));
    chain.add(write.late, late_write_weight, late);

    // If the critical sections did not overlap, the access must have been delayed on its way.
    const bool had_left = first.section_end < second.returned.event;
    if (had_left && chain.blames(Excuse::late_access, Cause::commit_after_unlock)) {
      chain.mark_decisive(write.late);
    }
  }

  // Add the first holder's resumption, if it came before that access or else within its section.
  const EventIndex end = write.late != kNoEvent ? write.late : first.section_end;
  for (EventIndex i = second.returned.event; i < end && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::process_resumed) || e.actor != first.actor) continue;
    constexpr Nanos kAtOnce = 5'000'000;  // Time to notice a loss, but not to work.
    const bool left = first.section_end != kNoEvent &&
                      record.event(first.section_end).is(Kind::section_left) &&
                      record.event(first.section_end).at - e.at < kAtOnce;
    const char* reaction =
        left ? "left its critical section at once" : "continued in its critical section";
    return chain.add(i, weight::kContext,
                     fmt::format("{} resumed and {}", record.actor(first.actor), reaction));
  }
}

// Adds a step if the holder wrote after being notified that it had lost the lock.
void add_ignored_loss(Chain& chain, const Record& record, const Grant& grant) {
  const IgnoredLoss ignored = ignored_loss(record, grant);
  if (ignored.written == kNoEvent) return;

  const Event& notified = record.event(ignored.notified);
  std::string_view how = "its library reported the loss";
  if (notified.kind == Kind::held_returned) {
    how = "held() returned false";
  } else if (record.history.setup.claims_of(grant.actor).records_requests) {
    how = loss_reason_name(notified.loss_reason());
  }
  chain.add(ignored.notified, weight::kIndirect,
            fmt::format("{} learned that it had lost {} ({}) but sent a write anyway at {}{}",
                        record.actor(grant.actor), record.resource(grant.resource), how,
                        seconds(record.event(ignored.written).at),
                        ignored.refused ? ", which the resource rejected" : ""));
}

// Explains the loss of an acquire's keys, if it no longer had a quorum of them when it returned.
void add_delayed_acquire(Chain& chain, const Record& record, const Grant& grant) {
  const EventIndex returned = grant.returned.event;
  const std::vector<NodeId> nodes = voters(record, grant);
  const auto has_key = [&](NodeId node) {
    return record.own_key_at(node, grant, returned) != nullptr;
  };
  const bool lost_quorum =
      std::ranges::count_if(nodes, has_key) < std::ptrdiff_t{grant.setup->quorum};
  if (lost_quorum) add_key_loss(chain, record, grant, nodes, returned);
}

// Explains an acquire that no current master voted for. Adds each key that a former master accepted
// after a failover, and the partitions that kept the client from discovering the new master.
void add_stale_master_keys(Chain& chain, const Record& record, const Grant& grant,
                           const std::vector<NodeId>& masters) {
  for (const StoredKey& key : record.keys) {
    if (key.grant != grant.index || !key.set.before(grant.returned)) continue;
    chain.mark_failover(key.set.event);
    chain.add(
        key.set.event, weight::kKeyLoss,
        fmt::format("{} stored {}'s key, though {} was the master by then", record.node(key.node),
                    record.actor(grant.actor), listed_nodes(record.history, masters)));
  }
  add_sentinel_partitions(chain, record, grant.actor, grant.returned.event);
}

// Explains a holder that was still waiting for the guarded resource at `entered`, when the second
// client acquired the lock.
void add_hung_access(Chain& chain, const Record& record, const Grant& holder, EventIndex entered) {
  EventIndex pending = kNoEvent;  // The holder's last request, until it is executed or returns.
  for (EventIndex i = holder.returned.event; i < entered; ++i) {
    const Event& e = record.event(i);
    if (e.actor != holder.actor) continue;
    if (e.is(Kind::write_sent, Kind::read_sent)) pending = i;
    if (e.is(Kind::access_executed, Kind::access_returned)) pending = kNoEvent;
    if (e.is(Kind::process_crashed)) return;
  }
  if (pending == kNoEvent) return;

  chain.add(pending, weight::kIndirect,
            fmt::format("{}, and was still waiting for the reply when {} acquired the lock",
                        describe(record, record.event(pending)),
                        record.actor(record.event(entered).actor)));
}

// Adds a vote that a server cast too soon after `restart`, and any clock fault that made the
// server overestimate its uptime.
void add_early_vote(Chain& chain, const Record& record, const Grant& grant, const StoredKey& vote,
                    EventIndex restart) {
  std::string_view why;
  for (const Kind kind : {Kind::clock_stepped, Kind::clock_rate}) {
    const EventIndex clock = record.previous({kind, 0, vote.node}, vote.set.event);
    if (clock == kNoEvent || chain.is_unnecessary(clock)) continue;
    // A jump before the restart does not affect the uptime, but a fast clock stays fast.
    const bool affects_uptime = kind == Kind::clock_rate || clock > restart;
    if (!affects_uptime || record.event(clock).clock_change() <= 0) continue;
    chain.add_effect(clock, weight::kFault);
    why = ": the clock error had inflated its uptime";
  }

  chain.add(
      vote.set.event, weight::kKeyLoss,
      fmt::format("{} voted for {} only {} into its restart delay of {}{}", record.node(vote.node),
                  record.actor(grant.actor), span(vote.set.at - record.event(restart).at),
                  span(grant.setup->restart_delay), why));
}

// Explains an acquire that needed the votes of servers within their restart delay.
void add_early_votes(Chain& chain, const Record& record, const Grant& grant) {
  if (!grant.acquired || !record.history.setup.evidence.server_keys) return;

  // Votes of recently restarted servers matter only if the others do not form a quorum.
  const std::vector<NodeId> nodes = voters(record, grant);
  const auto restart_of = [&](NodeId node) {
    return recent_restart(record, *grant.setup, node, grant.returned.at);
  };
  const auto valid_votes = std::ranges::count(nodes, kNoEvent, restart_of);
  if (valid_votes >= std::ptrdiff_t{grant.setup->quorum}) return;
  for (const NodeId node : nodes) {
    const StoredKey* vote = record.held_at(node, grant.resource, grant.returned.event);
    const bool after_restart = vote != nullptr && restart_of(node) < vote->set.event;
    if (after_restart) add_early_vote(chain, record, grant, *vote, restart_of(node));
  }
}

}  // namespace

EventIndex recent_restart(const Record& record, const history::LockSetup& lock, NodeId node,
                          Nanos now) {
  const EventIndex start = record.previous({Kind::node_started, 0, node}, index_after(record, now));
  if (start == kNoEvent || record.event(start).incarnation() <= 1) return kNoEvent;
  return now - record.event(start).at < lock.restart_delay ? start : kNoEvent;
}

EventIndex violation_index(const Record& record, const Finding& finding) {
  EventIndex index = index_after(record, finding.overlap.begin);
  for (const std::uint32_t event : finding.events) {
    if (event < record.history.events.size()) index = std::max(index, event + 1);
  }
  return index;
}

std::string ending_text(const Grant& grant, Nanos at) {
  const auto is_past = [at](const check::Moment& one) { return one.happened() && one.at <= at; };
  if (is_past(grant.release_called)) {
    return "it had begun to release it at " + seconds(grant.release_called.at);
  }
  if (!grant.acquired && is_past(grant.returned)) {
    return "its acquire had failed at " + seconds(grant.returned.at);
  }
  return is_past(grant.lost) ? "it had been notified of the loss at " + seconds(grant.lost.at) : "";
}

// Adds a step such as "A acquired jobs; its lease was valid until 9.900 s". For a failed acquire,
// adds only the call.
void add_acquired(Chain& chain, const Record& record, const Grant& grant, int weight) {
  if (!grant.acquired) return chain.add(grant.called.event, weight);

  // Show the end of the lease as the client last computed it, if the history records that.
  std::string text = acquired_text(record, grant);
  const bool renewed = grant.renewed_until >= 0;
  const Nanos until = renewed ? grant.renewed_until : grant.acquired_until;
  if (until >= 0) {
    text += fmt::format("; {}its lease {} until {}", renewed ? "after renewal, " : "",
                        lease_end_changed(record, grant, until) ? "was due to last" : "was valid",
                        seconds(until));
  }
  chain.add(grant.returned.event, weight, text);
}

// Explains how the second client could acquire the lock while the first one still relied on it.
// Offers every step that may matter. The chain later keeps those with the highest weights.
void trace_two_holders(Chain& chain, const Record& record, const Finding& finding,
                       int late_write_weight) {
  const Grant* first = record.grant(finding.first_grant);
  const Grant* second = record.grant(finding.second_grant);
  if (first == nullptr || second == nullptr || !second->acquired) return;
  const auto [entered_at, entered] = second->returned;  // When the second client got the lock.

  // 1. The two acquires. The second one is the violation.
  add_acquired(chain, record, *first, weight::kAcquire);
  std::string text = acquired_text(record, *second);
  const bool overlaps = first->section.begin <= entered_at && entered_at < first->section.end;
  if (overlaps) {
    text += fmt::format(" while {} was still in its critical section", record.actor(first->actor));
  }
  chain.add(entered, weight::kViolation, text);

  // 2. Why the servers that voted for the second client lacked the first client's key. If no
  // current master voted for it, the second client must have used a former master.
  std::vector<NodeId> nodes = voters(record, *second);
  if (nodes.empty()) {
    nodes = record.masters(*second->setup, entered);
    add_stale_master_keys(chain, record, *second, nodes);
  }
  add_key_loss(chain, record, *first, nodes, entered);

  // 3. Whether an acquire was itself flawed: too slow, with early votes, or of another lock.
  add_delayed_acquire(chain, record, *second);
  add_early_votes(chain, record, *first);
  add_early_votes(chain, record, *second);
  for (const Grant* holder : holders_of(record, finding)) {
    if (holder != second && second->setup->is_shared()) {
      add_acquired(chain, record, *holder, weight::kAccess);
    }
  }
  if (first->resource != second->resource) chain.mark_decisive(entered);

  // 4. What happened to the first client in the meantime: the end of its lease, and an
  // access that it was stuck in.
  const bool lease_ran_out =
      first->window_end < entered &&
      record.event(first->window_end).is(Kind::valid_until_reached, Kind::loss_notified);
  if (lease_ran_out) chain.add(first->window_end, weight::kContext);
  add_hung_access(chain, record, *first, entered);

  // 5. What the first client did although it had lost the lock.
  add_ignored_loss(chain, record, *first);
  add_aftermath(chain, record, *first, *second, late_write_weight);
}

void trace_client(Chain& chain, const Record& record, const Finding& finding) {
  const Grant* const grant = record.grant(finding.first_grant);
  if (grant == nullptr) return;

  add_acquired(chain, record, *grant, weight::kAcquire);
  chain.add(grant->called.event, weight::kFiller);
  for (const EventIndex index : {grant->release_called.event, grant->lost.event, grant->window_end,
                                 grant->release_returned.event}) {
    if (index <= violation_index(record, finding)) chain.add(index, weight::kContext);
  }
}

}  // namespace holdfast::report
