#include "lockcore/src/io/connection.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <holdfast/detail/assert.h>
#include <holdfast/detail/frame_pool.h>
#include <holdfast/task.h>

#include "lockcore/src/io/reply_conversion.h"

namespace holdfast::detail {
namespace {

using namespace std::chrono_literals;

constexpr Duration kMinBackoff = 5ms;
constexpr Duration kMaxBackoff = 250ms;
constexpr Duration kConnectTimeout = 2s;
constexpr Duration kReplicaReconnectInterval = 1s;
constexpr Duration kPeerCheckInterval = 50ms;
constexpr const char* kNotYet = "not connected yet";
constexpr const char* kNoAddress = "the host name has not been resolved yet";
constexpr const char* kNoLogin = "no reply to AUTH";
constexpr const char* kNoHandshake = "no reply to the TLS handshake; check that the port uses TLS";

CallResult failure(ExecutionStatus status, std::string_view text) {
  return {status, Reply::error(text)};
}

// Returns the error text if the server is rejecting the connection itself (protected mode or
// maxclients), and otherwise an empty string. Shortens the long DENIED message.
std::string rejection_text(const redisReply& reply) {
  if (reply.type != REDIS_REPLY_ERROR) return {};
  const std::string_view text(reply.str, reply.len);
  const bool denied = text.starts_with("DENIED ");
  if (!denied && !text.starts_with("ERR max number of clients")) return {};
  return std::string(text.substr(0, denied ? text.find(" because ") : text.npos));
}

}  // namespace

// Wraps `connection` in a shared_ptr that defers deletion to a later event. A late-reply listener
// can drop the last reference while a method of the connection or its transport is still running.
std::shared_ptr<Connection> Connection::adopt(Connection* connection) {
  const auto destroy = [](void* closed, bool) { delete static_cast<Connection*>(closed); };
  return {connection, [destroy, lifetime = connection->loop_.lifetime()](Connection* released) {
            released->close();
            if (lifetime.expired()) return destroy(released, false);
            released->loop_.soon(Event{destroy, released});
          }};
}

std::shared_ptr<Connection> Connection::open(LoopCore& loop, Endpoint endpoint, Credentials login,
                                             std::shared_ptr<TlsContext> tls) {
  auto connection =
      adopt(new Connection(loop, std::move(endpoint), std::move(login), std::move(tls)));
  connection->start();
  return connection;
}

std::shared_ptr<Connection> Connection::make_closed(LoopCore& loop, Endpoint endpoint,
                                                    const std::string& why) {
  auto connection = adopt(new Connection(loop, std::move(endpoint), Credentials(), nullptr));
  connection->closed_ = true;
  connection->last_error_ = why;
  return connection;
}

Connection::Connection(LoopCore& loop, Endpoint endpoint, Credentials login,
                       std::shared_ptr<TlsContext> tls)
    : loop_(loop),
      endpoint_(std::move(endpoint)),
      login_(std::move(login)),
      tls_(std::move(tls)),
      last_error_(kNotYet) {}

Connection::~Connection() { close(); }

void Connection::start() {
  if (!endpoint_.unix_path.empty() || is_ip_address(endpoint_.host))
    return connect_to(endpoint_.host);
  if (last_error_ == kNotYet) last_error_ = kNoAddress;
  lookup_ = std::make_unique<DnsLookup>(loop_, endpoint_.host,
                                        [this](const std::string& address, const std::string& why) {
                                          lookup_ = nullptr;
                                          if (address.empty()) return retry_later(why);
                                          if (last_error_ == kNoAddress) last_error_ = kNotYet;
                                          connect_to(address);
                                        });
}

void Connection::connect_to(const std::string& address) {
  std::string why;
  transport_ = Transport::open(loop_, *this, endpoint_, address, tls_.get(), why);
  if (transport_ == nullptr) return retry_later(why);
  in_handshake_ = false;
  got_reply_ = false;
  push_mode_ = false;
  rejection_.clear();
  loop_.add_pending_io(1);
  set_connect_timeout(kConnectTimeout, "connect timed out");
}

// Closes the transport with the error `failure` unless the current step finishes in time.
void Connection::set_connect_timeout(Duration timeout, const char* failure) {
  loop_.cancel(attempt_timer_);
  attempt_failure_ = failure;
  const auto give_up = [](void* self, bool run) {
    if (!run) return;
    auto& connection = *static_cast<Connection*>(self);
    connection.last_error_ = connection.attempt_failure_;
    connection.drop();
  };
  loop_.at(boottime_now() + timeout, {give_up, this}, attempt_timer_);
}

void Connection::connected() {
  if (tls_ == nullptr) return;
  in_handshake_ = true;
  // Keep the error from an earlier attempt, since it is more informative.
  if (last_error_ == kNotYet) last_error_ = kNoHandshake;
  set_connect_timeout(kConnectTimeout, kNoHandshake);
}

void Connection::ready() {
  in_handshake_ = false;
  log_in();
}

void Connection::log_in() {
  loop_.cancel(attempt_timer_);
  if (login_.user.empty() && login_.password.empty()) return on_established();
  if (last_error_ == kNotYet) last_error_ = kNoLogin;
  set_connect_timeout(kConnectTimeout, kNoLogin);
  Command auth = {"AUTH"};
  if (!login_.user.empty()) auth.add(login_.user);
  auth.add(login_.password);
  sent_.push_back({nullptr, transport_->append(auth)});
  loop_.schedule_hook(*this);
}

void Connection::on_auth_reply(const redisReply& reply) {
  loop_.cancel(attempt_timer_);
  const Reply answer = convert(reply);
  if (!answer.is_error()) return on_established();
  backoff_ = kMaxBackoff;  // A quick retry would be rejected too.
  if (is_permanent_error(answer.text)) {
    last_error_ = answer.text;
    for (const auto& request : std::exchange(queued_, {})) {
      fail_remaining(request, ExecutionStatus::not_executed, answer.text);
    }
  } else {
    last_error_ = "AUTH was refused: " + answer.text;
  }
  drop();
}

void Connection::on_established() {
  loop_.add_pending_io(-1);
  up_ = true;
  up_since_ = boottime_now();
  ++generation_;
  last_error_.clear();
  send_queued();
  if (listener_ != nullptr) listener_->connected();
}

// Sends the queued requests now that the server is responding.
void Connection::send_queued() {
  unresponsive_ = false;
  while (up_ && !queued_.empty()) {
    const auto request = std::move(queued_.front());
    queued_.pop_front();
    send_request(request);
  }
}

void Connection::retry_later(std::string_view why) {
  last_error_ = why;
  loop_.cancel(attempt_timer_);
  if (closed_) return;
  const auto try_again = [](void* self, bool run) {
    if (run) static_cast<Connection*>(self)->start();
  };
  loop_.at(boottime_now() + backoff_, {try_again, this}, attempt_timer_);
  backoff_ = std::clamp(2 * backoff_, kMinBackoff, kMaxBackoff);
}

// Closes the transport from the client side, with last_error_ as the reason.
void Connection::drop() {
  if (transport_ == nullptr) return;
  transport_->close();
  broken(last_error_);
}

void Connection::broken(const std::string& reason) {
  const std::string why = rejection_.empty() ? reason : rejection_;
  const std::uint64_t written = std::exchange(transport_, nullptr)->written();
  if (in_handshake_) backoff_ = kMaxBackoff;  // A quick retry would fail too.
  // Reset the backoff only if the connection lasted, to avoid a tight reconnect loop.
  if (up_ && boottime_now() - up_since_ > kMaxBackoff) backoff_ = {};
  loop_.cancel_hook(*this);
  loop_.add_pending_io(std::exchange(up_, false) ? -static_cast<std::ptrdiff_t>(sent_.size()) : -1);
  if (listener_ != nullptr) listener_->disconnected();
  // Redis never runs a partial command, so only fully written commands may have been executed.
  for (const Sent& sent : std::exchange(sent_, {})) {
    if (!sent.request) continue;
    Request& request = *sent.request;
    if (request.done || request.exchange == nullptr) continue;
    const ExecutionStatus status =
        sent.end <= written ? ExecutionStatus::maybe_executed : ExecutionStatus::not_executed;
    record(request, failure(status, "connection lost: " + why));
    if (request.answered == request.count) complete(sent.request);
  }
  retry_later(why);
}

void Connection::close() noexcept {
  if (std::exchange(closed_, true)) return;
  loop_.cancel(attempt_timer_);
  lookup_ = nullptr;
  last_error_ = "connection closed";
  drop();
  for (const auto& request : std::exchange(queued_, {})) {
    fail_remaining(request, ExecutionStatus::not_executed, "connection closed");
  }
}

void Connection::submit(Exchange& exchange) {
  auto request = make_pooled<Request>();
  request->connection = this;
  request->exchange = &exchange;
  request->count = exchange.commands.size();
  exchange.impl_data = reinterpret_cast<std::uintptr_t>(request.get());
  exchange.pending = true;
  if (closed_) return fail_remaining(request, ExecutionStatus::not_executed, last_error_);
  // Send a release even if a process pause made it late. Otherwise the key would stay until expiry.
  const bool releases = exchange.during_discovery == DuringDiscovery::send_in_order;
  if (!releases && exchange.deadline <= boottime_now()) {
    return fail_remaining(request, ExecutionStatus::not_executed,
                          "not sent: the deadline had passed");
  }
  const auto at_deadline = [](void* late, bool run) {
    auto& overdue = *static_cast<Request*>(late);
    if (run) overdue.connection->on_timeout(overdue);
  };
  loop_.at(exchange.deadline, {at_deadline, request.get()}, request->deadline);
  // Only acquires are throttled. The number of releases and renewals is bounded by the locks held.
  const bool is_acquire = exchange.during_discovery == DuringDiscovery::wait;
  if (up_ && !(is_acquire && is_backlogged())) {
    send_request(request);
  } else {
    queued_.push_back(std::move(request));
  }
}

// Limits the commands buffered for a hung server. Retries would otherwise exhaust memory.
bool Connection::is_backlogged() const {
  constexpr std::size_t kMaxOutstanding = 4096;
  return unresponsive_ && sent_.size() >= kMaxOutstanding;
}

// Buffers the request's commands. They are written before the loop next blocks.
void Connection::send_request(const std::shared_ptr<Request>& request) {
  for (const Command& command : request->exchange->commands) {
    sent_.push_back({request, transport_->append(command)});
    loop_.add_pending_io(1);
  }
  loop_.schedule_hook(*this);
}

void Connection::before_sleep() {
  // A failed write resets the member, so keep the transport alive here.
  const std::shared_ptr<Transport> transport = transport_;
  if (transport != nullptr) transport->write();
}

void Connection::send_pubsub(Command command) {
  if (!up_) return;  // The listener subscribes again after the reconnect.
  push_mode_ = true;
  transport_->append(command);
  loop_.schedule_hook(*this);
}

void Connection::received(const redisReply& reply) {
  if (!std::exchange(got_reply_, true)) rejection_ = rejection_text(reply);
  if (up_) send_queued();
  if (!sent_.empty()) return match_reply(reply);
  // Forward errors too: if an ACL denies one channel, the other subscriptions must keep working.
  if (push_mode_) {
    if (listener_ != nullptr) listener_->pushed(convert(reply));
    return;
  }
  last_error_ = "the server sent an unsolicited reply";
  drop();
}

void Connection::match_reply(const redisReply& reply) {
  const Sent sent = std::move(sent_.front());
  sent_.pop_front();
  if (!sent.request) return on_auth_reply(reply);
  // Reset the backoff here rather than on connect, because a server at maxclients accepts and
  // closes.
  backoff_ = {};
  loop_.add_pending_io(-1);
  Request& request = *sent.request;
  CallResult result = classify(convert(reply));
  const bool is_replica = result.reply.is_error() && result.reply.text.starts_with("READONLY");
  if (request.exchange != nullptr && !request.done) {
    record(request, std::move(result));
    if (request.answered == request.count) complete(sent.request);
  } else if (request.late.listener != nullptr) {
    loop_.soon([late = request.late, result = std::move(result)] {
      late.listener->on_late(late.tag, result);
    });
  }
  if (is_replica) reconnect_after_readonly();
}

// Reconnects after READONLY, because DNS or a proxy may now point to a new master. Skips this if
// there is a listener, which tracks the master itself.
void Connection::reconnect_after_readonly() {
  if (listener_ != nullptr || boottime_now() - up_since_ < kReplicaReconnectInterval) return;
  last_error_ = "the server is a replica";
  drop();
}

void Connection::record(Request& request, CallResult result) {
  HOLDFAST_CHECK(request.answered < request.count);
  request.exchange->results[request.answered++] = std::move(result);
}

// Marks the request as complete and resumes its coroutine in a separate event.
void Connection::complete(const std::shared_ptr<Request>& request) {
  loop_.cancel(request->deadline);
  request->done = true;
  request->self = request;
  const auto resume_waiter = [](void* object, bool run) {
    const auto self = std::exchange(static_cast<Request*>(object)->self, nullptr);
    Exchange* const exchange = std::exchange(self->exchange, nullptr);
    if (!run || exchange == nullptr) return;  // The exchange may have been abandoned since.
    exchange->pending = false;
    resume(exchange->waiting);
  };
  loop_.soon(Event{resume_waiter, request.get()});
}

void Connection::fail_remaining(const std::shared_ptr<Request>& request, ExecutionStatus status,
                                const std::string& text) {
  while (request->answered < request->count) record(*request, failure(status, text));
  complete(request);
}

void Connection::on_timeout(Request& request) {
  const std::shared_ptr<Request> overdue = request.shared_from_this();
  unresponsive_ = true;
  if (std::erase(queued_, overdue) > 0) {
    if (up_)
      return fail_remaining(overdue, ExecutionStatus::not_executed,
                            "not sent: too many replies are outstanding");
    // Pass an authentication error on unchanged, so that the caller recognizes it as permanent.
    const bool refused = is_permanent_error(last_error_);
    const std::string why = refused ? "" : "not connected before the deadline: ";
    return fail_remaining(overdue, ExecutionStatus::not_executed, why + last_error_);
  }
  request.late = request.exchange->late;
  fail_remaining(overdue, ExecutionStatus::maybe_executed, "no reply before the deadline");
  // Check whether the host is gone, because a lease could expire before TCP times out. The check is
  // rate-limited, since many requests tend to time out together.
  const Instant now = boottime_now();
  if (!up_ || now - peer_checked_at_ < kPeerCheckInterval) return;
  peer_checked_at_ = now;
  if (transport_->is_peer_unresponsive()) {
    last_error_ = "the host is not acknowledging TCP packets";
    drop();
  }
}

void Connection::abandon(Exchange& exchange) noexcept {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): Exchange stores this pointer as an integer.
  auto* const request = reinterpret_cast<Request*>(static_cast<std::uintptr_t>(exchange.impl_data));
  exchange.pending = false;
  loop_.cancel(request->deadline);
  request->exchange = nullptr;
  std::erase_if(queued_, [request](const auto& entry) { return entry.get() == request; });
}

}  // namespace holdfast::detail
