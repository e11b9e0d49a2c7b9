#include "reports/explain/explainers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "reports/diagnose/messages.h"
#include "reports/explain/key_loss.h"
#include "reports/explain/late_writes.h"
#include "reports/explain/leftover_keys.h"
#include "reports/explain/text.h"
#include "reports/explain/tracing.h"
#include "reports/explain/transcript.h"

namespace holdfast::report {
namespace {

using check::Check;
using check::Finding;

// Returns the name of the first grant's lock, or else of the finding's resource.
std::string lock_name(const Record& record, const Finding& finding) {
  const Grant* grant = record.grant(finding.first_grant);
  const bool known = grant != nullptr && grant->resource != 0;
  return record.resource(known ? grant->resource : finding.resource);
}

// Returns ": " and the error with which a call or a process ended at `index`, or "" if there is
// none.
std::string error_clause(const Record& record, EventIndex index) {
  const std::size_t note = index == kNoEvent ? 0 : record.event(index).note;
  return note != 0 && note < record.history.notes.size() ? ": " + record.history.notes[note] : "";
}

// Formats a holder as "A (token 7, since 2.103 s)".
std::string holder_text(const Record& record, history::ActorId actor, history::GrantId id,
                        Nanos since) {
  const Grant* grant = record.grant(id);
  const std::string client = record.actor(actor);
  if (grant != nullptr && grant->setup->has_readers) {
    return fmt::format("{} ({} since {})", client, grant->reads ? "reading" : "writing",
                       seconds(since));
  }
  if (grant != nullptr && grant->fencing_token != 0) {
    return fmt::format("{} (token {}, since {})", client, record.fencing_text(grant->fencing_token),
                       seconds(since));
  }
  return fmt::format("{} (since {})", client, seconds(since));
}

// Describes a late access, and why the resource did or did not stop it. `write.late` must be set.
std::string late_clause(const Record& record, const LateWrite& write) {
  const Event& late = record.event(write.late);
  const Event& other = record.event(write.later_owner);
  const std::string who = fmt::format("at {} {}", seconds(late.at), record.actor(late.actor));
  if (!write.accepted && late.protection() != history::Protection::none) {
    return fmt::format("{}'s late write was refused by {}", who, noun_of(late.protection()));
  }
  if (!write.accepted) {
    return fmt::format("{}'s late {} was refused: its fencing token {} is older than {}", who,
                       late.is_write() ? "write" : "read",
                       record.fencing_text(late.fencing_token()),
                       record.fencing_text(other.fencing_token()));
  }

  const std::string wrote = fmt::format("{} wrote value {}", who, late.value());
  const bool both_fenced = late.fencing_token() != 0 && other.fencing_token() != 0;
  if (!both_fenced) {
    return fmt::format("{} after {}'s write had been accepted", wrote, record.actor(other.actor));
  }
  if (late.fencing_token() == other.fencing_token()) {
    return fmt::format("{} after {}'s write with the same token {}", wrote,
                       record.actor(other.actor), record.fencing_text(late.fencing_token()));
  }
  return fmt::format("{} with token {} after token {} had been accepted", wrote,
                     record.fencing_text(late.fencing_token()),
                     record.fencing_text(other.fencing_token()));
}

// Returns the name of the lock, or of the guarded resource if the two clients used different locks.
std::string shared_resource(const Record& record, const Finding& finding) {
  const Grant* first = record.grant(finding.first_grant);
  const Grant* second = record.grant(finding.second_grant);
  const bool one_lock =
      first != nullptr && second != nullptr && first->resource == second->resource;
  return record.resource(one_lock ? first->resource : finding.resource);
}

// Describes the stale write, the newer write that it followed, and when each writer had acquired.
Summary summarize_stale_write(const Record& record, const Finding& finding) {
  // The finding may name the two writers in either order.
  LateWrite write = late_write(record, finding.first_grant, finding.second_grant);
  if (!write.accepted) write = late_write(record, finding.second_grant, finding.first_grant);
  if (write.late == kNoEvent) {
    return {fmt::format("At {} {} accepted a write from {} after a write from the later holder {}",
                        seconds(finding.overlap.begin), record.resource(finding.resource),
                        record.actor(finding.first_actor), record.actor(finding.second_actor))};
  }

  const Event& late = record.event(write.late);
  const Event& newer = record.event(write.later_owner);
  const auto write_text = [&](const Event& e) {
    const std::string token =
        e.fencing_token() == 0 ? ""
                               : fmt::format(" (token {})", record.fencing_text(e.fencing_token()));
    return fmt::format("{}'s write of value {}{}", record.actor(e.actor), e.value(), token);
  };
  Summary summary{fmt::format("At {} {} accepted {}, although it had accepted {} at {}",
                              seconds(late.at), record.resource(late.resource), write_text(late),
                              write_text(newer), seconds(newer.at))};

  const Grant* first = record.grant(late.grant);
  const Grant* second = record.grant(newer.grant);
  if (first != nullptr && second != nullptr && first->acquired && second->acquired) {
    summary.details = {fmt::format("{} had acquired at {}, {} at {}", record.actor(first->actor),
                                   seconds(first->returned.at), record.actor(second->actor),
                                   seconds(second->returned.at))};
  }
  return summary;
}

// Describes the clients that had the lock at once, the length of the overlap, and any late write.
Summary summarize_overlap(const Record& record, const Finding& finding) {
  const char* const verb =
      finding.check == Check::mutual_exclusion ? "held" : "had a valid lease on";
  Summary summary{fmt::format(
      "At {} two clients {} {}: {} and {}", seconds(finding.overlap.begin), verb,
      shared_resource(record, finding),
      holder_text(record, finding.first_actor, finding.first_grant, finding.first.begin),
      holder_text(record, finding.second_actor, finding.second_grant, finding.second.begin))};

  const auto holders = holders_of(record, finding);
  if (holders.size() > 2) {
    std::vector<std::string> names;
    names.reserve(holders.size());
    for (const Grant* one : holders) {
      names.push_back(holder_text(record, one->actor, one->id, one->returned.at));
    }
    summary.headline = fmt::format("At {} the {} permits of {} were exceeded: {} {} it",
                                   seconds(finding.overlap.begin), names.size() - 1,
                                   shared_resource(record, finding), listed(names), verb);
  }

  summary.details = {"overlap " + span(finding.overlap.length())};
  if (holders.size() == 2 && holders[0]->resource != holders[1]->resource) {
    summary.details.push_back(fmt::format("they used different locks, {} and {}",
                                          record.resource(holders[0]->resource),
                                          record.resource(holders[1]->resource)));
  }
  const LateWrite write = late_write(record, finding.first_grant, finding.second_grant);
  if (write.late != kNoEvent) summary.details.push_back(late_clause(record, write));
  return summary;
}

void trace_overlap(Chain& chain, const Record& record, const Finding& finding) {
  trace_two_holders(chain, record, finding, weight::kLateWrite);
}

void trace_stale_write(Chain& chain, const Record& record, const Finding& finding) {
  trace_two_holders(chain, record, finding, weight::kViolation);
}

// Describes when the client wrongly believed that it held the lock, and which masters lacked its
// key.
Summary summarize_key_lost(const Record& record, const Finding& finding) {
  const std::string belief = fmt::format(
      "From {} until {} {} believed that it held {}", seconds(finding.overlap.begin),
      seconds(finding.overlap.end), record.actor(finding.first_actor), lock_name(record, finding));
  const Grant* grant = record.grant(finding.first_grant);
  if (grant == nullptr) return {belief + ", but too few servers held its key"};

  const history::LockSetup& lock = *grant->setup;
  const EventIndex index = index_after(record, finding.overlap.begin);
  std::vector<std::string> missing;
  for (const NodeId node : record.masters(lock, index)) {
    if (record.own_key_at(node, *grant, index) == nullptr) missing.push_back(record.node(node));
  }

  if (lock.nodes.size() == 1) {
    return {fmt::format("{}, but {}, the current master, did not hold its key", belief,
                        listed(missing))};
  }
  Summary summary{fmt::format("{}, but {} of {} servers held its key ({} needed)", belief,
                              lock.nodes.size() - missing.size(), lock.nodes.size(), lock.quorum)};
  if (!missing.empty()) summary.details = {"missing on " + listed(missing)};
  return summary;
}

// Explains why the masters lacked the holder's key when the violation began. Adds the acquire, the
// loss of the key, and the last successful renewal.
void trace_lost_quorum(Chain& chain, const Record& record, const Finding& finding) {
  const Grant* grant = record.grant(finding.first_grant);
  if (grant == nullptr) return;

  const EventIndex violation = index_after(record, finding.overlap.begin);
  add_acquired(chain, record, *grant, weight::kAcquire);
  add_key_loss(chain, record, *grant, record.masters(*grant->setup, violation), violation);
  if (grant->renewed.event < violation) chain.add(grant->renewed.event, weight::kContext);
}

// Describes what a client did to another grant's key.
Summary summarize_non_owner_write(const Record& record, const Finding& finding) {
  const EventIndex change =
      last_event_of(record, finding, Kind::key_deleted, Kind::key_ttl_changed, Kind::key_set);
  const history::Message* const command = command_behind(record, change);
  const std::string writer =
      command == nullptr ? record.actor(finding.first_actor) : caller_name(record, *command);
  const std::string owner = record.actor(finding.second_actor);
  const Event& e = record.event(change);
  std::string_view did = "changed the TTL of";
  if (e.is(Kind::key_deleted)) did = "deleted";
  if (e.is(Kind::key_set)) did = "overwrote";
  const StoredKey* key = record.changed_by(change);
  Summary summary{fmt::format("At {} {} {} the key {} on {}, owned by {}", seconds(e.at), writer,
                              did, lock_name(record, finding), record.node(e.node), owner)};
  if (key != nullptr) summary.headline += " since " + seconds(key->set.at);
  return summary;
}

// Lists when the grant's key was due to expire on each current or former master, as of the event
// `index`. An example is ": n1 until 5.000 s (no longer the master), n2 until 5.100 s". Skips keys
// without a TTL, and returns "" if there is nothing to list.
std::string key_deadlines(const Record& record, const Grant& grant, EventIndex index) {
  const std::vector<NodeId> masters = record.masters(*grant.setup, index);
  std::string text;
  for (const StoredKey& key : record.keys) {
    // A live run records a key again when it promotes a replica, so only the latest one counts.
    if (key.grant != grant.index || &key != record.last_own_key(key.node, grant, index)) continue;
    const Nanos deadline = record.deadline_before(key, index).deadline;
    if (deadline < 0 || !record.was_master(*grant.setup, key.node, index)) continue;

    text += fmt::format("{} {} until {}{}", text.empty() ? ":" : ",", record.node(key.node),
                        seconds(deadline),
                        contains(masters, key.node) ? "" : " (no longer the master)");
  }
  return text;
}

// Describes a lease that had already ended when it was granted, or that outlasts its keys.
Summary summarize_validity(const Record& record, const Finding& finding) {
  const EventIndex computed =
      last_event_of(record, finding, Kind::validity_checked, Kind::valid_until);
  const std::string client = record.actor(finding.first_actor);
  const std::string lock = lock_name(record, finding);
  if (finding.is_avoidable_harm()) {
    return {fmt::format("At {} {} was granted {} with a deadline that had already passed",
                        seconds(finding.overlap.begin), client, lock)};
  }

  const Event& e = record.event(computed);
  if (e.validity_end() <= e.at) {
    return {fmt::format("At {} {} was granted {}, although its lease had already ended at {}",
                        seconds(e.at), client, lock, seconds(e.validity_end()))};
  }

  const bool is_renewal = e.is(Kind::validity_checked) && e.renewal();
  Summary summary{fmt::format(
      "At {} {}'s {} on {} was considered valid until {}, longer than a quorum of servers would "
      "keep its key",
      seconds(e.at), client, is_renewal ? "renewal" : "lease", lock, seconds(e.validity_end()))};
  if (const Grant* grant = record.grant(finding.first_grant)) {
    summary.headline += key_deadlines(record, *grant, computed);
  }
  const history::LockSetup* setup = record.lock(e.resource);
  if (setup != nullptr &&
      record.history.setup.claims.claim == history::Claim::deadline_from_reply) {
    summary.details = {"the client counts the TTL from the reply instead of the request"};
  }
  return summary;
}

// Describes a client that was not told that its lease had ended: held() returned true, or the
// notification did not come.
Summary summarize_loss_notification(const Record& record, const Finding& finding) {
  const EventIndex held = last_event_of(record, finding, Kind::held_returned);
  const std::string client = record.actor(finding.first_actor);
  const std::string lock = lock_name(record, finding);

  if (finding.second_grant != 0) {
    std::string_view what = "had still not been told that it had lost";
    if (finding.harmed_call == LockCall::renewal) what = "successfully extended";
    if (finding.seen == Cause::held_after_loss) what = "was told by held() that it still had";
    return {fmt::format("At {} {} {} {}, although {} had acquired it at {}",
                        seconds(finding.overlap.begin), client, what, lock,
                        record.actor(finding.second_actor), seconds(finding.second.begin))};
  }
  if (finding.seen == Cause::renewal_recreates_key) {
    return {fmt::format(
        "At {} {}'s renewal created its key of {} again, and {} was not told that it had lost the "
        "lock at {}",
        seconds(finding.overlap.begin), client, lock, client, seconds(finding.first.end))};
  }

  // Report the time of the event that ended the lease. If there is no such event before the
  // violation, report the end that the checker computed.
  const Grant* grant = record.grant(finding.first_grant);
  const bool expired = grant != nullptr && grant->window_end < held &&
                       record.event(grant->window_end).at <= finding.overlap.begin;
  const std::string ended =
      seconds(expired ? record.event(grant->window_end).at : finding.first.end);

  if (held != kNoEvent) {
    return {
        fmt::format("At {} {}'s held() returned true for {}, although its lease had ended at {}",
                    seconds(record.event(held).at), client, lock, ended)};
  }
  return {fmt::format(
      "At {} {} kept running without being notified that {} was lost: its lease had ended at {}",
      seconds(finding.overlap.begin), client, lock, ended)};
}

// Describes a renewal that came after the grant was over, and what had ended the grant.
Summary summarize_zombie_renewal(const Record& record, const Finding& finding) {
  const Grant* grant = record.grant(finding.first_grant);
  std::string ending = grant == nullptr ? "" : ending_text(*grant, finding.overlap.begin);
  if (ending.empty()) ending = "its lease had ended at " + seconds(finding.first.end);

  // The renewal was either sent too late, or it executed too late on a server.
  const Event& renewal = record.event(
      last_event_of(record, finding, Kind::renewal_sent, Kind::key_ttl_changed, Kind::key_set));
  return {fmt::format("At {} {} {} {}, although {}", seconds(renewal.at),
                      record.actor(finding.first_actor),
                      renewal.changes_key() ? "still changed the key" : "sent a renewal of",
                      lock_name(record, finding), ending)};
}

// Describes an acquire that failed without a reason: long before its wait was over, or on a lock
// that nobody was using.
std::string failed_acquire_text(const Record& record, const Grant& grant, Cause seen) {
  const char* const unused =
      grant.setup->permits > 1 ? "a permit was free" : "nobody else held or wanted it";
  return fmt::format("At {} {}'s acquire of {} failed after {}, although {}{}",
                     seconds(grant.returned.at), record.actor(grant.actor),
                     record.resource(grant.resource), span(grant.returned.at - grant.called.at),
                     seen == Cause::none ? unused : "it could have waited for " + span(grant.wait),
                     error_clause(record, grant.returned.event));
}

// Describes the call of an undisturbed holder that failed, or the loss that it was told of.
Summary summarize_undisturbed_hold(const Record& record, const Finding& finding) {
  std::string_view failure = "was told that it had lost";
  if (finding.harmed_call == LockCall::renewal) failure = "failed to extend";
  if (finding.harmed_call == LockCall::reentry) failure = "failed to reenter";
  if (finding.harmed_call == LockCall::release) failure = "failed to release";
  // A fault may have hit the holder earlier in the lease, and ended before the call began.
  const std::string_view spared = finding.harmed_call == LockCall::hold ? "it" : "that call";
  return {fmt::format(
      "At {} {} {} {}, although no fault had disturbed {}{}", seconds(finding.overlap.end),
      record.actor(finding.first_actor), failure, lock_name(record, finding), spared,
      error_clause(record,
                   last_event_of(record, finding, Kind::renewal_failed, Kind::release_returned)))};
}

// Describes a wait that was too long, and the masters that were in their restart delay at its end.
Summary summarize_progress(const Record& record, const Finding& finding) {
  const check::Interval wait = finding.overlap;
  const Grant* grant = record.grant(finding.first_grant);
  const bool is_semaphore = grant != nullptr && grant->setup->permits > 1;
  Summary summary{
      fmt::format("From {} to {} {} waited {} for {} and no client acquired it, although {}",
                  seconds(wait.begin), seconds(wait.end), record.actor(finding.first_actor),
                  span(wait.length()), lock_name(record, finding),
                  is_semaphore ? "not all permits were held" : "no lease was valid")};
  if (grant == nullptr) return summary;
  const bool has_failed =
      grant->called.at == wait.begin && !grant->acquired && grant->returned.at == wait.end;
  if (has_failed) summary.headline = failed_acquire_text(record, *grant, finding.seen);
  if (grant->acquired) summary.details = {"it got the lock at " + seconds(grant->returned.at)};
  const Nanos whole = record.end - grant->called.at;
  if (!grant->returned.happened() && !grant->crashed.happened() && whole > wait.length()) {
    summary.headline +=
        fmt::format("; it was still waiting when the run ended, {} after its call", span(whole));
  }

  std::vector<NodeId> restarted = record.masters(*grant->setup, index_after(record, wait.end - 1));
  std::erase_if(restarted, [&](NodeId node) {
    return recent_restart(record, *grant->setup, node, wait.end) == kNoEvent;
  });
  if (!restarted.empty()) {
    summary.details.push_back(fmt::format("excluded from the quorum for {} after a restart: {}",
                                          span(grant->setup->restart_delay),
                                          listed_nodes(record.history, restarted)));
  }
  return summary;
}

// Describes a call that took too long. Only an acquire or a release records its bound; a driver's
// extend or held() call gets a general sentence.
Summary summarize_bounded_calls(const Record& record, const Finding& finding) {
  const EventIndex called =
      last_event_of(record, finding, Kind::acquire_called, Kind::release_called);
  const std::string client = record.actor(finding.first_actor);
  const std::string lock = lock_name(record, finding);

  if (called == kNoEvent || record.event(called).at > finding.overlap.begin) {
    return {fmt::format("{}'s call on {}, made at {}, exceeded its time bound at {}", client, lock,
                        seconds(finding.first.begin), seconds(finding.overlap.begin))};
  }

  const Event& e = record.event(called);
  return {fmt::format("{}'s {} of {}, called at {}, had not returned within its bound of {} at {}",
                      client, e.kind == Kind::acquire_called ? "acquire" : "release", lock,
                      seconds(e.at), span(e.call_bound()), seconds(finding.overlap.begin))};
}

// Describes the crash, with the library's error message if the history has it.
Summary summarize_library_crash(const Record& record, const Finding& finding) {
  const EventIndex crash =
      last_event_of(record, finding, Kind::process_crashed, Kind::thread_failed);
  const bool goes_on = crash != kNoEvent && record.event(crash).is(Kind::thread_failed);
  return {
      fmt::format("At {} {}'s lock library {}{}", seconds(finding.overlap.begin),
                  record.actor(finding.first_actor),
                  goes_on ? "had an uncaught error in the background" : "crashed the application",
                  error_clause(record, crash))};
}

// Describes a renewal that reported success, although it had not extended the key.
Summary summarize_false_renewal(const Record& record, const Finding& finding) {
  const std::string client = record.actor(finding.first_actor);
  const std::string lock = lock_name(record, finding);
  Summary summary{
      fmt::format("At {} {}'s renewal of {} reported success, but had not extended its key",
                  seconds(finding.overlap.begin), client, lock)};
  if (const Grant* grant = record.grant(finding.first_grant)) {
    summary.headline += key_deadlines(record, *grant, index_after(record, finding.overlap.begin));
  }
  return summary;
}

Summary summarize_busy_loop(const Record& record, const Finding& finding) {
  return {fmt::format("From {} to {} {} sent {} commands for {} to {} in a row",
                      seconds(finding.first.begin), seconds(finding.first.end),
                      record.actor(finding.first_actor), check::kBusyCommands,
                      lock_name(record, finding), record.node(finding.node))};
}

// Describes two grants with the same fencing token, or whose tokens are in the wrong order.
Summary summarize_token_order(const Record& record, const Finding& finding) {
  const std::string first = record.fencing_text(record.grant(finding.first_grant)->fencing_token);
  const std::string second = record.fencing_text(record.grant(finding.second_grant)->fencing_token);
  const std::string earlier = record.actor(finding.first_actor);
  const std::string later = record.actor(finding.second_actor);
  const std::string lock = lock_name(record, finding);

  if (first == second) {
    return {fmt::format("{} and {} both got fencing token {} for {}", earlier, later, first, lock)};
  }
  return {
      fmt::format("{} had token {} for {}, and then {} had token {}: a later grant did not get a "
                  "higher fencing token",
                  earlier, first, lock, later, second)};
}

// Names the harm, and describes the finding's last event.
Summary summarize_last_event(const Record& record, const Finding& finding) {
  HOLDFAST_CHECK(!finding.events.empty());
  return {fmt::format("At {} {} had {}: {}", seconds(finding.overlap.begin),
                      record.actor(finding.first_actor), check::info(finding.check).harm,
                      describe(record, record.event(finding.events.back())))};
}

// Describes a write that was based on an outdated read.
Summary summarize_lost_update(const Record& record, const Finding& finding) {
  const std::string at = seconds(finding.overlap.begin);
  const std::string writer = record.actor(finding.first_actor);
  const std::string other = record.actor(finding.second_actor);
  const std::string what = record.resource(finding.resource);

  // Without the resource's access log, the order of the two writes is unknown.
  if (!record.history.setup.evidence.resource) {
    return {fmt::format("At {} {} updated {} from the same value as {} had, so one update was lost",
                        at, writer, what, other)};
  }
  return {fmt::format("At {} {} overwrote {}, which {} had changed since {} had read it", at,
                      writer, what, other, writer)};
}

// Explains how two clients whose writes conflict both came to hold the lock. Adds nothing if the
// finding has no second grant.
void trace_writers(Chain& chain, const Record& record, const Finding& finding) {
  if (finding.second_grant == 0) return;

  // trace_two_holders() expects the client that acquired the lock earlier to come first.
  Finding ordered = finding;
  const Grant* first = record.grant(finding.first_grant);
  const Grant* second = record.grant(finding.second_grant);
  if (first != nullptr && second != nullptr && second->returned.event < first->returned.event) {
    std::swap(ordered.first_grant, ordered.second_grant);
    std::swap(ordered.first_actor, ordered.second_actor);
  }
  trace_two_holders(chain, record, ordered, weight::kViolation);
}

// Adds the read that the violating write was based on, unless both were made under the same grant.
void trace_unlocked_read(Chain& chain, const Record& record, const Finding& finding) {
  // Search backwards for the writer's last successful read of the resource.
  for (EventIndex i = index_after(record, finding.overlap.begin); i-- > 0;) {
    const Event& e = record.event(i);
    const bool is_read = e.is(Kind::access_executed) && e.is_accepted() && !e.is_write();
    if (!is_read || e.actor != finding.first_actor || e.resource != finding.resource) continue;

    if (e.grant == finding.first_grant) return;
    const char* how = e.grant == 0 ? ", made without the lock" : ", made under an earlier lease";
    return chain.add(i, weight::kFault, describe(record, e) + how);
  }
}

Summary summarize_oversold(const Record& record, const Finding& finding) {
  const auto& workloads = record.history.setup.workloads;
  const auto stock = std::ranges::find(workloads, finding.resource, &history::DataChecks::resource);
  return {fmt::format(
      "At {} {} sold an item from {}, which was already sold out (initial quantity: {})",
      seconds(finding.overlap.begin), record.actor(finding.first_actor),
      record.resource(finding.resource), stock == workloads.end() ? 0 : stock->start)};
}

// Returns the value of the account after its last accepted write.
std::int64_t balance(const Record& record, const history::DataChecks& account) {
  std::int64_t value = account.start;
  for (const Event& e : record.history.events) {
    const bool written = e.kind == Kind::access_executed && e.is_accepted_write();
    if (written && e.resource == account.resource) value = e.value();
  }
  return value;
}

// Compares the final total of the accounts that declare `sum` with their initial total.
Summary summarize_sum(const Record& record, const Finding& finding) {
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::vector<std::string> names;
  for (const history::DataChecks& account : record.history.setup.workloads) {
    if (!account.checks.contains("sum")) continue;
    start += account.start;
    end += balance(record, account);
    names.push_back(record.resource(account.resource));
  }

  return {fmt::format("After all clients finished, {} held {} in total, not {} as at the start",
                      listed(names), end, start),
          {fmt::format("the last write was {}'s to {} at {}", record.actor(finding.first_actor),
                       record.resource(finding.resource), seconds(finding.overlap.begin))}};
}

// Adds each crash of a client that had written, together with its last accepted write. Such a crash
// may have interrupted a transfer between two accounts.
void trace_partial_updates(Chain& chain, const Record& record, const Finding& finding) {
  const EventIndex violation = violation_index(record, finding);
  std::map<history::ActorId, EventIndex> last_write;
  for (EventIndex i = 0; i < violation; ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::access_executed) && e.is_accepted_write()) last_write[e.actor] = i;
    if (!e.is(Kind::process_crashed) || !last_write.contains(e.actor)) continue;
    chain.add(last_write[e.actor], weight::kIndirect);
    chain.add_effects({i}, weight::kFault, describe(record, e));
  }
}

