#include <algorithm>
#include <utility>

#include <holdfast/acquire_all.h>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/lock/acquire_together.h"
#include "lockcore/src/lock/acquiring.h"
#include "lockcore/src/lock/lease_handle.h"
#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/lock/resolved_options.h"

namespace holdfast {

namespace {

Task<Vote<ReleaseOutcome>> release_one(std::shared_ptr<Lease> lease) {
  Vote<ReleaseOutcome> vote;
  vote.value = co_await lease->release();
  vote.yes = true;  // it has come to an end
  co_return vote;
}

Task<ReleaseOutcome> release_members(Env& env, std::weak_ptr<const void> env_lifetime,
                                     std::vector<std::shared_ptr<Lease>> members) {
  if (env_lifetime.expired()) co_return ReleaseOutcome::unknown;
  Children<ReleaseOutcome> children;
  children.reserve(members.size());
  for (const auto& lease : members) children.push_back(release_one(lease));
  const std::size_t all = members.size();
  const Instant far_future = env.now() + std::chrono::days(366);  // each is bounded by itself
  const std::optional<Failpoint> no_failpoint;
  const auto tally =
      co_await quorum(env, ThreadRole::caller, std::move(children), all, far_future, no_failpoint);
  auto worst = ReleaseOutcome::released;
  for (const auto& vote : tally.votes) {
    worst = std::max(worst, vote ? vote->value : ReleaseOutcome::unknown);
  }
  co_return worst;
}

}  // namespace

bool LeaseSet::held() {
  return std::all_of(members_.begin(), members_.end(),
                     [](const auto& lease) { return lease->held(); });
}

Instant LeaseSet::valid_until() const {
  Instant first = Instant::max();
  for (const auto& lease : members_) first = std::min(first, lease->valid_until());
  return first;
}

Task<ReleaseOutcome> LeaseSet::release() { return release_members(env_, env_lifetime_, members_); }

namespace {

Task<Vote<bool>> extend_one(std::shared_ptr<Lease> lease) {
  Vote<bool> vote;
  vote.yes = co_await lease->extend();
  co_return vote;
}

Task<bool> extend_members(Env& env, std::weak_ptr<const void> env_lifetime,
                          std::vector<std::shared_ptr<Lease>> members) {
  if (env_lifetime.expired()) co_return false;
  Children<bool> children;
  children.reserve(members.size());
  for (const auto& lease : members) children.push_back(extend_one(lease));
  const std::size_t all = members.size();
  const Instant far_future = env.now() + std::chrono::days(366);  // each is bounded by itself
  const std::optional<Failpoint> no_failpoint;
  const auto tally =
      co_await quorum(env, ThreadRole::caller, std::move(children), all, far_future, no_failpoint);
  co_return tally.yes == all;
}

}  // namespace

Task<bool> LeaseSet::extend() { return extend_members(env_, env_lifetime_, members_); }

namespace {

// One after the other. The first is asked for with `options` as they are, which says whether they
// can work.
Task<Together> acquire_in_turn(LockClient& client, std::vector<std::string> keys,
                               LockOptions options, std::stop_token stop,
                               AttemptListener* listener) {
  Env& env = ClientContext::of(client)->env();
  const Instant called = env.now();
  const Duration wait = options.wait;
  Together all;
  for (const std::string& key : keys) {
    AcquireResult one = co_await client.acquire(key, options, stop, listener);
    all.outcome = one.outcome;
    if (!one.lease) {
      all.text = key + ": " + one.text;
      all.failed_key = key;
      break;
    }
    all.leases.push_back(std::move(one.lease));
    if (all.text.empty()) all.text = std::move(one.text);
    options.wait = std::max(Duration::zero(), wait - (env.now() - called));
  }
  co_return all;
}

}  // namespace

namespace {

// While not all are there, none is in use: nothing keeps it from others when they fail, and
// max_hold does not run.
LockOptions for_each(const LockOptions& options, const std::string& key, std::size_t nodes) {
  LockOptions each = options;
  if (!validate_options(key, options, nodes).empty()) return each;  // acquire says so
  each.min_hold = Duration::zero();
  each.max_hold.reset();
  return each;
}

void start_hold_limits(const LeaseSet& leases, const LockOptions& bounds, Instant now) {
  for (const auto& lease : leases.members()) {
    static_cast<LeaseHandle&>(*lease).start_hold_limits(bounds, now);
  }
}

// One round over all keys, which are in order and differ.
struct AllAsked {
  AcquireAllResult all = {};
  bool came_too_late = false;  // all were there, and the first had ended, or nearly
};
Task<AllAsked> ask_for_all(LockClient& client, std::vector<std::string> keys, LockOptions options,
                           std::stop_token stop, AttemptListener* listener) {
  Env& env = ClientContext::of(client)->env();
  AllAsked round;
  AcquireAllResult& all = round.all;
  Together taken;
  if (can_take_together(options, client.nodes().size())) {
    taken = co_await acquire_together(ClientContext::of(client), std::move(keys), options,
                                      std::move(stop), listener);
  } else {
    taken = co_await acquire_in_turn(client, std::move(keys), options, std::move(stop), listener);
  }
  all.outcome = taken.outcome;
  all.text = std::move(taken.text);
  all.failed_key = std::move(taken.failed_key);
  if (all.outcome == AcquireOutcome::acquired) {
    auto leases = std::make_shared<LeaseSet>(env, taken.leases);
    const Duration needed = ResolvedOptions(options, client.nodes().size()).min_validity;
    const bool held = leases->held();
    if (held && leases->valid_until() - env.now() > needed) {
      all.leases = std::move(leases);
      co_return round;
    }
    round.came_too_late = true;
    all.outcome = AcquireOutcome::too_late;
    all.text = "the first lease had ended, or nearly, when the last was there";
  }
  if (!taken.leases.empty()) {
    co_await release_members(env, env.lifetime(), std::move(taken.leases));
  }
  co_return round;
}

}  // namespace

Task<AcquireAllResult> acquire_all(LockClient& client, std::vector<std::string> keys,
                                   LockOptions options, std::stop_token stop,
                                   AttemptListener* listener) {
  Env& env = ClientContext::of(client)->env();
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (keys.empty()) {
    AcquireAllResult none;
    none.text = "acquire_all needs at least one key";
    co_return none;
  }
  const Instant called = env.now();
  const Duration wait = options.wait;
  LockOptions each = for_each(options, keys.front(), client.nodes().size());
  for (;;) {
    AllAsked round = co_await ask_for_all(client, keys, each, stop, listener);
    if (round.all.leases) start_hold_limits(*round.all.leases, options, env.now());
    // Whoever waited so long for a later lock that the first was over begins anew.
    const bool again = round.came_too_late && env.now() - called < wait && !stop.stop_requested();
    if (!again) co_return std::move(round.all);
    const Instant next = acquiring::next_try(env, options, called + wait);
    co_await acquiring::pause(env, next, stop);
    each.wait = std::max(Duration::zero(), wait - (env.now() - called));
  }
}

}  // namespace holdfast
