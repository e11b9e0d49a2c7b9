#include "lockcore/src/redis/server_connection.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace holdfast {
namespace {

using namespace std::chrono_literals;

constexpr Duration kMinReconnectDelay = 5ms;
constexpr Duration kMaxReconnectDelay = 250ms;
constexpr Duration kConnectTimeout = 2s;  // Applies to connecting, and again to the handshake.
constexpr Duration kReplicaReconnectInterval = 1s;
constexpr Duration kIdleAfter = 60s;
// A name that has moved is noticed within 7 s, well before a lease with the default TTL ends. A
// name server that rotates through its addresses returns to ours within kMaxAbsences answers. If it
// does not, the mistake costs one reconnect.
constexpr Duration kLookupInterval = 5s;
constexpr Duration kRecheckInterval = 250ms;
constexpr int kMaxAbsences = 8;
// Pub/sub commands have no deadline. This is above the round trip between any two regions.
constexpr Duration kPubsubTimeout = 500ms;
constexpr Duration kRetiredLifetime = 60s;
constexpr std::size_t kMaxRetired = 4;
// Limits the commands buffered for a hung server. Retries would otherwise exhaust memory.
constexpr std::size_t kMaxUnanswered = 4096;
constexpr std::size_t kAllUnwritten = std::numeric_limits<std::size_t>::max();

Timer background_timer(void (*callback)(void*), void* context) {
  Timer timer;
  timer.callback = callback;
  timer.context = context;
  timer.thread = ThreadRole::either;
  timer.thread_is_fixed = true;
  return timer;
}

void resume_exchange(void* context) {
  auto& exchange = *static_cast<Exchange*>(context);
  exchange.pending = false;
  resume(exchange.waiting);
}

}  // namespace

std::vector<Command> handshake_commands(const Endpoint& server, const Credentials* credentials) {
  const std::string& user = credentials != nullptr ? credentials->user : server.user;
  const std::string& password = credentials != nullptr ? credentials->password : server.password;
  std::vector<Command> commands;
  if (!user.empty()) {
    commands.push_back({"AUTH", user, password});
  } else if (!password.empty()) {
    commands.push_back({"AUTH", password});
  }
  if (server.database != 0) commands.emplace_back().add("SELECT").add(server.database);
  return commands;
}

std::string shorten_error(const std::string& text) {
  return text.substr(0, std::min(text.find(" because "), text.find(", with args")));
}

// -- Connecting

ServerConnection::Socket::Socket(ServerConnection& parent)
    : owner(parent),
      transport(owner.host_.open_transport(owner.endpoint_, *this)),
      since(owner.env_.now()) {
  const auto due = [](void* self) {
    auto& socket = *static_cast<Socket*>(self);
    socket.owner.on_socket_timer(socket);
  };
  timer = background_timer(due, this);
  set_timer(since + kConnectTimeout);
}

ServerConnection::Socket::~Socket() {
  owner.env_.disarm(timer);
  transport->close();
}

void ServerConnection::Socket::send(std::span<Command> commands) {
  unanswered += commands.size();
  transport->send(commands);
}

void ServerConnection::Socket::set_timer(Instant at) {
  owner.env_.disarm(timer);
  owner.env_.arm(timer, at);
}

const char* ServerConnection::Socket::pending_step() const {
  return state == State::connecting ? transport->pending_step() : "no reply to AUTH or SELECT";
}

ServerConnection::ServerConnection(Env& env, TransportHost& host, Endpoint endpoint)
    : env_(env), host_(host), endpoint_(std::move(endpoint)) {
  const auto due = [](void* self) { static_cast<ServerConnection*>(self)->connect(); };
  reconnect_ = background_timer(due, this);
  reconnect_.polling = {Instant::max(), /*has_failed=*/true};
  const auto check = [](void* self) { static_cast<ServerConnection*>(self)->check_subscription(); };
  pubsub_check_ = background_timer(check, this);
  connect();
}

// Opens a socket as soon as the back-off allows, unless there is one.
void ServerConnection::connect() {
  if (closed_ || socket_ || reconnect_.armed) return;
  if (env_.now() < next_connect_) return env_.arm(reconnect_, next_connect_);
  socket_ = detail::make_pooled<Socket>(*this);
}

// Requests wait for the handshake, or they could run as the wrong user or in the wrong database.
void ServerConnection::begin_handshake(Socket& socket) {
  std::vector<Command> commands = handshake_commands(endpoint_, socket.transport->credentials());
  if (&socket == candidate_.get()) commands.push_back({"PING"});
  if (commands.empty()) return establish();
  socket.state = Socket::State::handshake;
  socket.set_timer(env_.now() + kConnectTimeout);
  socket.send(commands);
}