// Describes the first and the repeated run of a task. Each run is one write, and the finding's
// first access is the first run.
Summary summarize_runs_once(const Record& record, const Finding& finding) {
  const auto& events = record.history.events;
  if (const EventIndex job = last_event_of(record, finding, Kind::job_started); job != kNoEvent) {
    return {fmt::format(
        "{} ran the job {} at {}, and {} ran it again at {}", record.actor(finding.second_actor),
        record.history.tokens[events[job].token], seconds(events[finding.events.front()].at),
        record.actor(finding.first_actor), seconds(finding.overlap.begin))};
  }

  const auto is_access = [&](EventIndex index) { return events[index].is(Kind::access_executed); };
  const Event& first = events[*std::ranges::find_if(finding.events, is_access)];
  return {fmt::format("{} was run at {} by {}, and again at {} by {}",
                      record.resource(finding.resource), seconds(first.at),
                      record.actor(first.actor), seconds(finding.overlap.begin),
                      record.actor(finding.first_actor))};
}

// Describes the one event that shows a violation of an application.
Summary summarize_application(const Record& record, const Finding& finding) {
  const EventIndex index = last_event_of(record, finding, Kind::check_returned, Kind::client_done,
                                         Kind::work_stopped, Kind::pattern_seen);

  const Event& event = record.event(index);
  const std::string at = seconds(event.at), copy = record.actor(event.actor);
  const std::string& note = record.history.notes[event.note];
  if (event.is(Kind::work_stopped)) return {"The work did not resume"};
  if (event.is(Kind::pattern_seen)) return {copy + " left a gap for another request"};
  if (event.is(Kind::client_done)) return {fmt::format("At {} {} ended with {}", at, copy, note)};
  return {fmt::format("At {} the check of the data failed: {}", at, note)};
}

