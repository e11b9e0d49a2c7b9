// The runs of fleet.h that test the safeguards of a client without options.
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/redis/server.h"
#include "tests/lockcore/random/fleet.h"
#include "tests/lockcore/random/fleet_world.h"

namespace holdfast::random {
namespace {

using namespace std::chrono_literals;
using history::ActorId;
using history::NodeId;

struct SitePlan {
  NodeId replicas = 2;
  bool has_sentinels = true;
  Duration down_after = 30s;
  sim::Persistence persistence = sim::Persistence::none;
  bool can_promote = true;
  bool is_new = false;  // The servers have only just started.
};

// What one client does with its key, over and over.
struct Job {
  std::string key;
  LockOptions options = {};
  Duration work = 10ms, rest = 100ms;
};

// The master n1, its replicas and three Sentinels, with the results of their clients' jobs.
class Site {
 public:
  static constexpr ActorId kClients = 8;

  Site(const SitePlan& plan, sim::Random& random, std::uint64_t seed)
      : servers(static_cast<NodeId>(1 + plan.replicas)),
        fleet(1, kClients, seed, [&](sim::WorldPlan& world) { extend(world, plan, random); }) {
    for (NodeId i = 1; plan.has_sentinels && i <= 3; ++i) {
      fleet.nodes[0].sentinels.push_back({.name = sentinel_name(i), .is_sentinel = true});
    }
  }

  void start(ActorId client, const Job& job, int keys = 1) {
    fleet.start(client, [=, this](Env& env, AsyncClient& locks) {
      for (int i = 1; i < keys; ++i) {
        Job other = job;
        other.key += std::to_string(i);
        env.spawn(repeat(env, locks, client, other), ThreadRole::caller);
      }
      return repeat(env, locks, client, job);
    });
  }
  void wait(Duration length) { fleet.run(now += length); }
  sim::RedisServer& server(NodeId node) { return fleet.world.server(node); }
  void fail_over() { server(servers + 1).administer({"SENTINEL", "FAILOVER", "n1"}); }
  void cut(ActorId from, NodeId to, sim::PartitionMode mode = sim::PartitionMode::buffer) {
    fleet.world.partition(from, to, sim::Direction::both, mode);
  }
  // Returns the longest time without a grant that `client` has had since `since`.
  Duration longest_pause(ActorId client, Duration since) {
    Duration longest{};
    for (const Duration grant : results[client].grants) {
      if (grant > since) longest = std::max(longest, grant - std::exchange(since, grant));
    }
    return std::max(longest, now - since);
  }

  struct Results {
    std::vector<Duration> grants;
    Duration last_success = Duration::min();  // When the latest such acquire or renewal began.
    std::optional<Duration> lost_at;
    std::vector<std::pair<Duration, AcquireOutcome>> failures;  // With the length of the call.
  };
  const NodeId servers;
  Duration now{};
  std::map<ActorId, Results> results;
  std::vector<std::pair<std::string, std::string>> released;  // Keys and tokens.
  bool has_had_two_holders = false;

 private:
  std::string sentinel_name(NodeId number) const { return "s" + std::to_string(servers + number); }

  void extend(sim::WorldPlan& world, const SitePlan& plan, sim::Random& random) const {
    sim::redis::MonitorOptions monitor{.name = "n1", .master = {"n1", 6379}};
    monitor.down_after = plan.down_after;
    while (world.nodes.size() < servers) {
      add_replica(world);
      monitor.replicas.push_back({world.nodes.back().server.name, 6379});
    }
    // From Redis 7.2 on, WAIT covers only the connection's own writes.
    const auto version =
        random.below(2) == 0 ? sim::RedisVersion::redis_7_0 : sim::RedisVersion::redis_8_0;
    for (sim::NodePlan& node : world.nodes) {
      node.server.version = version;
      node.server.persistence = plan.persistence;
      if (plan.is_new) node.server.initial_uptime = {};
    }
    if (!plan.can_promote) monitor.renamed = {{"slaveof", "missing"}};
    for (NodeId i = 1; plan.has_sentinels && i <= 3; ++i) {
      auto& own = add_node(world, "s").server.sentinel.monitors.emplace_back(monitor);
      for (NodeId other = 1; other <= 3; ++other) {
        if (other != i) own.known_sentinels.push_back({sentinel_name(other), 6379});
      }
    }
  }