void ServerConnection::on_handshake_reply(Socket& socket, const Reply& reply) {
  const bool is_candidate = &socket == candidate_.get();
  if (is_candidate && socket.unanswered == 0) {  // Even an error, such as NOPERM, answers the PING.
    // When an outage ends, both sockets recover in any order. Give the old one time to reply.
    const Instant now = env_.now();
    const Duration grace = std::clamp(now - socket.since, kMinReconnectDelay, kMaxReconnectDelay);
    socket.state = Socket::State::verified;
    socket.set_timer(std::max(now + grace, replace_at_));
  } else if (reply.is_error()) {
    backoff_ = kMaxReconnectDelay;  // A quick retry would be rejected too.
    // The next call of a CredentialsCallback may return the new password.
    const bool may_rotate =
        socket.transport->credentials() != nullptr && reply.text.starts_with("WRONGPASS");
    const bool is_final = is_permanent_error(reply.text) && !may_rotate;
    const std::string prefix = is_final ? "" : "AUTH or SELECT was refused: ";
    if (!is_final) avoid_address(socket);
    drop(socket, prefix + shorten_error(reply.text));
  } else if (socket.unanswered == 0) {
    establish();
  }
}

void ServerConnection::establish() {
  env_.disarm(socket_->timer);
  socket_->state = Socket::State::up;
  socket_->since = env_.now();
  ++generation_;
  last_error_.clear();
  has_host_name_ = endpoint_.follows_name && !socket_->transport->resolved_address().empty();
  if (has_host_name_) socket_->set_timer(env_.now() + kLookupInterval);
  send_queued();
  if (listener_ != nullptr) listener_->connected();
}

void ServerConnection::on_socket_timer(Socket& socket) {
  if (socket.state == Socket::State::verified) return replace_socket();
  if (socket.state == Socket::State::up) {
    const std::shared_ptr<Transport> transport =
        socket.transport;  // The answer may drop the socket.
    return transport->look_up_again();
  }
  // Do not time out a name lookup, which takes five seconds if the first name server is down.
  const bool is_connecting = socket.state == Socket::State::connecting;
  if (is_connecting && socket.transport->is_resolving()) {
    return socket.set_timer(env_.now() + kConnectTimeout);
  }
  drop(socket, socket.pending_step());
}

// Destroys the socket. If it is the current one, fails its requests and reconnects.
void ServerConnection::drop(Socket& socket, const std::string& why) {
  const auto self = shared_from_this();  // A listener or the socket may hold the last reference.
  const std::string address = socket.transport->resolved_address();
  const bool is_bad_address = socket.state == Socket::State::connecting && !address.empty();
  const bool was_of_no_use =
      !socket.has_replied && socket.unanswered > 0 && socket.state != Socket::State::retired;
  if (is_bad_address || (was_of_no_use && !is_permanent_error(why))) avoid_address(socket);
  if (&socket == candidate_.get()) return candidate_.reset();
  if (&socket != socket_.get()) {
    std::erase_if(retired_, [&socket](const auto& one) { return one.get() == &socket; });
    return;
  }
  if (is_up() && !is_rejection(Reply::error(why))) report_break();
  const Instant now = env_.now();
  // Keep the back-off if the socket did not last: a server at maxclients accepts, then closes.
  if (is_up() && now - socket.since > kMaxReconnectDelay) backoff_ = {};
  if (!is_bad_address || !has_other_address_) {
    next_connect_ = now + backoff_;
    backoff_ = std::clamp(2 * backoff_, kMinReconnectDelay, kMaxReconnectDelay);
  }
  // Report the preferred address. The others may be of a family that this host cannot reach.
  const bool is_fallback = is_bad_address && failed_addresses_.size() > 1 && !last_error_.empty();
  if (!is_fallback) last_error_ = why;
  const std::size_t unwritten = socket.transport->unwritten();
  socket_ = candidate_ = nullptr;
  env_.disarm(pubsub_check_);
  if (!sent_.empty()) fail_all(sent_, unwritten, "connection lost: " + last_error_);
  if (is_permanent_error(last_error_)) fail_all(queued_, kAllUnwritten, last_error_);
  const bool listens = listener_ != nullptr && listener_->disconnected();
  // Reconnect between calls too, because that is how a lease notices a restart of its server.
  const bool in_use = generation_ > 0 && now < last_call_ + kIdleAfter;
  if (listens || in_use || !queued_.empty()) connect();
}

