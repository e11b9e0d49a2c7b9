#include "lockcore/src/io/connection.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <holdfast/detail/frame_pool.h>
#include <holdfast/task.h>

#include "lockcore/src/io/reply_conversion.h"

namespace holdfast::detail {
namespace {

using namespace std::chrono_literals;

constexpr Duration kFirstPause = 5ms;
constexpr Duration kLongestPause = 250ms;
constexpr Duration kConnectPatience = 2s;
constexpr Duration kLookAgain = 1s;
constexpr Duration kAskSystemAgain = 50ms;
constexpr const char* kNotYet = "not connected yet";
constexpr const char* kNoAddress = "its name has not been resolved yet";
constexpr const char* kNoLogin = "no answer to AUTH";
constexpr const char* kNoHandshake = "no answer to the TLS handshake: does the server speak TLS?";

CallResult failure(Known known, std::string_view text) { return {known, Reply::error(text)}; }

// What a server says to a connection that it closes at once, whatever was asked; empty: another
// answer. Of the long text for DENIED the first sentence.
std::string turns_away(const redisReply& reply) {
  if (reply.type != REDIS_REPLY_ERROR) return {};
  const std::string_view text(reply.str, reply.len);
  const bool denied = text.starts_with("DENIED ");
  if (!denied && !text.starts_with("ERR max number of clients")) return {};
  return std::string(text.substr(0, denied ? text.find(" because ") : text.npos));
}

}  // namespace

// What a late reply was for may hold the last reference, and is let go inside one of the methods
// below, or inside its wire: the connection is closed then, and deleted by an event of its own. One
// that outlives the loop was closed with it.
std::shared_ptr<Connection> Connection::own(Connection* connection) {
  const auto destroy = [](void* closed, bool) { delete static_cast<Connection*>(closed); };
  return {connection, [destroy, life = connection->loop_.life()](Connection* over) {
            over->close();
            if (life.expired()) return destroy(over, false);
            over->loop_.soon(Event{destroy, over});
          }};
}

std::shared_ptr<Connection> Connection::open(LoopCore& loop, Endpoint endpoint, Login login,
                                             std::shared_ptr<TlsContext> tls) {
  auto connection =
      own(new Connection(loop, std::move(endpoint), std::move(login), std::move(tls)));
  connection->start();
  return connection;
}

std::shared_ptr<Connection> Connection::refuse(LoopCore& loop, Endpoint endpoint,
                                               const std::string& why) {
  auto connection = own(new Connection(loop, std::move(endpoint), Login(), nullptr));
  connection->closed_ = true;
  connection->last_error_ = why;
  return connection;
}

Connection::Connection(LoopCore& loop, Endpoint endpoint, Login login,
                       std::shared_ptr<TlsContext> tls)
    : loop_(loop),
      endpoint_(std::move(endpoint)),
      login_(std::move(login)),
      tls_(std::move(tls)),
      last_error_(kNotYet) {}

Connection::~Connection() { close(); }

void Connection::start() {
  if (!endpoint_.unix_path.empty() || is_numeric(endpoint_.host)) return use(endpoint_.host);
  if (last_error_ == kNotYet) last_error_ = kNoAddress;
  resolution_ = std::make_unique<Resolution>(
      loop_, endpoint_.host, [this](const std::string& address, const std::string& why) {
        resolution_ = nullptr;
        if (address.empty()) return retry_later(why);
        if (last_error_ == kNoAddress) last_error_ = kNotYet;
        use(address);
      });
}

void Connection::use(const std::string& address) {
  std::string why;
  wire_ = Wire::open(loop_, *this, endpoint_, address, tls_.get(), why);
  if (wire_ == nullptr) return retry_later(why);
  shaking_hands_ = false;
  answered_ = false;
  told_ = false;
  turned_away_.clear();
  loop_.expect(1);
  await_connection(kConnectPatience, "no answer to connect");
}

// Drops the wire unless the attempt is over by then.
void Connection::await_connection(Duration patience, const char* failure) {
  loop_.cancel(attempt_);
  attempt_failure_ = failure;
  const auto give_up = [](void* self, bool run) {
    if (!run) return;
    auto& connection = *static_cast<Connection*>(self);
    connection.last_error_ = connection.attempt_failure_;
    connection.drop();
  };
  loop_.at(boottime_now() + patience, {give_up, this}, attempt_);
}

void Connection::connected() {
  if (tls_ == nullptr) return;
  shaking_hands_ = true;
  // Who asks meanwhile is told; a reason why it failed before says more.
  if (last_error_ == kNotYet) last_error_ = kNoHandshake;
  await_connection(kConnectPatience, kNoHandshake);
}

void Connection::ready() {
  shaking_hands_ = false;
  log_in();
}

void Connection::log_in() {
  loop_.cancel(attempt_);
  if (login_.user.empty() && login_.password.empty()) return up();
  if (last_error_ == kNotYet) last_error_ = kNoLogin;
  await_connection(kConnectPatience, kNoLogin);
  Command auth = {"AUTH"};
  if (!login_.user.empty()) auth.add(login_.user);
  auth.add(login_.password);
  sent_.push_back({nullptr, wire_->append(auth)});
  loop_.ask(*this);
}

void Connection::logged_in(const redisReply& reply) {
  loop_.cancel(attempt_);
  const Reply answer = convert(reply);
  if (!answer.is_error()) return up();
  pause_ = kLongestPause;  // it will not be accepted in a moment
  if (refused_for_good(answer.text)) {
    last_error_ = answer.text;
    for (const auto& request : std::exchange(waiting_, {})) {
      settle_rest(request, Known::not_executed, answer.text);
    }
  } else {
    last_error_ = "AUTH was refused: " + answer.text;
  }
  drop();
}

void Connection::up() {
  loop_.expect(-1);
  up_ = true;
  up_since_ = boottime_now();
  ++generation_;
  last_error_.clear();
  speak_again();
  if (listener_ != nullptr) listener_->connected();
}

// What has waited for it.
void Connection::speak_again() {
  silent_ = false;
  while (up_ && !waiting_.empty()) {
    const auto request = std::move(waiting_.front());
    waiting_.pop_front();
    hand_over(request);
  }
}

void Connection::retry_later(std::string_view why) {
  last_error_ = why;
  loop_.cancel(attempt_);
  if (closed_) return;
  const auto try_again = [](void* self, bool run) {
    if (run) static_cast<Connection*>(self)->start();
  };
  loop_.at(boottime_now() + pause_, {try_again, this}, attempt_);
  pause_ = std::clamp(2 * pause_, kFirstPause, kLongestPause);
}

// By us: last_error_ says why.
void Connection::drop() {
  if (wire_ == nullptr) return;
  wire_->close();
  broken(last_error_);
}

void Connection::broken(const std::string& reason) {
  const std::string why = turned_away_.empty() ? reason : turned_away_;
  const std::uint64_t written = std::exchange(wire_, nullptr)->written();
  if (shaking_hands_) pause_ = kLongestPause;  // it will not succeed in a moment, either
  // What was soon lost may be so each time.
  if (up_ && boottime_now() - up_since_ > kLongestPause) pause_ = {};
  loop_.forget(*this);
  loop_.expect(std::exchange(up_, false) ? -static_cast<std::ptrdiff_t>(sent_.size()) : -1);
  if (listener_ != nullptr) listener_->disconnected();  // it is made anew in any case
  // Half a command is never run, so only what was written whole may have been executed (FID-X1).
  for (const Sent& sent : std::exchange(sent_, {})) {
    if (!sent.request) continue;
    Request& request = *sent.request;
    if (request.done || request.exchange == nullptr) continue;
    const Known known = sent.end <= written ? Known::maybe_executed : Known::not_executed;
    record(request, failure(known, "connection lost: " + why));
    if (request.answered == request.count) settle(sent.request);
  }
  retry_later(why);
}

void Connection::close() noexcept {
  if (std::exchange(closed_, true)) return;
  loop_.cancel(attempt_);
  resolution_ = nullptr;
  last_error_ = "connection closed";
  drop();
  for (const auto& request : std::exchange(waiting_, {})) {
    settle_rest(request, Known::not_executed, "connection closed");
  }
}

void Connection::submit(Exchange& exchange) {
  auto request = make_pooled<Request>();
  request->connection = this;
  request->exchange = &exchange;
  request->count = exchange.commands.size();
  exchange.world = reinterpret_cast<std::uintptr_t>(request.get());
  exchange.pending = true;
  if (closed_) return settle_rest(request, Known::not_executed, last_error_);
  // A release goes all the same when this process stood still before it: nobody else would make it.
  const bool releases = exchange.in_doubt == InDoubt::go_in_turn;
  if (!releases && exchange.deadline <= boottime_now()) {
    return settle_rest(request, Known::not_executed, "not sent: the deadline had passed");
  }
  const auto at_deadline = [](void* late, bool run) {
    auto& overdue = *static_cast<Request*>(late);
    if (run) overdue.connection->expired(overdue);
  };
  loop_.at(exchange.deadline, {at_deadline, request.get()}, request->deadline);
  // Releases and renewals of what a silent server has given are not many.
  const bool gives = exchange.in_doubt == InDoubt::wait;
  if (up_ && !(gives && owes_much())) {
    hand_over(request);
  } else {
    waiting_.push_back(std::move(request));
  }
}

// Whoever tries again and again would fill the memory with what a server that hangs may never read.
bool Connection::owes_much() const {
  constexpr std::size_t kMuch = 4096;
  return silent_ && sent_.size() >= kMuch;
}

// They are written before the loop waits.
void Connection::hand_over(const std::shared_ptr<Request>& request) {
  for (const Command& command : request->exchange->commands) {
    sent_.push_back({request, wire_->append(command)});
    loop_.expect(1);
  }
  loop_.ask(*this);
}

void Connection::before_waiting() {
  const std::shared_ptr<Wire> wire = wire_;  // it may break now, and be let go by broken()
  if (wire != nullptr) wire->write();
}

void Connection::tell(Command command) {
  if (!up_) return;  // connected() will be told
  told_ = true;
  wire_->append(command);
  loop_.ask(*this);
}

void Connection::received(const redisReply& reply) {
  if (!std::exchange(answered_, true)) turned_away_ = turns_away(reply);
  if (up_) speak_again();
  if (!sent_.empty()) return replied(reply);
  // A channel that is refused to this user costs the others nothing.
  if (told_) {
    if (listener_ != nullptr) listener_->pushed(convert(reply));
    return;
  }
  last_error_ = "it answers more than it was asked";
  drop();
}

void Connection::replied(const redisReply& reply) {
  const Sent sent = std::move(sent_.front());
  sent_.pop_front();
  if (!sent.request) return logged_in(reply);
  // Not at connect, nor at login: a server that is full accepts and closes.
  pause_ = {};
  loop_.expect(-1);
  Request& request = *sent.request;
  CallResult result = classify(convert(reply));
  const bool is_replica = result.reply.is_error() && result.reply.text.starts_with("READONLY");
  if (request.exchange != nullptr && !request.done) {
    record(request, std::move(result));
    if (request.answered == request.count) settle(sent.request);
  } else if (request.late.listener != nullptr) {
    loop_.soon([late = request.late, result = std::move(result)] {
      late.listener->on_late(late.tag, result);
    });
  }
  if (is_replica) look_again();
}

// A replica, where a master was. Its address may lead to the new one by now, as a name or a proxy
// does after a failover, and this connection never will. Who listens finds its master by itself.
void Connection::look_again() {
  if (listener_ != nullptr || boottime_now() - up_since_ < kLookAgain) return;
  last_error_ = "the server is a replica";
  drop();
}

void Connection::record(Request& request, CallResult result) {
  request.exchange->results[request.answered++] = std::move(result);
}

// All results are there: the coroutine goes on as an event of its own.
void Connection::settle(const std::shared_ptr<Request>& request) {
  loop_.cancel(request->deadline);
  request->done = true;
  request->settled = request;
  const auto go_on = [](void* object, bool run) {
    const auto settled = std::exchange(static_cast<Request*>(object)->settled, nullptr);
    Exchange* const exchange = std::exchange(settled->exchange, nullptr);
    if (!run || exchange == nullptr) return;  // abandoned in the meantime
    exchange->pending = false;
    resume(exchange->waiting);
  };
  loop_.soon(Event{go_on, request.get()});
}

void Connection::settle_rest(const std::shared_ptr<Request>& request, Known known,
                             const std::string& text) {
  while (request->answered < request->count) record(*request, failure(known, text));
  settle(request);
}

void Connection::expired(Request& request) {
  const std::shared_ptr<Request> overdue = request.shared_from_this();
  silent_ = true;
  if (std::erase(waiting_, overdue) > 0) {
    if (up_) return settle_rest(overdue, Known::not_executed, "not sent: it owes many answers");
    // A login that was refused for good is the server's word on whatever comes behind it.
    const bool refused = refused_for_good(last_error_);
    const std::string why = refused ? "" : "not connected before the deadline: ";
    return settle_rest(overdue, Known::not_executed, why + last_error_);
  }
  request.late = request.exchange->late;
  settle_rest(overdue, Known::maybe_executed, "no answer before the deadline");
  // A lease may depend on it that ends before the system gives the connection up. Of many calls
  // that are overdue together one is enough to ask for.
  const Instant now = boottime_now();
  if (!up_ || now - asked_system_ < kAskSystemAgain) return;
  asked_system_ = now;
  if (wire_->is_unheard()) {
    last_error_ = "the host does not answer";
    drop();
  }
}

void Connection::abandon(Exchange& exchange) noexcept {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): a number is what the lock core keeps for its worlds
  auto* const request = reinterpret_cast<Request*>(static_cast<std::uintptr_t>(exchange.world));
  exchange.pending = false;
  loop_.cancel(request->deadline);
  request->exchange = nullptr;
  std::erase_if(waiting_, [request](const auto& entry) { return entry.get() == request; });
}

}  // namespace holdfast::detail
