// The index of a history that checks, explanations and pictures share. It lists the grants with
// their critical sections and validity windows, and the lifetime of each key on each node.
// TimelineBuilder fills it in.
//
// Intervals are conservative, so that a reported overlap is real: when in doubt, an interval starts
// late and ends early.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <tuple>
#include <vector>

#include "reports/check/finding.h"
#include "reports/check/index/overlap_index.h"
#include "reports/check/interval.h"
#include "reports/history/history.h"

namespace holdfast::check {

using history::ActorId;
using history::Event;
using history::GrantId;
using history::Kind;
using history::kNoTtl;
using history::Nanos;
using history::NodeId;
using history::ResourceId;
using history::TokenId;

using KeySpanIndex = std::uint32_t;  // An index into Timeline::key_spans. 0 means none.
using LockIndex = std::uint16_t;     // An index into Setup::locks.
inline constexpr LockIndex kNoLock = 0xFFFF;

// Makes `lists` hold `count` empty lists, and keeps their memory.
template <typename List>
void reset_lists(std::vector<List>& lists, std::size_t count) {
  lists.resize(count);
  for (List& list : lists) list.clear();
}

// An optional reference to an event, with the event's time.
struct Moment {
  Nanos at = 0;
  EventIndex event = kNoEvent;
  bool happened() const { return event != kNoEvent; }
  // Compares positions in the history. Returns false unless both events happened.
  bool before(const Moment& other) const {
    return happened() && other.happened() && event < other.event;
  }
};

inline bool overlap(const Interval& a, const Interval& b) {
  return !a.empty() && !b.empty() && a.begin < b.end && b.begin < a.end;
}
inline Interval intersection(const Interval& a, const Interval& b) {
  return {std::max(a.begin, b.begin), std::min(a.end, b.end)};
}

// One acquire call, successful or not, and the resulting lease. A reentrant acquire refers to its
// outer grant and has no critical section or validity window of its own.
struct Grant {
  GrantId id = 0;
  GrantIndex index = 0;  // Its position in Timeline::grants.
  ActorId actor = 0;
  std::uint32_t incarnation = 0;
  LockIndex lock = kNoLock;
  ResourceId resource = 0;                    // The lock's name.
  const history::LockSetup* setup = nullptr;  // Null only in the unused element 0.
  GrantIndex outer = 0;                       // The outermost grant, which may be this one.
  GrantIndex previous_of_actor = 0;           // The same client's previous acquire call.
  TokenId token = 0;                          // The token of the successful attempt.
  bool acquired = false;
  bool reads = false;            // It asks for a read lock.
  bool records_requests = true;  // These three are from the client's history::LockClaims.
  history::Claim claim = history::Claim::handle;
  history::Waiting waiting = history::Waiting::limited;
  bool window_known = false;  // The history records when the validity window ends.
  bool section_open = false, window_open = false, window_ended = false;
  std::optional<history::AcquireOutcome> acquire_outcome;  // Empty until the call returns.
  std::optional<history::ReleaseOutcome> release_outcome;
  std::int64_t fencing_token = 0;  // 0 if the lock issues no fencing tokens.
  Nanos valid_until = -1;  // The lease's latest value in true time, or -1 after a clock fault.
  // The end of the validity window as the client computed it after the acquire, and after the last
  // renewal that left some time, or -1. Only explanations use these.
  Nanos acquired_until = -1, renewed_until = -1;
  Nanos wait = 0;  // How long the caller was willing to wait for the lock.
  Nanos acquire_bound = 0, release_bound = 0;
  Nanos lease = 0;            // The declared TTL.
  KeySpanIndex last_key = 0;  // The grant's key that disappeared last.
  Nanos ttl_excess = 0;       // By how much the last TTL that the client set exceeds `lease`.
  bool watchdog = false;      // The lock renews the lease by itself.

  Moment called, last_attempt, returned;
  Moment sent;     // When the successful attempt was sent. Without a record of attempts, `called`.
  Moment granted;  // The servers granted the lock no earlier than this. It orders the holders.
  Moment release_called, release_sent, release_returned;
  Moment renewed;        // The last successful renewal.
  Moment lost, crashed;  // The first loss notification, and the client's crash.
  Moment denied;         // The first false result of held().
  Interval section, window;
  EventIndex section_end = kNoEvent, window_end = kNoEvent;  // kNoEvent if the run ended first.

