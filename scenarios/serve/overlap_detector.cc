#include "scenarios/serve/overlap_detector.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace holdfast::serve {
namespace {

constexpr Nanos kQuantum = 2'000'000;
constexpr Nanos kKeptFor = 600'000'000'000;  // after its end: a late DEL may still mean it
constexpr std::size_t kForgetEvery = 4096;

bool same_holder(const InferredLease& a, const InferredLease& b) {
  return a.token == b.token && (a.token.size() >= kLeastToken || a.client == b.client);
}

std::string holder(const InferredLease& lease) {
  const bool constant = lease.token.size() < kLeastToken;
  return lease.token + (constant ? "#" + std::to_string(lease.client) : "");
}

Nanos drift(const InferredLease& lease) { return (lease.until - lease.told) / 100 + kQuantum; }

}  // namespace

std::optional<PossibleOverlap> OverlapDetector::acquired(const InferredLease& lease) {
  forget_old(lease.told);
  Leases& leases = leases_[lease.key];
  for (InferredLease& old : leases) {
    if (old.master == lease.master && same_holder(old, lease)) old.let_go = true;  // replaced
  }
  set_stopped(leases, lease.token, false);
  leases.push_back(lease);
  return overlap(leases, lease);
}

bool OverlapDetector::completes(const InferredLease& lease) const {
  const auto found = leases_.find(lease.key);
  return found != leases_.end() && all_of(found->second, lease, lease.told).size() == quorum_;
}

InferredLease* OverlapDetector::find_expected(const InferredLease& lease) {
  const auto found = leases_.find(lease.key);
  if (found == leases_.end()) return nullptr;
  for (InferredLease& one : found->second) {
    const bool is_it = one.told == kNotYet && one.master == lease.master &&
                       one.token == lease.token && one.client == lease.client;
    if (is_it) return &one;
  }
  return nullptr;
}

std::optional<PossibleOverlap> OverlapDetector::told(const InferredLease& lease) {
  InferredLease* const expected = find_expected(lease);
  if (expected == nullptr) return std::nullopt;
  expected->told = lease.told;
  if (!expected->lives(lease.told)) return std::nullopt;
  Leases& leases = leases_.find(lease.key)->second;
  for (InferredLease& old : leases) {
    if (&old != expected && old.master == lease.master && same_holder(old, lease)) {
      old.let_go = true;  // replaced
    }
  }
  return overlap(leases, *expected);
}

void OverlapDetector::never_told(const InferredLease& lease) {
  if (InferredLease* const expected = find_expected(lease)) expected->let_go = true;
}

std::optional<PossibleOverlap> OverlapDetector::renewed(const InferredLease& lease) {
  const auto found = leases_.find(lease.key);
  if (found == leases_.end()) return std::nullopt;
  const auto means = [&](const InferredLease& old) {
    return old.master == lease.master && old.token == lease.token && !old.let_go;
  };
  const auto own = [&](const InferredLease& old) {
    return means(old) && old.client == lease.client;
  };
  const bool constant = lease.token.size() < kLeastToken;
  const bool its_own = std::any_of(found->second.begin(), found->second.end(), own);
  set_stopped(found->second, lease.token, false);
  InferredLease* began_anew = nullptr;
  for (InferredLease& old : found->second) {
    // Of a constant value it is who renews, else whoever has it now.
    const bool is_meant = !constant ? means(old) : its_own ? own(old) : old.lives(lease.told);
    if (!is_meant || !means(old)) continue;
    if (!old.is_believed(lease.told) && old.told != kNotYet) began_anew = &old;
    old.until = lease.until;
  }
  if (began_anew == nullptr) return std::nullopt;
  began_anew->told = lease.told;
  return overlap(found->second, *began_anew);
}

void OverlapDetector::missed(history::NodeId master, std::string_view key, ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  for (InferredLease& lease : found->second) {
    lease.let_go = lease.let_go || (lease.master == master && lease.client == client);
  }
}

void OverlapDetector::released(history::NodeId master, std::string_view key, std::string_view token,
                               ClientNumber client) {
  let_go(master, key, token, client);
  const auto found = leases_.find(key);
  if (found != leases_.end() && quorum_ > 1) set_stopped(found->second, token, true);
}

void OverlapDetector::let_go(history::NodeId master, std::string_view key, std::string_view token,
                             ClientNumber client) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  const auto means = [&](const InferredLease& lease) {
    return lease.master == master && lease.token == token && !lease.let_go;
  };
  const auto own = [&](const InferredLease& lease) {
    return means(lease) && lease.client == client;
  };
  const bool its_own = std::any_of(found->second.begin(), found->second.end(), own);
  for (InferredLease& lease : found->second) {
    const bool is_meant = its_own && token.size() < kLeastToken ? own(lease) : means(lease);
    if (!is_meant) continue;
    lease.let_go = true;
    if (!told_.empty()) forget_told(key, holder(lease));
  }
}

