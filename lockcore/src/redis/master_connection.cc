#include "lockcore/src/redis/master_connection.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/redis/servers.h"

namespace holdfast {

namespace {

// With one Sentinel or server, at first; longer ones when nobody has answered: the network may be
// slow.
constexpr Duration kPatience = std::chrono::milliseconds(200);
constexpr Duration kLongestPatience = std::chrono::milliseconds(1600);
constexpr Duration kSoon = std::chrono::milliseconds(20);  // a Sentinel's answer, mostly
constexpr Duration kFirstPause = std::chrono::milliseconds(5);
constexpr Duration kLongestPause = std::chrono::milliseconds(250);

const std::string kNobodyYet = "no sentinel has answered yet";

// Of a call that waits in vain. A server that refuses for good speaks for itself.
std::string not_sent(const std::string& why_not) {
  return is_permanent_error(why_not) ? why_not
                                     : "no master was found before the deadline: " + why_not;
}

bool same_address(const Endpoint& one, const Endpoint& other) {
  return one.host == other.host && one.port == other.port;
}

std::string written(const Endpoint& endpoint) {
  return endpoint.host + ":" + std::to_string(endpoint.port);
}

}  // namespace

// -- one connection

MasterConnection::Line::Line(MasterConnection& its_owner, Endpoint its_endpoint)
    : owner(its_owner),
      endpoint(std::move(its_endpoint)),
      client(owner.env_.connect(endpoint, Role::exclusive)) {
  client->listen(this);
}

MasterConnection::Line::~Line() {
  client->listen(nullptr);
  client->close();
}

void MasterConnection::Line::connected() {
  if (up) over = true;  // a second time
  up = true;
}

bool MasterConnection::Line::disconnected() {
  if (!up || over) return false;
  over = true;
  client->close();
  if (owner.line_.get() == this) owner.line_lost();
  return false;
}

void MasterConnection::Line::pushed(const Reply& message) {
  if (owner.line_.get() == this && owner.listener_ != nullptr) owner.listener_->pushed(message);
}

// -- calls

MasterConnection::MasterConnection(Env& env, std::shared_ptr<Sentinels> sentinels)
    : env_(env), sentinels_(std::move(sentinels)), why_not_(kNobodyYet) {
  sentinels_->join(*this);
}

MasterConnection::~MasterConnection() { sentinels_->leave(*this); }

void MasterConnection::submit(Exchange& exchange) {
  exchange.forwarded_to = nullptr;
  exchange.pending = true;
  const Instant now = env_.now();
  if (closed_) return wait(exchange, now, "connection closed");
  if (exchange.deadline <= now) return wait(exchange, now, "not sent: the deadline had passed");
  const bool knows = is_up() && !doubted_;
  if (knows && !searching_ && now - named_at_ < kNamedFor) {
    exchange.forwarded_to = line_->client;
    return line_->client->submit(exchange);
  }
  const Duration left = exchange.deadline - now;
  wait(exchange, exchange.deadline - left / 20, not_sent(why_not_));  // in time to be heard
  // A look that this call begins ends at its half anyway. While nothing speaks for another master,
  // a Sentinel that hangs does not keep back a release, whose caller may be about to end.
  if (exchange.during_discovery != DuringDiscovery::wait || (knows && searching_)) {
    const bool releases = knows && exchange.during_discovery == DuringDiscovery::send_in_order;
    const Duration unsure = releases ? std::min(kSoon, left / 2) : left / 2;
    env_.spawn(go_unsure(shared_from_this(), waited_, now + unsure), ThreadRole::either);
  }
  search(knows ? std::min(kPatience, left / 2) : kPatience, knows);
}

// Its coroutine goes on at `until`, when it has been sent nowhere by then.
void MasterConnection::wait(Exchange& exchange, Instant until, const std::string& text) {
  Waiting& entry = waiting_.emplace_back();
  entry.exchange = &exchange;
  entry.number = ++waited_;
  for (CallResult& result : exchange.results) {
    result = {ExecutionStatus::not_executed, Reply::error(text)};
  }
  entry.deadline.waiting = exchange.waiting;
  env_.arm(entry.deadline, until);
}

void MasterConnection::explain(std::string why_not) {
  why_not_ = std::move(why_not);
  const std::string text = not_sent(why_not_);
  for (const Waiting& entry : waiting_) {
    for (CallResult& result : entry.exchange->results) {
      result.reply.text = text;
    }
  }
  if (is_permanent_error(why_not_)) end_waiting();
}

// Their coroutines go on now, with the text that they have.
void MasterConnection::end_waiting() noexcept {
  const Instant now = env_.now();
  for (Waiting& entry : waiting_) {
    const ThreadRole thread = entry.deadline.thread;
    env_.disarm(entry.deadline);
    entry.deadline.thread = thread;
    entry.deadline.thread_is_fixed = true;
    env_.arm(entry.deadline, now);
  }
}

// Also by a call that waited here until its deadline: it has gone on with `pending` set.
void MasterConnection::abandon(Exchange& exchange) noexcept {
  if (const auto forwarded_to = std::exchange(exchange.forwarded_to, nullptr)) {
    return forwarded_to->abandon(exchange);
  }
  exchange.pending = false;
  const auto entry = std::find_if(waiting_.begin(), waiting_.end(),
                                  [&](const Waiting& one) { return one.exchange == &exchange; });
  if (entry == waiting_.end()) return;
  env_.disarm(entry->deadline);
  waiting_.erase(entry);
}

// The call has waited as long as it can for a search that has not ended, perhaps because no
// Sentinel answers. The old master, if it is one, does no harm with it: it was trusted until now.
Task<void> MasterConnection::go_unsure(std::shared_ptr<MasterConnection> self, std::uint64_t number,
                                       Instant at) {
  for (;;) {
    co_await Sleep(self->env_, at);
    const auto entry = std::find_if(self->waiting_.begin(), self->waiting_.end(),
                                    [&](const Waiting& one) { return one.number == number; });
    if (entry == self->waiting_.end() || self->closed_ || !self->is_up()) co_return;
    const DuringDiscovery during_discovery = entry->exchange->during_discovery;
    if (during_discovery == DuringDiscovery::wait && self->doubted_) co_return;
    const Exchange* earlier = nullptr;
    if (during_discovery == DuringDiscovery::send_in_order)
      earlier = self->overtaken(entry, self->env_.now());
    if (earlier == nullptr) co_return self->send(entry);
    at = earlier->deadline;
  }
}

// What waits, was submitted before that entry and may still be sent when the search ends.
const Exchange* MasterConnection::overtaken(std::list<Waiting>::const_iterator entry,
                                            Instant now) const {
  for (auto earlier = waiting_.begin(); earlier != entry; ++earlier) {
    const Exchange& exchange = *earlier->exchange;
    if (exchange.during_discovery == DuringDiscovery::wait && exchange.deadline > now)
      return &exchange;
  }
  return nullptr;
}

void MasterConnection::send(std::list<Waiting>::iterator entry) {
  Exchange& exchange = *entry->exchange;
  env_.disarm(entry->deadline);
  exchange.thread = entry->deadline.thread;
  exchange.forwarded_to = line_->client;
  waiting_.erase(entry);
  line_->client->submit(exchange);
}

void MasterConnection::send_waiting() {
  while (!waiting_.empty() && is_up()) send(waiting_.begin());
}

void MasterConnection::close() noexcept {
  if (std::exchange(closed_, true)) return;
  drop_line();
  for (const Waiting& entry : waiting_) {
    for (CallResult& result : entry.exchange->results) result.reply.text = "connection closed";
  }
  end_waiting();
}

// -- who is the master

void MasterConnection::rediscover_master() {
  ++doubts_;
  doubted_ = true;
  search(kPatience, false);
}

void MasterConnection::hinted() {
  if (is_up() || searching_) rediscover_master();
}

void MasterConnection::tell_disconnected() {
  listens_ = listener_ != nullptr && listener_->disconnected();
}

// What is lost soon may be lost each time: a master closes where its user may not subscribe.
void MasterConnection::line_lost() {
  tell_disconnected();
  if (!listens_) return;
  const Instant again = std::max(env_.now(), adopted_at_ + kLongestPause);
  env_.spawn(listen_again(shared_from_this(), again), ThreadRole::either);
}

Task<void> MasterConnection::listen_again(std::shared_ptr<MasterConnection> self, Instant at) {
  co_await Sleep(self->env_, at);
  if (self->listens_ && !self->is_up()) self->search(kPatience, false);
}

void MasterConnection::drop_line() {
  if (!is_up()) return;
  line_->over = true;
  line_->client->close();
  tell_disconnected();
}

void MasterConnection::search(Duration patience, bool polls) {
  if (closed_ || std::exchange(searching_, true)) return;
  env_.spawn(run_search(shared_from_this(), patience, polls), ThreadRole::either);
}

// `polls`: nothing speaks for another master. One Sentinel is asked then; that it does not answer
// holds nobody up.
Task<void> MasterConnection::run_search(std::shared_ptr<MasterConnection> self, Duration patience,
                                        bool polls) {
  Duration pause = kFirstPause;
  while (!self->closed_) {
    const std::uint64_t doubts = self->doubts_;
    const Instant asked = self->env_.now();
    const std::size_t most = polls ? 1 : self->sentinels_->count();
    Sentinels::Answer answer = co_await Sentinels::ask(self->sentinels_, patience, most);
    polls = false;
    if (self->closed_) break;
    if (answer.outdated && self->is_up()) {
      co_await question_line(self, patience);
      if (self->is_up()) answer.master.reset();
    }
    if (answer.master) {
      self->sentinels_->follow(answer);
      if (!self->leads_to(*answer.master)) {
        co_await move(self, *answer.master, patience);
      }
    } else if (!answer.why_not.empty()) {
      self->explain(std::move(answer.why_not));
    }
    if (self->closed_) break;
    const bool settled = doubts == self->doubts_;
    if (self->is_up() && settled) {
      self->named_at_ = asked;
      self->doubted_ = false;
      break;
    }
    if (!self->is_up()) {
      self->tell_disconnected();
      if (self->waiting_.empty() && !self->listens_) break;
      const Instant again = self->env_.now() + pause;
      co_await Sleep(self->env_, again);
      pause = std::min(2 * pause, kLongestPause);
      patience = std::min(2 * patience, kLongestPatience);
    }
  }
  self->searching_ = false;
  if (is_permanent_error(self->why_not_)) self->why_not_ = kNobodyYet;  // it may be old by then
  self->send_waiting();
  if (!self->waiting_.empty()) self->search(kPatience, false);  // it was lost at once
}

// Old news speak for another master. They are followed only when the present one is none any more.
Task<void> MasterConnection::question_line(std::shared_ptr<MasterConnection> self,
                                           Duration patience) {
  const std::shared_ptr<RedisClient> client = self->line_->client;
  const Instant until = self->env_.now() + patience;
  Command question = {"ROLE"};
  const CallResult role = co_await Call(*client, std::move(question), until);
  const bool denies = role.answered() && !is_master_reply(role);
  if (denies && self->is_up() && self->line_->client == client) self->drop_line();
}

// Nothing more is sent to the one before, be the new one reached or not.
Task<void> MasterConnection::move(std::shared_ptr<MasterConnection> self, Endpoint named,
                                  Duration patience) {
  const bool is_another = self->line_ != nullptr && !same_address(self->line_->endpoint, named);
  self->drop_line();
  auto line = std::make_unique<Line>(*self, std::move(named));
  const Instant until = self->env_.now() + patience;
  Command question = {"ROLE"};
  const CallResult role = co_await Call(*line->client, std::move(question), until);
  if (self->closed_) co_return;
  const std::string where = written(line->endpoint) + ", which sentinels name, ";
  if (is_master_reply(role) && line->up && !line->over) {
    self->adopt(std::move(line));
    if (is_another) self->sentinels_->hint(*self);
  } else if (role.answered()) {
    self->explain(where + "does not say that it is a master");
  } else if (is_permanent_error(role.reply.text)) {
    self->explain(role.reply.text + " (said by " + written(line->endpoint) + ")");
  } else {
    self->explain(where + "does not answer: " + role.reply.text);
  }
}

bool MasterConnection::leads_to(const Endpoint& endpoint) const {
  return is_up() && same_address(line_->endpoint, endpoint);
}

void MasterConnection::adopt(std::unique_ptr<Line> line) {
  line_ = std::move(line);
  adopted_at_ = env_.now();
  ++generation_;
  if (listener_ != nullptr) listener_->connected();
}

void MasterConnection::send_pubsub(Command command) {
  if (closed_) return;
  const bool fresh = env_.now() - named_at_ < kNamedFor;
  listens_ = true;
  if (is_up()) line_->client->send_pubsub(std::move(command));
  if (!is_up() || !fresh) search(kPatience, is_up());
}

}  // namespace holdfast
