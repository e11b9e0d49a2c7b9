#include "lockcore/src/lock/acquire_together.h"

#include <algorithm>
#include <map>
#include <utility>

#include "lockcore/src/lock/acquiring.h"
#include "lockcore/src/lock/identify.h"
#include "lockcore/src/lock/release.h"
#include "lockcore/src/lock/release_watch.h"

namespace holdfast {

namespace {

using acquiring::Attempt;
using Holds = std::vector<std::shared_ptr<LeaseState>>;

struct Answer {
  NodeReply node = {};                      // one for all
  std::vector<std::int64_t> counters = {};  // yes: by key
};

Command build(const Holds& holds, std::string_view verb, std::string_view script) {
  const bool fenced = !holds[0]->counter_key.empty();
  const std::size_t keys = fenced ? 2 * holds.size() : holds.size();
  Command command = {verb, script};
  command.add(static_cast<std::int64_t>(keys));
  for (const auto& lease : holds) command.add(lease->key);
  for (const auto& lease : holds) {
    if (fenced) command.add(lease->counter_key);
  }
  command.add(holds[0]->resolved.ttl_ms);
  for (const auto& lease : holds)
    command.add(lease->token().text()).add(lease->token().id_prefix());
  return command;
}

Answer read(const Holds& holds, WriteResult written) {
  Answer answer;
  CallResult& result = written.result;
  Reply& reply = result.reply;
  const int wanted = holds[0]->options.replicas;
  if (!result.answered()) {
    answer.node.text = std::move(reply.text);
    if (result.status == ExecutionStatus::not_executed) {
      answer.node.kind =
          is_redis_error(answer.node.text) ? ReplyKind::refused : ReplyKind::not_sent;
    }
  } else if (reply.type == Reply::Type::array && reply.elements.size() == holds.size()) {
    answer.node.kind = ReplyKind::yes;
    answer.node.acknowledged = written.acknowledged;
    if (written.acknowledged < wanted) {
      answer.node.kind = ReplyKind::unacknowledged;
      answer.node.text = too_few_confirmed(written.acknowledged, wanted);
    }
    for (const Reply& counter : reply.elements) answer.counters.push_back(counter.integer);
  } else if (reply.type == Reply::Type::integer && reply.integer >= 1 &&
             static_cast<std::size_t>(reply.integer) <= holds.size()) {
    answer.node.kind = ReplyKind::foreign;
    answer.node.text = holds[static_cast<std::size_t>(reply.integer) - 1]->key;
  }
  return answer;
}

// Whoever it is that gave the locks must be a master, as for one lock.
Task<void> check_voter(const Holds& holds, Instant deadline, NodeReply& answer) {
  const LeaseState& lease = *holds[0];
  const std::shared_ptr<Link> link = lease.link(0);
  const bool known = co_await identify(lease.context, 0, link, deadline);
  const Instant now = lease.env().now();
  const IneligibleReason reason = lease.context->servers().ineligible_reason(0, std::nullopt, now);
  if (known && reason == IneligibleReason::none) co_return;
  answer.kind = known ? ReplyKind::ineligible : ReplyKind::unknown;
  answer.text = known ? lease.context->servers().describe(0, reason, {}, now, {})
                      : "it did not say in time which server it is";
}

Task<Vote<Answer>> ask(Holds holds, Instant deadline) {
  const std::shared_ptr<Link> link = holds[0]->link(0);  // the same for all
  RedisClient& client = *link->client;
  const Replication replication = holds[0]->resolved.on_acquire;
  const LateReply ignore_late;
  const std::uint64_t turn = link->begin_call();
  WriteResult written;
  // Behind a NOSCRIPT a WAIT would take its time all the same, and none would be left.
  bool by_source = replication.replicas > 0;
  if (!by_source) {
    Command by_sha = build(holds, "EVALSHA", kAcquireAllScript.sha1);
    written = co_await write(client, std::move(by_sha), replication, deadline, ignore_late);
    by_source = is_noscript(written.result);
  }
  if (by_source) {
    Command command = build(holds, "EVAL", kAcquireAllScript.source);
    written = co_await write(client, std::move(command), replication, deadline, ignore_late);
  }
  if (written.complete) link->end_call(turn);
  Vote<Answer> vote;
  vote.value = read(holds, std::move(written));
  if (vote.value.node.kind == ReplyKind::yes) {
    co_await check_voter(holds, deadline, vote.value.node);
  }
  vote.yes = vote.value.node.kind == ReplyKind::yes;
  co_return vote;
}

// What the others of one attempt need: as if the node had been asked for each key alone.
Tally<NodeReply> as_tally(const Tally<Answer>& asked) {
  Tally<NodeReply> tally;
  tally.need = 1;
  tally.yes = asked.yes;
  tally.no = asked.no;
  for (const auto& vote : asked.votes) {
    auto& one = tally.votes.emplace_back();
    if (vote) one = Vote<NodeReply>{vote->yes, vote->value.node};
  }
  return tally;
}

// The locks' second clock reading: the same for all.
bool check_validity(const Holds& holds, Instant t2) {
  bool enough = true;
  for (const auto& lease : holds) {
    const Instant valid_until = lease->votes().valid_until();
    acquiring::tell_checked(*lease, t2, valid_until);
    enough = enough && valid_until - t2 > lease->resolved.min_validity;
  }
  return enough;
}

struct Try {
  Attempt attempt = {};
  std::vector<std::int64_t> counters = {};
};

// One try, as attempt() in acquire.cc: the steps are numbered as there.
Task<Try> try_all(Holds holds) {
  Env& env = holds[0]->env();
  Try result;
  for (const auto& lease : holds) lease->begin_attempt();
  const Instant t1 = env.now();  // 1
  for (const auto& lease : holds) acquiring::tell_sent(*lease, t1);

  Children<Answer> children;  // 2
  const Instant deadline = t1 + holds[0]->resolved.request_timeout;
  children.push_back(ask(holds, deadline));
  const std::optional<Failpoint> sent_point = Failpoint::acquire_sent;
  auto tally =
      co_await quorum(env, ThreadRole::caller, std::move(children), 1, deadline, sent_point);
  result.attempt.tally = as_tally(tally);
  const bool clean = acquiring::wrote_nothing(result.attempt.tally);

  if (tally.reached()) {  // 3 and 4
    result.counters = tally.votes[0]->value.counters;
    for (const auto& lease : holds) {
      lease->confirm(0, 0, t1, env.now());
      lease->emit(lease->event(LockEvent::Kind::quorum_counted, env.now()));
    }
    co_await HitFailpoint(env, Failpoint::quorum_counted);
    const Instant t2 = env.now();
    if (check_validity(holds, t2)) {
      for (const auto& lease : holds) {
        lease->mark_acquired(t1, t2);
      }
      result.attempt.outcome = AcquireOutcome::acquired;
      co_return result;
    }
    result.attempt.outcome = AcquireOutcome::too_late;
  } else {
    result.attempt.outcome = acquiring::failure(result.attempt.tally);
  }
  for (const auto& lease : holds) {  // 5
    if (!clean) clean_up(lease);
    lease->tokens().next_attempt();
  }
  co_return result;
}

Holds begin(const std::shared_ptr<ClientContext>& client, const std::vector<std::string>& keys,
            const LockOptions& options, Instant called) {
  Holds holds;
  for (const std::string& key : keys) {
    const std::uint64_t acquisition = client->next_acquisition_id();
    acquiring::tell_called(*client, acquisition, key, called);
    const LeaseState* const first = holds.empty() ? nullptr : holds[0].get();
    holds.push_back(detail::make_pooled<LeaseState>(client, key, options, acquisition, first));
  }
  return holds;
}

// Invalid options.
void refuse(ClientContext& client, const std::vector<std::string>& keys, Instant called,
            const std::string& text) {
  for (const std::string& key : keys) {
    const std::uint64_t acquisition = client.next_acquisition_id();
    acquiring::tell_called(client, acquisition, key, called);
    AcquireResult refused;
    refused.text = text;
    acquiring::fail(client, acquisition, called, key, std::move(refused));
  }
}

Task<Together> give(Holds holds, Try won, Instant called) {
  Together together;
  together.outcome = AcquireOutcome::acquired;
  for (std::size_t i = 0; i < holds.size(); ++i) {
    Attempt one;
    one.tally = won.attempt.tally;
    one.fencing_token = holds[i]->counter_key.empty() ? 0 : won.counters[i];
    const std::shared_ptr<LeaseState>& lease = holds[i];
    AcquireResult result = co_await acquiring::hand_over(lease, one, called);
    together.leases.push_back(std::move(result.lease));
    together.text = std::move(result.text);  // of the one node: the same for all
  }
  co_return together;
}

// Empty when none of them alone did.
std::string failed_key(const Attempt& last) {
  const auto& votes = last.tally.votes;
  const bool taken = !votes.empty() && votes[0] && votes[0]->value.kind == ReplyKind::foreign;
  return taken ? votes[0]->value.text : std::string();
}

using Watches = std::map<std::string, std::unique_ptr<ReleaseWatch>>;  // by key

// Until `next`, or until `taken` is released.
Task<void> pause(const Holds& holds, std::string taken, Watches& watches, Instant next,
                 std::stop_token stop) {
  Env& env = holds[0]->env();
  const auto lease = std::find_if(holds.begin(), holds.end(),
                                  [&taken](const auto& one) { return one->key == taken; });
  if (lease == holds.end() || (*lease)->channel.empty()) {
    co_await acquiring::pause(env, next, std::move(stop));
    co_return;
  }
  // Who listens is taken for a waiter, to whom owners leave the lock: of this key alone.
  std::erase_if(watches, [&taken](const auto& one) {
    if (one.first != taken) one.second->end();
    return one.first != taken;
  });
  std::unique_ptr<ReleaseWatch>& watch = watches[taken];
  if (!watch) watch = std::make_unique<ReleaseWatch>(**lease);
  co_await watch->wait(*lease, next, std::move(stop));
}

}  // namespace

bool can_take_together(const LockOptions& options, std::size_t nodes) {
  return nodes == 1 && options.durable_nodes.value_or(true);
}

Task<Together> acquire_together(std::shared_ptr<ClientContext> client,
                                std::vector<std::string> keys, LockOptions options,
                                std::stop_token stop, AttemptListener* listener) {
  Env& env = client->env();
  Together together;
  const Instant called = env.now();
  for (const std::string& key : keys) {
    if (together.text.empty()) together.text = validate_options(key, options, 1);
  }
  if (!together.text.empty()) {
    refuse(*client, keys, called, together.text);
    co_return together;
  }
  acquiring::RetryPolicy patience(options, called);
  const Holds holds = begin(client, keys, options, called);
  for (const std::string& key : keys) {
    co_await acquiring::let_others_first(client, key, patience.ends(), stop);
  }
  Watches watches;  // of the locks that were found taken
  Try last;
  bool again = true;
  while (again) {
    if (stop.stop_requested()) {
      last.attempt.outcome = AcquireOutcome::cancelled;
      break;
    }
    for (const auto& [key, watch] : watches) watch->clear();
    last = co_await try_all(holds);
    again = last.attempt.outcome != AcquireOutcome::acquired &&
            acquiring::may_go_on(listener, last.attempt, *client) &&
            patience.outlasts(last.attempt, env.now());
    if (again) {
      const Instant next = acquiring::next_try(env, options, patience.ends());
      co_await pause(holds, failed_key(last.attempt), watches, next, stop);
    }
  }
  for (const auto& [key, watch] : watches) watch->end();
  if (last.attempt.outcome == AcquireOutcome::acquired) {
    co_return co_await give(holds, last, called);
  }
  for (const auto& lease : holds) lease->connections().retire();
  AcquireResult failed;
  failed.outcome = together.outcome = last.attempt.outcome;
  together.failed_key = failed_key(last.attempt);
  if (!together.failed_key.empty()) together.text = together.failed_key + ": ";
  together.text += acquiring::describe(last.attempt, client->endpoints());
  failed.text = together.text;
  for (const auto& lease : holds) {
    acquiring::fail(*client, lease->acquisition, called, lease->key, failed);
  }
  co_return together;
}

}  // namespace holdfast