// Who gives it back on one of several masters has stopped, whatever the others hear of it; unless
// it was a try of his that he gave back, and he goes on.
void OverlapDetector::set_stopped(Leases& leases, std::string_view token, bool stopped) {
  if (token.size() < kLeastToken) return;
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
    return lease.master == master && lease.client == client && !lease.let_go;
  });
  if (own == leases.rend()) return let_go(master, key, held, client);
  own->let_go = true;
  const InferredLease& released = *own;
  if (quorum_ > 1) set_stopped(leases, released.token, true);
  if (!told_.empty()) forget_told(key, holder(released));
  if (released.token != held) {
    lost(master, key, held, now,
         "client " + std::to_string(client) + " deleted the key without looking whose it was");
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
                           Nanos now, const std::string& why) {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return;
  for (InferredLease& lease : found->second) {
    if (lease.master != master || lease.token != token || !lease.lives(now)) continue;
    lease.lost = why;
    lease.lost_at = now;
  }
}

bool OverlapDetector::lives(history::NodeId master, std::string_view key, std::string_view token,
                            Nanos now) const {
  const auto found = leases_.find(key);
  if (found == leases_.end()) return false;
  return std::any_of(found->second.begin(), found->second.end(), [&](const InferredLease& lease) {
    return lease.master == master && lease.token == token && lease.lives(now);
  });
}

std::vector<InferredLease> OverlapDetector::living(history::NodeId master, Nanos now) const {
  std::vector<InferredLease> found;
  for (const auto& [key, leases] : leases_) {
    for (const InferredLease& lease : leases) {
      if (lease.master == master && lease.lives(now)) found.push_back(lease);
    }
  }
  return found;
}

std::map<history::NodeId, const InferredLease*> OverlapDetector::all_of(const Leases& leases,
                                                                        const InferredLease& one,
                                                                        Nanos now) const {
  std::map<history::NodeId, const InferredLease*> found;
  for (const InferredLease& lease : leases) {
    const bool counts = quorum_ > 1 || lease.master == one.master;
    if (!counts || !same_holder(lease, one) || !lease.is_believed(now)) continue;
    const InferredLease*& longest = found[lease.master];
    if (longest == nullptr || longest->until < lease.until) longest = &lease;
  }
  return found;
}

Nanos OverlapDetector::has_until(const Leases& leases, const InferredLease& one, Nanos now) const {
  std::vector<Nanos> ends;
  for (const auto& [master, lease] : all_of(leases, one, now)) ends.push_back(lease->until);
  if (ends.size() < quorum_) return now;
  std::sort(ends.begin(), ends.end(), std::greater<>());
  return ends[quorum_ - 1];
}

std::vector<Loss> OverlapDetector::losses(const Leases& leases, const InferredLease& first,
                                          const InferredLease& second) const {
  std::vector<Loss> found;
  const auto got = all_of(leases, second, second.told);
  for (const auto& [master, lease] : all_of(leases, first, second.told)) {
    if (!lease->lost.empty() && got.contains(master)) {
      found.push_back({lease->lost_at, lease->lost});
    }
  }
  std::sort(found.begin(), found.end(),
            [](const Loss& left, const Loss& right) { return left.at < right.at; });
  return found;
}

std::optional<PossibleOverlap> OverlapDetector::overlap(const Leases& leases,
                                                        const InferredLease& newest) {
  const Nanos now = newest.told;
  const Nanos mine = has_until(leases, newest, now);
  if (mine <= now) return std::nullopt;
  for (const InferredLease& lease : leases) {
    const bool other_lock = quorum_ == 1 && lease.master != newest.master;
    if (other_lock || same_holder(lease, newest) || !lease.is_believed(now)) continue;
    const Nanos theirs = has_until(leases, lease, now);
    if (theirs <= now + drift(lease)) continue;
    const Nanos until = std::min(mine, theirs);
    if (told_before(lease, newest, until)) continue;
    return PossibleOverlap{lease, newest, until, losses(leases, lease, newest)};
  }
  return std::nullopt;
}

bool OverlapDetector::told_before(const InferredLease& first, const InferredLease& second,
                                  Nanos until) {
  const auto [told, is_new] = told_.try_emplace({first.key, holder(first), holder(second)}, until);
  return !is_new && second.told < std::exchange(told->second, until);
}

// Some name themselves alike at each acquisition: the next overlap is another one.
void OverlapDetector::forget_told(std::string_view key, const std::string& holder) {
  std::erase_if(told_, [&](const auto& one) {
    const Pair& pair = one.first;
    return pair.key == key && (pair.first == holder || pair.second == holder);
  });
}

void OverlapDetector::forget_old(Nanos now) {
  if (++since_forgotten_ < kForgetEvery) return;
  since_forgotten_ = 0;
  for (auto entry = leases_.begin(); entry != leases_.end();) {
    std::erase_if(entry->second, [now](const InferredLease& lease) {
      return lease.let_go || lease.until + kKeptFor < now;
    });
    entry = entry->second.empty() ? leases_.erase(entry) : std::next(entry);
  }
}

}  // namespace holdfast::serve
