#include "sim/world.h"

#include <utility>

#include <holdfast/detail/assert.h>

#include "sim/client/client_process.h"
#include "sim/core/network.h"

namespace holdfast::sim {

struct World::Impl final : ClientProcess::Directory {
  // Connects one server to the network.
  struct Host final : ServerHost {
    Host(Impl& owner, history::NodeId number, ServerObserver& observer)
        : impl(owner), node(number), server(owner.kernel, *this, observer) {}

    void send_reply(SessionId session, Reply reply) override {
      impl.network.reply(node, session, std::move(reply));
    }
    void send_push(SessionId session, Reply message) override {
      impl.network.push(node, session, std::move(message));
    }
    void close_session(SessionId session) override { impl.network.closed_by_server(node, session); }
    void reset_session(SessionId session) override {
      impl.network.closed_by_server(node, session, Closing::reset);
    }
    // The lag changes once per second. The stream is ordered, so with one draw per message a busy
    // replica would always lag by the worst recent draw.
    Duration replication_lag(history::NodeId replica) override {
      if (!impl.plan.replication_lag) return {};
      const auto second = impl.kernel.now().time_since_epoch() / std::chrono::seconds(1);
      Random random(server.options().seed, Purpose::replication_lag,
                    static_cast<std::uint64_t>(second) << 16 | replica);
      return impl.plan.replication_lag(random.next());
    }
    RedisServer* find_server(const NodeAddress& address) override {
      for (std::size_t i = 0; i < impl.servers.size(); ++i) {
        RedisServer& candidate = impl.nodes[i]->server;
        if (candidate.options().address() == address) return &candidate;
      }
      return nullptr;
    }
    Network* network() override { return &impl.network; }

    Impl& impl;
    history::NodeId node;
    RedisServer server;
  };

  Impl(ServerObserver& w, ProcessHooks& h) : observer(w), hooks(h) {}

  history::NodeId address(std::string_view name) const override {
    for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
      if (plan.nodes[i].server.name == name) return static_cast<history::NodeId>(i + 1);
    }
    return 0;
  }

  void reset_nodes(std::uint64_t seed);
  void reset_processes(std::uint64_t seed);
  void attach_replicas(history::NodeId master);

  ServerObserver& observer;
  ProcessHooks& hooks;
  WorldPlan plan;
  LatencyTable latency;
  Kernel kernel;
  Network network{kernel};
  // These two vectors never shrink. A smaller plan uses only the first elements.
  std::vector<std::unique_ptr<Host>> nodes;
  std::vector<std::unique_ptr<ClientProcess>> processes;
  std::vector<Node*> servers;

  std::vector<history::ActorId> actors;
};

void World::Impl::reset_nodes(std::uint64_t seed) {
  while (nodes.size() < plan.nodes.size()) {
    const auto number = static_cast<history::NodeId>(nodes.size() + 1);
    nodes.push_back(std::make_unique<Host>(*this, number, observer));
  }
  servers.clear();
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    const NodePlan& node = plan.nodes[i];
    servers.push_back(&nodes[i]->server);
    ServerOptions options = node.server;
    options.seed = seed;
    nodes[i]->server.reset(options, Clock(plan.wall_epoch + node.wall_offset, node.wall_ppm));
  }
}

void World::Impl::reset_processes(std::uint64_t seed) {
  while (processes.size() < plan.clients.size()) {
    processes.push_back(std::make_unique<ClientProcess>(kernel, network, *this, hooks));
  }
  actors.clear();
  for (std::size_t i = 0; i < plan.clients.size(); ++i) {
    const ClientPlan& client = plan.clients[i];
    // Give each monotonic clock its own origin, to expose code that compares them across hosts.
    const Duration since_boot = std::chrono::hours(1) + std::chrono::seconds(977) * i;
    processes[i]->reset(
        {client.actor, seed, since_boot, plan.wall_epoch + client.wall_offset, client.clock_ppm});
    actors.push_back(client.actor);
  }
}

// Works down each chain, because only a connected replica can serve a sync.
void World::Impl::attach_replicas(history::NodeId master) {
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    if (plan.nodes[i].replica_of != master) continue;
    if (master != 0) nodes[i]->server.start_as_replica_of(nodes[master - 1U]->server);
    attach_replicas(nodes[i]->node);
  }
}

World::World(ServerObserver& observer, ProcessHooks& hooks)
    : impl_(std::make_unique<Impl>(observer, hooks)) {}

World::~World() { end_processes(); }

void World::end_processes() {
  for (auto& process : impl_->processes) process->end();
}

void World::reset(const WorldPlan& plan, std::uint64_t seed) {
  Impl& impl = *impl_;
  end_processes();
  impl.network.clear();
  impl.kernel.reset(seed);
  if (impl.plan.latency != plan.latency) impl.latency = LatencyTable(plan.latency);
  impl.plan = plan;
  impl.reset_nodes(seed);
  impl.reset_processes(seed);
  impl.network.reset(impl.actors, impl.servers, impl.latency, seed);
  impl.attach_replicas(0);
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) impl.nodes[i]->server.start_connected();
}

Kernel& World::kernel() { return impl_->kernel; }
Network& World::network() { return impl_->network; }
RedisServer& World::server(history::NodeId node) { return impl_->nodes[node - 1U]->server; }
Process& World::process(history::ActorId actor) {
  for (std::size_t i = 0; i < impl_->plan.clients.size(); ++i) {
    if (impl_->plan.clients[i].actor == actor) return *impl_->processes[i];
  }
  HOLDFAST_UNREACHABLE();  // Scenario validation rejects unknown actors.
}

void World::redirect(history::NodeId address, history::NodeId node) {
  impl_->network.redirect(address, node);
}
history::NodeId World::resolve(history::NodeId address) const {
  return impl_->network.resolve(address);
}
void World::partition(history::ActorId client, history::NodeId node, Direction direction,
                      PartitionMode mode) {
  impl_->network.partition(client, node, direction, mode);
}
void World::heal(history::ActorId client, history::NodeId node, LinkPartition remaining) {
  impl_->network.heal(client, node, remaining);
}
bool World::reset_connections(history::ActorId client, history::NodeId node) {
  return impl_->network.reset_connections(client, node);
}
void World::delay(history::ActorId client, history::NodeId node, Direction direction,
                  Duration extra) {
  impl_->network.delay(client, node, direction, extra);
}
void World::drop_replies(history::ActorId client, history::NodeId node, std::uint32_t count,
                         bool then_reset, Action on_first_drop, Action on_finished) {
  impl_->network.drop_replies(client, node, count, then_reset, on_first_drop, on_finished);
}

Traffic World::traffic(history::ActorId client, history::NodeId node) const {
  return impl_->network.traffic(client, node);
}

}  // namespace holdfast::sim
