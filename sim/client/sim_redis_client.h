// SimRedisClient: RedisClient over the simulated network. Replies are matched by position; a call
// that was given up keeps its place until its reply has come.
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
  // Starts to connect at once. `process` owns what happens to it. In a cluster the address is where
  // it enters: it goes where MOVED or ASK sends it (FID-K6), and to another node when its own is
  // gone.
  SimRedisClient(ClientProcess& process, history::NodeId address);
  ~SimRedisClient() override;

  // A call whose deadline has passed already is not sent: not_executed. Neither was one that still
  // waited for the connection at its deadline.
  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override;
  std::uint64_t generation() const noexcept override { return generation_; }
  bool is_silent() const noexcept override { return timed_out_; }
  void close() noexcept override;
  void listen(PushListener* listener) noexcept override { listener_ = listener; }
  void tell(Command command) override;

  // -- for the network
  void on_message() override;
  void on_unread_discarded() override { ++epoch_; }

  // -- for the process, when it runs
  std::uint32_t epoch() const {
    return epoch_;
  }  // messages told of before its last change are gone
  void read_message();
  void deadline_passed(std::uint32_t record);
  void retry();  // to connect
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
  // -- a cluster's nodes (moved_client.cc)
  bool is_in_cluster() const;
  bool try_follow_redirect(const Response& response);
  bool consume_asking_reply();
  void switch_node_if_idle();
  void try_next_node();

  ClientProcess* process_;  // null after its end
  history::NodeId address_;
  history::NodeId target_;  // where it connects to: elsewhere in a cluster, it may be
  history::NodeId connected_ = 0;
  history::NodeId return_to_ = 0;  // home again, when ASK's one command is over; 0: it is there
  State state_ = State::down;
  Connection* connection_ = nullptr;
  PushListener* listener_ = nullptr;
  std::uint64_t generation_ = 0;
  bool timed_out_ = false;
  std::uint32_t epoch_ = 0;
  Duration backoff_{};                 // before the next attempt to connect
  std::uint32_t retry_alarm_ = 0;      // plus one; 0: none
  Ring<std::uint32_t> in_flight_;      // records of calls that were sent, oldest first
  std::vector<std::uint32_t> unsent_;  // for the connection, oldest first
  std::string last_error_ = "no answer to connect";
};

}  // namespace holdfast::sim
