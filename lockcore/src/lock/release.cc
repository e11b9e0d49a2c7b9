#include "lockcore/src/lock/release.h"

#include <algorithm>
#include <string>
#include <utility>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

namespace {

// Whether waiters are told. Not by the releases behind failed tries: over several nodes the
// waiters' own would wake one another.
enum class Publish : std::uint8_t { no, yes };
// Whether somebody still waits for the answer who could send the source after a NOSCRIPT.
enum class Attended : std::uint8_t { no, yes };

enum class Deletion : std::uint8_t {
  unknown,  // no definite answer, or absent at a retry: perhaps our own first try deleted it
  deleted,
  absent,
  foreign,
};

Deletion read(const CallResult& result, bool first_try) {
  if (result.answered() && result.reply.integer > 0) return Deletion::deleted;
  if (!result.answered() || !first_try) return Deletion::unknown;
  if (result.reply.is_integer(0)) return Deletion::absent;
  if (result.reply.is_integer(-1)) return Deletion::foreign;
  return Deletion::unknown;
}

// The answer to a release that nobody waits for any more: nothing earlier is owed then either.
class LateRelease final : public LateListener {
 public:
  LateRelease(std::shared_ptr<Link> link, std::uint64_t call)
      : link_(std::move(link)), call_(call) {}
  void on_late(std::uint32_t /*tag*/, const CallResult& /*result*/) override { link_->end(call_); }