void ServerConnection::close() noexcept {
  if (std::exchange(closed_, true)) return;
  const auto self = weak_from_this().lock();  // Null in the destructor.
  env_.disarm(reconnect_);
  env_.disarm(pubsub_check_);
  const std::size_t unwritten = socket_ ? socket_->transport->unwritten() : 0;
  socket_ = candidate_ = nullptr;
  if (!sent_.empty()) fail_all(sent_, unwritten, "connection lost: closed");
  if (!queued_.empty()) fail_all(queued_, kAllUnwritten, "connection closed");
}

void ServerConnection::shut_down() noexcept {
  const auto self = shared_from_this();
  close();
  retired_.clear();
}

// -- Following a host name

// Prefers the first address that has not failed. Once all have, it starts again.
std::size_t ServerConnection::choose_address(std::span<const std::string> addresses) {
  const auto is_untried = [this](const std::string& address) {
    return std::ranges::count(failed_addresses_, address) == 0;
  };
  if (std::ranges::none_of(addresses, is_untried)) failed_addresses_.clear();
  has_several_addresses_ = addresses.size() > 1;
  has_other_address_ = std::ranges::count_if(addresses, is_untried) > 1;
  return static_cast<std::size_t>(std::ranges::find_if(addresses, is_untried) - addresses.begin());
}

// Makes later sockets prefer the other addresses of the host name.
void ServerConnection::avoid_address(const Socket& socket) {
  std::string address = socket.transport->resolved_address();
  if (address.empty() || std::ranges::count(failed_addresses_, address) > 0) return;
  failed_addresses_.push_back(std::move(address));
}

void ServerConnection::on_lookup(Socket& socket, std::span<const std::string> addresses) {
  if (&socket != socket_.get()) return;
  // A failed lookup is no reason to leave a server that works.
  const bool is_absent = !addresses.empty() &&
                         std::ranges::count(addresses, socket.transport->resolved_address()) == 0;
  socket.absences = is_absent ? socket.absences + 1 : 0;
  if (socket.absences < kMaxAbsences) {
    return socket.set_timer(env_.now() + (is_absent ? kRecheckInterval : kLookupInterval));
  }

  const auto self = shared_from_this();
  drop(socket, "the host name has moved to another address");
  connect();  // Even an idle connection may carry a lease, whose key the new server must have.
}

// -- Replacing a stalled socket

// Opens a second socket, the candidate, which may replace the current one from `replace_at` on.
// Replaces a candidate that is still silent, with back-off, because it may have stalled too.
void ServerConnection::suspect_stall(Instant replace_at) {
  const Instant now = env_.now();
  if (candidate_ && candidate_->state == Socket::State::verified) {
    if (replace_at < replace_at_) candidate_->set_timer(replace_at + kMinReconnectDelay);
    replace_at_ = std::min(replace_at_, replace_at);
    return;
  }
  replace_at_ = candidate_ ? std::min(replace_at_, replace_at) : replace_at;
  // Close only the replaced sockets that await no reply, because the others may still carry a
  // release. If kMaxRetired of them remain, another replacement would not help.
  if (retired_.size() == kMaxRetired) {
    std::erase_if(retired_, [](const auto& socket) { return socket->unanswered == 0; });
  }
  if (now < next_candidate_ || retired_.size() == kMaxRetired) return;
  candidate_backoff_ = std::clamp(2 * candidate_backoff_, kMaxReconnectDelay, kConnectTimeout);
  next_candidate_ = now + candidate_backoff_;
  if (candidate_) avoid_address(*candidate_);  // Two silent sockets suggest a frozen server.
  candidate_ = detail::make_pooled<Socket>(*this);
}

// Runs for each reply on the current socket.
void ServerConnection::end_suspicion() {
  const bool was_suspected = candidate_backoff_ > Duration::zero();
  if (was_suspected) std::erase(failed_addresses_, socket_->transport->resolved_address());
  candidate_ = nullptr;
  candidate_backoff_ = {};
  next_candidate_ = Instant::min();
  if (pubsub_check_.armed) env_.disarm(pubsub_check_);
}

// Nothing retries a pub/sub command, so this repeats the check until a socket replies.
void ServerConnection::check_subscription() {
  suspect_stall(env_.now());
  env_.arm(pubsub_check_, env_.now() + kPubsubTimeout);
}

