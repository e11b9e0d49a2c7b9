#include "lockcore/src/lock/release_watch.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/lock/acquiring.h"

namespace holdfast {

namespace {

constexpr std::int64_t kForEverMs = 1'000'000'000'000;     // far beyond any pause
constexpr Duration kLook = std::chrono::milliseconds(20);  // at the stop flag

// By the node's clock: yes, for so long the key is there, or it will not run out by itself.
Task<Vote<Duration>> ask_ttl(std::shared_ptr<Hold> hold, std::size_t node, Instant until) {
  const std::shared_ptr<Link> link = hold->nodes[node];
  Command question = {"PTTL", hold->key};
  LateReply nobody;
  const Replication no_wait;
  const std::uint64_t turn = link->begin();
  const Written written =
      co_await write(*link->client, std::move(question), no_wait, until, std::move(nobody));
  if (written.complete) link->end(turn);
  constexpr std::int64_t kAbsent = -2;
  Vote<Duration> vote;
  const Reply& reply = written.result.reply;
  if (!written.result.answered() || reply.type != Reply::Type::integer) co_return vote;
  if (reply.integer == kAbsent) {
    vote.yes = true;
  } else if (reply.integer >= 0) {
    vote.yes = true;  // it is there for up to a millisecond more than it says (FID-E1)
    vote.value = std::chrono::milliseconds(std::min(reply.integer, kForEverMs) + 1);
  }
  co_return vote;
}

// For how long the keys of a quorum will be there, as far as the nodes say; zero: there are none.
Task<std::optional<Duration>> time_left(std::shared_ptr<Hold> hold, Instant until) {
  Env& env = hold->env();
  const Instant deadline = std::min(until, env.now() + hold->terms.request_timeout);
  Children<Duration> children;
  children.reserve(hold->size());
  for (std::size_t node = 0; node < hold->size(); ++node) {
    children.push_back(ask_ttl(hold, node, deadline));
  }
  const std::optional<Failpoint> no_point;
  const std::size_t need = hold->terms.quorum;
  const auto tally =
      co_await quorum(env, ThreadRole::caller, std::move(children), need, deadline, no_point);
  if (!tally.reached()) co_return std::nullopt;
  Duration longest{};
  for (const auto& vote : tally.votes) {
    if (vote && vote->yes) longest = std::max(longest, vote->value);
  }
  co_return longest;
}

// Of the moments at which all who wait for one release try.
Duration random_part(Env& env, Duration whole) {
  std::uint64_t number = 0;
  env.random(std::as_writable_bytes(std::span(&number, 1)));
  return Duration(
      static_cast<std::int64_t>(number % (static_cast<std::uint64_t>(whole.count()) + 1)));
}

}  // namespace

ReleaseWatch::ReleaseWatch(const Hold& hold) : quorum_(hold.terms.quorum), changed_(hold.env()) {
  ClientContext& client = *hold.client;
  client.subscribers.resize(client.endpoints.size());
  for (std::size_t node = 0; node < client.endpoints.size(); ++node) {
    auto& subscriber = client.subscribers[node];
    if (subscriber == nullptr) {
      subscriber = std::make_shared<Subscriber>(client.connector.connect(node, Role::subscriber));
    }
    nodes_.push_back(std::make_unique<Subscription>(subscriber, hold.channel, changed_));
  }
}

void ReleaseWatch::forget() noexcept {
  for (const auto& node : nodes_) node->forget();
}

void ReleaseWatch::end() {
  for (const auto& node : nodes_) node->end();
}

bool ReleaseWatch::heard() const noexcept {
  const auto count =
      std::count_if(nodes_.begin(), nodes_.end(), [](const auto& node) { return node->heard(); });
  return static_cast<std::size_t>(count) >= quorum_;
}

Task<void> ReleaseWatch::next(std::shared_ptr<Hold> hold, Instant until, std::stop_token stop) {
  Env& env = hold->env();
  const std::optional<Duration> left = co_await time_left(hold, until);
  const bool ended_before = std::exchange(ran_out_, false);
  const bool tells = left && (*left > Duration::zero() || !ended_before);
  const Instant end = tells ? std::min(until, env.now() + *left) : until;
  for (;;) {
    const Instant now = env.now();
    if (heard() || stop.stop_requested()) break;
    if (now >= end) {
      ran_out_ = end < until;
      break;
    }
    const Instant wake = stop.stop_possible() ? std::min(end, now + kLook) : end;
    co_await Wait(changed_, wake);
  }
  const Instant now = env.now();
  if (now >= until) co_return;
  const Duration spread = std::min<Duration>(hold->options.retry, std::chrono::seconds(1)) / 100;
  const Instant chosen = std::min(until, now + random_part(env, spread));
  co_await acquiring::pause(env, chosen, std::move(stop));
}

}  // namespace holdfast
