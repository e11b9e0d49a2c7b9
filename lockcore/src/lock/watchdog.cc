#include "lockcore/src/lock/watchdog.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/lock/round.h"

namespace holdfast {

namespace {

std::string_view why_not(const Tally<NodeAnswer>& tally) {
  for (const auto& vote : tally.votes) {
    if (vote && !vote->yes && !vote->value.text.empty()) return vote->value.text;
  }
  return "too few nodes confirmed in time";
}

void tell_renewed(const Hold& hold, Instant t2) {
  LockEvent checked = hold.event(LockEvent::Kind::validity_checked, t2);
  checked.token = hold.token.text();
  checked.renewal = true;
  checked.valid_until = hold.valid_until();
  hold.observer().on_event(checked);
  LockEvent renewed = hold.use_event(LockEvent::Kind::renewed);
  renewed.token = checked.token;
  renewed.renewal = true;
  renewed.valid_until = checked.valid_until;
  hold.observer().on_event(renewed);
}

// One round. A node's confirmation counts as it arrives; a quorum of them is a renewal. Waits for
// it no longer than until the promise ends, because that must be told in time.
Task<bool> renew(std::shared_ptr<Hold> hold, Instant give_up) {
  Env& env = hold->env();
  co_await HitFailpoint(env, Failpoint::before_renew);
  const Instant sent = env.now();
  if (!hold->check(sent)) co_return false;
  hold->leave_shared_connection();

  LockEvent event = hold->event(LockEvent::Kind::renewal_sent, sent);
  event.token = hold->token.text();
  event.renewal = true;
  hold->observer().on_event(event);
  ++hold->rounds;
  auto round = detail::make_pooled<Round>(hold, Round::Kind::renewal, sent);
  const Instant until = std::min({round->deadline(), hold->valid_until(), give_up});
  const std::optional<Failpoint> no_point;
  const Tally<NodeAnswer> tally = co_await Round::ask_all(round, until, no_point);

  const Instant t2 = env.now();
  if (!hold->check(t2)) co_return false;  // over meanwhile: lost or released
  if (!tally.reached()) {
    LockEvent failed = hold->event(LockEvent::Kind::renewal_failed, t2);
    failed.token = hold->token.text();
    failed.renewal = true;
    failed.text = why_not(tally);
    hold->observer().on_event(failed);
    co_return false;
  }
  hold->last_sent = sent;
  tell_renewed(*hold, t2);
  co_await HitFailpoint(env, Failpoint::renewed);
  co_return true;
}

// A round answers those who asked before it began.
void answer_extend(Hold& hold, std::uint64_t asked, bool renewed) {
  hold.extends_answered = asked;
  hold.extended = renewed;
  hold.changed.notify();
}

// In the watchdog's frame from the time that this is made.
struct Watched {
  std::shared_ptr<Hold> hold;
  explicit Watched(std::shared_ptr<Hold> of) noexcept : hold(std::move(of)) {}
  Watched(Watched&&) noexcept = default;
  ~Watched() {
    if (hold) hold->end_watch();
  }
  Watched& operator=(Watched&&) = delete;
};

// When to renew because a node is there again. Thousands of locks one after the other: all at once
// they would be late, fail, and try again all at once.
Instant next_out_of_turn(ClientContext& client, Instant now) {
  constexpr Duration kApart = std::chrono::microseconds(100);
  client.out_of_turn = std::max(now, client.out_of_turn + kApart);
  return client.out_of_turn;
}

Task<void> watch_over(Watched watched) {
  const std::shared_ptr<Hold> hold = watched.hold;
  Env& env = hold->env();
  const Terms& terms = hold->terms;
  const bool renews = hold->options.watchdog;
  Instant next = hold->last_sent + terms.renew_every;
  bool hurries = false;  // `next` is out of turn
  while (hold->check()) {
    const Instant now = env.now();
    const Instant give_up = hold->given_up_at;
    if (renews && !hurries && (hold->reconnected() || hold->doubtful())) {
      hurries = true;
      next = std::min(next, next_out_of_turn(*hold->client, now));
    }
    const std::uint64_t asked = hold->extends_asked;
    const bool wanted = asked != hold->extends_answered;
    if (now >= give_up) {
      hold->lose(LossReason::max_hold);
    } else if (wanted || (renews && now >= next)) {
      const bool renewed = co_await renew(hold, give_up);
      hold->settle_doubts(env.now());
      next = renewed ? hold->last_sent + terms.renew_every : now + terms.renew_again;
      hurries = false;
      if (wanted) answer_extend(*hold, asked, renewed);
    } else if (!renews && hold->doubtful()) {
      hold->settle_doubts(now);
    } else {
      Instant wake = std::min(hold->valid_until(), give_up);
      if (renews) wake = std::min({wake, next, now + terms.look_every});
      co_await Wait(hold->changed, wake);
    }
  }
}

}  // namespace

Task<void> watch(std::shared_ptr<Hold> hold) { return watch_over(Watched(std::move(hold))); }

Task<bool> extend_now(std::shared_ptr<Hold> hold) {
  const std::uint64_t ticket = ++hold->extends_asked;
  hold->changed.notify();
  while (hold->check()) {
    if (hold->extends_answered >= ticket) co_return hold->extended;
    co_await Wait(hold->changed, hold->valid_until());
  }
  co_return false;
}

}  // namespace holdfast
