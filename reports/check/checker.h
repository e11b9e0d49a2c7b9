// The checker reads the history of one run and decides for each invariant whether it held. It is
// independent of the lock implementation. See registry.h for the list of invariants.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "reports/check/contract/clauses.h"
#include "reports/check/interval.h"
#include "reports/check/registry.h"
#include "reports/history/history.h"

namespace holdfast::check {

enum class State : std::uint8_t { held, violated, not_checked };

// Classifies an overlap between two holders of a lock.
enum class Blame : std::uint8_t {
  none,
  application_outlived_lease,  // Critical sections overlap, but validity windows do not.
  lock_unsafe,                 // Both overlap: a lock safety violation.
  only_leases_overlap,         // Validity windows overlap, but critical sections do not.
};
inline constexpr std::size_t kBlames = 4;

// Tells apart the rules of an invariant that has several. The invariant's file defines them.
enum class Rule : std::uint8_t {
  general,
  long_ttl,       // leak
  late_grant,     // validity
  recreated_key,  // loss-notification
};

// The evidence for one violation. The second actor and grant are 0 if only one client is involved.
struct Witness {
  history::ResourceId resource = 0;
  history::NodeId node = 0;
  history::ActorId first_actor = 0, second_actor = 0;
  history::GrantId first_grant = 0, second_grant = 0;
  Interval first, second;             // The conflicting intervals, such as critical sections.
  Interval overlap;                   // Their intersection, or the instant of the violation.
  std::vector<std::uint32_t> events;  // Sorted indices into History::events.
  Blame blame = Blame::none;          // Set only by mutual-exclusion and lease-exclusion.
  Rule rule = Rule::general;
  // The clause of the contract that the violation breaks, if any, and what makes it only a
  // weakness.
  contract::Clause clause = contract::Clause::none;
  contract::Excuse excuse = contract::Excuse::none;
};

struct Finding {
  State state = State::not_checked;
  std::string why = {};                 // Why the invariant was not checked, such as "no write".
  std::vector<Witness> witnesses = {};  // The earliest 8, and the earliest of each kind.
  // The number of violations, without that limit. Those with the same first grant count once.
  std::uint64_t violations = 0;
  // False if the scenario has no use for the invariant, as for a workload invariant that no
  // resource declares. It is then not checked, and reports omit it.
  bool applies = true;
};

enum class RunVerdict : std::uint8_t {
  violated,
  environment_failure,
  out_of_budget,
  vacuous,
  no_violation,
};
std::string_view name(RunVerdict verdict);

inline constexpr std::string_view kNoJobRan = "no job ran";

struct CheckResult {
  RunVerdict verdict = RunVerdict::vacuous;
  std::array<Finding, kInvariants> findings;
  Blame blame = Blame::none;  // The most severe classification of any overlap.
  // Why the run did not exercise what the scenario describes, or "" if it did. This can also be set
  // for a violated run, whose violation then had an unintended cause.
  std::string vacuous_reason = {};
  std::string unmet_requirement = {};  // Set if that reason is an entry of `requires`.
  bool has_required_facts = true;      // Every entry of `requires` occurred.
  std::size_t ineffective_fault = 0;   // The number (from 1) of a fault without effect, or 0.
  // The numbers (from 1) of the faults with a `probability` that took effect in this run.
  std::vector<std::size_t> random_faults = {};
  std::uint32_t grants = 0;            // The number of successful outermost acquires.
  std::uint32_t contended_grants = 0;  // Those during which another client wanted the lock.
  std::uint32_t jobs = 0;              // The jobs and sections that an application began.
  // A client that requested a lock and never acquired it.
  struct Unserved {
    history::ActorId actor = 0;
    history::ResourceId lock = 0;
  };
  std::vector<Unserved> unserved = {};
  // The clients that waited for over 2.5 TTLs in vain, whether or not the lock is to blame. Sorted.
  std::vector<history::ActorId> starved = {};
  // The most by which a key's TTL exceeded the lease, if that was too little for a `leak`, or 0.
  history::Nanos ttl_margin = 0;

  const Finding& operator[](Invariant invariant) const {
    return findings[static_cast<std::size_t>(invariant)];
  }
  Finding& operator[](Invariant invariant) { return findings[static_cast<std::size_t>(invariant)]; }
};

// Checks histories. Reuse one instance for many runs to avoid allocations. Not thread-safe.
class Checker {
 public:
  Checker();
  ~Checker();
  Checker(const Checker&) = delete;
  Checker& operator=(const Checker&) = delete;

  // Checks all invariants. The result is valid until the next call. `unmet_requires` is an entry of
  // the scenario's `requires` that did not occur, or "". A run without violations is vacuous if
  // there is such an entry or if an unconditional fault had no effect.
  const CheckResult& check(const history::History& history, std::string_view unmet_requires);

 private:
  struct Scratch;
  std::unique_ptr<Scratch> scratch_;
};

}  // namespace holdfast::check