void ServerConnection::replace_socket() {
  const auto self = shared_from_this();
  fail_all(sent_, 0, "connection lost: it stalled and was replaced");
  if (closed_) return;
  report_break();
  env_.disarm(pubsub_check_);
  if (!socket_->subscribed) {  // A subscriber's socket carries no releases, so it can be closed.
    socket_->state = Socket::State::retired;
    socket_->keep_alive = self;
    socket_->set_timer(env_.now() + kRetiredLifetime);
    retired_.push_back(socket_);
  }

  socket_ = std::exchange(candidate_, nullptr);
  establish();
}

void ServerConnection::repeat_on_retired(const std::vector<Command>& release) {
  for (const auto& socket : retired_) {
    if (socket->unanswered >= 2 * kMaxUnanswered) continue;
    std::vector<Command> copy = release;
    socket->send(copy);
  }
}

// -- Requests

void ServerConnection::submit(Exchange& exchange) {
  exchange.pending = true;
  Timer& timer = exchange.timer;
  timer.thread = exchange.thread.value_or(ThreadRole::caller);
  timer.thread_is_fixed = exchange.thread.has_value();
  Request request{this, &exchange, exchange.commands.size(), false, replies_};
  if (closed_) return fail(request, kAllUnwritten, "connection closed");
  const Instant now = last_call_ = env_.now();
  if (exchange.is_overdue(now)) {
    return fail(request, kAllUnwritten, "not sent: the deadline had passed");
  }
  timer.context = &queued_.emplace_back(std::move(request));
  timer.callback = [](void* context) {
    auto& due = *static_cast<Request*>(context);
    due.owner->on_request_timer(due);
  };
  const bool watches = is_up() && endpoint_.replace_stalled;
  env_.arm(timer, watches ? now + (exchange.deadline - now) / 2 : exchange.deadline);
  timer.thread_is_fixed = true;
  if (!is_up()) return connect();
  // Only acquires are throttled. The number of releases and renewals is bounded by the locks held.
  const bool is_acquire = exchange.during_discovery == DuringDiscovery::wait;
  if (is_acquire && unresponsive_ && socket_->unanswered >= kMaxUnanswered) return;
  send(std::prev(queued_.end()));
}

void ServerConnection::send(Requests::iterator request) {
  const Exchange& exchange = *request->exchange;
  const auto is_stalled = [](const auto& socket) { return socket->unanswered > 0; };
  if (exchange.is_release() && std::ranges::any_of(retired_, is_stalled)) {
    request->repeat.assign(exchange.commands.begin(), exchange.commands.end());
  }
  request->sent = true;
  sent_.splice(sent_.end(), queued_, request);
  socket_->send(exchange.commands);
}

// Sends the queued requests now that the server is responding.
void ServerConnection::send_queued() {
  unresponsive_ = false;
  while (!queued_.empty()) send(queued_.begin());
}

void ServerConnection::send_pubsub(Command command) {
  if (!is_up()) return connect();  // The listener subscribes again once connected.
  socket_->subscribed = true;
  socket_->transport->send({&command, 1});
  if (endpoint_.replace_stalled && !pubsub_check_.armed) {
    env_.arm(pubsub_check_, env_.now() + kPubsubTimeout);
  }
}

void ServerConnection::on_reply(Socket& socket, Reply&& reply) {
  if (is_rejection(reply) && (&socket != socket_.get() || sent_.empty())) {
    avoid_address(socket);
    return drop(socket, shorten_error(reply.text));
  }
  if (socket.unanswered == 0) {
    if (!socket.subscribed) return drop(socket, "the server sent an unsolicited reply");
    end_suspicion();
    // Forward errors too: if an ACL denies one channel, the other subscriptions must keep working.
    if (listener_ != nullptr) listener_->pushed(reply);
    return;
  }
  --socket.unanswered;
  if (socket.state == Socket::State::retired) return;
  if (socket.state == Socket::State::handshake) return on_handshake_reply(socket, reply);
  ++replies_;
  socket.has_replied = true;
  end_suspicion();
  send_queued();
  match_reply(classify(std::move(reply)));
}

