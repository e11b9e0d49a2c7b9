#include "sim/client/sim_redis_client.h"

#include <algorithm>
#include <utility>

#include "sim/client/client_process.h"
#include "sim/core/network.h"

namespace holdfast::sim {
namespace {

constexpr Duration kInitialBackoff = std::chrono::milliseconds(5);
constexpr Duration kMaxBackoff = std::chrono::milliseconds(250);

}  // namespace

SimRedisClient::SimRedisClient(ClientProcess& process, history::NodeId address)
    : process_(&process), address_(address), target_(address) {
  connect();
}

SimRedisClient::~SimRedisClient() {
  if (process_ == nullptr) return;
  disconnect();
  while (!in_flight_.empty()) {
    const std::uint32_t index = in_flight_.pop_front();
    process_->record(index).outstanding = false;
    process_->release_if_done(index);
  }
  process_->remove_client(*this);
}

void SimRedisClient::process_died() {
  disconnect();
  process_ = nullptr;
}

// -- Connecting

void SimRedisClient::connect() {
  state_ = State::connecting;
  connected_ = target_;
  connection_ = &process_->network().open(*this, process_->actor(), target_);
}

// Reconnects immediately after the first failure, then with exponential backoff. If neither a call
// nor the listener needs the connection, stops retrying until the next call.
void SimRedisClient::schedule_reconnect() {
  state_ = State::down;
  const bool listens = listener_ != nullptr && listener_->disconnected();
  if (state_ == State::closed) return;  // The listener closed this client.
  if (backoff_ == Duration::zero()) {
    backoff_ = kInitialBackoff;
    return connect();
  }
  if (unsent_.empty() && !listens) return;
  retry_alarm_ = process_->arm_retry(*this, process_->now() + backoff_);
  backoff_ = std::min(2 * backoff_, kMaxBackoff);
}

void SimRedisClient::retry() {
  retry_alarm_ = 0;
  if (state_ == State::down) connect();
}

void SimRedisClient::accepted() {
  state_ = State::up;
  timed_out_ = false;
  ++generation_;
  for (const std::uint32_t index : unsent_) send(index);
  unsent_.clear();
  if (listener_ != nullptr) listener_->connected();
}

void SimRedisClient::disconnect() {
  process_->free_alarm(retry_alarm_);
  if (connection_ != nullptr) process_->network().close(*std::exchange(connection_, nullptr));
  ++epoch_;
  state_ = State::closed;
}

void SimRedisClient::close() noexcept {
  if (process_ == nullptr || state_ == State::closed) return;
  disconnect();
  fail_in_flight("connection lost: closed");
  for (const std::uint32_t index : unsent_) {
    CallRecord& record = process_->record(index);
    record.outstanding = false;
    record.fill(ExecutionStatus::not_executed, "connection closed");
    process_->free_alarm(record.alarm);
    process_->complete_later(index);
  }
  unsent_.clear();
}

// -- Calls

void SimRedisClient::submit(Exchange& exchange) {
  exchange.pending = true;
  if (process_ == nullptr) return;  // Calls of a crashed process never complete.
  const std::uint32_t index = process_->new_record(exchange);
  CallRecord& record = process_->record(index);
  if (state_ == State::closed) {
    record.fill(ExecutionStatus::not_executed, "connection closed");
    return process_->complete_later(index);
  }
  if (exchange.deadline <= process_->now()) {
    record.fill(ExecutionStatus::not_executed, "not sent: the deadline had passed");
    return process_->complete_later(index);
  }
  record.outstanding = true;
  process_->arm_deadline(index, *this, exchange.deadline);
  if (state_ == State::up) return send(index);
  unsent_.push_back(index);
  if (state_ == State::down && retry_alarm_ == 0) connect();
}

void SimRedisClient::send(std::uint32_t index) {
  in_flight_.push_back(index);
  const std::span<Command> commands = process_->record(index).exchange->commands;
  if (!is_in_cluster()) return process_->network().send(*connection_, commands);
  std::vector<Command> copies(commands.begin(), commands.end());  // Keep them for a redirect.
  if (process_->record(index).asking) copies.insert(copies.begin(), Command{"ASKING"});
  process_->network().send(*connection_, copies);
}

void SimRedisClient::abandon(Exchange& exchange) noexcept {
  exchange.pending = false;
  if (process_ == nullptr) return;
  const auto index = static_cast<std::uint32_t>(exchange.impl_data);
  CallRecord& record = process_->record(index);
  record.exchange = nullptr;
  process_->free_alarm(record.alarm);
  if (std::erase(unsent_, index) > 0) record.outstanding = false;
  process_->release_if_done(index);
}

void SimRedisClient::deadline_passed(std::uint32_t index) {
  CallRecord& record = process_->record(index);
  timed_out_ = true;
  if (std::erase(unsent_, index) > 0) {
    record.outstanding = false;
    record.fill(ExecutionStatus::not_executed, "not connected before the deadline: " + last_error_);
  } else {
    record.late = std::move(record.exchange->late);
    record.fill(ExecutionStatus::maybe_executed, "no reply before the deadline");
  }
  process_->complete_now(index);
}

// -- Replies

void SimRedisClient::on_message() { process_->message_arrived(*this); }

void SimRedisClient::read_message() {
  Response response = process_->network().read(*connection_);
  switch (response.kind) {
    case Response::Kind::accepted:
      return accepted();
    case Response::Kind::reply:
      return in_flight_.empty() ? handle_push(response) : handle_reply(std::move(response));
    case Response::Kind::push:
      return handle_push(response);
    case Response::Kind::refused:
    case Response::Kind::closed:
      process_->network().forget(*std::exchange(connection_, nullptr));
      last_error_ = std::move(response.reply.text);
      if (!in_flight_.empty()) fail_in_flight("connection lost: " + last_error_);
      if (is_in_cluster()) try_next_node();
      return schedule_reconnect();
  }
}

void SimRedisClient::handle_reply(Response&& response) {
  if (is_in_cluster() && (consume_asking_reply() || try_follow_redirect(response))) return;
  timed_out_ = false;
  backoff_ = Duration::zero();  // Only a reply resets it: a full server accepts, then closes.
  const std::uint32_t index = in_flight_.front();
  CallRecord& record = process_->record(index);
  const std::uint32_t position = record.received++;
  const bool last = record.received == record.replies;
  if (last) {
    in_flight_.pop_front();
    record.outstanding = false;
  }
  if (record.exchange == nullptr || record.settled) {
    if (record.late.listener != nullptr) {
      process_->deliver_late_reply(record, classify(std::move(response.reply)));
    }
    if (last) process_->release_if_done(index);
    return;
  }
  record.exchange->results[position] = classify(std::move(response.reply));
  if (!last) return;
  if (target_ != connected_) switch_node_if_idle();
  record.settled = true;
  process_->free_alarm(record.alarm);
  process_->complete_now(index);
}

// -- Pub/sub

void SimRedisClient::send_pubsub(Command command) {
  if (process_ == nullptr || state_ == State::closed) return;
  if (state_ == State::up) return process_->network().send(*connection_, {&command, 1});
  if (state_ == State::down && retry_alarm_ == 0) connect();
}

void SimRedisClient::handle_push(const Response& response) {
  if (listener_ == nullptr) return;
  if (!response.reply.is_error()) backoff_ = Duration::zero();
  listener_->pushed(response.reply);
}

// Completes every in-flight call as maybe_executed, because its reply can no longer arrive.
void SimRedisClient::fail_in_flight(std::string_view why) {
  while (!in_flight_.empty()) {
    const std::uint32_t index = in_flight_.pop_front();
    CallRecord& record = process_->record(index);
    record.outstanding = false;
    if (record.exchange == nullptr || record.settled) {
      process_->release_if_done(index);
      continue;
    }
    record.fill(ExecutionStatus::maybe_executed, why);
    process_->free_alarm(record.alarm);
    process_->complete_later(index);
  }
}

// -- Cluster redirects

bool SimRedisClient::is_in_cluster() const {
  return !process_->directory().cluster(address_).empty();
}

// Resends the oldest call if the reply is a redirect such as "MOVED 3300 n2:6379". The client
// switches nodes once no reply is pending; after ASK it switches back. Returns false for other
// replies, and for pipelines and timed-out calls, which receive the redirect as an error.
bool SimRedisClient::try_follow_redirect(const Response& response) {
  const std::string& text = response.reply.text;
  const bool asking = text.starts_with("ASK ");
  if (!response.reply.is_error() || !(asking || text.starts_with("MOVED "))) return false;
  const std::size_t host = text.rfind(' ') + 1;
  const history::NodeId node =
      process_->directory().address(std::string_view(text).substr(host, text.rfind(':') - host));
  if (node == 0) return false;
  const std::uint32_t index = in_flight_.front();
  CallRecord& record = process_->record(index);
  const bool can_resend = record.replies == 1 && record.exchange != nullptr && !record.settled;
  if (can_resend || !asking) target_ = node;
  if (!can_resend) return false;
  if (asking) return_to_ = connected_;
  record.asking = asking;
  in_flight_.pop_front();
  unsent_.push_back(index);
  switch_node_if_idle();
  return true;
}

bool SimRedisClient::consume_asking_reply() {
  if (!std::exchange(process_->record(in_flight_.front()).asking, false)) return false;
  if (return_to_ != 0) target_ = std::exchange(return_to_, 0);
  return true;
}

void SimRedisClient::switch_node_if_idle() {
  if (!in_flight_.empty() || target_ == connected_) return;
  process_->network().close(*std::exchange(connection_, nullptr));
  ++epoch_;
  connect();
}

void SimRedisClient::try_next_node() {
  const auto nodes = process_->directory().cluster(address_);
  const auto here = std::find(nodes.begin(), nodes.end(), connected_);
  target_ = here == nodes.end() || here + 1 == nodes.end() ? nodes.front() : *(here + 1);
}

}  // namespace holdfast::sim
