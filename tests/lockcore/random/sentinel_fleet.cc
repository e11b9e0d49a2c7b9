// The runs of fleet.h that have Sentinels.
#include <algorithm>
#include <array>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tests/lockcore/random/fleet.h"
#include "tests/lockcore/random/fleet_world.h"

namespace holdfast::random {
namespace {

using namespace std::chrono_literals;
using history::ActorId;
using history::NodeId;

// The nodes are a master, two replicas, three Sentinels, two spare Sentinels for each incident and
// for the end, and the master and the replica of another deployment.
constexpr NodeId kServers = 3, kIncidents = 5, kLastNode = kServers + 3 + 2 * (kIncidents + 1);
constexpr NodeId kOtherMaster = kLastNode + 1;
constexpr ActorId kOldClient = 1;  // Each incident may also start a new client.

sim::NodeAddress address_of(NodeId node) {
  return {(node <= kServers || node > kLastNode ? "n" : "s") + std::to_string(node), 6379};
}

// Returns a sentinel.conf as an operator writes it: it names the master, and nothing else.
sim::redis::SentinelOptions monitoring(NodeId master) {
  return {{{.name = "n1", .master = address_of(master), .down_after = 1s, .failover_timeout = 3s}}};
}

void add_replicas_and_sentinels(sim::WorldPlan& plan) {
  while (plan.nodes.size() < kServers) add_replica(plan);
  while (plan.nodes.size() < kLastNode) {
    sim::ServerOptions& sentinel = add_node(plan, "s").server;
    sentinel.port = 6379;
    sentinel.sentinel = monitoring(1);
  }
  add_node(plan, "n");
  add_node(plan, "n").replica_of = kOtherMaster;
}

Task<void> lock_for_ever(Env& env, AsyncClient& client, std::string key, LockOptions options) {
  const std::stop_token never;
  for (;;) {
    const AcquireResult result = co_await client.acquire(key, options, never);
    if (result.lease) {
      co_await result.lease->release();
    }
    co_await sleep_for(env, 100ms);
  }
}

// Plays random incidents, one after the other. The deployment has recovered after each.
class SentinelRun {
 public:
  explicit SentinelRun(std::uint64_t seed)
      : random_(seed, sim::Purpose::faults),
        fleet_(1, 1 + kIncidents, seed, add_replicas_and_sentinels) {
    for (NodeId spare = next_spare_; spare <= kLastNode; ++spare) kill(spare);
    fleet_.on_write = [this](ActorId client, NodeId node) { on_write(client, node); };
    listed_.assign(sentinels_.begin(), sentinels_.begin() + one_of(random_, {1, 3}));
    start_client(kOldClient, listed_);
    wait(6s);

    constexpr std::array kKinds = {
        &SentinelRun::crash_master,        &SentinelRun::outdate_sentinel,
        &SentinelRun::crash_sentinel,      &SentinelRun::replace_sentinel,
        &SentinelRun::reinstall_sentinels, &SentinelRun::reuse_address};
    for (NodeId incident = 0; incident < kIncidents; ++incident) {
      (this->*kKinds[random_.below(kKinds.size())])();
      wait_for_one_master();
    }
    redeploy();
  }

  std::string missed_master, return_to_master;  // The first breach of each rule, or "".

 private:
  void crash_master() {
    const NodeId old = master_;
    kill(old);
    wait_for_failover();
    server(old).restart(sim::Persistence::none);
    expect_service(kOldClient, "after a failover");
  }

  // One Sentinel and the master are cut off from the other nodes, but not from the clients.
  void outdate_sentinel() {
    const NodeId outdated = sentinels_[0], old = master_;
    split({outdated, old}, /*is_cut=*/true);
    wait_for_failover();
    expect_service(kOldClient, "beside an outdated Sentinel");
    start_client(++last_client_, std::span(sentinels_).first(random_.below(2) == 0 ? 1 : 3));
    expect_service(last_client_, "as a new client beside an outdated Sentinel");
    fleet_.world.process(last_client_).crash();

    for (const NodeId other : {sentinels_[1], sentinels_[2]}) cut(kOldClient, other, true);
    fleet_.break_connections(kOldClient, random_);
    wait(5s);
    for (const NodeId other : {sentinels_[1], sentinels_[2]}) cut(kOldClient, other, false);
    split({outdated, old}, /*is_cut=*/false);
  }

