// Tracks which clients have reason to believe that they hold each lock.
#pragma once

#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/event.h"

namespace holdfast::serve {

using history::Nanos;
using ClientNumber = std::uint64_t;
// Shorter lock values, such as "1", are treated as constants that do not identify a holder.
inline constexpr std::size_t kMinTokenLength = 8;

inline constexpr Nanos kNotDelivered = std::numeric_limits<Nanos>::max();
inline constexpr Nanos kNoExpiry = kNotDelivered / 2;  // The end of a lease without a TTL.

// A lease that one master granted, inferred from a command and its reply.
struct InferredLease {
  history::NodeId master = 0;  // The initial master of the replication group.
  std::string key, token;
  ClientNumber client = 0;
  Nanos granted_at = 0;            // When the reply reached the client, or kNotDelivered.
  Nanos until = 0;                 // When the latest requested TTL ends.
  bool relinquished = false;       // The client released the lock or learned of its loss.
  Nanos ttl = until - granted_at;  // The TTL of the acquisition.
  int database = 0;
  bool renews = false;   // This entry is a renewal, not an acquisition.
  bool stopped = false;  // The holder's last action was a release on some master.

  bool is_active(Nanos now) const { return !relinquished && !stopped && now < until; }
  bool is_held(Nanos now) const { return is_active(now) && granted_at <= now; }
};

// The current holders of a lock, one lease each, with the period in which the holder has a quorum.
// The last one has just become a holder. The list is empty if there is no new holder.
using Holders = std::vector<InferredLease>;

// Tracks the leases of one database.
class LeaseTracker {
 public:
  // A client holds a lock while `quorum` masters grant it. With a quorum of 1, equal keys on
  // different masters are independent locks.
  explicit LeaseTracker(std::size_t quorum) : quorum_(quorum) {}

  // Adds an acquisition.
  Holders acquired(const InferredLease& lease);
  // Track an acquisition whose reply is delayed. It counts only once the reply is delivered.
  void reply_delayed(const InferredLease& lease) { leases_[lease.key].push_back(lease); }
  Holders reply_delivered(const InferredLease& lease);
  void reply_dropped(const InferredLease& lease);
  // Returns true if this lease is the one that gave its holder a quorum.
  bool completes_quorum(const InferredLease& lease) const;
  // Extends a lease. Renewing a lease that had already ended makes its client a holder again.
  Holders renewed(const InferredLease& lease);
  // Records a release by token. The holder is assumed to have stopped, even if other masters still
  // have the key.
  void released(history::NodeId master, std::string_view key, std::string_view token,
                ClientNumber client);
  // Records that the client tried to renew the key and found it missing.
  void missed(history::NodeId master, std::string_view key, ClientNumber client);
  // Ends a lease on one master, because its client learned of the loss or changed the token.
  void relinquish(history::NodeId master, std::string_view key, std::string_view token,
                  ClientNumber client);
  // Records a delete without a token check. `held` is the deleted value, or empty. If the client
  // has an open lease, the delete ends that lease, and any other holder loses its key. Otherwise
  // the delete counts as a release by the holder, which may use several connections.
  void deleted(history::NodeId master, std::string_view key, std::string_view held,
               ClientNumber client);
  // Stops tracking a key that turned out to allow several holders.
  void forget(history::NodeId master, std::string_view key);

  // Returns true if the key has a current or recent lease.
  bool is_tracked(std::string_view key) const { return leases_.find(key) != leases_.end(); }
  bool is_active(history::NodeId master, std::string_view key, std::string_view token,
                 Nanos now) const;

 private:
  using Leases = std::deque<InferredLease>;

  Holders holders(const Leases& leases, const InferredLease& newest) const;
  InferredLease* find_delayed(const InferredLease& lease);
  static void set_stopped(Leases& leases, std::string_view token, bool stopped);
  // Returns the current leases of the holder of `subject`, by master.
  std::map<history::NodeId, const InferredLease*> leases_of_holder(const Leases& leases,
                                                                   const InferredLease& subject,
                                                                   Nanos now) const;
  // Combines the leases of the holder of `subject`, or returns nullopt if they are not a quorum.
  std::optional<InferredLease> quorum_lease(const Leases& leases, const InferredLease& subject,
                                            Nanos now) const;
  void prune(Nanos now);

  std::size_t quorum_;
  std::map<std::string, Leases, std::less<>> leases_;  // By key, oldest first.
  std::size_t added_since_prune_ = 0;
};

}  // namespace holdfast::serve
