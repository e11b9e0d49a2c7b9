#include "scenarios/src/worlds/serve/lease_tracker.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace holdfast::serve {
namespace {

// Expired leases are kept for ten minutes, so that a late DEL can be attributed to them.
constexpr Nanos kRetention = 600'000'000'000;
constexpr std::size_t kPruneInterval = 4096;

// Returns true if both leases have the same token. A short, constant value also needs the same
// client.
bool same_holder(const InferredLease& a, const InferredLease& b) {
  return a.token == b.token && (a.token.size() >= kMinTokenLength || a.client == b.client);
}

}  // namespace

Holders LeaseTracker::acquired(const InferredLease& lease) {
  prune(lease.granted_at);
  Leases& leases = leases_[lease.key];
  const bool was_holder = quorum_lease(leases, lease, lease.granted_at).has_value();

  // Discard the lease that this one replaces, and those that have ended. A lease whose reply is
  // still delayed must stay for reply_delivered().
  std::erase_if(leases, [&lease](const InferredLease& old) {
    const bool superseded = old.master == lease.master && same_holder(old, lease);
    return superseded || (old.relinquished && old.granted_at != kNotDelivered);
  });

  set_stopped(leases, lease.token, false);
  leases.push_back(lease);
  return was_holder ? Holders() : holders(leases, lease);
}

bool LeaseTracker::completes_quorum(const InferredLease& lease) const {
  const auto found = leases_.find(lease.key);
  return found != leases_.end() &&
         leases_of_holder(found->second, lease, lease.granted_at).size() == quorum_;
}

// Returns the stored lease whose delayed reply grants `lease`, or null.
InferredLease* LeaseTracker::find_delayed(const InferredLease& lease) {
  const auto found = leases_.find(lease.key);
  if (found == leases_.end()) return nullptr;
  for (InferredLease& subject : found->second) {
    const bool matches = subject.granted_at == kNotDelivered && subject.master == lease.master &&
                         subject.token == lease.token && subject.client == lease.client;
    if (matches) return &subject;
  }
  return nullptr;
}

Holders LeaseTracker::reply_delivered(const InferredLease& lease) {
  InferredLease* const expected = find_delayed(lease);
  if (expected == nullptr) return {};

  Leases& leases = leases_.find(lease.key)->second;
  const bool was_holder = quorum_lease(leases, lease, lease.granted_at).has_value();
  expected->granted_at = lease.granted_at;
  if (!expected->is_active(lease.granted_at)) return {};  // It ended before the reply arrived.

  for (InferredLease& old : leases) {
    if (&old != expected && old.master == lease.master && same_holder(old, lease)) {
      old.relinquished = true;  // Superseded.
    }
  }
  return was_holder ? Holders() : holders(leases, *expected);
}

void LeaseTracker::reply_dropped(const InferredLease& lease) {
  if (InferredLease* const expected = find_delayed(lease)) expected->relinquished = true;
}

Holders LeaseTracker::renewed(const InferredLease& lease) {
  const auto found = leases_.find(lease.key);
  if (found == leases_.end()) return {};

  const auto matches = [&](const InferredLease& old) {
    return old.master == lease.master && old.token == lease.token && !old.relinquished;
  };
  const auto own = [&](const InferredLease& old) {
    return matches(old) && old.client == lease.client;
  };
  const bool constant = lease.token.size() < kMinTokenLength;
  const bool has_own = std::any_of(found->second.begin(), found->second.end(), own);

  set_stopped(found->second, lease.token, false);
  const bool was_holder = quorum_lease(found->second, lease, lease.granted_at).has_value();

  // Extend the leases, and note whether one of them had ended.
  InferredLease* revived = nullptr;
  for (InferredLease& old : found->second) {
    // A unique token identifies the lease. For a constant value, renew this client's own lease if
    // it has one, else the current lease.
    if (!matches(old)) continue;
    if (constant && has_own && !own(old)) continue;
    if (constant && !has_own && !old.is_active(lease.granted_at)) continue;

    if (!old.is_held(lease.granted_at) && old.granted_at != kNotDelivered) revived = &old;
    old.until = lease.until;
  }

  // Renewing a lease that had ended counts as a new grant.
  if (revived == nullptr) return {};
  revived->granted_at = lease.granted_at;
  return was_holder ? Holders() : holders(found->second, *revived);
}

void LeaseTracker::missed(history::NodeId master, std::string_view key, ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  for (InferredLease& lease : found->second) {
    lease.relinquished = lease.relinquished || (lease.master == master && lease.client == client);
  }
}

void LeaseTracker::released(history::NodeId master, std::string_view key, std::string_view token,
                            ClientNumber client) {
  relinquish(master, key, token, client);
  const auto found = leases_.find(key);
  if (found != leases_.end() && quorum_ > 1) set_stopped(found->second, token, true);
}