void ServerConnection::match_reply(CallResult&& result) {
  std::string reconnect_reason;
  if (is_rejection(result.reply)) {
    reconnect_reason = shorten_error(result.reply.text);
  } else {
    backoff_ = {};
  }
  // After READONLY, DNS or a proxy may point to a new master. A listener tracks the master itself.
  const std::string_view error = result.answered() ? std::string_view() : result.reply.text;
  const bool is_replica =
      error.starts_with("READONLY") || (has_several_addresses_ && error.starts_with("MASTERDOWN"));
  if (is_replica && listener_ == nullptr &&
      env_.now() - socket_->since >= kReplicaReconnectInterval) {
    reconnect_reason = "the server is a replica";
  }
  if (!reconnect_reason.empty()) avoid_address(*socket_);
  Request& request = sent_.front();
  // A late listener may close this connection or hold its last reference.
  const auto self = request.late.listener ? shared_from_this() : nullptr;
  if (request.exchange != nullptr) {
    request.exchange->results.last(request.unanswered).front() = std::move(result);
    if (request.unanswered == 1) finish(request);
  } else if (const LateReply late = request.late; late.listener) {
    late.listener->on_late(late.tag, result);
  }
  if (closed_) return;
  // Destroy the listener after the list is consistent again.
  const LateReply ended = request.unanswered == 1 ? std::move(request.late) : LateReply();
  if (--request.unanswered == 0) sent_.pop_front();
  if (!reconnect_reason.empty()) drop(*socket_, reconnect_reason);
}

// Runs halfway to the request's deadline, and at the deadline.
void ServerConnection::on_request_timer(Request& request) {
  Exchange& exchange = *request.exchange;
  const Instant now = env_.now();
  if (is_up() && endpoint_.replace_stalled && request.replies_before == replies_) {
    // Replacing the socket fails the pending calls. Renewals and releases are retried, but an
    // acquire may have only one attempt. An acquire therefore keeps the old socket for its whole
    // timeout, and only the next call gets the new one.
    const bool is_acquire = exchange.during_discovery == DuringDiscovery::wait;
    suspect_stall(is_acquire ? exchange.deadline - 1ns : now);
  }
  if (now < exchange.deadline) return env_.arm(exchange.timer, exchange.deadline);
  unresponsive_ = true;
  if (request.sent) {
    request.late = exchange.late;
    return fail(request, 0, "no reply before the deadline");
  }
  fail(request, kAllUnwritten, unsent_error());
  dequeue(request);
}

std::string ServerConnection::unsent_error() const {
  if (is_up()) return "not sent: too many replies are outstanding";
  if (is_permanent_error(last_error_)) return last_error_;  // Callers must recognize its code.
  return "not connected before the deadline: " +
         (last_error_.empty() && socket_ ? socket_->pending_step() : last_error_);
}

void ServerConnection::abandon(Exchange& exchange) noexcept {
  exchange.pending = false;
  env_.disarm(exchange.timer);
  if (exchange.timer.context == &exchange) return;  // finish() has detached the request.
  auto& request = *static_cast<Request*>(exchange.timer.context);
  request.exchange = nullptr;
  if (!request.sent) dequeue(request);
}

void ServerConnection::dequeue(const Request& request) {
  queued_.erase(
      std::ranges::find_if(queued_, [&](const Request& one) { return &one == &request; }));
}

// Detaches the exchange, whose results are final, and schedules its coroutine.
void ServerConnection::finish(Request& request) {
  Exchange& exchange = *std::exchange(request.exchange, nullptr);
  // Repeat a release on the replaced sockets only now that its result is final. If the copy deleted
  // the key first, the release would find no key, and the caller would misreport the outcome.
  if (!request.repeat.empty() && exchange.results.back().status != ExecutionStatus::not_executed) {
    repeat_on_retired(request.repeat);
  }
  env_.disarm(exchange.timer);
  exchange.timer.callback = resume_exchange;
  exchange.timer.context = &exchange;
  host_.arm_next(exchange.timer);
}

// Fails the unanswered commands. The last `unwritten` of them were certainly not executed.
void ServerConnection::fail(Request& request, std::size_t unwritten, const std::string& text) {
  std::size_t left = request.unanswered;
  for (CallResult& result : request.exchange->results.last(left)) {
    const bool written = left-- > unwritten;
    result = {written ? ExecutionStatus::maybe_executed : ExecutionStatus::not_executed,
              Reply::error(text)};
  }
  finish(request);
}

// Like fail(), for a whole list, which becomes empty.
void ServerConnection::fail_all(Requests& requests, std::size_t unwritten,
                                const std::string& text) {
  std::size_t later = 0;
  for (const Request& request : requests) later += request.unanswered;
  for (Request& request : std::exchange(requests, {})) {
    later -= request.unanswered;
    if (request.exchange != nullptr) fail(request, unwritten - std::min(unwritten, later), text);
  }
}

}  // namespace holdfast
