// Front: the cluster's servers on TCP ports of 127.0.0.1, in real time: sockets, sessions, and the
// kernel kept at the time that has really passed. Runs on one loop, on one thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "lockcore/src/io/alarm.h"
#include "lockcore/src/io/loop_core.h"
#include "scenarios/serve/cluster.h"
#include "scenarios/serve/connection.h"
#include "scenarios/serve/listener.h"
#include "scenarios/serve/process_memory.h"

namespace holdfast::serve {

// Whether an answer reaches its client: now, when its way is free, or never.
enum class Delivery : std::uint8_t { delivered, delayed, dropped };

// Sees what clients say and are told.
class TrafficObserver {
 public:
  virtual ~TrafficObserver() = default;
  virtual void opened(const Connection& client, NodeId node) = 0;
  virtual void commanded(const Connection& client, NodeId node, const Command& command) = 0;
  // After the command's changes.
  virtual void answered(const Connection& client, NodeId node, const Reply& reply,
                        Delivery told) = 0;
  // The oldest answer that was to come late has reached the client.
  virtual void told_late(const Connection& client, NodeId node) = 0;
  virtual void left(const Connection& client, NodeId node) = 0;
};

struct FrontendOptions {
  std::uint16_t port = 0;  // of the first node, the others follow; 0: free ones
  std::uint64_t seed = 1;  // of latencies between the nodes
  Duration wall_epoch{};   // of the nodes' clocks; zero: the real one
};

class TcpFrontend final : public ClientNetwork {
 public:
  // Listens when it returns. Throws std::system_error when a port is taken.
  TcpFrontend(detail::LoopCore& core, const scenario::Scenario& scenario, sim::ServerObserver& keys,
              TrafficObserver& traffic, const FrontendOptions& options);
  ~TcpFrontend() override;  // closes everything; the loop does not run any more
  TcpFrontend(const TcpFrontend&) = delete;
  TcpFrontend& operator=(const TcpFrontend&) = delete;

  void delivered(const Connection& client);  // the oldest answer of report_delivery()

  Cluster& cluster() { return cluster_; }
  sim::Kernel& kernel() { return cluster_.kernel(); }
  Listener& address(NodeId node) { return *addresses_[node - 1U]; }  // by its node in the file
  // Runs everything that is due by now. Called before anything new is looked at. What takes long
  // goes on in the next turn of the loop; until then the nodes' time lags.
  void catch_up();
  // How much time has passed since the start, jumps included.
  Duration served() const;
  // True time jumps: all clocks of the nodes with it.
  void skip(Duration by);

  // -- faults
  // Clients of this node's address reach another node from now on; they are reset.
  void redirect(NodeId address, NodeId node);
  void reset_connections(Listener& address);
  // After a change of an address or of a node's state: who listens, reads, writes.
  void refresh();

  std::size_t connections() const { return open_; }
  std::size_t connections(const Listener& address) const;
  std::uint64_t commands() const { return commands_; }

  // -- ClientNetwork
  void send_reply(NodeId node, SessionId session, Reply reply) override;
  void send_push(NodeId node, SessionId session, Reply message) override;
  void send_bytes(NodeId node, SessionId session, std::string_view bytes) override;
  void close_session(NodeId node, SessionId session) override;
  std::string client_address(NodeId node, SessionId session) override;
  sim::ServerHost::QueryBuffer query_buffer_of(NodeId node, SessionId session) override;

  // -- for connections
  bool executes(const Connection& client);
  const sim::ClientLimits& limits(const Connection& client);
  // So many of its commands wait already that no more are taken.
  bool keeps_enough(const Connection& client);
  void resume_later(Connection& client);  // when something has happened
  void execute(Connection& client, const Command& command);
  void flush_later(Connection& client);
  void leaves(Connection& client);  // its session is over
  void closed(Connection& client);  // its socket, too; it is deleted

 private:
  using Listeners = std::vector<std::unique_ptr<Listener>>;
  using Sessions = std::unordered_map<SessionId, Connection*>;

  Listeners open_addresses(const scenario::Scenario& scenario, std::uint16_t port);
  std::vector<std::uint16_t> ports() const;
  void arrived(Listener& address, uv_stream_t* listener);
  bool is_full() const { return open_ >= most_clients_; }
  void look_at_memory();
  Connection* find(NodeId node, SessionId session);
  void stop_listening(NodeId node);
  bool drops(Connection& client);
  void turn_over_soon();
  void turn_over();
  void resume_held_back();

  detail::LoopCore& core_;
  TrafficObserver& traffic_;
  Listeners addresses_;
  Instant started_;  // just before the wall clock is read: the nodes' clocks are not behind it
  Cluster cluster_;
  std::vector<Sessions> sessions_;  // by node - 1
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<Connection*> to_flush_, flushing_;
  std::vector<Connection*> held_back_, resuming_;
  std::uint64_t last_number_ = 0;
  std::size_t open_ = 0;  // with a session
  std::size_t most_clients_;
  std::uint64_t commands_ = 0;
  bool lags_ = false;  // behind real time, until the loop's next turn
  ProcessMemory memory_;
  bool short_of_memory_ = false;
  Duration skipped_{};
  detail::Alarm wake_;
  bool turn_is_coming_ = false;
};

// Allows this process as many open files as it may have; how many that are.
std::size_t raise_open_files();

}  // namespace holdfast::serve
