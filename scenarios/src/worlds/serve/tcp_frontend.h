// Exposes the simulated nodes on TCP ports of 127.0.0.1, and keeps simulation time in step with
// real time. Everything runs on the event loop's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "lockcore/src/io/alarm.h"
#include "scenarios/src/util/uv_loop.h"
#include "scenarios/src/worlds/serve/cluster.h"
#include "scenarios/src/worlds/serve/connection.h"
#include "scenarios/src/worlds/serve/listener.h"
#include "scenarios/src/worlds/serve/process_memory.h"
#include "scenarios/src/worlds/serve/traffic_record.h"

namespace holdfast::serve {

struct FrontendOptions {
  std::uint16_t port = 0;  // The first of the nodes' consecutive ports. 0 picks free ports.
  std::uint64_t seed = 1;  // Seeds random faults and the latencies between nodes.
};

class TcpFrontend final : public ClientNetwork, public ConnectionOwner {
 public:
  // Starts listening. Throws std::system_error if a port is in use.
  TcpFrontend(util::UvLoop& core, const model::Scenario& scenario, sim::ServerObserver& roles,
              const FrontendOptions& options);
  ~TcpFrontend() override;  // Closes all sockets. The event loop must have stopped.
  TcpFrontend(const TcpFrontend&) = delete;
  TcpFrontend& operator=(const TcpFrontend&) = delete;

  Cluster& cluster() override { return cluster_; }
  sim::Kernel& kernel() { return cluster_.kernel(); }
  // Returns the port that initially led to `node`.
  Listener& listener(NodeId node) { return *listeners_[node - 1U]; }
  // Yields after 20 ms of work. Simulation time then lags until the next loop iteration.
  void catch_up() override;
  // Returns the time since the start, including skipped time.
  Duration elapsed() const;
  // Skips ahead in time on all nodes.
  void skip(Duration by);

  // Writes all further traffic to `record`, which must outlive the frontend.
  void record_to(TrafficRecord& record) { record_ = &record; }

  // Routes the port of `address_node` to `node`, and resets its connections.
  void redirect(NodeId address_node, NodeId node);
  void reset_connections(Listener& listener);
  // Updates all sockets after a port's faults or a node's state have changed.
  void refresh();

  std::size_t connections() const { return open_; }
  std::size_t connections(const Listener& listener) const;
  std::uint64_t commands() const { return commands_; }

  // -- ClientNetwork
  void send_reply(NodeId node, SessionId session, Reply reply) override;
  void send_push(NodeId node, SessionId session, Reply message) override;
  void close_session(NodeId node, SessionId session) override;
  std::string client_address(NodeId node, SessionId session) override;
  sim::ServerHost::QueryBuffer query_buffer_of(NodeId node, SessionId session) override;

  // -- ConnectionOwner
  void execute(Connection& client, const Command& command) override;
  void resume_later(Connection& client) override;
  void flush_later(Connection& client) override;
  void end_session(Connection& client) override;
  void destroy(Connection& client) override;

 private:
  using Listeners = std::vector<std::unique_ptr<Listener>>;
  using Sessions = std::unordered_map<SessionId, Connection*>;

  Listeners open_listeners(const model::Scenario& scenario, std::uint16_t port);
  std::vector<std::uint16_t> ports() const;
  void on_connection(Listener& listener, uv_stream_t* socket);
  void check_memory();
  Connection* find(NodeId node, SessionId session);
  bool try_drop_reply(Connection& client);
  void schedule_before_sleep();
  void before_sleep();

  util::UvLoop& core_;
  TrafficRecord* record_ = nullptr;
  Listeners listeners_;
  Instant started_;  // Read before the wall clock, so that node clocks never lag behind the host's.
  Cluster cluster_;
  std::vector<Sessions> sessions_;  // Indexed by node id - 1.
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<Connection*> to_flush_, flushing_;
  std::vector<Connection*> throttled_;
  std::uint64_t last_number_ = 0;
  std::size_t open_ = 0;  // The number of connections with a server session.
  std::size_t max_clients_;
  std::uint64_t commands_ = 0;
  bool lags_ = false;  // Simulation time is behind real time.
  ProcessMemory memory_;
  bool out_of_memory_ = false;
  Duration skipped_{};
  detail::Alarm wake_;
  bool before_sleep_scheduled_ = false;
};

// Raises the limit on open files to the hard limit, and returns it.
std::size_t raise_open_files();

}  // namespace holdfast::serve