  // Returns true for the lock core, whose attempts and leases allow stricter checks.
  bool tracks_lease() const { return claim == history::Claim::handle; }
  // Returns when `moment` happened or, failing that, when the client crashed, or else `never`.
  Nanos time_of(const Moment& moment, Nanos never) const {
    if (moment.happened()) return moment.at;
    return crashed.happened() ? crashed.at : never;
  }
  // Returns the event after which the client has no more use for its keys: the failure of the
  // acquire, or the return of the release.
  const Moment& finished() const { return acquired ? release_returned : returned; }
  // Returns true if the client believed that it held the lock, but had no work to do under it.
  bool left_at_once() const {
    return section.empty() && release_called.happened() && release_called.at == returned.at &&
           !denied.happened() && !lost.happened() && window_end == release_called.event;
  }
  // Returns when the acquire or the last renewal succeeded.
  Nanos confirmed_at() const { return std::max(returned.at, renewed.at); }
  // Returns a number that identifies the client and its incarnation.
  std::uint64_t owner() const { return std::uint64_t{incarnation} << 16 | actor; }
  bool same_owner(const Grant& other) const { return owner() == other.owner(); }
};

// A renewal whose call the history shows. A library's own watchdog makes none.
struct Renewal {
  Moment called;
  Moment returned;  // If it never returned, `at` is the run's end.
  bool succeeded = false;
};

// Where a lock key is stored.
struct KeyPlace {
  LockIndex lock = kNoLock;
  NodeId node = 0;
  std::uint8_t entry = 0;  // See Event::entry().
};

// The place of a lock key, together with its owner.
struct KeyIdentity : KeyPlace {
  TokenId token = 0;
  ActorId setter = 0;    // The client that set the key, even if this is a replica's copy, or 0.
  GrantIndex grant = 0;  // The grant that owns the token, or 0 if unknown.
};

// The lifetime of a lock key on one node, across all renewals. Explanations describe these.
struct StoredKey : KeyIdentity {
  Moment set;
  Moment removed;  // The event that removed or overwrote the key. If none, `at` is the run's end.
  KeySpanIndex last_span = 0;  // The span that gave the key its last deadline.
};

// A period in which a lock key on one node has the same token and deadline. The checks work on
// spans. A change of the TTL or of the node's clock starts a new span. Unlike its StoredKey, a span
// continues while the node is down, because no other client can take the key then.
struct KeySpan : KeyIdentity {
  KeySpanIndex previous = 0;  // The span that gave the same StoredKey its previous deadline, or 0.
  bool visible = false;       // The node served one of the lock's addresses when the span began.
  // By how much the TTL that the owner last set exceeds its lease, by the node's clock.
  Nanos ttl_excess = 0;
  bool exceeds_lease = false;  // The owner set a TTL that is longer than its declared lease.
  EventIndex opened = kNoEvent, closed = kNoEvent;  // `closed` is kNoEvent if the run ended first.
  Nanos from = 0, to = 0;
  Nanos deadline = 0;  // The expiry time, kNoTtl, or kUnknownDeadline after a clock fault.
};

inline constexpr Nanos kUnknownDeadline = -2;

// A change of the key that clients see in one cell, that is, for one lock at one server address.
// `span` is 0 if the key is now absent.
struct CellChange {
  Nanos at = 0;
  EventIndex event = kNoEvent;
  std::uint32_t cell = 0;
  KeySpanIndex span = 0;
  std::uint8_t entry = 0;
};

// The keys that clients see in each cell, as of the changes applied so far.
class CellKeys {
 public:
  void reset(std::size_t cells) { reset_lists(cells_, cells); }
  void apply(const CellChange& change) {
    std::vector<KeySpanIndex>& spans = cells_[change.cell];
    if (spans.size() <= change.entry) spans.resize(change.entry + 1U);
    spans[change.entry] = change.span;
  }
  auto in(std::uint32_t cell) const {
    return cells_[cell] | std::views::filter([](KeySpanIndex span) { return span != 0; });
  }

