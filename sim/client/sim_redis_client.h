// A RedisClient on the simulated network. Replies are matched to calls by position, so a call that
// has timed out stays in the queue until its reply arrives.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/redis_client.h>

#include "reports/history/event.h"
#include "sim/core/connection.h"
#include "sim/core/ring.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim {

class ClientProcess;

class SimRedisClient final : public RedisClient, public ConnectionListener {
 public:
  // Starts connecting immediately. In a Redis Cluster, `address` is only the seed node: the client
  // follows MOVED and ASK, and tries the next node when a connection fails.
  SimRedisClient(ClientProcess& process, history::NodeId address);
  ~SimRedisClient() override;

  // Sends a call. The result is not_executed if the deadline has already passed, or if it passes
  // before the client is connected.
  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override;
  std::uint64_t generation() const noexcept override { return generation_; }
  bool is_unresponsive() const noexcept override { return timed_out_; }
  void close() noexcept override;
  void listen(PushListener* listener) noexcept override { listener_ = listener; }
  void send_pubsub(Command command) override;

  // -- ConnectionListener
  void on_message() override;
  void on_unread_discarded() override { ++epoch_; }

  // -- Called by ClientProcess
  // Returns a counter that changes whenever unread messages are discarded.
  std::uint32_t epoch() const { return epoch_; }
  void read_message();
  void deadline_passed(std::uint32_t record);
  void retry();  // Reconnects after the backoff.
  void process_died();

 private:
  enum class State : std::uint8_t { down, connecting, up, closed };

  void connect();
  void schedule_reconnect();
  void send(std::uint32_t record);
  void accepted();
  void handle_reply(Response&& response);
  void handle_push(const Response& response);
  void fail_in_flight(std::string_view why);
  void disconnect();
  bool is_in_cluster() const;
  bool try_follow_redirect(const Response& response);
  bool consume_asking_reply();
  void switch_node_if_idle();
  void try_next_node();

  ClientProcess* process_;  // Null after the process has ended.
  history::NodeId address_;
  history::NodeId target_;  // The node to connect to. Cluster redirects change it.
  history::NodeId connected_ = 0;
  history::NodeId return_to_ = 0;  // The node to return to after an ASK redirect, or 0.
  State state_ = State::down;
  Connection* connection_ = nullptr;
  PushListener* listener_ = nullptr;
  std::uint64_t generation_ = 0;
  bool timed_out_ = false;
  std::uint32_t epoch_ = 0;
  Duration backoff_{};                 // The delay before the next connection attempt.
  std::uint32_t retry_alarm_ = 0;      // The alarm index plus one, or 0 if none.
  Ring<std::uint32_t> in_flight_;      // Calls that await a reply, oldest first.
  std::vector<std::uint32_t> unsent_;  // Calls that await the connection, oldest first.
  std::string last_error_ = "connection timed out";
};

}  // namespace holdfast::sim
