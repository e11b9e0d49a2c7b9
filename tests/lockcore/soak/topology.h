// The server topologies of the soak test, each with its own schedule of random faults.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <limits>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::soak {

// A range of grants, identified by fencing tokens in (above, up_to].
struct TokenRange {
  std::int64_t above = 0;
  std::int64_t up_to = std::numeric_limits<std::int64_t>::max();
};

// A failover or data loss that can legitimately cause a lock to be granted twice. Only the Sentinel
// topology has these.
struct Disruption {
  Instant from{};
  Instant to{};
  std::string what;      // A human-readable description.
  TokenRange lost = {};  // The earlier grants that may have been lost.
};

class Topology {
 public:
  virtual ~Topology() = default;
  virtual std::vector<std::string> nodes() const = 0;  // Returns ClientOptions::nodes.
  // Injects and heals the faults that are due. Call every few milliseconds. Throws
  // os::EnvironmentFailure.
  virtual void poll() = 0;
  virtual std::vector<Disruption> disruptions() const { return {}; }
  std::uint64_t kills() const { return kills_; }
  std::uint64_t pauses() const { return pauses_; }
  std::uint64_t failovers() const { return failovers_; }

 protected:
  explicit Topology(std::uint64_t seed) : random_(seed) {}
  Duration between(Duration least, Duration most) {
    const auto span = static_cast<std::uint64_t>((most - least).count()) + 1;
    return least + Duration(static_cast<std::int64_t>(random_() % span));
  }
  std::size_t below(std::size_t bound) { return random_() % bound; }

  void later(Instant at, std::function<void()> act) { due_.push_back({at, std::move(act)}); }
  void run_due(Instant now);

  std::uint64_t kills_ = 0;
  std::uint64_t pauses_ = 0;
  std::uint64_t failovers_ = 0;

 private:
  struct Due {
    Instant at;
    std::function<void()> act;
  };
  std::mt19937_64 random_;
  std::vector<Due> due_;
};

struct TopologyOptions {
  std::filesystem::path folder;
  Duration ttl{};
  int replicas = 0;  // Replicas that must acknowledge each grant.
  std::uint64_t seed = 1;
  std::function<std::int64_t()> writes;  // Returns how many writes the resource has accepted.
};

// Starts one server with appendfsync always, which is repeatedly killed or paused.
std::unique_ptr<Topology> make_one(const TopologyOptions& setup);
// Starts five servers without persistence. One or two at a time are killed, and are restarted after
// the lease TTL has passed.
std::unique_ptr<Topology> make_five(const TopologyOptions& setup);
// Starts a master, two replicas and three Sentinels, without persistence. Every few seconds one is
// killed, usually the master. Replication is stalled before about half of the master kills.
std::unique_ptr<Topology> make_sentinel(const TopologyOptions& setup);
// Starts a Redis Cluster of three masters with one replica each. It migrates the lock's slot three
// times, kills the slot's master, and repeats. Every grant waits for the only replica that can be
// promoted, so no violation is excused.
std::unique_ptr<Topology> make_cluster(const TopologyOptions& setup);

}  // namespace holdfast::soak
