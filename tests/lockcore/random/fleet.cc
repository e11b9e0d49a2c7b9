#include "tests/lockcore/random/fleet.h"

#include <algorithm>
#include <functional>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include <holdfast/lock_client.h>

#include "lockcore/src/async/sleep.h"
#include "sim/redis/server_observer.h"
#include "sim/world.h"

namespace holdfast::random {
namespace {

using namespace std::chrono_literals;
using history::ActorId;
using history::NodeId;

constexpr const char* kFleetKey = "job";

// Servers and client processes, with a LockClient in each.
class Fleet final : sim::ServerObserver, sim::ProcessHooks, Observer {
 public:
  using Program = std::function<Task<void>(Env&, LockClient&)>;

  Fleet(std::size_t servers, std::size_t clients, std::uint64_t seed) {
    sim::WorldPlan plan;
    for (std::size_t i = 1; i <= servers; ++i) {
      sim::ServerOptions& server = plan.nodes.emplace_back().server;
      server.name = "n" + std::to_string(i);
      server.node = static_cast<NodeId>(i);
      server.initial_uptime = 1h;
      nodes_.push_back({server.name});
    }
    for (std::size_t i = 1; i <= clients; ++i) {
      plan.clients.push_back({"c" + std::to_string(i), static_cast<ActorId>(i)});
    }
    world.reset(plan, seed);
  }

  void start(ActorId client, Program program) {
    world.process(client).start([this, program](Env& env) { return run_program(env, program); });
  }
  void at(Duration time, std::function<void()> action) {
    const auto call = [](void* self, std::uint64_t) {
      (*static_cast<std::function<void()>*>(self))();
    };
    world.kernel().at(sim::SimTime(time),
                      {call, &actions_.emplace_back(std::move(action)), 0, 1000});
  }
  void run(Duration until) { world.kernel().run(sim::SimTime(until), ~std::uint64_t{0}); }
  Duration now() { return world.kernel().now().time_since_epoch(); }

  std::uint64_t attempts = 0;
  std::string undeclared_key;  // A key that a script has touched, but that was not in its KEYS.

 private:
  Task<void> run_program(Env& env, Program program) {
    LockClient client(env, nodes_, *this);
    co_await program(env, client);
  }
  void on_event(const LockEvent& event) override {
    if (event.kind == LockEvent::Kind::attempt_sent) ++attempts;
  }
  std::uint16_t watch(NodeId, std::string_view key) override {
    const auto known = std::ranges::find(keys_, key);
    const auto id = static_cast<std::uint16_t>(known - keys_.begin() + 1);
    if (known == keys_.end()) keys_.emplace_back(key);
    return id;
  }
  void command_executed(const Key& key, const Command& command, bool) override {
    if (!command[0].starts_with("EVAL")) return;
    const std::string& name = keys_[key.watch - 1U];
    const std::size_t count = std::stoul(std::string(command[2]));
    for (std::size_t i = 0; i < count; ++i) {
      if (command[3 + i] == name) return;
    }
    undeclared_key = name;
  }
  sim::FailpointAction at_failpoint(ActorId, Failpoint, std::uint64_t) override {
    return sim::FailpointAction::proceed;
  }
  void paused(ActorId, std::optional<ThreadRole>) override {}
  void resumed(ActorId, std::optional<ThreadRole>) override {}
  void crashed(ActorId) override {}

  std::vector<Endpoint> nodes_;
  std::vector<std::string> keys_;
  std::list<std::function<void()>> actions_;

 public:
  sim::World world{*this, *this};  // Declared last, because its coroutines use the other members.
};

Task<void> sleep_for(Env& env, Duration length) { return sleep_until(env, env.now() + length, {}); }

struct Caller {
  LockOptions options;
  Duration start = {}, work = {}, rest = {};
  bool repeats = false;
  std::stop_token stop = {};
  std::vector<Duration> grants = {};
};

Task<void> compete(Fleet& fleet, Env& env, LockClient& client, Caller& caller) {
  const std::string key = kFleetKey;
  co_await sleep_for(env, caller.start);
  do {
    const AcquireResult result = co_await client.acquire(key, caller.options, caller.stop);
    if (!result.lease) co_return;
    caller.grants.push_back(fleet.now());
    co_await sleep_for(env, caller.work);
    co_await result.lease->release();
    co_await sleep_for(env, caller.rest);
  } while (caller.repeats);
}

void start_callers(Fleet& fleet, std::vector<Caller>& callers) {
  ActorId actor = 0;
  for (Caller& caller : callers) {
    fleet.start(++actor, [&fleet, &caller](Env& env, LockClient& client) {
      return compete(fleet, env, client, caller);
    });
  }
}

// What the clients of check_hand_over() share.
struct HandOver {
  LockOptions options{.ttl = 2s, .wait = 5s, .retry = 100ms, .fencing = true};
  std::string ticket = {};
  std::int64_t fencing_token = 0;
  int receivers = 0;
  int undecided = 0;  // Receivers that have not yet got another answer than `try_later`.
  bool is_job_done = false;
  std::vector<std::pair<Env*, std::shared_ptr<Lease>>> leases = {};
  std::string error = {};