  void crash_sentinel() {
    kill(sentinels_[0]);
    fleet_.break_connections(kOldClient, random_);
    expect_service(kOldClient, "without one Sentinel");
    server(sentinels_[0]).restart(sim::Persistence::none);
  }

  // Follows the Redis documentation's steps for adding and removing a Sentinel.
  void replace_sentinel() {
    server(next_spare_).reinstall_sentinel(monitoring(master_));
    wait(5s);
    kill(std::exchange(sentinels_[0], next_spare_++));
    for (const NodeId sentinel : sentinels_) {
      server(sentinel).administer({"SENTINEL", "RESET", "n1"});
      wait(3s);
    }
    fleet_.break_connections(kOldClient, random_);
    expect_service(kOldClient, "after a Sentinel was replaced");
  }

  // The address of a retired Sentinel goes to one of another deployment, whose master has the same
  // name and a higher epoch. The client's own Sentinels are then out of its reach for a while.
  void reuse_address() {
    const NodeId foreign = sentinels_[0];
    const std::array former = sentinels_;
    replace_sentinel();
    wait(12s);
    server(foreign).reinstall_sentinel(monitoring(kOtherMaster));
    const std::string hello = "nowhere,6379," + std::string(40, 'f') + ",99,n1," +
                              address_of(kOtherMaster).host + ",6379,99";
    server(foreign).administer({"PUBLISH", "__sentinel__:hello", hello});
    server(foreign).administer({"SENTINEL", "RESET", "n1"});
    expect_service(kOldClient, "beside a foreign Sentinel");
    start_client(++last_client_, former);
    expect_service(last_client_, "as a new client beside a foreign Sentinel");
    fleet_.world.process(last_client_).crash();

    for (const NodeId own : sentinels_) cut(kOldClient, own, true);
    wait(12s);
    for (const NodeId own : sentinels_) cut(kOldClient, own, false);
    kill(foreign);
  }

  // Sentinels are replaced without SENTINEL RESET, so the others go on counting them. Then all is
  // deployed afresh, and only the addresses that the client lists lead to the new Sentinels.
  void redeploy() {
    while (next_spare_ + 2 <= kLastNode && random_.below(4) > 0) {
      kill(std::exchange(sentinels_[1 + random_.below(2)], next_spare_));
      server(next_spare_++).reinstall_sentinel(monitoring(master_));
      wait(4s);
    }
    for (NodeId node = 1; node <= kLastNode; ++node) {
      if (server(node).running()) kill(node);
    }

    std::vector<NodeId> fresh = listed_;
    while (fresh.size() < 3) fresh.push_back(next_spare_++);
    master_ = kOtherMaster;
    term_[master_] = latest_term_[kOldClient] + 1;
    for (const NodeId sentinel : fresh) server(sentinel).reinstall_sentinel(monitoring(master_));
    wait(12s);  // The Sentinels find each other, and the client asks for them every 10 s.
    expect_service(kOldClient, "after a new deployment");
  }

  // The epochs start again at 0. The old master goes on taking writes after a planned failover.
  void reinstall_sentinels() {
    for (const NodeId sentinel : sentinels_) kill(sentinel);
    for (const NodeId sentinel : sentinels_)
      server(sentinel).reinstall_sentinel(monitoring(master_));
    wait(4s);
    server(sentinels_[0]).administer({"SENTINEL", "FAILOVER", "n1"});
    wait_for_failover();
    expect_service(kOldClient, "after the Sentinels had lost their state");
  }

  // Each client uses a lock of its own.
  void start_client(ActorId client, std::span<const NodeId> listed) {
    fleet_.nodes[0].sentinels.clear();
    for (const NodeId sentinel : listed) {
      fleet_.nodes[0].sentinels.push_back({.name = address_of(sentinel).host, .is_sentinel = true});
    }
    const LockOptions options{.ttl = 1s, .wait = 0s, .replicas = one_of(random_, {0, 0, 1})};
    fleet_.start(client, [=](Env& env, AsyncClient& locks) {
      return lock_for_ever(env, locks, "job/" + std::to_string(client), options);
    });
  }

