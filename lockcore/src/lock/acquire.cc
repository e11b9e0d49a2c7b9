// Acquiring a lock, step by step as in the Redlock paper; a single instance is a quorum of one.
#include <algorithm>
#include <optional>
#include <utility>

#include <holdfast/lock.h>

#include "lockcore/src/lock/acquiring.h"
#include "lockcore/src/lock/release.h"
#include "lockcore/src/lock/round.h"
#include "lockcore/src/lock/wait_queue.h"

namespace holdfast {

namespace {

using acquiring::Attempt;

std::int64_t highest_counter(const Tally<NodeReply>& tally) {
  std::int64_t highest = 0;
  for (const auto& vote : tally.votes) {
    if (vote && vote->yes) highest = std::max(highest, vote->value.number);
  }
  return highest;
}

// Makes `number` the counter of all nodes that hold our key. Whoever wins a later quorum meets it
// on one of them at least; without this, two grants over different majorities can share a number.
// A yes is a node whose counter is now this number: on one with a higher counter, perhaps from a
// grant that the counted nodes know nothing of, ours would come before it.
Task<Tally<NodeReply>> write_back(const std::shared_ptr<Round>& round, std::int64_t number) {
  LockEvent event = round->lease().event(LockEvent::Kind::fence_sent, round->sent());
  event.fencing_token = number;
  round->lease().emit(event);
  return Round::broadcast(round, round->deadline(), std::nullopt);
}

// One try: at most the node deadline, however many nodes hang; one more for the write-back.
Task<Attempt> attempt(std::shared_ptr<LeaseState> lease) {
  Env& env = lease->env();
  Attempt result;
  lease->begin_attempt();

  // 1. The time before anything is sent.
  const Instant t1 = env.now();
  acquiring::tell_sent(*lease, t1);

  // 2. All nodes in parallel, until a quorum said yes.
  auto round = detail::make_pooled<Round>(lease, Round::Kind::attempt, t1);
  const std::optional<Failpoint> sent_point = Failpoint::acquire_sent;
  result.tally = co_await Round::broadcast(round, round->deadline(), sent_point);
  const bool clean = acquiring::wrote_nothing(result.tally);

  // 3. The fencing token: a single instance counts alone, several agree on the highest counter.
  std::shared_ptr<Round> fence;
  if (result.tally.reached() && !lease->counter_key.empty()) {
    result.fencing_token = highest_counter(result.tally);
    if (lease->node_count() > 1) {
      const Instant sent = env.now();
      fence =
          detail::make_pooled<Round>(lease, Round::Kind::write_back, sent, result.fencing_token);
      result.tally = co_await write_back(fence, result.fencing_token);
    }
  }

  // 4. Is what they confirmed still long enough, now that the last was counted?
  if (result.tally.reached()) {
    lease->emit(lease->event(LockEvent::Kind::quorum_counted, env.now()));
    co_await HitFailpoint(env, Failpoint::quorum_counted);
    const Instant t2 = env.now();
    const Instant valid_until = lease->votes().valid_until();
    acquiring::tell_checked(*lease, t2, valid_until);
    if (valid_until - t2 > lease->resolved.min_validity) {
      lease->mark_acquired(t1, t2);
      result.outcome = AcquireOutcome::acquired;
      co_return result;
    }
    result.outcome = AcquireOutcome::too_late;
  } else {
    result.outcome = acquiring::failure(result.tally);
  }

  // 5. No: release all nodes, whatever they answered. The token is burnt.
  round->close();
  if (fence) fence->close();
  if (!clean) clean_up(lease);
  lease->tokens().next_attempt();
  co_return result;
}

// Tries until acquired, out of time, or stopped.
Task<AcquireResult> acquire_on(std::shared_ptr<ClientContext> client, std::string key,
                               LockOptions options, std::stop_token stop,
                               AttemptListener* listener) {
  Env& env = client->env();
  const Instant called = env.now();
  const std::uint64_t acquisition = client->next_acquisition_id();
  acquiring::tell_called(*client, acquisition, key, called);
  AcquireResult result;
  result.text = validate_options(key, options, client->endpoints().size());
  if (result.text.empty()) result.text = client->config_error();
  if (!result.text.empty()) {
    co_return acquiring::fail(*client, acquisition, called, key, std::move(result));
  }

  auto lease = detail::make_pooled<LeaseState>(client, key, options, acquisition);
  std::optional<Waiter> place;  // once it has to wait
  Attempt last;
  acquiring::RetryPolicy patience(options, called);
  if (options.wait > Duration::zero() && Waiter::is_needed(*client, key, options)) {
    place.emplace(client, key, options, listener);
  } else if (called < client->fairness().until(key)) {
    // One try alone would be there before those whom the release has woken, each time.
    const Instant give_up = std::max(patience.ends(), called + lease->resolved.request_timeout / 2);
    co_await acquiring::let_others_first(client, key, give_up, stop);
  }
  for (;;) {
    bool its_turn = !stop.stop_requested();
    if (place) {
      its_turn = co_await place->turn(patience, stop);
      if (!its_turn) last = place->line().last;
    }
    if (stop.stop_requested()) last.outcome = AcquireOutcome::cancelled;
    if (!its_turn) break;
    last = co_await attempt(lease);
    if (last.outcome == AcquireOutcome::acquired) {
      if (place) place->leave();
      co_return co_await acquiring::hand_over(lease, last, called);
    }
    lease->set_contended(last.outcome == AcquireOutcome::taken);
    if (!acquiring::may_go_on(listener, last, *client)) break;
    if (!patience.outlasts(last, env.now())) break;
    if (!place) place.emplace(client, key, options, listener);
    if (place->is_first()) {
      co_await place->pause(lease, last, patience, stop);
    }
  }
  if (place) place->leave();
  lease->connections().retire();
  result.outcome = last.outcome;
  result.text = acquiring::describe(last, client->endpoints());
  if (last.outcome == AcquireOutcome::no_replica_ack && last.tally.votes[0]) {
    result.replicas_acknowledged = last.tally.votes[0]->value.acknowledged;
  }
  co_return acquiring::fail(*client, acquisition, called, key, std::move(result));
}

}  // namespace

LockClient::LockClient(Env& env, std::vector<Endpoint> nodes, Observer& observer)
    : context_(std::make_shared<ClientContext>(env, std::move(nodes), observer)) {}

LockClient::~LockClient() { context_->close(); }

const std::vector<Endpoint>& LockClient::nodes() const { return context_->endpoints(); }

Task<AcquireResult> LockClient::acquire(std::string key, LockOptions options, std::stop_token stop,
                                        AttemptListener* listener) {
  return acquire_on(context_, std::move(key), options, std::move(stop), listener);
}

}  // namespace holdfast