void LeaseTracker::relinquish(history::NodeId master, std::string_view key, std::string_view token,
                              ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;

  const auto matches = [&](const InferredLease& lease) {
    return lease.master == master && lease.token == token && !lease.relinquished;
  };
  const auto own = [&](const InferredLease& lease) {
    return matches(lease) && lease.client == client;
  };

  // Clients can share a constant value. If this client has its own lease, end only that one.
  const bool has_own = std::any_of(found->second.begin(), found->second.end(), own);
  for (InferredLease& lease : found->second) {
    const bool applies = has_own && token.size() < kMinTokenLength ? own(lease) : matches(lease);
    if (applies) lease.relinquished = true;
  }
}

// A release on one master suspends the token's leases on all masters. A later acquire or renewal
// resumes them, because the release then only cleaned up a failed attempt.
void LeaseTracker::set_stopped(Leases& leases, std::string_view token, bool stopped) {
  if (token.size() < kMinTokenLength) return;
  for (InferredLease& lease : leases) {
    if (lease.token == token) lease.stopped = stopped;
  }
}

void LeaseTracker::deleted(history::NodeId master, std::string_view key, std::string_view held,
                           ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  Leases& leases = found->second;

  const auto own = std::find_if(leases.rbegin(), leases.rend(), [&](const InferredLease& lease) {
    return lease.master == master && lease.client == client && !lease.relinquished;
  });
  if (own == leases.rend()) return relinquish(master, key, held, client);
  own->relinquished = true;
  if (quorum_ > 1) set_stopped(leases, own->token, true);
}

void LeaseTracker::forget(history::NodeId master, std::string_view key) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  std::erase_if(found->second,
                [master](const InferredLease& lease) { return lease.master == master; });
  if (found->second.empty()) leases_.erase(found);
}

bool LeaseTracker::is_active(history::NodeId master, std::string_view key, std::string_view token,
                             Nanos now) const {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return false;
  return std::any_of(found->second.begin(), found->second.end(), [&](const InferredLease& lease) {
    return lease.master == master && lease.token == token && lease.is_active(now);
  });
}

std::map<history::NodeId, const InferredLease*> LeaseTracker::leases_of_holder(
    const Leases& leases, const InferredLease& subject, Nanos now) const {
  std::map<history::NodeId, const InferredLease*> found;
  for (const InferredLease& lease : leases) {
    // With a quorum of 1, the same key on another master is a different lock.
    const bool counts = quorum_ > 1 || lease.master == subject.master;
    if (!counts || !same_holder(lease, subject) || !lease.is_held(now)) continue;
    const InferredLease*& longest = found[lease.master];
    if (longest == nullptr || longest->until < lease.until) longest = &lease;
  }
  return found;
}

std::optional<InferredLease> LeaseTracker::quorum_lease(const Leases& leases,
                                                        const InferredLease& subject,
                                                        Nanos now) const {
  std::vector<const InferredLease*> votes;
  for (const auto& [master, lease] : leases_of_holder(leases, subject, now)) votes.push_back(lease);
  if (votes.size() < quorum_) return std::nullopt;

  // The quorum begins with the grant that completes it, and ends when too few leases remain.
  std::ranges::sort(votes, {}, &InferredLease::granted_at);
  InferredLease combined = *votes.front();
  combined.granted_at = votes[quorum_ - 1]->granted_at;
  std::ranges::sort(votes, std::greater<>(), &InferredLease::until);
  combined.until = votes[quorum_ - 1]->until;
  return combined;
}

// Returns all clients that hold the lock when `newest` is granted, with the holder of `newest`
// last. Returns nothing if that holder has no quorum.
Holders LeaseTracker::holders(const Leases& leases, const InferredLease& newest) const {
  const Nanos now = newest.granted_at;
  auto own = quorum_lease(leases, newest, now);
  if (!own) return {};
  own->granted_at = now;

  Holders found{*own};
  for (const InferredLease& lease : leases) {
    const bool other_lock = quorum_ == 1 && lease.master != newest.master;
    const auto is_same = [&lease](const InferredLease& other) { return same_holder(lease, other); };
    if (other_lock || !lease.is_held(now) || std::ranges::any_of(found, is_same)) continue;
    if (const auto other = quorum_lease(leases, lease, now)) found.insert(found.end() - 1, *other);
  }
  return found;
}

// Discards the leases that were given up or expired long ago, once every kPruneInterval calls.
void LeaseTracker::prune(Nanos now) {
  if (++added_since_prune_ < kPruneInterval) return;
  added_since_prune_ = 0;

  for (auto entry = leases_.begin(); entry != leases_.end();) {
    std::erase_if(entry->second, [now](const InferredLease& lease) {
      return lease.relinquished || lease.until + kRetention < now;
    });
    entry = entry->second.empty() ? leases_.erase(entry) : std::next(entry);
  }
}

}  // namespace holdfast::serve
