// The registry of invariants. To add one, write invariants/<name>.cc, add its enumerator, check
// function and row to this file, and explain its violations in reports/explain/.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <holdfast/detail/assert.h>

namespace holdfast::check {

// Reports list the invariants in this order.
enum class Invariant : std::uint8_t {
  mutual_exclusion,
  lease_exclusion,
  quorum_backed,
  stale_write,
  non_owner_write,
  zombie_renewal,
  leak,
  progress,
  loss_notification,
  validity,
  bounded_calls,
  token_order,
  truthful_outcome,
  lost_update,
  oversold,
  sum,
  runs_once,
  library_crash,
  handover,
  effective_renewal,
  request_rate,
  final_check,
  printed_overlap,
  undisturbed_hold,
  keeps_working,
  lock_use,
};

// A check function calls add_violation() for each violation that it finds, and then finish().
class CheckContext;
void check_mutual_exclusion(CheckContext& context);
void check_lease_exclusion(CheckContext& context);
void check_quorum_backed(CheckContext& context);
void check_stale_write(CheckContext& context);
void check_non_owner_write(CheckContext& context);
void check_zombie_renewal(CheckContext& context);
void check_leak(CheckContext& context);
void check_progress(CheckContext& context);
void check_loss_notification(CheckContext& context);
void check_validity(CheckContext& context);
void check_bounded_calls(CheckContext& context);
void check_token_order(CheckContext& context);
void check_truthful_outcome(CheckContext& context);
void check_lost_update(CheckContext& context);
void check_oversold(CheckContext& context);
void check_sum(CheckContext& context);
void check_runs_once(CheckContext& context);
void check_library_crash(CheckContext& context);
void check_handover(CheckContext& context);
void check_effective_renewal(CheckContext& context);
void check_request_rate(CheckContext& context);
void check_final_check(CheckContext& context);
void check_printed_overlap(CheckContext& context);
void check_undisturbed_hold(CheckContext& context);
void check_keeps_working(CheckContext& context);
void check_lock_use(CheckContext& context);

// What a history must contain for an invariant to be checked. See history::Evidence.
enum Requirement : std::uint8_t {
  kClientEvents = 0,  // Every history has these.
  kServerKeys = 1,
  kLeaseEvents = 2,
  kAccessLog = 4,
  kDeclaration = 8,  // A guarded resource must list the invariant in `checked_by`.
  kDriver = 16,      // Some client's lock must be an external library.
  kApplication = 32,
};

struct InvariantInfo {
  Invariant id;
  std::string_view name;  // The spelling in scenario files and reports.
  void (*check)(CheckContext&);
  int requirements;  // A bit set of Requirement values.
  std::string_view definition;
  std::string_view harm;  // What a violation means for the user, as a noun phrase.
  // The application itself suffers that harm. Reports lead with these invariants, and the others
  // support them.
  bool is_felt = false;

