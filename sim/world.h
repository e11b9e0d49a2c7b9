// A World holds everything that one run simulates: the event kernel, the network, the Redis servers
// and the client processes. It is reset between runs so that its memory can be reused.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "reports/history/event.h"
#include "sim/core/kernel.h"
#include "sim/core/link.h"
#include "sim/core/process.h"
#include "sim/redis/server.h"

namespace holdfast::sim {

class Network;

struct NodePlan {
  ServerOptions server;  // `server.node` must be the 1-based position in WorldPlan::nodes.
  history::NodeId replica_of = 0;
  Duration wall_offset{};  // The initial skew of the node's wall clock.
  std::int64_t wall_ppm = 0;
};
struct ClientPlan {
  std::string name;
  history::ActorId actor = 0;
  Duration wall_offset{};
  std::int64_t clock_ppm = 0;
};
struct WorldPlan {
  std::vector<NodePlan> nodes;
  std::vector<ClientPlan> clients;
  Latency latency;
  // Maps 64 random bits to an extra delay of a replication stream. May be empty.
  std::function<Duration(std::uint64_t)> replication_lag;
  // The Unix time at simulation time zero. It is constant so that runs do not depend on the date.
  Duration wall_epoch = std::chrono::seconds(1'700'000'000);
};

class World {
 public:
  World(ServerObserver& observer, ProcessHooks& hooks);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Prepares a new run. Replicas start in sync, and Sentinels and cluster nodes connected.
  // Repeating the same plan is cheap.
  void reset(const WorldPlan& plan, std::uint64_t seed);
  // Destroys the clients' tasks and closes their connections, which may run pending callbacks.
  void end_processes();

  Kernel& kernel();
  Network& network();
  RedisServer& server(history::NodeId node);
  Process& process(history::ActorId actor);

  // Points the address of node `address` at `node`, as a proxy does, and resets the existing
  // connections to that address. This affects only clients. resolve() returns the node that an
  // address points at. For a change in the DNS, see Network::move_name().
  void redirect(history::NodeId address, history::NodeId node);
  history::NodeId resolve(history::NodeId address) const;

  // Partitions `client` from `node`, effective immediately. PartitionMode::refuse ignores
  // `direction` and also resets open connections.
  void partition(history::ActorId client, history::NodeId node, Direction direction,
                 PartitionMode mode);
  // Heals a partition. `remaining` describes what other active faults still block on this link.
  void heal(history::ActorId client, history::NodeId node, LinkPartition remaining = {});
  // Resets the link's connections. Returns false if none was open or connecting.
  bool reset_connections(history::ActorId client, history::NodeId node);
  // Adds `extra` to the latency of later messages in `direction`. Zero removes the delay.
  void delay(history::ActorId client, history::NodeId node, Direction direction, Duration extra);
  // Drops the next `count` replies on the link; the server still executes the commands. TCP has no
  // gaps, so a connection that lost a reply delivers no later ones. If `then_reset` is set, the
  // last drop resets its connection. `on_first_drop` runs at the first drop. `on_finished` runs
  // once all replies have been dropped and every affected connection is closed.
  void drop_replies(history::ActorId client, history::NodeId node, std::uint32_t count,
                    bool then_reset, Action on_first_drop = {}, Action on_finished = {});
  // Returns the counters of one link, or the sum over all links to `node` if `client` is 0.
  Traffic traffic(history::ActorId client, history::NodeId node) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::sim