 private:
  const std::shared_ptr<Link> link_;
  const std::uint64_t call_;
};

// By its source, unless this very connection has seen the script work and somebody attends: a
// release waits behind commands that may be answered long after anybody listens, or until the node
// is there again without its scripts, and then nobody would answer NOSCRIPT with the source. The
// bytes are few.
Task<CallResult> send_release(std::shared_ptr<Hold> hold, std::size_t node, ScriptCall call,
                              Instant until, Attended attended) {
  const std::shared_ptr<Link> link = hold->release_link(node);  // the lock may leave it meanwhile
  RedisClient& client = *link->client;
  const bool publishes = call.script == &kPublishingReleaseScript;
  std::uint64_t& seen = publishes ? link->publishing_release_seen : link->release_seen;
  const Replication no_wait;
  Written written;
  const std::uint64_t turn = link->begin();
  LateReply late;
  if (hold->options.replicas > 0) {
    late.listener = std::make_shared<LateRelease>(link, turn);
  }
  if (attended == Attended::yes && link->has_run(seen)) {
    written = co_await eval(client, call, no_wait, until, std::move(late), kUntilTheDeadline,
                            DuringDiscovery::send_in_order);
  } else {
    Command by_source = as_eval(call);
    written = co_await write(client, std::move(by_source), no_wait, until, std::move(late),
                             DuringDiscovery::send_in_order);
  }
  if (written.complete) link->end(turn);
  if (written.result.answered()) seen = client.generation();
  co_return std::move(written.result);
}

// What is under way behind a WAIT is dropped by the node when it sees its connection closed: that
// stays open until the release is answered, for as long as a connection bears silence.
Task<void> stay_connected(std::shared_ptr<Hold> hold, std::size_t node,
                          std::shared_ptr<const Link> link) {
  constexpr Duration kSilence = std::chrono::seconds(60);
  const std::uint64_t connection = link->client->generation();
  const Instant longest = hold->env().now() + kSilence;
  LinkPool& pool = hold->client->pools[node];
  ++pool.owing;
  while (!link->idle() && link->client->generation() == connection && hold->env().now() < longest) {
    const Instant look = hold->env().now() + hold->terms.request_timeout;
    co_await Sleep(hold->env(), look);
  }
  --pool.owing;
}

// Others wait: they choose their moments in the hundredth part of `retry`, a second at most, and
// need a round trip.
void cede(const Hold& hold, std::size_t node, std::int64_t listeners) {
  const Instant now = hold.env().now();
  const Duration turn = std::min<Duration>(hold.options.retry, std::chrono::seconds(1)) / 10;
  hold.client->ceded.add(hold.key, {now, now + turn, node, listeners});
}

// release_begins() was called for it. Compare-and-delete on one node until a definite answer or
// `until`. The call waits that long by itself; it ends earlier only when the connection died (the
// next try uses a new one) or the node refused.
Task<Deletion> delete_on_node(std::shared_ptr<Hold> hold, std::size_t node, std::string token,
                              Instant until, Publish publish, Attended attended) {
  Env& env = hold->env();
  ScriptCall call = {&kReleaseScript, {hold->key}, {token}};
  if (publish == Publish::yes) {
    call = {&kPublishingReleaseScript, {hold->key}, {token, hold->channel}};
  }
  const Duration pause = hold->terms.request_timeout / 2;
  Deletion deletion = Deletion::unknown;
  bool answered = false;
  bool first_try = true;
  std::shared_ptr<const Link> link;
  // The process may have stood still since `until` was chosen: one try has its time.
  until = std::max(until, env.now() + hold->terms.request_timeout);
  for (;;) {
    link = hold->release_link(node);
    CallResult result = co_await send_release(hold, node, call, until, attended);
    deletion = read(result, first_try);
    answered = result.answered();
    if (result.reply.integer > 1) cede(*hold, node, result.reply.integer - 1);
    if (answered) break;
    hold->not_released_because =
        hold->client->endpoints[node].name + ": " + std::move(result.reply.text);
    if (result.status == ExecutionStatus::maybe_executed) first_try = false;
    const Instant again = env.now() + pause;
    if (again >= until) break;
    co_await Sleep(env, again);
  }
  if (!answered && hold->options.replicas > 0) {
    co_await stay_connected(hold, node, std::move(link));
  }
  hold->release_ends();
  co_return deletion;
}

Task<void> delete_unattended(std::shared_ptr<Hold> hold, std::size_t node, std::string token,
                             Instant until) {
  co_await delete_on_node(std::move(hold), node, std::move(token), until, Publish::no,
                          Attended::no);
}

void spawn_deletion(const std::shared_ptr<Hold>& hold, std::size_t node, ThreadRole thread) {
  Env& env = hold->env();
  const Instant until = env.now() + hold->terms.cleanup_budget;
  hold->release_begins();
  env.spawn(delete_unattended(hold, node, hold->token_at(node), until), thread);
}

// What release() counts: the deletions while the promise lasts, any definite answer after it.
Task<Vote<Deletion>> vote_on_node(std::shared_ptr<Hold> hold, std::size_t node, Instant until,
                                  bool any_definite) {
  Vote<Deletion> vote;
  if (hold->passed_over[node]) {
    hold->release_ends();
    co_return vote;
  }
  std::string token = hold->token_at(node);
  const Publish publish = hold->channel.empty() ? Publish::no : Publish::yes;
  vote.value = co_await delete_on_node(std::move(hold), node, std::move(token), until, publish,
                                       Attended::yes);
  vote.yes = vote.value == Deletion::deleted || (any_definite && vote.value != Deletion::unknown);
  co_return vote;
}

void tell_release_sent(const Hold& hold, Instant now, bool cleanup) {
  LockEvent sent = hold.event(LockEvent::Kind::release_sent, now);
  sent.token = hold.token.text();
  sent.cleanup = cleanup;
  hold.observer().on_event(sent);
}

// The promise ended by more than the call of release().
bool is_over(const Hold& hold, Instant now) {
  return now >= hold.valid_until() || hold.loss() != LossReason::released;
}

struct Verdict {
  ReleaseOutcome outcome = ReleaseOutcome::unknown;
  std::string_view text = "no quorum of definite answers";
};

// `lasted`: the promise held when release was called; `over`: it is over now.
Verdict decide(const Tally<Deletion>& tally, std::size_t quorum, bool lasted, bool over) {
  std::size_t deleted = 0;
  std::size_t absent = 0;
  std::size_t foreign = 0;
  for (const auto& vote : tally.votes) {
    if (!vote) continue;
    if (vote->value == Deletion::deleted) ++deleted;
    if (vote->value == Deletion::absent) ++absent;
    if (vote->value == Deletion::foreign) ++foreign;
  }
  if (lasted && deleted >= quorum) return {ReleaseOutcome::released, {}};
  if (foreign >= quorum) return {ReleaseOutcome::not_owner, "another owner held the lock"};
  if (deleted + absent + foreign < quorum) return {};
  if (over) return {ReleaseOutcome::already_expired, "the lease had ended before"};
  return {ReleaseOutcome::unknown, "the key was gone before the lease had ended"};
}

}  // namespace

