// Connection implements RedisClient on a Transport, with pipelining, AUTH and reconnection.
//
// A request that times out keeps its place in the reply order, and its reply goes to its LateReply.
// Requests are queued while the connection is down, so a queued request is known not to have been
// executed. Commands submitted during one loop iteration are sent with a single write.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>

#include "lockcore/src/io/dns_lookup.h"
#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/tls.h"
#include "lockcore/src/io/transport.h"

namespace holdfast::detail {

// Sent with AUTH on each new connection. No other command is sent until the server accepts it.
struct Credentials {
  std::string user = {};      // Empty means the default user.
  std::string password = {};  // AUTH is skipped if both fields are empty.
};

class Connection final : public RedisClient, public BeforeSleepHook, private TransportListener {
 public:
  // Starts connecting in the background. `loop` must outlive the connection. `tls` may be null.
  static std::shared_ptr<Connection> open(LoopCore& loop, Endpoint endpoint, Credentials login,
                                          std::shared_ptr<TlsContext> tls);
  // Returns a closed connection on which every request fails with the given message.
  static std::shared_ptr<Connection> make_closed(LoopCore& loop, Endpoint endpoint,
                                                 const std::string& why);
  // An exchange that is already past its deadline fails as not_executed, unless it is a release.
  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override;
  std::uint64_t generation() const noexcept override { return generation_; }
  bool is_unresponsive() const noexcept override { return unresponsive_; }
  void close() noexcept override;
  void listen(PushListener* listener) noexcept override { listener_ = listener; }
  void send_pubsub(Command command) override;
  bool closed() const noexcept { return closed_; }
  void before_sleep() override;

 private:
  Connection(LoopCore& loop, Endpoint endpoint, Credentials login, std::shared_ptr<TlsContext> tls);
  ~Connection() override;
  static std::shared_ptr<Connection> adopt(Connection* connection);

  // Tracks an exchange until its coroutine has resumed and its last reply has arrived.
  struct Request : std::enable_shared_from_this<Request> {
    Connection* connection = nullptr;
    Exchange* exchange = nullptr;  // Null once the coroutine has resumed or abandoned the exchange.
    LateReply late;                // Set when the request times out.
    std::uint64_t deadline = 0;    // Handle of the deadline timer.
    std::size_t answered = 0;      // Number of results that are final.
    std::size_t count = 0;
    std::shared_ptr<Request> self = {};  // Keeps this alive until the coroutine resumes.
    bool done = false;                   // All results are final.
  };
  // A command that awaits its reply. `end` is the stream offset just past its last byte.
  struct Sent {
    std::shared_ptr<Request> request;  // Null for AUTH.
    std::uint64_t end = 0;
  };

  void connected() override;
  void ready() override;
  void received(const redisReply& reply) override;
  void broken(const std::string& why) override;

  void start();
  void connect_to(const std::string& address);
  void log_in();
  void on_auth_reply(const redisReply& reply);
  void on_established();
  void send_queued();
  bool is_backlogged() const;
  void set_connect_timeout(Duration timeout, const char* failure);
  void retry_later(std::string_view why);
  void drop();
  void reconnect_after_readonly();

  void send_request(const std::shared_ptr<Request>& request);
  void match_reply(const redisReply& reply);
  static void record(Request& request, CallResult result);
  void complete(const std::shared_ptr<Request>& request);
  void fail_remaining(const std::shared_ptr<Request>& request, ExecutionStatus status,
                      const std::string& text);
  void on_timeout(Request& request);

  LoopCore& loop_;
  Endpoint endpoint_;
  Credentials login_;
  const std::shared_ptr<TlsContext> tls_;
  std::unique_ptr<DnsLookup> lookup_;  // Set while the host name is being resolved.
  std::shared_ptr<Transport> transport_;
  bool up_ = false;
  bool closed_ = false;
  bool in_handshake_ = false;   // The TLS handshake is in progress.
  bool got_reply_ = false;      // The current transport has received a reply.
  std::string rejection_ = {};  // The server's reason for rejecting the current transport.
  bool unresponsive_ = false;
  std::uint64_t generation_ = 0;
  Instant up_since_{};
  Instant peer_checked_at_{};  // When TCP_INFO was last checked for retransmissions.
  Duration backoff_{};         // Delay before the next connection attempt.
  // Timer for the next attempt, or for the current attempt's timeout.
  std::uint64_t attempt_timer_ = 0;
  const char* attempt_failure_ = "";
  std::string last_error_;
  std::deque<Sent> sent_;                        // In reply order.
  std::deque<std::shared_ptr<Request>> queued_;  // Not yet sent.

  PushListener* listener_ = nullptr;
  bool push_mode_ = false;  // Unsolicited replies on this transport are Pub/Sub messages.
};

}  // namespace holdfast::detail
