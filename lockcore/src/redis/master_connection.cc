#include "lockcore/src/redis/master_connection.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/redis/info_text.h"
#include "lockcore/src/redis/servers.h"

namespace holdfast {

namespace {

// Timeout for one discovery request. It doubles after each failure, in case the network is slow.
constexpr Duration kInitialTimeout = std::chrono::milliseconds(200);
constexpr Duration kMaxTimeout = std::chrono::milliseconds(1600);
constexpr Duration kMaxReleaseDelay = std::chrono::milliseconds(20);
constexpr Duration kInitialBackoff = std::chrono::milliseconds(5);
constexpr Duration kMaxBackoff = std::chrono::milliseconds(250);

const std::string kNoSentinelReply = "no Sentinel has replied yet";

// Returns the error for an unsent call. A permanent error is unchanged, so that callers detect it.
std::string unsent_error(const std::string& error) {
  return is_permanent_error(error) ? error : "no master was found before the deadline: " + error;
}

std::string format_address(const Endpoint& endpoint) {
  return endpoint.host + ":" + std::to_string(endpoint.port);
}

// Returns the reply to ROLE. An ACL without the admin commands denies that, so the role then comes
// from INFO.
Task<CallResult> read_role(RedisClient& client, Instant deadline) {
  Command query = {"ROLE"};
  CallResult role = co_await Call(client, std::move(query), deadline);
  if (role.answered() || !is_access_denied(role.reply.text)) co_return role;

  Command fallback = {"INFO", "replication"};
  CallResult info = co_await Call(client, std::move(fallback), deadline);
  if (!info.answered()) co_return is_access_denied(info.reply.text) ? role : info;
  const auto name = info_field(info.reply.text, "role");
  if (name) role = {ExecutionStatus::answered, Reply::array({Reply::bulk(*name)})};
  co_return role;
}

}  // namespace

MasterConnection::Session::Session(MasterConnection& parent, Endpoint address)
    : owner(parent),
      endpoint(std::move(address)),
      client(owner.env_.connect(endpoint, Role::exclusive)) {
  client->listen(this);
}

MasterConnection::Session::~Session() {
  client->listen(nullptr);
  client->close();
}

void MasterConnection::Session::connected() {
  if (!std::exchange(up, true) || owner.session_.get() != this) return;
  // The client has replaced a stalled socket. Keep the client, because it cleans up after the old
  // socket. The new generation makes locks check the server's identity and role again.
  ++owner.generation_;
  owner.report_break();
  owner.rediscover_master();
  if (owner.listener_ != nullptr) owner.listener_->connected();
}

bool MasterConnection::Session::disconnected() {
  if (!up || ended) return false;
  ended = true;
  client->close();
  if (owner.session_.get() == this) owner.on_session_lost();
  return false;
}

void MasterConnection::Session::pushed(const Reply& message) {
  if (owner.session_.get() == this && owner.listener_ != nullptr) owner.listener_->pushed(message);
}

MasterConnection::MasterConnection(Env& env, std::shared_ptr<Sentinels> sentinels)
    : env_(env), sentinels_(std::move(sentinels)), error_(kNoSentinelReply) {
  sentinels_->join(*this);
}

MasterConnection::~MasterConnection() { sentinels_->leave(*this); }

void MasterConnection::submit(Exchange& exchange) {
  exchange.forwarded_to = nullptr;
  exchange.pending = true;
  const Instant now = env_.now();
  if (closed_) return enqueue(exchange, now, "connection closed");
  if (exchange.is_overdue(now)) return enqueue(exchange, now, "not sent: the deadline had passed");
  const bool trusted = is_up() && !failover_suspected_;
  if (trusted && !discovering_ && is_fresh()) {
    exchange.forwarded_to = session_->client;
    return session_->client->submit(exchange);
  }
  const Duration left = exchange.deadline - now;
  // Fail slightly before the deadline, so that the caller sees this error instead of a timeout.
  enqueue(exchange, exchange.deadline - left / 20, unsent_error(error_));
  // If discovery is slow, fall back to the last known master. A routine refresh that this call
  // starts needs no fallback, because it times out at left / 2. A release falls back sooner unless
  // a failover is suspected, because its process may be about to exit.
  if (exchange.during_discovery != DuringDiscovery::wait || (trusted && discovering_)) {
    const bool releases = trusted && exchange.is_release();
    const Duration delay = releases ? std::min(kMaxReleaseDelay, left / 2) : left / 2;
    env_.spawn(send_to_last_master(shared_from_this(), last_call_number_, now + delay),
               ThreadRole::either);
  }
  start_discovery(trusted ? std::min(kInitialTimeout, left / 2) : kInitialTimeout);
}

// Queues a call. It fails with the error `text` unless it is sent before `until`.
void MasterConnection::enqueue(Exchange& exchange, Instant until, const std::string& text) {
  QueuedCall& entry = queue_.emplace_back();
  entry.exchange = &exchange;
  entry.number = ++last_call_number_;
  for (CallResult& result : exchange.results) {
    result = {ExecutionStatus::not_executed, Reply::error(text), /*is_from_discovery=*/true};
  }
  entry.deadline.waiting = exchange.waiting;
  env_.arm(entry.deadline, until);
}

void MasterConnection::set_error(std::string error) {
  error_ = std::move(error);
  const std::string text = unsent_error(error_);
  for (const QueuedCall& entry : queue_) {
    for (CallResult& result : entry.exchange->results) {
      result.reply.text = text;
    }
  }
  if (is_permanent_error(error_)) fail_queued();
}

// Resumes all queued calls now, with the error that is already stored in their results.
void MasterConnection::fail_queued() noexcept {
  const Instant now = env_.now();
  for (QueuedCall& entry : queue_) {
    const ThreadRole thread = entry.deadline.thread;
    env_.disarm(entry.deadline);
    entry.deadline.thread = thread;
    entry.deadline.thread_is_fixed = true;
    env_.arm(entry.deadline, now);
  }
}

// Also runs for a call that timed out in the queue, because its `pending` flag is still set.
void MasterConnection::abandon(Exchange& exchange) noexcept {
  if (const auto forwarded_to = std::exchange(exchange.forwarded_to, nullptr)) {
    return forwarded_to->abandon(exchange);
  }
  exchange.pending = false;
  const auto entry = std::ranges::find(queue_, &exchange, &QueuedCall::exchange);
  if (entry == queue_.end()) return;
  env_.disarm(entry->deadline);
  queue_.erase(entry);
}

// Sends the queued call `number` to the last known master if discovery is still running at `at`.
Task<void> MasterConnection::send_to_last_master(std::shared_ptr<MasterConnection> self,
                                                 std::uint64_t number, Instant at) {
  for (;;) {
    co_await Sleep(self->env_, at);
    const auto entry = std::ranges::find(self->queue_, number, &QueuedCall::number);
    if (entry == self->queue_.end() || self->closed_ || !self->is_up()) co_return;
    if (self->is_on_replaced_master()) co_return;
    const DuringDiscovery during_discovery = entry->exchange->during_discovery;
    if (during_discovery == DuringDiscovery::wait && self->failover_suspected_) co_return;
    const Exchange* earlier = nullptr;
    if (during_discovery == DuringDiscovery::send_in_order) {
      earlier = self->find_blocker(entry, self->env_.now());
    }
    if (earlier == nullptr) co_return self->send(entry);
    at = earlier->deadline;
  }
}

// Returns an unexpired call ahead of `entry` that must wait for discovery, or null. Identity
// probes touch no key, so a release may overtake them.
const Exchange* MasterConnection::find_blocker(std::list<QueuedCall>::const_iterator entry,
                                               Instant now) const {
  for (auto earlier = queue_.begin(); earlier != entry; ++earlier) {
    const Exchange& exchange = *earlier->exchange;
    const auto is_probe = [](const Command& one) { return one[0] == "INFO" || one[0] == "ROLE"; };
    if (std::ranges::all_of(exchange.commands, is_probe)) continue;
    if (exchange.during_discovery == DuringDiscovery::wait && exchange.deadline > now) {
      return &exchange;
    }
  }
  return nullptr;
}

void MasterConnection::send(std::list<QueuedCall>::iterator entry) {
  Exchange& exchange = *entry->exchange;
  env_.disarm(entry->deadline);
  exchange.thread = entry->deadline.thread;
  exchange.forwarded_to = session_->client;
  queue_.erase(entry);
  session_->client->submit(exchange);
}

void MasterConnection::send_queued() {
  while (!queue_.empty() && is_up()) send(queue_.begin());
}

void MasterConnection::close() noexcept {
  if (std::exchange(closed_, true)) return;
  close_session();
  for (const QueuedCall& entry : queue_) {
    for (CallResult& result : entry.exchange->results) result.reply.text = "connection closed";
  }
  fail_queued();
}

void MasterConnection::rediscover_master() {
  ++suspicions_;
  failover_suspected_ = true;
  start_discovery(kInitialTimeout);
}

bool MasterConnection::on_failover_hint() {
  if (is_up() || discovering_) rediscover_master();
  return discovering_;
}

void MasterConnection::notify_disconnected() {
  listener_active_ = listener_ != nullptr && listener_->disconnected();
}

// Reconnects for the pub/sub listener. The delay prevents a busy loop if the connection closes
// immediately each time, as it does when the user may not subscribe.
void MasterConnection::on_session_lost() {
  report_break();
  notify_disconnected();
  if (!listener_active_) return;
  const Instant again = std::max(env_.now(), connected_at_ + kMaxBackoff);
  env_.spawn(reconnect_listener(shared_from_this(), again), ThreadRole::either);
}

Task<void> MasterConnection::reconnect_listener(std::shared_ptr<MasterConnection> self,
                                                Instant at) {
  co_await Sleep(self->env_, at);
  if (self->listener_active_ && !self->is_up()) self->start_discovery(kInitialTimeout);
}

void MasterConnection::close_session() {
  if (!is_up()) return;
  session_->ended = true;
  session_->client->close();
  if (!closed_) report_break();
  notify_disconnected();
}

void MasterConnection::start_discovery(Duration timeout) {
  if (closed_ || std::exchange(discovering_, true)) return;
  env_.spawn(discover(shared_from_this(), timeout), ThreadRole::either);
}

// Looks for the master until it is found or no longer needed.
Task<void> MasterConnection::discover(std::shared_ptr<MasterConnection> self, Duration timeout) {
  Duration backoff = kInitialBackoff;
  while (!self->closed_) {
    const std::uint64_t suspicions = self->suspicions_;
    Sentinels::Result result = co_await Sentinels::find_master(self->sentinels_, timeout);
    // Other connections need to know whether a master that no Sentinel names is gone. If the calls
    // time out quickly, none of them stays open for long enough to find out.
    const bool is_disputed = result.master && !result.error.empty();
    if (self->closed_ && !is_disputed) break;
    if (!result.master) {
      self->set_error(std::move(result.error));
      if (self->is_on_replaced_master()) self->close_session();
    } else if (!self->is_connected_to(*result.master)) {
      co_await switch_to(self, *result.master, std::move(result.error), timeout);
    } else if (!result.is_confirmed) {
      co_await verify_role(self, timeout);
    }
    if (self->closed_) break;
    const bool settled = suspicions == self->suspicions_;
    if (self->is_up() && settled) {
      self->failover_suspected_ = false;
      break;
    }
    if (!self->is_up()) {
      self->notify_disconnected();
      if (self->queue_.empty() && !self->listener_active_) break;
      const Instant again = self->env_.now() + backoff;
      co_await Sleep(self->env_, again);
      backoff = std::min(2 * backoff, kMaxBackoff);
      timeout = std::min(2 * timeout, kMaxTimeout);
    }
  }
  self->discovering_ = false;
  // Forget a permanent error, because the configuration may be fixed before the next call.
  if (is_permanent_error(self->error_)) self->error_ = kNoSentinelReply;
  self->send_queued();
  // The new connection may have failed while the queued calls were being sent.
  if (!self->queue_.empty()) self->start_discovery(kInitialTimeout);
}

// Closes the session if its server has been demoted.
Task<void> MasterConnection::verify_role(std::shared_ptr<MasterConnection> self, Duration timeout) {
  const std::shared_ptr<RedisClient> client = self->session_->client;
  const Instant until = self->env_.now() + timeout;
  const CallResult role = co_await read_role(*client, until);
  self->sentinels_->on_role(self->session_->endpoint, role);
  if (role.answered() && !is_master_reply(role)) self->close_session();
}

// Connects to `target` and verifies its role. Closes the old session even if that fails.
// `dissent` is what the Sentinels have replied, if none of them names `target`.
Task<void> MasterConnection::switch_to(std::shared_ptr<MasterConnection> self, Endpoint target,
                                       std::string dissent, Duration timeout) {
  self->close_session();
  auto session = std::make_unique<Session>(*self, std::move(target));
  const Instant until = self->env_.now() + timeout;
  const CallResult role = co_await read_role(*session->client, until);
  self->sentinels_->on_role(session->endpoint, role);
  if (self->closed_) co_return;
  const std::string address = format_address(session->endpoint);
  const std::string where = dissent.empty() ? address + " (reported by Sentinel) "
                                            : dissent + "; the last known master " + address + " ";
  if (is_master_reply(role) && session->up && !session->ended) {
    self->adopt(std::move(session));
  } else if (role.answered()) {
    self->set_error(where + "is not a master");
  } else if (is_permanent_error(role.reply.text)) {
    const char* const fix = is_access_denied(role.reply.text) ? "; allow ROLE or INFO" : "";
    self->set_error(role.reply.text + " (from " + address + ")" + fix);
  } else {
    self->set_error(where + "is unavailable: " + role.reply.text);
  }
}

bool MasterConnection::is_connected_to(const Endpoint& endpoint) const {
  return is_up() && same_server(session_->endpoint, endpoint);
}

bool MasterConnection::is_on_replaced_master() const {
  return is_up() && sentinels_->is_replaced(session_->endpoint);
}

void MasterConnection::adopt(std::unique_ptr<Session> session) {
  session_ = std::move(session);
  connected_at_ = env_.now();
  ++generation_;
  if (listener_ != nullptr) listener_->connected();
}

void MasterConnection::send_pubsub(Command command) {
  if (closed_) return;
  listener_active_ = true;
  if (is_up()) session_->client->send_pubsub(std::move(command));
  if (!is_up() || !is_fresh()) start_discovery(kInitialTimeout);
}

}  // namespace holdfast