void clean_up(const std::shared_ptr<Hold>& hold) {
  tell_release_sent(*hold, hold->env().now(), true);
  for (std::size_t node = 0; node < hold->size(); ++node) {
    if (hold->passed_over[node]) continue;
    spawn_deletion(hold, node, ThreadRole::caller);
  }
}

void release_again(const std::shared_ptr<Hold>& hold, std::size_t node) {
  if (hold->release_called || hold->dropped()) return;
  tell_release_sent(*hold, hold->env().now(), true);
  spawn_deletion(hold, node, ThreadRole::watchdog);
}

namespace {

// A second release() waits for the first.
Task<ReleaseOutcome> same_release(std::shared_ptr<Hold> hold) {
  while (!hold->released) {
    const Instant always = hold->env().now() + std::chrono::hours(24);
    co_await Wait(hold->changed, always);
  }
  co_return *hold->released;
}

Task<Tally<Deletion>> delete_on_all(const std::shared_ptr<Hold>& hold) {
  Env& env = hold->env();
  const Terms& terms = hold->terms;
  const Instant now = env.now();
  const Instant deadline = now + terms.request_timeout;
  const Instant until = std::max(deadline, now + terms.cleanup_budget);
  const bool over = is_over(*hold, now);
  tell_release_sent(*hold, now, false);
  Children<Deletion> children;
  children.reserve(hold->size());
  for (std::size_t node = 0; node < hold->size(); ++node) {
    hold->release_begins();
    children.push_back(vote_on_node(hold, node, until, over));
  }
  return quorum(env, ThreadRole::caller, std::move(children), terms.quorum, deadline, std::nullopt);
}

}  // namespace

Task<ReleaseOutcome> release(std::shared_ptr<Hold> hold) {
  if (hold->client->env_lifetime.expired()) co_return ReleaseOutcome::unknown;
  if (hold->release_called) {
    co_return co_await same_release(hold);
  }
  Env& env = hold->env();
  const bool lasted = hold->check(env.now());  // tells a loss that nobody has noticed yet
  hold->observer().on_event(hold->use_event(LockEvent::Kind::release_called));
  hold->release_called = true;
  hold->not_released_because.clear();  // of failed tries
  hold->disarm(LossReason::released);
  hold->lost.request_stop();
  hold->changed.notify();

  co_await HitFailpoint(env, Failpoint::before_release);
  // What is lost is not there to be kept from others.
  if (lasted && env.now() < hold->kept_until) {
    co_await Sleep(env, hold->kept_until);
  }

  Tally<Deletion> tally = co_await delete_on_all(hold);
  hold->retire();
  const bool over = is_over(*hold, env.now());
  const Verdict verdict = decide(tally, hold->terms.quorum, lasted, over);
  co_await HitFailpoint(env, Failpoint::released);

  hold->released = verdict.outcome;
  LockEvent released = hold->event(LockEvent::Kind::released, env.now());
  released.token = hold->token.text();
  released.release_outcome = verdict.outcome;
  released.text = verdict.text;
  const bool explained = verdict.outcome == ReleaseOutcome::unknown;
  if (explained && !hold->not_released_because.empty()) released.text = hold->not_released_because;
  hold->observer().on_event(released);
  hold->changed.notify();
  co_return verdict.outcome;
}

}  // namespace holdfast
