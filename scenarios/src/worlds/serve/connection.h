// One client's TCP connection to a served node. It parses requests, buffers replies, and applies
// the faults of its Listener.
#pragma once

#include <uv.h>

#include <cstdint>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "scenarios/src/worlds/serve/cluster.h"
#include "scenarios/src/worlds/serve/delay_line.h"
#include "scenarios/src/worlds/serve/listener.h"
#include "sim/redis/text/request_parser.h"

namespace holdfast::serve {

class Connection;

class ConnectionOwner {
 public:
  virtual ~ConnectionOwner() = default;
  virtual Cluster& cluster() = 0;
  // Advances the simulation to the current real time. Must be called before handling input.
  virtual void catch_up() = 0;
  virtual void execute(Connection& client, const Command& command) = 0;
  // Call client.resume() or client.flush() at the end of this event loop iteration.
  virtual void resume_later(Connection& client) = 0;
  virtual void flush_later(Connection& client) = 0;
  virtual void end_session(Connection& client) = 0;
  virtual void destroy(Connection& client) = 0;  // Called once the socket has closed.
};

class Connection {
 public:
  // The connection stops reading requests while more than this many reply bytes are unsent.
  static constexpr std::size_t kBackPressure = std::size_t{1} << 30;

  Connection(ConnectionOwner& owner, Listener& listener, std::uint64_t number);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Accepts a pending connection. On failure, closes the socket and returns false.
  bool accept(uv_stream_t* socket);
  void start() { update_reading(); }  // Starts reading.

  std::uint64_t number() const { return number_; }  // Counts all connections, from 1.
  Listener& listener() const { return listener_; }
  std::string peer() const;  // "127.0.0.1:40312"
  sim::ServerHost::QueryBuffer input() const { return {parser_.unread(), parser_.reserved_size()}; }

  void reply(const Reply& reply);
  // Sends an out-of-band message, such as a Pub/Sub message.
  void push(const Reply& message);
  // Drops all further replies, because a TCP stream cannot skip just one.
  void mute() { muted_ = true; }
  bool muted() const { return muted_; }
  void send(std::string_view bytes);  // Sends raw bytes.
  void flush();                       // Writes the buffered replies.
  void resume();                      // Executes buffered requests, if possible.
  void faults_changed();              // Reacts to a change of the port's faults or node.

  void close_when_sent();
  void close() { end(false); }
  void reset() { end(true); }  // Closes with RST.

  sim::SessionId session = 0;  // 0 if the connection has no server session.
  bool flush_scheduled = false;
  bool resume_scheduled = false;

 private:
  enum class State : std::uint8_t { open, finishing, closing };

  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&socket_); }
  sim::Kernel& kernel() const { return owner_.cluster().kernel(); }
  sim::RedisServer& server() const { return owner_.cluster().server(listener_.node); }
  bool is_queue_full() const;
  static void on_read(uv_stream_t* stream, ssize_t count, const uv_buf_t* buffer);
  static void on_written(uv_write_t* write, int status);
  static void on_request_due(void* self, std::uint64_t);
  static void on_reply_due(void* self, std::uint64_t);
  void received(std::string_view bytes);
  void on_eof();
  void run_requests();
  bool may_run() const;
  void update_reading();
  const sim::OutputBufferLimit& output_limit() const;
  bool exceeds_hard_limit() const;
  void check_soft_limit();  // Enforces the soft client-output-buffer-limit.
  static void on_soft_limit_timeout(void* self, std::uint64_t);
  std::size_t unsent() const {
    return out_.size() + delayed_output_.bytes() + ready_.size() + writing_.size();
  }
  void queue_output();
  void write_ready();
  void end(bool with_reset);

  ConnectionOwner& owner_;
  Listener& listener_;
  std::uint64_t number_;
  uv_tcp_t socket_{};
  uv_write_t write_{};
  State state_ = State::open;
  bool reading_ = false;
  bool muted_ = false;
  bool is_subscriber_ = false;  // The Pub/Sub output limit applies.
  bool over_limit_ = false;     // A pushed message exceeded the hard output limit.
  bool eof_ = false;
  sim::EventId soft_limit_timer_ = {};
  DelayLine delayed_input_;
  sim::redis::RequestParser parser_;
  std::string out_;           // New output. It then moves through the buffers below.
  DelayLine delayed_output_;  // Waiting for an injected delay.
  std::string ready_;         // Waiting for the socket, or for a partition to heal.
  std::string writing_;       // Being written by libuv.
};

}  // namespace holdfast::serve
