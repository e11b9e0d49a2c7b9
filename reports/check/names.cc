// Names and one-line descriptions of invariants and verdicts, as files and reports spell them.
#include "reports/check/verdict.h"

namespace holdfast::check {
namespace {

struct Words {
  std::string_view name, line;
};

// In the order of Invariant.
constexpr std::array<Words, kInvariants> kWords = {{
    {"mutual-exclusion", "no two clients are inside the section of one resource at the same time"},
    {"lease-exclusion", "no two clients are promised the same lock at the same time"},
    {"quorum-backed", "while a client is promised the lock, a quorum of servers holds its token"},
    {"stale-write", "the resource accepts no write of an earlier holder after one of a later one"},
    {"non-owner-write", "no client removes, overwrites or prolongs a live key of another grant"},
    {"zombie-renewal", "nothing is renewed after release was called, loss was told or a crash"},
    {"leak", "a failed or released acquire leaves no key behind, and none is without a TTL"},
    {"progress", "while the lock is free and reachable, some waiter gets it within a bound"},
    {"loss-notification",
     "a client whose lease is over is told so, and never told that it holds it"},
    {"validity", "a quorum of servers keeps the key for as long as the client is told"},
    {"bounded-calls", "every call returns within its bound"},
    {"token-order", "a later grant has a higher fencing token, and no two share one"},
    {"truthful-outcome", "what acquire and release answer was true while they were called"},
    {"lost-update", "nobody overwrites a value that has changed since it was read"},
    {"oversold", "the resource accepts no more writes than there were items"},
    {"sum", "when everybody is done, the resources add up to what they began with"},
    {"runs-once", "the task is run by one grant alone"},
}};

constexpr std::array<std::string_view, 5> kVerdicts = {"violated", "environment failure",
                                                       "out of budget", "vacuous", "no violation"};

}  // namespace

std::string_view name(Invariant invariant) {
  return kWords[static_cast<std::size_t>(invariant)].name;
}

std::string_view one_line(Invariant invariant) {
  return kWords[static_cast<std::size_t>(invariant)].line;
}

std::size_t find_invariant(std::string_view name) {
  std::size_t index = 0;
  while (index < kInvariants && kWords[index].name != name) ++index;
  return index;
}

std::string_view name(RunVerdict verdict) { return kVerdicts[static_cast<std::size_t>(verdict)]; }

}  // namespace holdfast::check