  Task<void> repeat(Env& env, AsyncClient& locks, ActorId client, Job job) {
    const std::stop_token never;
    Results& own = results[client];
    for (;;) {
      const Duration called = fleet.now();
      const AcquireResult result = co_await locks.acquire(job.key, job.options, never);
      if (result.lease) {
        own.grants.push_back(fleet.now());
        own.last_success = called;
        co_await hold(env, result.lease, own, job.work);
      } else {
        own.failures.emplace_back(fleet.now() - called, result.outcome);
      }
      co_await sleep_for(env, job.rest);
    }
  }

  Task<void> hold(Env& env, std::shared_ptr<Lease> lease, Results& own, Duration work) {
    has_had_two_holders |= !held_.insert(lease->key()).second;
    const Instant end = env.now() + work;
    bool is_lost = false;
    while (!is_lost && env.now() < end) {
      const Instant valid_until = lease->valid_until(), next = std::min(end, env.now() + 250ms);
      is_lost = co_await lease->wait_lost_until(next);
      // A reply can take two request timeouts.
      if (lease->valid_until() > valid_until) own.last_success = fleet.now() - 250ms - 4s;
    }
    if (is_lost && !own.lost_at) own.lost_at = fleet.now();
    held_.erase(lease->key());

    const ReleaseOutcome outcome = co_await lease->release();
    if (outcome == ReleaseOutcome::released) released.emplace_back(lease->key(), lease->token());
  }

  std::set<std::string> held_;

