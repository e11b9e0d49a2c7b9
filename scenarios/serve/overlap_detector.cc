#include "scenarios/serve/overlap_detector.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace holdfast::serve {
namespace {

constexpr Nanos kFixedDrift = 2'000'000;
// Expired leases are kept for ten minutes, so that a late DEL can be attributed to them.
constexpr Nanos kRetention = 600'000'000'000;
constexpr std::size_t kPruneInterval = 4096;

bool same_holder(const InferredLease& a, const InferredLease& b) {
  return a.token == b.token && (a.token.size() >= kMinTokenLength || a.client == b.client);
}

std::string holder(const InferredLease& lease) {
  const bool constant = lease.token.size() < kMinTokenLength;
  return lease.token + (constant ? "#" + std::to_string(lease.client) : "");
}

Nanos drift(const InferredLease& lease) {
  return (lease.until - lease.granted_at) / 100 + kFixedDrift;
}

}  // namespace

std::optional<PossibleOverlap> OverlapDetector::acquired(const InferredLease& lease) {
  prune(lease.granted_at);
  Leases& leases = leases_[lease.key];
  for (InferredLease& old : leases) {
    if (old.master == lease.master && same_holder(old, lease))
      old.relinquished = true;  // Superseded.
  }
  set_stopped(leases, lease.token, false);
  leases.push_back(lease);
  return overlap(leases, lease);
}

bool OverlapDetector::completes_quorum(const InferredLease& lease) const {
  const auto found = leases_.find(lease.key);
  return found != leases_.end() &&
         leases_of_holder(found->second, lease, lease.granted_at).size() == quorum_;
}

InferredLease* OverlapDetector::find_delayed(const InferredLease& lease) {
  const auto found = leases_.find(lease.key);
  if (found == leases_.end()) return nullptr;
  for (InferredLease& subject : found->second) {
    const bool matches = subject.granted_at == kNotDelivered && subject.master == lease.master &&
                         subject.token == lease.token && subject.client == lease.client;
    if (matches) return &subject;
  }
  return nullptr;
}

std::optional<PossibleOverlap> OverlapDetector::reply_delivered(const InferredLease& lease) {
  InferredLease* const expected = find_delayed(lease);
  if (expected == nullptr) return std::nullopt;
  expected->granted_at = lease.granted_at;
  if (!expected->is_active(lease.granted_at)) return std::nullopt;
  Leases& leases = leases_.find(lease.key)->second;
  for (InferredLease& old : leases) {
    if (&old != expected && old.master == lease.master && same_holder(old, lease)) {
      old.relinquished = true;  // Superseded.
    }
  }
  return overlap(leases, *expected);
}

void OverlapDetector::reply_dropped(const InferredLease& lease) {
  if (InferredLease* const expected = find_delayed(lease)) expected->relinquished = true;
}

std::optional<PossibleOverlap> OverlapDetector::renewed(const InferredLease& lease) {
  const auto found = leases_.find(lease.key);
  if (found == leases_.end()) return std::nullopt;
  const auto matches = [&](const InferredLease& old) {
    return old.master == lease.master && old.token == lease.token && !old.relinquished;
  };
  const auto own = [&](const InferredLease& old) {
    return matches(old) && old.client == lease.client;
  };
  const bool constant = lease.token.size() < kMinTokenLength;
  const bool has_own = std::any_of(found->second.begin(), found->second.end(), own);
  set_stopped(found->second, lease.token, false);
  InferredLease* revived = nullptr;
  for (InferredLease& old : found->second) {
    // For a constant value, renew this client's own lease if it has one, else the current lease.
    const bool applies = !constant ? matches(old)
                         : has_own ? own(old)
                                   : old.is_active(lease.granted_at);
    if (!applies || !matches(old)) continue;
    if (!old.is_held(lease.granted_at) && old.granted_at != kNotDelivered) revived = &old;
    old.until = lease.until;
  }
  if (revived == nullptr) return std::nullopt;
  revived->granted_at = lease.granted_at;
  return overlap(found->second, *revived);
}

void OverlapDetector::missed(history::NodeId master, std::string_view key, ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  for (InferredLease& lease : found->second) {
    lease.relinquished = lease.relinquished || (lease.master == master && lease.client == client);
  }
}

void OverlapDetector::released(history::NodeId master, std::string_view key, std::string_view token,
                               ClientNumber client) {
  relinquish(master, key, token, client);
  const auto found = leases_.find(key);
  if (found != leases_.end() && quorum_ > 1) set_stopped(found->second, token, true);
}

void OverlapDetector::relinquish(history::NodeId master, std::string_view key,
                                 std::string_view token, ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  const auto matches = [&](const InferredLease& lease) {
    return lease.master == master && lease.token == token && !lease.relinquished;
  };
  const auto own = [&](const InferredLease& lease) {
    return matches(lease) && lease.client == client;
  };
  const bool has_own = std::any_of(found->second.begin(), found->second.end(), own);
  for (InferredLease& lease : found->second) {
    const bool applies = has_own && token.size() < kMinTokenLength ? own(lease) : matches(lease);
    if (!applies) continue;
    lease.relinquished = true;
    if (!reported_.empty()) forget_reported(key, holder(lease));
  }
}

