// A master, its replicas and sentinels on a simulated network. Records the sentinels' events.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/core/network.h"
#include "sim/redis/server.h"
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

struct SentinelFixtureOptions {
  int replicas = 2;
  int sentinels = 3;
  int quorum = 2;
  Duration down_after = seconds(1);
  Duration failover_timeout = seconds(180);
  int parallel_syncs = 1;
  bool know_each_other = true;  // The sentinels start with known replicas and peers.
  std::uint64_t seed = 1;
};

class SentinelFixture {
 public:
  explicit SentinelFixture(const SentinelFixtureOptions& options = {}) : observer(kernel) {
    kernel.reset(options.seed);
    network.clear();
    redis::MonitorOptions monitor;
    monitor.name = "mymaster";
    monitor.master = {"n1", 6379};
    monitor.quorum = options.quorum;
    monitor.down_after = options.down_after;
    monitor.failover_timeout = options.failover_timeout;
    monitor.parallel_syncs = options.parallel_syncs;
    for (int i = 0; i <= options.replicas; ++i) add("n" + std::to_string(i + 1));
    for (int i = 0; i < options.sentinels; ++i) add("s" + std::to_string(i + 1));
    if (options.know_each_other) {
      // `nodes` holds the master, then the replicas, then the sentinels.
      const auto replicas = static_cast<std::size_t>(options.replicas);
      for (std::size_t i = 1; i <= replicas; ++i) {
        monitor.replicas.push_back(nodes[i]->address());
      }
    }
    std::vector<RedisServer*> servers;
    for (const auto& node : nodes) servers.push_back(&node->server);
    network.reset({}, {servers.begin(), servers.end()}, latency, options.seed);
    for (auto& node : nodes) {
      if (node->name.starts_with("s")) {
        node->options.sentinel.monitors = {monitor};
        for (auto& other : nodes) {
          if (!options.know_each_other || other == node || !other->name.starts_with("s")) continue;
          node->options.sentinel.monitors[0].known_sentinels.push_back(other->address());
        }
      }
      node->options.seed = options.seed;
      node->server.reset(node->options, Clock(milliseconds(kEpochMs), 0));
      if (node->name.starts_with("s")) {
        node->server.receive(node->server.open_session(0), Command{"PSUBSCRIBE", "*"});
      } else if (node->name != "n1") {
        node->server.start_as_replica_of(nodes[0]->server);
      }
    }
  }

  struct Event {
    Duration at{};
    std::string sentinel;
    std::string channel;
    std::string text;
  };

  struct Host final : ServerHost {
    Host(SentinelFixture& owner, std::string own_name, history::NodeId own_number)
        : fixture(owner),
          name(std::move(own_name)),
          number(own_number),
          server(owner.kernel, *this, owner.observer) {
      options.name = name;
      options.node = number;
    }
    NodeAddress address() const { return {name, 6379}; }

    void send_reply(SessionId, Reply reply) override { fixture.last_reply = show(reply); }
    void send_push(SessionId, Reply message) override {
      if (message.elements.size() == 4) {
        fixture.events.push_back(
            {fixture.now(), name, message.elements[2].text, message.elements[3].text});
      }
    }
    void close_session(SessionId session) override {
      if (session == writer) writer = 0;
    }
    RedisServer* find_server(const NodeAddress& wanted) override {
      for (const auto& node : fixture.nodes) {
        if (node->address() == wanted) return &node->server;
      }
      return nullptr;
    }
    Network* network() override { return &fixture.network; }

    SentinelFixture& fixture;
    std::string name;
    history::NodeId number;
    ServerOptions options;
    RedisServer server;
    SessionId writer = 0;  // The session that write() uses.
  };

  Host& node(const std::string& name) {
    return **std::find_if(nodes.begin(), nodes.end(),
                          [&](const auto& one) { return one->name == name; });
  }
  RedisServer& server(const std::string& name) { return node(name).server; }
  Host& sentinel(int number) { return node("s" + std::to_string(number)); }
  ReplicationLink link(const std::string& replica) { return {network, node(replica).number, 1}; }

  // Sends a command on a new connection and returns the immediate reply, or "none".
  std::string call(const std::string& name, Command command) {
    RedisServer& asked = server(name);
    last_reply = "none";
    const SessionId session = asked.open_session(0);
    asked.receive(session, std::move(command));
    asked.close_session(session);
    return last_reply;
  }
  // Sends a SET on a persistent connection, reconnecting if the server has closed it.
  std::string write(const std::string& name) {
    Host& there = node(name);
    if (there.writer == 0) there.writer = there.server.open_session(0);
    last_reply = "none";
    there.server.receive(there.writer, Command{"SET", "k", std::to_string(++written)});
    return last_reply;
  }

  Duration now() { return kernel.now().time_since_epoch(); }
  void run_to(Duration time) { kernel.advance(SimTime(time)); }
  void run_for(Duration time) { run_to(now() + time); }
  // Advances in 1 ms steps until `holds` is true. Returns false on timeout.
  bool run_until(const std::function<bool()>& holds, Duration timeout) {
    const Duration end = now() + timeout;
    while (!holds()) {
      if (now() >= end) return false;
      run_for(milliseconds(1));
    }
    return true;
  }

  // Returns the events on `channel` from sentinel `by`, or from all sentinels if `by` is empty.
  std::vector<Event> events_on(const std::string& channel, const std::string& by = {}) const {
    std::vector<Event> found;
    for (const Event& event : events) {
      if (event.channel == channel && (by.empty() || event.sentinel == by)) found.push_back(event);
    }
    return found;
  }
  bool saw(const std::string& channel, const std::string& by = {}) const {
    return !events_on(channel, by).empty();
  }
  // Returns the time of the first event on `channel`, or -1 ms if there was none.
  Duration first(const std::string& channel) const {
    const auto found = events_on(channel);
    return found.empty() ? milliseconds(-1) : found.front().at;
  }

  void partition(const std::string& caller, const std::string& from,
                 PartitionMode mode = PartitionMode::buffer) {
    network.partition(node_actor(node(caller).number), node(from).number, Direction::both, mode);
  }
  void heal(const std::string& caller, const std::string& from) {
    network.heal(node_actor(node(caller).number), node(from).number);
  }
  void each_sentinel(const std::function<void(const std::string&)>& act) {
    for (const auto& one : nodes) {
      if (one->name.starts_with("s")) act(one->name);
    }
  }

  void add(std::string name) {
    const auto number = static_cast<history::NodeId>(nodes.size() + 1);
    nodes.push_back(std::make_unique<Host>(*this, std::move(name), number));
  }

  Kernel kernel;
  LatencyTable latency;
  RecordingObserver observer;
  Network network{kernel};
  std::vector<std::unique_ptr<Host>> nodes;
  std::vector<Event> events;
  std::string last_reply;
  int written = 0;
};

inline bool has_new_master(SentinelFixture& fixture) {
  return fixture.server("n2").is_master() || fixture.server("n3").is_master();
}

}  // namespace holdfast::sim
