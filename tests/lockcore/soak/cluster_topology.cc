#include "tests/lockcore/soak/soaked_lock.h"
#include "tests/lockcore/soak/topology.h"
#include "tests/support/real_cluster.h"

namespace holdfast::soak {

using os::host_now;
using namespace std::chrono_literals;

namespace {

class ClusterTopology final : public Topology {
 public:
  explicit ClusterTopology(const TopologyOptions& setup)
      : Topology(setup.seed), writes_(setup.writes) {
    schedule_fault();
  }

  std::vector<std::string> nodes() const override { return {cluster_.address(0)}; }
  void poll() override { run_due(os::host_now()); }

 private:
  // Runs `step` as soon as `ready` returns true.
  void when(const std::function<bool()>& ready, const std::function<void()>& step) {
    later(os::host_now() + 50ms, [=, this] { ready() ? step() : when(ready, step); });
  }
  bool is_master(std::size_t node) {
    return cluster_.nodes[node].info("replication", "role") == "master";
  }
  std::size_t master_of(std::size_t shard) { return is_master(shard) ? shard : shard + 3; }

  // Returns true if all nodes agree on the slots and every shard has a synchronized replica.
  bool is_stable() {
    const Reply slots = cluster_.nodes[0].call({"CLUSTER", "SLOTS"});
    int replicas = 0;
    for (live::RedisProcess& node : cluster_.nodes) {
      if (!live::is_cluster_up(node) || node.call({"CLUSTER", "SLOTS"}) != slots) return false;
      if (node.info("replication", "master_link_status") == "up") ++replicas;
    }
    return replicas == 3;
  }

  // Waits for new grants first. They prove that the clients recovered and the keys are replicated.
  void schedule_fault() {
    const Instant earliest = os::host_now() + between(300ms, 2s);
    const auto recovered = [this, earliest, before = writes_(), limit = os::host_now() + 30s] {
      if (os::host_now() > limit)
        throw os::EnvironmentFailure("the cluster or its clients did not recover within 30 s");
      return os::host_now() > earliest && writes_() > before + 20 && is_stable();
    };
    when(recovered, [this] {
      std::size_t shard = 0;
      while (shard < 2 && cluster_.nodes[master_of(shard)].call({"EXISTS", kSoakedKey}).is_error())
        ++shard;
      ++faults_ % 4 == 0 ? kill_master(shard) : reshard(shard);
    });
  }

  void reshard(std::size_t shard) {
    const test::RealCluster::Migration move{slot_of(kSoakedKey), master_of(shard),
                                            master_of((shard + 1 + below(2)) % 3)};
    cluster_.open(move);
    const Instant moved = os::host_now() + between(1ms, 200ms);
    later(moved, [this, move] { cluster_.move_keys(move); });
    later(moved + between(1ms, 400ms), [this, move] {
      cluster_.finish(move);
      schedule_fault();
    });
  }

  // Restarts the master only after the failover. Otherwise it would serve its slots without data.
  void kill_master(std::size_t shard) {
    const std::size_t master = master_of(shard);
    cluster_.nodes[master].kill_hard();
    ++kills_;
    when([this, master] { return is_master((master + 3) % 6); },
         [this, master] {
           ++failovers_;
           cluster_.nodes[master].restart(model::Persistence::none, std::nullopt);
           schedule_fault();
         });
  }

  test::RealCluster cluster_{/*replicas=*/3, /*node_timeout=*/1s};
  const std::function<std::int64_t()> writes_;
  int faults_ = 0;
};

}  // namespace

std::unique_ptr<Topology> make_cluster(const TopologyOptions& setup) {
  return std::make_unique<ClusterTopology>(setup);
}

}  // namespace holdfast::soak