  void add(Env& env, const std::shared_ptr<Lease>& lease) {
    const auto is_valid = [](const auto& one) {
      return !one.second->loss() && one.first->now() < one.second->valid_until();
    };
    const bool is_second = std::ranges::any_of(leases, is_valid);
    if (is_valid(leases.emplace_back(&env, lease)) && is_second) error = "two leases were valid";
  }
};

Task<void> send_lock(Env& env, LockClient& client, HandOver& shared) {
  const std::string key = kFleetKey;
  const std::stop_token never;
  const AcquireResult result = co_await client.acquire(key, shared.options, never);
  if (!result.lease) co_return;
  shared.add(env, result.lease);
  co_await sleep_for(env, shared.options.ttl / 3);  // A renewal is now under way.

  shared.fencing_token = result.lease->fencing_token();
  shared.ticket = result.lease->hand_over();
  const bool has_extended = co_await result.lease->extend();
  if (has_extended) shared.error = "the sender extended a lease that it had handed over";
  co_await result.lease->release();
}

Task<void> receive_lock(Env& env, LockClient& client, HandOver& shared, Duration delay) {
  while (shared.ticket.empty()) {
    co_await sleep_for(env, 10ms);
  }
  co_await sleep_for(env, delay);
  const std::string key = kFleetKey;
  const std::stop_token never;
  AcquireResult result;
  ++shared.undecided;
  for (;;) {
    result = co_await client.take_over(key, shared.ticket, shared.options, never);
    if (result.take_over != TakeOverOutcome::try_later) break;
    co_await sleep_for(env, 200ms);
  }
  --shared.undecided;
  if (result.take_over == TakeOverOutcome::used && !shared.is_job_done) {
    shared.error = "a job was skipped that nobody had done";
  }
  if (!result.lease) co_return;

  shared.add(env, result.lease);
  if (++shared.receivers > 1) shared.error = "the ticket was accepted twice";
  if (result.lease->fencing_token() != shared.fencing_token) shared.error = "the token changed";
  co_await sleep_for(env, 300ms);
  shared.is_job_done = true;
  co_await result.lease->release();
}

Task<void> rival_for_lock(Env& env, LockClient& client, HandOver& shared) {
  const std::string key = kFleetKey;
  const std::stop_token never;
  for (;;) {
    co_await sleep_for(env, 100ms);
    const AcquireResult result = co_await client.acquire(key, shared.options, never);
    if (!result.lease) continue;
    shared.add(env, result.lease);
    co_await sleep_for(env, 500ms);
    co_await result.lease->release();
  }
}

Duration random_time(sim::Random& random, Duration limit) {
  return Duration(random.below(static_cast<std::uint64_t>(limit.count())));
}

void add_random_fault(Fleet& fleet, sim::Random& random, std::size_t servers, std::size_t clients) {
  const auto client = static_cast<ActorId>(1 + random.below(clients));
  const auto node = static_cast<NodeId>(1 + random.below(servers));
  const Duration start = random_time(random, 2s);
  const Duration end = start + random_time(random, 3s);
  sim::World& world = fleet.world;
  switch (const std::uint64_t kind = random.below(6)) {
    case 4:
      return fleet.at(start, [=, &world] { world.drop_replies(client, node, 1, true); });
    case 5:
      fleet.at(start, [=, &world] { world.process(client).pause(std::nullopt); });
      return fleet.at(end, [=, &world] { world.process(client).resume(std::nullopt); });
    default:
      const auto mode = static_cast<sim::PartitionMode>(kind);
      fleet.at(start, [=, &world] { world.partition(client, node, sim::Direction::both, mode); });
      return fleet.at(end, [=, &world] { world.heal(client, node); });
  }
}

// Runs `count` copies of the caller, which share the client.
Task<void> compete_together(Fleet& fleet, Env& env, LockClient& client, Caller& caller, int count) {
  for (int i = 1; i < count; ++i)
    env.spawn(compete(fleet, env, client, caller), ThreadRole::caller);
  co_await compete(fleet, env, client, caller);
}

int one_of(sim::Random& random, const std::vector<int>& values) {
  return values[random.below(values.size())];
}

struct Service {
  std::size_t grants = 0;
  Duration longest_gap = {};  // Between two grants.
  std::string undeclared_key = {};
};

// Measures how well a lock serves its live waiters. The faults strike while its first holder has
// it, so that they cannot hit a holder in only one of the modes.
Service serve_under_faults(Wake wake, std::uint64_t seed) {
  constexpr Duration kFaults = 1s, kRelease = 3s, kEnd = 6s;
  sim::Random random(seed, sim::Purpose::faults);
  const int servers = one_of(random, {1, 1, 3});
  const int absent = one_of(random, {0, 1, 8, 32});
  const int live = one_of(random, {1, 2, 8});
  const int callers = one_of(random, {1, 1, 3});
  const int stalled = one_of(random, {0, 1, live});

  const LockOptions options{.wait = 1h, .wake = wake, .request_timeout = 250ms};
  Caller holder{.options = options, .work = kRelease};
  Caller absentee{.options = options, .start = 100ms};
  Caller waiter{.options = options, .start = 500ms, .repeats = true};
  waiter.work = one_of(random, {5, 20}) * 1ms;
  waiter.rest = one_of(random, {0, 1, 10}) * 1ms;

  Fleet fleet(static_cast<std::size_t>(servers), static_cast<std::size_t>(1 + absent + live), seed);
  sim::World& world = fleet.world;
  ActorId last = 0;
  const auto start = [&](Caller& caller, int count) {
    fleet.start(++last, [&fleet, &caller, count](Env& env, LockClient& client) {
      return compete_together(fleet, env, client, caller, count);
    });
    return last;
  };
  start(holder, 1);
  for (int i = 0; i < absent; ++i) {
    sim::Process& process = world.process(start(absentee, 1));
    const bool dies = random.below(8) == 0;
    fleet.at(kFaults, [&process, dies] { dies ? process.crash() : process.pause(std::nullopt); });
  }
  for (int i = 0; i < live; ++i) {
    const ActorId client = start(waiter, callers);
    const bool is_reset = random.below(4) == 0;
    // A client replaces a stalled connection for commands, but cannot notice a stalled
    // subscription.
    for (NodeId node = 1; node <= servers; ++node) {
      fleet.at(kFaults, [=, &world] {
        if (i < stalled) {
          world.partition(client, node, sim::Direction::both, sim::PartitionMode::stall);
        } else if (is_reset) {
          world.reset_connections(client, node);
        }
      });
    }
  }
  fleet.run(kEnd);

  Service service{.grants = waiter.grants.size(), .undeclared_key = fleet.undeclared_key};
  waiter.grants.push_back(kEnd);
  Duration previous = kRelease;
  for (const Duration grant : waiter.grants) {
    service.longest_gap = std::max(service.longest_gap, grant - std::exchange(previous, grant));
  }
  return service;
}

}  // namespace

std::string check_contention(std::uint64_t seed) {
  constexpr Duration kWork = 20ms, kLength = 8s;
  std::vector<Caller> callers(64, {.options = {.wait = 1h}, .work = kWork, .repeats = true});
  const bool is_redlock = seed % 2 == 1;
  Fleet fleet(is_redlock ? 3 : 1, callers.size(), seed);
  start_callers(fleet, callers);
  fleet.run(2s);  // At the start, all clients try at once.
  fleet.attempts = 0;
  for (Caller& caller : callers) caller.grants.clear();
  fleet.run(2s + kLength);

  double grants = 0, squares = 0;
  for (const Caller& caller : callers) {
    const auto share = static_cast<double>(caller.grants.size());
    grants += share;
    squares += share * share;
  }
  // With Redlock, the queues of the nodes can differ, and the waiters then have to poll.
  const double attempts = static_cast<double>(fleet.attempts) / grants;
  const double fairness = grants * grants / (static_cast<double>(callers.size()) * squares);
  if (attempts > (is_redlock ? 3 : 1.5))
    return "a grant took " + std::to_string(attempts) + " attempts";
  if (fairness < (is_redlock ? 0.9 : 0.95))
    return "Jain's fairness index is " + std::to_string(fairness);
  // The round trips of a release, a wake-up and an acquire take about 2 ms.
  if (grants < 0.8 * (kLength / kWork))
    return "there were only " + std::to_string(grants) + " grants";
  return {};
}

std::string check_departed_waiters(std::uint64_t seed) {
  constexpr Duration kRelease = 2s, kRetry = 10s;
  const bool has_pause = seed % 2 == 0;
  std::stop_source cancel;
  std::vector<Caller> callers(5, {.options = {.wait = 1h, .retry = has_pause ? 200ms : kRetry}});
  for (std::size_t i = 0; i < callers.size(); ++i) callers[i].start = static_cast<int>(i) * 100ms;
  callers[0].work = kRelease;
  callers[2].options.wait = 1s;
  callers[3].stop = cancel.get_token();

  Fleet fleet(1, callers.size(), seed);
  start_callers(fleet, callers);
  sim::Process& first = fleet.world.process(2);
  fleet.at(1s, [&] { has_pause ? first.pause(std::nullopt) : first.crash(); });
  fleet.at(kRelease, [&] { cancel.request_stop(); });  // It is still in the queue at the release.
  fleet.run(1min);

  // A paused waiter looks alive, so the last one has to poll, as the second or third in the queue.
  const Duration limit = has_pause ? 500ms : 200ms;
  const std::vector<Duration>& grants = callers.back().grants;
  if (grants.empty() || grants.front() > kRelease + limit) return "the last waiter was delayed";
  return {};
}

std::string check_queue_against_polling(std::uint64_t seed) {
  const Service queue = serve_under_faults(Wake::publish, seed);
  const Service polling = serve_under_faults(Wake::poll, seed);
  if (polling.grants == 0) return "polling gave no grant";
  if (2 * queue.grants < polling.grants) {
    return "the queue gave " + std::to_string(queue.grants) + " grants, and polling " +
           std::to_string(polling.grants);
  }
  // Polling may be lucky. The limit is two retry intervals and the jitter of one.
  if (queue.longest_gap > polling.longest_gap + 500ms) {
    return "the queue gave no grant for " + std::to_string(queue.longest_gap / 1ms) + " ms";
  }
  if (!queue.undeclared_key.empty()) return "KEYS lacked " + queue.undeclared_key;
  return {};
}

std::string check_split_hand_over(std::uint64_t seed) {
  HandOver shared;
  Fleet fleet(3, 3, seed);
  fleet.world.server(3).crash(sim::CrashKind::kill);
  fleet.start(1, [&](Env& env, LockClient& client) { return send_lock(env, client, shared); });
  for (const NodeId slow : {NodeId{1}, NodeId{2}}) {
    const auto receiver = static_cast<ActorId>(1 + slow);
    fleet.world.delay(receiver, slow, sim::Direction::to_server, 20ms);
    fleet.start(receiver, [&](Env& env, LockClient& client) {
      return receive_lock(env, client, shared, 0s);
    });
  }
  fleet.run(20s);

  shared.leases.clear();
  if (shared.ticket.empty() || shared.receivers > 0) return "the vote was not split";
  if (shared.undecided > 0) return "a receiver was still told to try later";
  return shared.error;
}

std::string check_hand_over(std::uint64_t seed) {
  constexpr std::size_t kClients = 4;
  sim::Random random(seed, sim::Purpose::faults);
  const std::size_t servers = random.below(2) == 0 ? 1 : 3;
  HandOver shared;
  Fleet fleet(servers, kClients, seed);

  fleet.start(1, [&](Env& env, LockClient& client) { return send_lock(env, client, shared); });
  fleet.start(2, [&](Env& env, LockClient& client) { return rival_for_lock(env, client, shared); });
  for (const ActorId receiver : {ActorId{3}, ActorId{4}}) {
    const Duration delay = random.below(3) == 0 ? 0s : random_time(random, 1s);
    fleet.start(receiver, [&shared, delay](Env& env, LockClient& client) {
      return receive_lock(env, client, shared, delay);
    });
  }
  const std::uint64_t faults = random.below(4) == 0 ? 0 : 1 + random.below(6);
  for (std::uint64_t i = 0; i < faults; ++i) add_random_fault(fleet, random, servers, kClients);
  fleet.run(20s);

  shared.leases.clear();
  if (shared.undecided > 0) return "a receiver was still told to try later";
  if (!fleet.undeclared_key.empty()) return "KEYS lacked " + fleet.undeclared_key;
  if (shared.error.empty() && faults == 0 && shared.receivers == 0)
    return "no receiver got the lock";
  return shared.error;
}

}  // namespace holdfast::random