 private:
  std::vector<std::vector<KeySpanIndex>> cells_;  // Indexed by cell and entry.
};

// A client command that overwrote, deleted or changed the TTL of an unexpired key.
struct KeyWrite {
  EventIndex event = kNoEvent;
  KeySpanIndex previous = 0;
  KeySpanIndex next = 0;  // 0 for a deletion.
};

inline constexpr std::size_t kPauseScopes = 3;
// Returns the scope of a pause or resume event as an index, which is valid even for a corrupt file.
inline std::size_t scope_index(const Event& event) {
  return static_cast<std::size_t>(event.pause_scope()) % kPauseScopes;
}

// The entries of the Timeline's lists that belong to one lock.
struct LockTimeline {
  std::vector<GrantIndex> grants, acquired;
  std::vector<CellChange> changes;
  void clear() {
    grants.clear();
    acquired.clear();
    changes.clear();
  }
};

// The speed at which time passes for a process or node from `at` on, in millionths of true time. It
// is 0 during a pause and below 1,000,000 while the clock is slow.
struct TimeRate {
  Nanos at = 0;
  Nanos ppm = 0;
};

inline std::span<const ResourceId> guarded_by(const history::LockSetup& lock) {
  return lock.guards.empty() ? std::span(&lock.resource, 1) : std::span(lock.guards);
}
// Returns a resource that both locks guard, or 0.
ResourceId common_resource(const history::LockSetup& a, const history::LockSetup& b);

class Timeline {
 public:
  // Returns the grant with this id, or 0. `actor` only speeds up the search.
  GrantIndex find(ActorId actor, GrantId id) const;
  // Returns the client's last acquire call for `lock` before `event`, or 0.
  GrantIndex latest_before(ActorId actor, LockIndex lock, EventIndex event) const;
  // Returns the grant's last renewal that was called by the time `at`. It may have returned since.
  std::optional<Renewal> renewal_at(const Grant& grant, Nanos at) const;
  // Returns the renewal that begins with the renewal_sent event `called`.
  Renewal renewal_from(EventIndex called) const;
  // Returns the first time at or after `at` from which the client runs unpaused for `duration`.
  Nanos running_from(ActorId actor, Nanos at, Nanos duration) const;
  // Returns the true time at which the client has run for `duration` since `at`, measured by its
  // own clock. The result is greater than `end` if the run ends first.
  Nanos client_deadline(ActorId actor, Nanos at, Nanos duration) const {
    return deadline_after(process_rates_[actor], at, duration);
  }
  // Returns the true time at which `duration` has passed since `at` on the node's clock.
  Nanos deadline_on_node(NodeId node, Nanos at, Nanos duration) const {
    return deadline_after(node_rates_[node], at, duration);
  }
  LockIndex lock_of(ResourceId resource) const {
    return resource < lock_of_.size() ? lock_of_[resource] : kNoLock;
  }
  // Returns the initial master of the node's replication group.
  NodeId address_of(NodeId node) const;
  std::span<const EventIndex> disruptions_from(EventIndex first) const {
    return {std::lower_bound(disruptions.begin(), disruptions.end(), first), disruptions.end()};
  }
  // Returns a span for each deadline that an event gave the key, starting with its creation.
  std::vector<KeySpan> deadlines(const StoredKey& key) const;
  // Returns the last span of deadlines() that began before `event`. The key must have been set
  // before `event`.
  const KeySpan& deadline_before(const StoredKey& key, EventIndex event) const;
  // Returns true if the key holds a token of this grant.
  bool backs(const KeySpan& span, GrantIndex grant) const {
    if (span.grant != 0 && grants[span.grant].outer == grant) return true;
    return span.token == grants[grant].token &&
           (span.setter == 0 || same_process(span.setter, grants[grant].actor));
  }
  // Returns the number of the lock's cells with enough keys that back the grant and pass `counts`.
  std::uint32_t votes(const CellKeys& visible, GrantIndex grant, const auto& counts) const {
    const auto is_vote = [&](KeySpanIndex span) {
      return backs(key_spans[span], grant) && counts(key_spans[span]);
    };
    std::uint32_t count = 0;
    for (std::uint32_t i = 0; i < grants[grant].setup->nodes.size(); ++i) {
      const auto found =
          std::ranges::count_if(visible.in(first_cell(grants[grant].lock) + i), is_vote);
      if (found >= std::max<std::ptrdiff_t>(1, grants[grant].setup->keys_needed)) ++count;
    }
    return count;
  }
  std::uint32_t votes(const CellKeys& visible, GrantIndex grant) const {
    return votes(visible, grant, [](const KeySpan&) { return true; });
  }
  bool same_process(ActorId a, ActorId b) const {
    return history_->setup.process_of(a) == history_->setup.process_of(b);
  }
  // Returns the grant that used this token, or 0 if none or several did.
  GrantIndex owner_of(TokenId token) const {
    return token < owners_.size() && owners_[token] != kAmbiguous ? owners_[token] : 0;
  }
  // Returns the lock's first cell. A cell is a (lock, address) pair. The cells of a lock are
  // numbered consecutively in the order of LockSetup::nodes.
  std::uint32_t first_cell(LockIndex lock) const { return first_cell_[lock]; }
  LockIndex lock_of_cell(std::uint32_t cell) const { return lock_of_cell_[cell]; }
  std::uint32_t cells() const { return static_cast<std::uint32_t>(lock_of_cell_.size()); }

