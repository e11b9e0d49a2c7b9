// Turns inferred leases into histories for the checker. `serve` runs indefinitely, so there is no
// history of the whole run. Each check gets a small one, with two holders of one lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/worlds/serve/lease_tracker.h"
#include "scenarios/src/worlds/serve/lock_pattern_detector.h"

namespace holdfast::serve {

// A violation of lease-exclusion. A server cannot see whether a client still uses its lock, so the
// overlap is only possible.
struct PossibleOverlap {
  InferredLease first, second;  // In the order in which they were granted.
  report::ViolationRun run;

  // Returns the explanation's faults and key losses, separated by "; ".
  std::string causes() const;
  // Returns one line that starts with "possible overlap". Times are seconds since the start.
  std::string describe() const;
};

class LeaseHistory {
 public:
  using KeyValue = std::pair<KeyName, std::string>;

  explicit LeaseHistory(std::size_t quorum) : quorum_(quorum) {}

  // The nodes and fault descriptions that all histories share. The caller fills them in.
  history::History& base() { return base_; }

  // Record an event, whose `at` must be set. Only the latest events are kept. The `actor` of a key
  // event is nonzero if a client caused it.
  void add_node_event(history::Event event);
  void add_key_event(const KeyValue& key, history::Event event);
  // Names the client behind the latest key events on `node`.
  void attribute(const KeyValue& key, history::NodeId node, ClientNumber client);
  // Occasionally discards the older key events for which `is_needed` returns false.
  void prune(const std::function<bool(const KeyValue&)>& is_needed);
  std::size_t stored_events() const;

  // Checks the last of `holders` against each of the others, and returns the first overlap. The
  // result does not depend on the recorded events, which serve only to explain it.
  std::optional<PossibleOverlap> check(const Holders& holders) const;

 private:
  struct Entry {
    history::Event event;
    std::uint64_t order = 0;  // Breaks ties between equal times.
    ClientNumber client = 0;
  };
  class Builder;

  std::size_t quorum_;
  history::History base_;
  std::uint64_t recorded_ = 0, pruned_at_ = 0;
  std::deque<Entry> node_events_;
  Nanos complete_after_ = -1;                        // The time of the last discarded node event.
  std::map<history::NodeId, Entry> master_changes_;  // The last discarded one of each address.
  std::map<KeyValue, std::vector<Entry>> key_events_;
};

}  // namespace holdfast::serve
