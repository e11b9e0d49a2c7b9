// What Sentinels report about a master, and how their reports are counted. Performs no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast {

struct SentinelPeer {
  Endpoint endpoint;
  std::string id;
  bool is_down = false;
};

struct SentinelReport {
  Endpoint master;
  std::string name = {};  // The Sentinel's address, for messages.
  std::string id = {};    // Its run ID, or else its name.
  std::uint64_t epoch = 0;
  std::size_t group_size = 1;  // The Sentinels that it knows, with itself and those that are down.
  std::size_t quorum = 1;
  int replicas = 0;              // The replicas that it knows, with those that are down.
  bool is_failing_over = false;  // The reported master is about to be replaced, or has just been.
  bool reaches_master = true;
  bool are_replicas_down = false;  // It knows a replica, and regards every one as down.
  // It cannot regard the master as down before this time.
  Instant trusts_master_until = Instant::min();
  std::string master_run_id = {};  // Empty if it has not read one.
  // It has known a replica since this time, which it can have learned only from a master.
  Instant has_replica_since = Instant::max();
  // The other Sentinels that it listed when it was last asked. Null if it has never said.
  std::shared_ptr<const std::vector<SentinelPeer>> peers = nullptr;

  bool names(const Endpoint& server) const;
  // Returns true if both name the same master with the same epoch.
  bool agrees_with(const SentinelReport& other) const;
  // Returns true if `other_id` is this Sentinel or one of its peers.
  bool lists(std::string_view other_id) const;
};

// Reads the reply to SENTINEL GET-MASTER-ADDR-BY-NAME. The result has the settings of `origin`.
std::optional<Endpoint> read_master_address(const Reply& address, const Endpoint& origin);
// Adds the replies to SENTINEL MASTER and SENTINEL REPLICAS, which were asked for at `asked` and
// have arrived by `now`. Leaves the fields that they lack unchanged.
void read_master_state(const Reply& fields, const Reply& replicas, Instant asked, Instant now,
                       SentinelReport& report);
// Reads the reply to SENTINEL SENTINELS. The endpoints have the settings of `origin`.
std::vector<SentinelPeer> read_peers(const Reply& list, const Endpoint& origin);

// The reports of one survey, which is a round of questions to all Sentinels. Each gives one report.
class SentinelReports {
 public:
  // `listed` is the number of Sentinels in the client's configuration.
  explicit SentinelReports(std::size_t listed) : listed_(listed) {}

  // Returns false, and adds nothing, if that Sentinel has already replied at another address.
  bool add(const SentinelReport& report);
  const std::vector<SentinelReport>& all() const noexcept { return all_; }

  std::size_t votes_for(const SentinelReport& report) const;
  bool any_names(const Endpoint& master) const;
  // Returns how many Sentinels are a majority, by the median count of those that name `master`. One
  // that was just installed knows no others yet, so the listed ones are the minimum.
  std::size_t majority_for(const Endpoint& master) const;
  // Returns the time before which no quorum can regard `master` as down, whatever the silent
  // Sentinels think. Returns Instant::min() if too few have replied.
  Instant earliest_failover(const Endpoint& master) const;
  // Returns the report that a majority of the Sentinels, and of the replies, agrees with, or null.
  const SentinelReport* find_majority() const;
  // Returns the report with the highest epoch among those that most of the replies vouch for, by
  // naming its master or listing its Sentinel. With `counts_silent`, those must also be more than
  // half as many as are listed. Returns null if there is none, or if two masters tie.
  const SentinelReport* find_first_master(bool counts_silent) const;
  // Returns a text such as "s1 reports n1:6379; s2 reports n2:6379".
  std::string describe() const;

 private:
  const std::size_t listed_;
  std::vector<SentinelReport> all_;
};

}  // namespace holdfast
