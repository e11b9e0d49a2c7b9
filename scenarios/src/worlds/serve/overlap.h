// Describes and explains a possible overlap. `serve` runs indefinitely, so there is no history of
// the whole run. Each overlap gets a small one, with two holders of one lock.
#pragma once

#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "reports/report.h"

namespace holdfast::serve {

using history::Nanos;
using ClientNumber = std::uint64_t;  // See Connection::number().

inline constexpr Nanos kNoExpiry = std::numeric_limits<Nanos>::max() / 2;

// An event and the connection that caused it, or 0.
struct ServerEvent {
  history::Event event;
  ClientNumber client = 0;
  std::uint64_t order = 0;  // Breaks ties between equal times.
};

// One holder's lease of a lock, as far as the servers can tell.
struct InferredLease {
  std::string token;
  ClientNumber client = 0;     // The connection that first wrote the token.
  history::NodeId node = 0;    // Where it did so.
  Nanos set_at = 0;            // When it did so.
  Nanos ttl = 0;               // The TTL of the acquisition.
  Nanos granted_at = 0;        // When the reply that completed the quorum reached the client.
  Nanos until = 0;             // When the requested TTLs end on too many nodes, or kNoExpiry.
  Nanos ended_at = kNoExpiry;  // When the holder released it or learned of its loss.
  std::vector<ServerEvent> key_events = {};  // What happened to its key, on all nodes.

  // Allows for clock drift as Redlock does: 1 % of the TTL plus 2 ms.
  Nanos valid_until() const { return until - ttl / 100 - 2'000'000; }
};

// A server cannot see whether a client still uses its lock, so an overlap is only possible.
struct PossibleOverlap {
  enum class Evidence : std::uint8_t {
    running_lease,  // The second holder was granted the lock during the first one's lease.
    late_command,   // The first holder released or renewed the lock after that grant.
    pooled_delete,  // A DEL that either holder may have sent removed the second one's key.
  };

  std::string key;
  int database = 0;
  InferredLease first, second;  // In the order in which they were granted.
  Evidence evidence = Evidence::running_lease;
  Nanos at = 0;                   // When the evidence appeared.
  report::ViolationRun run = {};  // Filled in by OverlapExplainer.

  std::string evidence_text() const;
  // Returns the explanation's faults and key losses, separated by "; ".
  std::string causes() const;
  // Returns one line that starts with "possible overlap". Times are seconds since the start.
  std::string describe() const;
};

class OverlapExplainer {
 public:
  // The nodes and fault descriptions that all histories share. The caller fills them in.
  history::History& base() { return base_; }
  // Returns the event with its place in the order of all events.
  ServerEvent stamp(const history::Event& event, ClientNumber client = 0) {
    return {event, client, ++stamped_};
  }
  // Records a node or fault event, whose `at` must be set. Only the latest 1,024 are kept.
  void add_node_event(const history::Event& event);

  // Builds, checks and explains the overlap's history. `quorum` masters must grant the lock.
  void explain(PossibleOverlap& overlap, std::size_t quorum) const;

 private:
  history::History base_;
  std::uint64_t stamped_ = 0;
  std::deque<ServerEvent> node_events_;
  Nanos complete_after_ = -1;  // The time of the last discarded node event.
  std::map<history::NodeId, ServerEvent>
      master_changes_;  // The last discarded one of each address.
};

}  // namespace holdfast::serve