  constexpr bool needs(Requirement requirement) const { return (requirements & requirement) != 0; }
};

// Ordered by decreasing severity. A report explains the first invariant that a run violates.
inline constexpr auto kRegistry = std::to_array<InvariantInfo>({
    {Invariant::mutual_exclusion, "mutual-exclusion", check_mutual_exclusion, kClientEvents,
     "no two clients are in a critical section for the same resource at the same time",
     "two holders", true},
    {Invariant::lease_exclusion, "lease-exclusion", check_lease_exclusion, kClientEvents,
     "no two clients have a valid lease on the same lock at the same time", "two valid leases"},
    {Invariant::final_check, "final-check", check_final_check, kApplication,
     "when the application has come to rest, its data passes the check", "wrong data", true},
    {Invariant::oversold, "oversold", check_oversold, kDeclaration | kAccessLog,
     "the resource accepts no more writes than there were items", "an oversold item", true},
    {Invariant::lost_update, "lost-update", check_lost_update, kDeclaration,
     "no client overwrites a value that has changed since the client read it", "a lost update",
     true},
    {Invariant::sum, "sum", check_sum, kDeclaration | kAccessLog,
     "when all clients are done, the accounts add up to their initial total", "a wrong total",
     true},
    {Invariant::runs_once, "runs-once", check_runs_once, kDeclaration | kAccessLog,
     "the task runs at most once", "a repeated task", true},
    {Invariant::stale_write, "stale-write", check_stale_write, kAccessLog,
     "the resource accepts no write from an earlier holder after a write from a later holder",
     "a stale write", true},
    {Invariant::token_order, "token-order", check_token_order, kClientEvents,
     "fencing tokens are unique, and a later holder gets a higher token",
     "a fencing token out of order"},
    {Invariant::quorum_backed, "quorum-backed", check_quorum_backed, kServerKeys,
     "while a client's lease is valid, a quorum of servers holds its token",
     "a lease without its key"},
    {Invariant::non_owner_write, "non-owner-write", check_non_owner_write, kServerKeys,
     "no client deletes, overwrites or extends another holder's unexpired key",
     "a change to another holder's key"},
    {Invariant::validity, "validity", check_validity, kServerKeys | kLeaseEvents,
     "a client's validity window ends no later than its key expires on a quorum of servers",
     "a lease that outlasts its key"},
    {Invariant::truthful_outcome, "truthful-outcome", check_truthful_outcome,
     kServerKeys | kLeaseEvents,
     "the result of acquire or release was true at some instant during the call", "a false result"},
    {Invariant::library_crash, "library-crash", check_library_crash, kDriver,
     "the lock library never ends the application with an uncaught error", "a crash", true},
    {Invariant::effective_renewal, "effective-renewal", check_effective_renewal, kServerKeys,
     "a renewal that succeeds extends the key", "an ineffective renewal"},
    {Invariant::loss_notification, "loss-notification", check_loss_notification, kClientEvents,
     "when a lease ends, the client is notified and held() returns false", "an unreported loss"},
    {Invariant::zombie_renewal, "zombie-renewal", check_zombie_renewal, kClientEvents,
     "a lease is not renewed after a release, a loss notification or a crash",
     "the renewal of an unused lock"},
    {Invariant::undisturbed_hold, "undisturbed-hold", check_undisturbed_hold, kClientEvents,
     "within its lease, an undisturbed holder keeps the lock, and can extend and release it",
     "a failed hold"},
    {Invariant::leak, "leak", check_leak, kServerKeys,
     "a release or failed acquire leaves no key behind, and no key is set to outlast its lease",
     "a leftover key"},
    {Invariant::progress, "progress", check_progress, kClientEvents,
     "while the lock is free and reachable, some waiter acquires it within a time bound",
     "a stuck lock", true},
    {Invariant::bounded_calls, "bounded-calls", check_bounded_calls, kClientEvents,
     "every acquire and release returns within its time bound", "a late return"},
    {Invariant::handover, "handover", check_handover, kClientEvents,
     "a waiter takes a released lock promptly", "a slow handover"},
    {Invariant::request_rate, "request-rate", check_request_rate, kDriver,
     "a client does not send hundreds of commands for a lock without a pause", "a busy loop"},
    {Invariant::keeps_working, "keeps-working", check_keeps_working, kApplication,
     "no copy ends with an error, and work resumes after the faults have healed", "an outage",
     true},
    {Invariant::lock_use, "lock-use", check_lock_use, kApplication,
     "a request holds its lock from its read until its commit", "a possible race"},
    {Invariant::printed_overlap, "printed-overlap", check_printed_overlap, kApplication,
     "no two programs are between their begin and end lines at the same time",
     "a possible overlap"},
});
inline constexpr std::size_t kInvariants = kRegistry.size();

// The ids of kRegistry, in the same order.
inline constexpr auto kBySeverity = [] {
  std::array<Invariant, kInvariants> ids{};
  for (std::size_t i = 0; i < kInvariants; ++i) ids[i] = kRegistry[i].id;
  return ids;
}();

inline const InvariantInfo& info(Invariant invariant) {
  const auto row = std::ranges::find(kRegistry, invariant, &InvariantInfo::id);
  HOLDFAST_CHECK(row != kRegistry.end());
  return *row;
}
inline std::string_view name(Invariant invariant) { return info(invariant).name; }
inline std::string_view definition(Invariant invariant) { return info(invariant).definition; }

// Returns the numeric value of the invariant with this name, or kInvariants if there is none.
inline std::size_t find_invariant(std::string_view name) {
  const auto row = std::ranges::find(kRegistry, name, &InvariantInfo::name);
  return row == kRegistry.end() ? kInvariants : static_cast<std::size_t>(row->id);
}

}  // namespace holdfast::check
