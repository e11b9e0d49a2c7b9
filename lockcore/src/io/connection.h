// Connection: RedisClient on a Wire, and on the next one when that is lost. Internal to this
// folder.
//
// A call that is given up at its deadline keeps its place in the order of replies, and what comes
// for it goes to its LateReply. Commands reach the wire only while the connection is up; what waits
// for a connection has therefore certainly not been sent. What one turn of the loop submits is
// written at once at its end.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>

#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/resolution.h"
#include "lockcore/src/io/tls.h"
#include "lockcore/src/io/wire.h"

namespace holdfast::detail {

// Sent first on each new connection; nothing else is sent before it was accepted.
struct Login {
  std::string user = {};      // empty: the default user
  std::string password = {};  // both empty: no login
};

class Connection final : public RedisClient, public BeforeWaiting, private WireUser {
 public:
  // `loop` outlives the connection. Starts to connect at once, in the background. `tls`: null for
  // a plain one.
  static std::shared_ptr<Connection> open(LoopCore& loop, Endpoint endpoint, Login login,
                                          std::shared_ptr<TlsContext> tls);
  // One that is closed from the start: nothing that is submitted is sent, for that reason.
  static std::shared_ptr<Connection> refuse(LoopCore& loop, Endpoint endpoint,
                                            const std::string& why);
  // An exchange whose deadline has passed already is not sent, but for a release: not_executed.
  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override;
  std::uint64_t generation() const noexcept override { return generation_; }
  bool is_silent() const noexcept override { return silent_; }
  void close() noexcept override;
  void listen(PushListener* listener) noexcept override { listener_ = listener; }
  void tell(Command command) override;
  bool closed() const noexcept { return closed_; }
  void before_waiting() override;

 private:
  Connection(LoopCore& loop, Endpoint endpoint, Login login, std::shared_ptr<TlsContext> tls);
  ~Connection() override;
  static std::shared_ptr<Connection> own(Connection* connection);

  // An exchange until its coroutine has been resumed and its last reply has come.
  struct Request : std::enable_shared_from_this<Request> {
    Connection* connection = nullptr;
    Exchange* exchange = nullptr;  // null once resumed or abandoned
    LateReply late;                // set at the deadline
    std::uint64_t deadline = 0;    // its place among the timers
    std::size_t answered = 0;      // results[0..answered) are final
    std::size_t count = 0;
    std::shared_ptr<Request> settled = {};  // itself, from the last result to the resumption
    bool done = false;                      // settled, or resumed by now
  };
  // A command in the wire's hands; `end` is its position there.
  struct Sent {
    std::shared_ptr<Request> request;  // null: the login
    std::uint64_t end = 0;
  };

  void connected() override;
  void ready() override;
  void received(const redisReply& reply) override;
  void broken(const std::string& why) override;

  void start();
  void use(const std::string& address);
  void log_in();
  void logged_in(const redisReply& reply);
  void up();
  void speak_again();
  bool owes_much() const;
  void await_connection(Duration patience, const char* failure);
  void retry_later(std::string_view why);
  void drop();
  void look_again();

  void hand_over(const std::shared_ptr<Request>& request);
  void replied(const redisReply& reply);
  static void record(Request& request, CallResult result);
  void settle(const std::shared_ptr<Request>& request);
  void settle_rest(const std::shared_ptr<Request>& request, Known known, const std::string& text);
  void expired(Request& request);

  LoopCore& loop_;
  Endpoint endpoint_;
  Login login_;
  const std::shared_ptr<TlsContext> tls_;
  std::unique_ptr<Resolution> resolution_;  // before a wire
  std::shared_ptr<Wire> wire_;
  bool up_ = false;
  bool closed_ = false;
  bool shaking_hands_ = false;    // for TLS
  bool answered_ = false;         // on this wire
  std::string turned_away_ = {};  // there: why the server closes it at once
  bool silent_ = false;
  std::uint64_t generation_ = 0;
  Instant up_since_{};
  Instant asked_system_{};     // whether the host is still heard of
  Duration pause_{};           // before the next attempt to connect
  std::uint64_t attempt_ = 0;  // timer of the next attempt, or of the end of the present one
  const char* attempt_failure_ = "";
  std::string last_error_;
  std::deque<Sent> sent_;                         // oldest first, as the answers come
  std::deque<std::shared_ptr<Request>> waiting_;  // for the connection, or its answers

  PushListener* listener_ = nullptr;
  bool told_ = false;  // on this wire: what comes is pushed
};

}  // namespace holdfast::detail
