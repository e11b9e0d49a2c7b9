// What a soak comes to: from the workers' records, the resource's logs and the servers' upheavals.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/system/soak/grant_record.h"
#include "tests/system/soak/resource.h"
#include "tests/system/soak/topology.h"

namespace holdfast::soak {

struct Seen {
  Instant begun{};
  std::vector<GrantRecord> grants;
  std::vector<CounterWrite> counter;  // in the order of execution
  std::vector<std::string> fenced;    // the grants whose writes were accepted, in that order
  std::vector<Upheaval> upheavals;
  Duration ttl = Duration::max();  // of the locks
};

struct Figures {
  std::uint64_t acquisitions = 0;
  std::uint64_t renewed = 0;  // were promised for longer than a ttl
  std::uint64_t losses_told = 0;
  std::uint64_t promise_violations = 0;  // grants whose promise was given again while it lasted
  std::uint64_t stale_accepted = 0;      // a write of a grant after one of a later grant
  std::uint64_t stale_refused = 0;
  std::uint64_t owner_refused = 0;    // writes of who had the lock: its token was too low
  std::uint64_t tokens_repeated = 0;  // times that the tokens fell back; they rise until the next
  std::uint64_t lost_updates = 0;     // a counter's value that was written twice
  std::uint64_t unexplained = 0;      // of all these, those that no upheaval explains
  // Lost updates of a worker that the machine stopped between its last look at the lease and the
  // write's execution: no lock prevents them.
  std::uint64_t stood_still = 0;
  std::vector<std::string> lines;      // one for each
  std::vector<std::string> upheavals;  // all that there were
};

// A violation is explained by an upheaval between the earlier grant's asking and the later grant's
// having the lock, if that may have cost the earlier grant. A promise ends with its lease: one that
// is given again later than a ttl after the upheaval is not explained by it.
Figures judge(Seen seen);

}  // namespace holdfast::soak