  // Takes the time in which a stalled connection to the Sentinels is replaced, then one to the
  // master, and a key expires that was not released. A former master is demoted only later.
  void expect_service(ActorId client, const std::string& when) {
    wait(4s);
    writes_.clear();
    wait(1s);
    if (writes_[{client, master_}] > 0 || !missed_master.empty()) return;
    missed_master = "no lock from the master " + when + at_time();
  }

  void on_write(ActorId client, NodeId node) {
    if (sim::is_node_actor(client)) return;
    ++writes_[{client, node}];
    note_promotions();
    if (node == kOtherMaster && master_ != node && return_to_master.empty()) {
      return_to_master = "a client wrote to the master of another deployment" + at_time();
    }
    int& latest = latest_term_[client];
    if (term_[node] < latest && return_to_master.empty()) {
      return_to_master = "a client wrote to the replaced " + address_of(node).host + at_time();
    }
    latest = std::max(latest, term_[node]);
  }

  // A server that has stopped being a replica starts a new term.
  void note_promotions() {
    for (NodeId node = 1; node <= kServers; ++node) {
      if (!server(node).running()) continue;
      const bool is_master = server(node).is_master();
      if (std::exchange(was_replica_[node], !is_master) && is_master) {
        term_[node] = term_[std::exchange(master_, node)] + 1;
      }
    }
  }

  void wait(Duration length) {
    fleet_.run(now_ += length);
    note_promotions();
  }

  // Also waits for the other replica to follow, because a lock may need its acknowledgement.
  void wait_for_failover() {
    const NodeId old = master_;
    wait_until([&] { return master_ != old && server(master_).online_replicas() > 0; });
  }

  // Ends the incident, and chooses the Sentinel that the next one hits.
  void wait_for_one_master() {
    wait_until([&] { return server(master_).online_replicas() == kServers - 1; });
    wait(12s);  // A Sentinel asks for INFO every 10 s.
    std::swap(sentinels_[0], sentinels_[random_.below(sentinels_.size())]);
  }

  void wait_until(const std::function<bool()>& condition) {
    const Duration limit = now_ + 2min;
    while (!condition() && now_ < limit) wait(100ms);
    if (!condition()) missed_master = return_to_master = "the servers did not recover" + at_time();
  }

  void split(const std::vector<NodeId>& side, bool is_cut) {
    for (const NodeId inside : side) {
      for (NodeId outside = 1; outside <= kLastNode; ++outside) {
        if (std::ranges::count(side, outside) > 0) continue;
        cut(sim::node_actor(inside), outside, is_cut);
        cut(sim::node_actor(outside), inside, is_cut);
      }
    }
  }

  void cut(ActorId from, NodeId to, bool is_cut) {
    if (!is_cut) return fleet_.world.heal(from, to);
    fleet_.world.partition(from, to, sim::Direction::both, sim::PartitionMode::refuse);
  }

  sim::RedisServer& server(NodeId node) { return fleet_.world.server(node); }
  void kill(NodeId node) { server(node).crash(sim::CrashKind::kill); }
  std::string at_time() { return " at " + std::to_string(fleet_.now() / 1ms) + " ms"; }

  sim::Random random_;
  Duration now_{};
  NodeId master_ = 1;
  std::array<NodeId, 3> sentinels_ = {kServers + 1, kServers + 2, kServers + 3};
  std::vector<NodeId> listed_;  // The Sentinels in the old client's configuration.
  NodeId next_spare_ = kServers + 4;
  ActorId last_client_ = kOldClient;
  std::map<NodeId, bool> was_replica_;
  std::map<NodeId, int> term_;          // The latest term in which each server was the master.
  std::map<ActorId, int> latest_term_;  // The latest term in which each client has written.
  std::map<std::pair<ActorId, NodeId>, int> writes_;
  Fleet fleet_;
};

}  // namespace

std::string check_master_is_found(std::uint64_t seed) { return SentinelRun(seed).missed_master; }

std::string check_replaced_master_is_avoided(std::uint64_t seed) {
  return SentinelRun(seed).return_to_master;
}

}  // namespace holdfast::random