 public:
  Fleet fleet;  // Declared last, because its coroutines use the other members.
};

std::string in_ms(Duration length) { return std::to_string(length / 1ms) + " ms"; }

// Each of these returns the longest pause of new locks that it may cause.
using Maintenance = Duration (*)(Site&, sim::Random&);

// The application's writes make the other replica diverge, so that it needs a full sync.
Duration fail_over_under_writes(Site& site, sim::Random&) {
  site.fail_over();
  for (int i = 0; i < 100; ++i) {
    site.server(1).administer({"INCR", "visits"});
    site.wait(50ms);
  }
  return 3s;
}

// The probing client is idle until its master is a process that is younger than its last visit.
Duration restart_one_by_one(Site& site, sim::Random& random) {
  site.fleet.world.process(2).pause(std::nullopt);
  site.wait(2s);
  for (NodeId replica = 2; replica <= site.servers; ++replica) {
    site.server(replica).restart(sim::Persistence::none);
    site.wait(7s + random_time(random, 1s));
  }
  site.fail_over();
  site.wait(4s);
  site.server(1).restart(sim::Persistence::none);
  site.fleet.world.process(2).resume(std::nullopt);
  site.results[2].grants.clear();
  const Duration resumed = site.now;
  site.wait(4s);
  return site.longest_pause(2, resumed) < 3s ? Duration::max() : Duration::zero();
}

// The replicas then need a full sync, and each confirms nothing for a second after it.
Duration restart_with_all_data(Site& site, sim::Random&) {
  site.server(1).restart(sim::Persistence::aof_always);
  return 2s;
}

Duration begin_stuck_failover(Site& site, sim::Random&) {
  site.fail_over();
  return 1s;
}

Duration silence_replicas(Site& site, sim::Random& random) {
  const bool do_sentinels_notice = random.below(2) == 0;
  const NodeId last = random.below(2) == 0 ? site.servers : 2;
  for (NodeId replica = 2; replica <= last; ++replica) {
    do_sentinels_notice ? site.server(replica).pause() : site.cut(sim::node_actor(replica), 1);
  }
  return last == site.servers ? Duration::max() : 2s;
}

}  // namespace

std::string check_split_has_one_side(std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  Site site({.down_after = 1s * one_of(random, {1, 2, 5, 30})}, random, seed);
  const LockOptions options{.ttl = 1s * one_of(random, {3, 10, 30}), .wait = 0s};
  for (const ActorId client : {ActorId{1}, ActorId{2}}) site.start(client, {"long", options, 20s});
  for (const ActorId client : {ActorId{3}, ActorId{4}}) site.start(client, {"short", options});
  site.wait(3s + random_time(random, 10s));

  // The odd clients stay with the master. The bits of the seed place the other five nodes.
  const auto is_near = [seed](NodeId node) { return node == 1 || (seed >> (node - 2)) % 2 == 1; };
  const auto mode = random.below(2) == 0 ? sim::PartitionMode::buffer : sim::PartitionMode::refuse;
  for (NodeId node = 1; node <= 6; ++node) {
    for (NodeId other = 1; other <= 6; ++other) {
      if (is_near(other) != is_near(node)) site.cut(sim::node_actor(other), node, mode);
      if (other <= 4 && (other % 2 == 1) != is_near(node)) site.cut(other, node, mode);
    }
  }
  const Duration split = site.now;
  site.wait(80s);  // The master gives up on its replicas after a minute.

  const auto succeeds = [&](ActorId first) {
    return std::max(site.results[first].last_success, site.results[first + 2].last_success) > split;
  };
  if (succeeds(1) && succeeds(2)) return "an acquire or a renewal succeeded on both sides";
  if (site.has_had_two_holders) return "a key had two holders";
  const bool has_majority = is_near(4) + is_near(5) + is_near(6) >= 2;
  if (has_majority && !succeeds(1)) return "the master granted no lock beside a majority";
  return {};
}

std::string check_maintenance_keeps_locks(std::uint64_t seed) {
  constexpr std::array<Maintenance, 5> kKinds{fail_over_under_writes, restart_one_by_one,
                                              restart_with_all_data, begin_stuck_failover,
                                              silence_replicas};
  sim::Random random(seed, sim::Purpose::faults);
  const Maintenance kind = kKinds[seed % kKinds.size()];
  Site site({.replicas = static_cast<NodeId>(one_of(random, {1, 2})),
             .down_after = 1s * one_of(random, {5, 30}),
             .persistence = kind == restart_with_all_data ? sim::Persistence::aof_always
                                                          : sim::Persistence::none,
             .can_promote = kind != begin_stuck_failover},
            random, seed);
  const LockOptions held{.ttl = 1s * one_of(random, {5, 30}), .wait = 10s};
  site.start(1, {.key = "held", .options = held, .work = 1h}, one_of(random, {1, 200}));
  site.start(2, {"probe", {.wait = 0s}});
  site.wait(3s + random_time(random, 10s));

  const Duration began = site.now, limit = kind(site, random);
  site.wait(50s);
  const std::string event = "event " + std::to_string(seed % kKinds.size());
  if (site.results[1].grants.empty() || site.results[1].lost_at) return event + " cost a lease";
  const Duration pause = site.longest_pause(2, began);
  if (pause > limit) return event + " stopped new locks for " + in_ms(pause);
  return {};
}

std::string check_unreplicated_lease_ends_in_time(std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  const Duration down_after = 1s * one_of(random, {3, 5, 10});
  Site site({.replicas = 1, .down_after = down_after}, random, seed);
  const LockOptions options{.ttl = 1s * one_of(random, {5, 15}), .wait = 0s};
  site.start(1, {"job", options, 1h, 1h});
  site.wait(2s);
  site.start(2, {"job", options, 1h});
  site.cut(sim::node_actor(2), 1, sim::PartitionMode::hold);
  // The replica's key has expired by then, and the Sentinels still regard it as fit for promotion.
  site.wait(options.ttl + random_time(random, 5s));
  if (site.results[1].lost_at) return "the lease ended although the master was healthy";

  if (seed % 3 == 0) {
    site.fail_over();
  } else if (seed % 3 == 1) {
    site.server(1).crash(sim::CrashKind::kill);
  } else {
    for (NodeId node = 2; node <= 5; ++node) {
      site.cut(1, node);
      site.cut(sim::node_actor(node), 1);
    }
  }
  site.wait(down_after + 20s);
  return site.has_had_two_holders ? "a rival got the lock during a reprieve" : "";
}

std::string check_released_key_stays_away(std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  Site site({.down_after = 1s}, random, seed);
  for (ActorId client = 1; client <= Site::kClients; ++client) {
    site.start(client, {"job" + std::to_string(client), {}, 3s + random_time(random, 2s), 1h});
  }
  site.wait(3s + random_time(random, 1s));

  const bool is_planned = seed % 2 == 0;
  if (is_planned) site.fail_over();
  for (NodeId replica = 2; replica <= 3 && !is_planned; ++replica) {
    site.cut(sim::node_actor(replica), 1, sim::PartitionMode::hold);
  }
  for (std::size_t ended = 0; site.now < 8s; site.wait(1ms)) {
    for (; ended < site.released.size(); ++ended) {  // The process exits at once.
      site.fleet.world.process(static_cast<ActorId>(site.released[ended].first.back() - '0'))
          .crash();
    }
  }
  if (!is_planned) site.server(1).crash(sim::CrashKind::kill);
  site.wait(10s);

  if (is_planned && site.released.size() < Site::kClients / 2) return "few releases succeeded";
  for (const auto& [key, token] : site.released) {
    if (site.server(2).holds(key, token) || site.server(3).holds(key, token)) {
      return "the key " + key + " came back after `released`";
    }
  }
  return {};
}

std::string check_restart_is_waited_out(std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  const bool is_first_start = seed % 4 == 0, is_holder_cut_off = seed % 4 != 1;
  const SitePlan plan{.has_sentinels = random.below(2) == 0, .is_new = is_first_start};
  Site site(plan, random, seed);
  site.start(1, {.key = "job", .options = {.watchdog = random.below(2) == 0}, .work = 1h});
  site.wait(1s);
  if (site.results[1].grants.empty()) return "a lock had to wait without a restart";
  if (is_first_start) return {};

  site.wait(5s);
  const Duration restart = site.now;
  if (is_holder_cut_off) site.cut(1, 1);
  site.server(1).restart(sim::Persistence::none);
  // A replica reconnects within a second, and proves nothing until then.
  site.wait(random_time(random, 20s) + (plan.has_sentinels ? 0s : 1100ms));
  site.start(2, {.key = "job", .work = 1h});
  site.wait(60s);

  if (site.has_had_two_holders) return "a new client got a lock that the restart had lost";
  if (is_holder_cut_off && site.longest_pause(2, restart) == site.now - restart) {
    return "a new client never got the lock";
  }
  const Duration unaware = site.results[1].lost_at.value_or(site.now) - restart;
  if (!is_holder_cut_off && unaware > 300ms) return "the loss went unnoticed for " + in_ms(unaware);
  return {};
}

std::string check_waiters_give_up_in_time(std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  Site site({.replicas = 1, .down_after = 60s}, random, seed);
  site.server(2).pause();
  const auto clients = static_cast<ActorId>(one_of(random, {2, 4, Site::kClients}));
  for (ActorId client = 1; client <= clients; ++client) {
    site.start(client, {.key = "job", .rest = 1h});
    site.wait(random_time(random, 300ms));
  }
  site.wait(30s);

  // A stalled replica shows within 4 s, and the last attempt may take a request timeout.
  for (ActorId client = 1; client <= clients; ++client) {
    const auto& failures = site.results[client].failures;
    if (failures.empty() || failures[0].first > 4s + 10s + 2s) return "a waiter overran its limit";
    if (failures[0].second != AcquireOutcome::no_replica_ack) return "a waiter got a wrong reason";
  }
  return {};
}

}  // namespace holdfast::random
