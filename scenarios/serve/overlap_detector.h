// Claims: which client was told that it has which lock, and for how long; and where two of them
// were told so for the same time. The servers see commands and answers, not what a client believes:
// what is found here is a possible overlap, and says so.
#pragma once

#include <compare>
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
inline constexpr std::size_t kLeastToken = 8;  // bytes; shorter values are constants, not tokens

inline constexpr Nanos kNotYet = std::numeric_limits<Nanos>::max();
inline constexpr Nanos kForGood = kNotYet / 2;  // without a TTL: until it is given back

// One answer of one master that said: the lock is yours.
struct InferredLease {
  history::NodeId master = 0;  // the address that clients asked
  std::string key, token;
  ClientNumber client = 0;
  Nanos told = 0;         // kNotYet: the answer is on its way
  Nanos until = 0;        // asked TTL after the command was executed, or the last renewal's
  bool let_go = false;    // released, or told that it is not the owner any more
  std::string lost = {};  // why the servers do not have it any more, before its time
  Nanos lost_at = 0;
  int database = 0;
  bool renews = false;   // not the acquisition, but a later TTL
  bool stopped = false;  // released at another master, and nothing was heard of its holder since

  bool lives(Nanos now) const { return !let_go && !stopped && now < until; }
  bool is_believed(Nanos now) const { return lives(now) && told <= now; }
};

// How a server lost a claim before its time.
struct Loss {
  Nanos at = 0;
  std::string why;
};

struct PossibleOverlap {
  InferredLease first, second;  // second: the one that was told last
  Nanos until = 0;              // the overlap began when second was told
  std::vector<Loss> losses{};   // of first's, where second has got it; in their order
};

// Of one database.
class OverlapDetector {
 public:
  // Of so many masters a client needs `quorum` to have a lock (a single instance: 1; then the locks
  // of different masters have nothing to do with each other).
  explicit OverlapDetector(std::size_t quorum) : quorum_(quorum) {}

  // An acquisition. An overlap with another holder's claims, told once for each pair of holders. It
  // must be longer than what clocks may drift: 1 % of the TTL and 2 ms.
  std::optional<PossibleOverlap> acquired(const InferredLease& lease);
  // The same for a claim whose answer is on its way: noted now, and told later, if it still is one.
  void expected(const InferredLease& lease) { leases_[lease.key].push_back(lease); }
  std::optional<PossibleOverlap> told(const InferredLease& lease);
  void never_told(const InferredLease& lease);
  // Whether that acquisition gave its holder the lock: with it it has just a quorum.
  bool completes(const InferredLease& lease) const;
  // Its TTL was set anew, by whoever knows its token: `told` is when he heard of it.
  // A lease that was over begins anew, and may overlap.
  std::optional<PossibleOverlap> renewed(const InferredLease& lease);
  // Removed by who names its holder: he has stopped, whatever other masters hear of it.
  void released(history::NodeId master, std::string_view key, std::string_view token,
                ClientNumber client);
  // That client was told that the key is gone there.
  void missed(history::NodeId master, std::string_view key, ClientNumber client);
  // Its client was told that it has lost it, or left it to another holder.
  void let_go(history::NodeId master, std::string_view key, std::string_view token,
              ClientNumber client);
  // A client deleted the key, which held `held` (nothing: it was gone), without naming a token.
  // When it has an acquisition that it has not let go, it means that one, and `held` is lost if it
  // was another's; else nobody can say who it was, and it counts as the holder's release.
  void deleted(history::NodeId master, std::string_view key, std::string_view held,
               ClientNumber client, Nanos now);
  // The key can have several holders: it is no lock.
  void forget(history::NodeId master, std::string_view key);
  // The servers lost it by no client's release.
  void lost(history::NodeId master, std::string_view key, std::string_view token, Nanos now,
            const std::string& why);

  // Whether anybody has claimed the key lately.
  bool knows(std::string_view key) const { return leases_.find(key) != leases_.end(); }
  // Whether somebody claims the key with that token at present.
  bool lives(history::NodeId master, std::string_view key, std::string_view token, Nanos now) const;
  std::vector<InferredLease> living(history::NodeId master, Nanos now) const;

 private:
  using Leases = std::deque<InferredLease>;

  std::optional<PossibleOverlap> overlap(const Leases& leases, const InferredLease& newest);
  InferredLease* find_expected(const InferredLease& lease);
  static void set_stopped(Leases& leases, std::string_view token, bool stopped);
  // What its holder claims, by master.
  std::map<history::NodeId, const InferredLease*> all_of(const Leases& leases,
                                                         const InferredLease& one, Nanos now) const;
  // When the holder of `one` no longer has a quorum; `now`: it has none.
  Nanos has_until(const Leases& leases, const InferredLease& one, Nanos now) const;
  std::vector<Loss> losses(const Leases& leases, const InferredLease& first,
                           const InferredLease& second) const;
  bool told_before(const InferredLease& first, const InferredLease& second, Nanos until);
  void forget_told(std::string_view key, const std::string& holder);
  void forget_old(Nanos now);

  std::size_t quorum_;
  std::map<std::string, Leases, std::less<>> leases_;  // by key, oldest first
  std::size_t since_forgotten_ = 0;
  struct Pair {
    std::string key, first, second;  // holders
    friend auto operator<=>(const Pair&, const Pair&) = default;
  };
  std::map<Pair, Nanos> told_;  // until when they overlap
};

}  // namespace holdfast::serve