// A release on one master suspends the token's leases on all masters. A later acquire or renewal
// resumes them, because the release then only cleaned up a failed attempt.
void OverlapDetector::set_stopped(Leases& leases, std::string_view token, bool stopped) {
  if (token.size() < kMinTokenLength) return;
  for (InferredLease& lease : leases) {
    if (lease.token == token) lease.stopped = stopped;
  }
}

void OverlapDetector::deleted(history::NodeId master, std::string_view key, std::string_view held,
                              ClientNumber client, Nanos now) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  Leases& leases = found->second;
  const auto own = std::find_if(leases.rbegin(), leases.rend(), [&](const InferredLease& lease) {
    return lease.master == master && lease.client == client && !lease.relinquished;
  });
  if (own == leases.rend()) return relinquish(master, key, held, client);
  own->relinquished = true;
  const InferredLease& released = *own;
  if (quorum_ > 1) set_stopped(leases, released.token, true);
  if (!reported_.empty()) forget_reported(key, holder(released));
  if (released.token != held) {
    lost(master, key, held, now,
         "client " + std::to_string(client) + " deleted the key without checking its owner");
  }
}

void OverlapDetector::forget(history::NodeId master, std::string_view key) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  std::erase_if(found->second,
                [master](const InferredLease& lease) { return lease.master == master; });
  if (found->second.empty()) leases_.erase(found);
}

void OverlapDetector::lost(history::NodeId master, std::string_view key, std::string_view token,
                           Nanos now, const std::string& reason) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  for (InferredLease& lease : found->second) {
    if (lease.master != master || lease.token != token || !lease.is_active(now)) continue;
    lease.loss_reason = reason;
    lease.lost_at = now;
  }
}

bool OverlapDetector::is_active(history::NodeId master, std::string_view key,
                                std::string_view token, Nanos now) const {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return false;
  return std::any_of(found->second.begin(), found->second.end(), [&](const InferredLease& lease) {
    return lease.master == master && lease.token == token && lease.is_active(now);
  });
}

std::vector<InferredLease> OverlapDetector::active_leases(history::NodeId master, Nanos now) const {
  std::vector<InferredLease> found;
  for (const auto& [key, leases] : leases_) {
    for (const InferredLease& lease : leases) {
      if (lease.master == master && lease.is_active(now)) found.push_back(lease);
    }
  }
  return found;
}

std::map<history::NodeId, const InferredLease*> OverlapDetector::leases_of_holder(
    const Leases& leases, const InferredLease& subject, Nanos now) const {
  std::map<history::NodeId, const InferredLease*> found;
  for (const InferredLease& lease : leases) {
    const bool counts = quorum_ > 1 || lease.master == subject.master;
    if (!counts || !same_holder(lease, subject) || !lease.is_held(now)) continue;
    const InferredLease*& longest = found[lease.master];
    if (longest == nullptr || longest->until < lease.until) longest = &lease;
  }
  return found;
}

Nanos OverlapDetector::quorum_end(const Leases& leases, const InferredLease& subject,
                                  Nanos now) const {
  std::vector<Nanos> ends;
  for (const auto& [master, lease] : leases_of_holder(leases, subject, now))
    ends.push_back(lease->until);
  if (ends.size() < quorum_) return now;
  std::sort(ends.begin(), ends.end(), std::greater<>());
  return ends[quorum_ - 1];
}

std::vector<Loss> OverlapDetector::losses(const Leases& leases, const InferredLease& first,
                                          const InferredLease& second) const {
  std::vector<Loss> found;
  const auto got = leases_of_holder(leases, second, second.granted_at);
  for (const auto& [master, lease] : leases_of_holder(leases, first, second.granted_at)) {
    if (!lease->loss_reason.empty() && got.contains(master)) {
      found.push_back({lease->lost_at, lease->loss_reason});
    }
  }
  std::sort(found.begin(), found.end(),
            [](const Loss& left, const Loss& right) { return left.at < right.at; });
  return found;
}

std::optional<PossibleOverlap> OverlapDetector::overlap(const Leases& leases,
                                                        const InferredLease& newest) {
  const Nanos now = newest.granted_at;
  const Nanos mine = quorum_end(leases, newest, now);
  if (mine <= now) return std::nullopt;
  for (const InferredLease& lease : leases) {
    const bool other_lock = quorum_ == 1 && lease.master != newest.master;
    if (other_lock || same_holder(lease, newest) || !lease.is_held(now)) continue;
    const Nanos theirs = quorum_end(leases, lease, now);
    if (theirs <= now + drift(lease)) continue;
    const Nanos until = std::min(mine, theirs);
    if (check_already_reported(lease, newest, until)) continue;
    return PossibleOverlap{lease, newest, until, losses(leases, lease, newest)};
  }
  return std::nullopt;
}

bool OverlapDetector::check_already_reported(const InferredLease& first,
                                             const InferredLease& second, Nanos until) {
  const auto [entry, is_new] =
      reported_.try_emplace({first.key, holder(first), holder(second)}, until);
  return !is_new && second.granted_at < std::exchange(entry->second, until);
}

// Some clients reuse their token, so an overlap after a release must be reported again.
void OverlapDetector::forget_reported(std::string_view key, const std::string& holder) {
  std::erase_if(reported_, [&](const auto& subject) {
    const Pair& pair = subject.first;
    return pair.key == key && (pair.first == holder || pair.second == holder);
  });
}

void OverlapDetector::prune(Nanos now) {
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