  Nanos end = 0;                     // When the run ended.
  std::vector<Grant> grants;         // Ordered by first event. Element 0 is unused.
  std::vector<GrantIndex> acquired;  // Successful outermost grants, ordered by return time.
  std::vector<KeySpan> key_spans;    // Ordered by start time. Element 0 is unused.
  std::vector<StoredKey> keys;       // Ordered by creation.
  std::vector<CellChange> changes;
  std::vector<KeyWrite> key_writes;
  std::vector<LockTimeline> of_lock;
  std::vector<GrantIndex> calls;        // All grants, ordered by client, lock and time of the call.
  OverlapIndex pauses;                  // The key is the actor.
  std::vector<EventIndex> disruptions;  // All changes of processes, nodes, links and clocks.
  std::vector<std::vector<EventIndex>> crashes;      // The process_crashed events of each actor.
  std::vector<std::vector<EventIndex>> accesses_to;  // The access_executed events of each resource.
  std::vector<EventIndex> accesses;                  // All access_executed events.
  std::vector<EventIndex> renewals;                  // All renewal_sent events.
  std::vector<EventIndex> held_calls;                // All held_called and held_returned events.
  std::vector<EventIndex> validity_checks;           // The events that computed a valid_until.
  std::vector<EventIndex> faults;                    // All fault_fired and fault_verified events.
  std::vector<Moment> first_fired, first_verified;   // Indexed by fault number.
  EventIndex environment_failed = kNoEvent;
  Nanos clients_done_at = -1;  // When the last client finished or permanently crashed, or -1.
  bool out_of_budget = false;
  bool had_disruption = false;  // A link, node or replication stream changed state.

 protected:
  static constexpr GrantIndex kAmbiguous = 0xFFFF'FFFF;  // Several grants used the token.
  static constexpr Nanos kMillion = 1'000'000;

  Nanos deadline_after(const std::vector<TimeRate>& rates, Nanos at, Nanos duration) const;
  auto call_order(GrantIndex index) const {
    return std::tuple(grants[index].actor, grants[index].lock, grants[index].called.event);
  }

  const history::History* history_ = nullptr;
  std::vector<LockIndex> lock_of_;  // Indexed by resource.
  std::map<GrantId, GrantIndex> by_id_;
  std::vector<GrantIndex> last_grant_;  // The latest acquire call of each actor.
  std::vector<GrantIndex> owners_;      // Indexed by token.
  std::vector<std::vector<TimeRate>> process_rates_, node_rates_;
  std::vector<std::uint32_t> first_cell_;  // Indexed by lock.
  std::vector<LockIndex> lock_of_cell_;
};

}  // namespace holdfast::check