Summary summarize_printed_overlap(const Record& record, const Finding& finding) {
  return {fmt::format("At {} {} printed its begin line, but {} had not printed its end line",
                      seconds(finding.overlap.begin), record.actor(finding.second_actor),
                      record.actor(finding.first_actor))};
}

constexpr HighlightedLanes kWriters{.second = true, .resource = true};
constexpr HighlightedLanes kServer{.first = false, .node = true};

}  // namespace

// Returns how to present a violation of the check: the function that writes its summary, the
// tracers that collect its causes, in that order, and the lanes to highlight in the picture.
Explainer explainer(Check check) {
  switch (check) {
    case Check::mutual_exclusion:
    case Check::lease_exclusion:
      return {.summarize = summarize_overlap,
              .tracers = {trace_overlap},
              .lanes = {.second = true},
              .label = "overlap",
              .is_overlap = true,
              .last_event_weight = weight::kFiller};
    case Check::stale_write:
      return {.summarize = summarize_stale_write,
              .tracers = {trace_stale_write},
              .lanes = kWriters,
              .is_overlap = true,
              .last_event_weight = weight::kFiller};
    case Check::key_lost:
      return {.summarize = summarize_key_lost,
              .tracers = {trace_lost_quorum},
              .lanes = {.node = true},
              .label = "no quorum",
              .is_overlap = true,
              .last_event_weight = weight::kContext};
    case Check::non_owner_write:
      return {summarize_non_owner_write, {trace_client}, {.node = true}};
    case Check::zombie_renewal:
      return {summarize_zombie_renewal, {trace_client}};
    case Check::key_left_behind:
      return {summarize_key_left_behind, {trace_client, trace_leftover_keys}, kServer};
    case Check::progress:
    case Check::slow_handover:
      return {summarize_progress, {trace_client, trace_leftover_keys}};
    case Check::loss_notification:
      return {summarize_loss_notification, {trace_client}};
    case Check::validity:
      return {summarize_validity, {trace_client}};
    case Check::bounded_calls:
      return {summarize_bounded_calls, {trace_client}};
    case Check::library_crash:
      return {summarize_library_crash, {trace_client}};
    case Check::false_renewal:
      return {summarize_false_renewal, {trace_client}};
    case Check::undisturbed_hold:
      return {summarize_undisturbed_hold, {trace_lost_quorum, trace_client}};
    case Check::busy_loop:
      return {summarize_busy_loop, {trace_client}};
    case Check::token_order:
      return {summarize_token_order, {trace_overlap}, {.second = true}};
    case Check::lost_update:
      return {summarize_lost_update, {trace_writers, trace_unlocked_read, trace_client}, kWriters};
    case Check::oversold:
      return {summarize_oversold, {trace_writers, trace_unlocked_read, trace_client}, kWriters};
    case Check::sum:
      return {
          summarize_sum, {trace_writers, trace_partial_updates, trace_client}, {.resource = true}};
    case Check::final_data:
    case Check::keeps_working:
    case Check::lock_misuse:
      return {summarize_application};
    case Check::printed_overlap:
      return {summarize_printed_overlap, {}, {.second = true}};
    case Check::runs_once:
      return {summarize_runs_once, {trace_writers, trace_client}, kWriters};
    default:
      return {summarize_last_event, {trace_client}};
  }
}

}  // namespace holdfast::report
