// Runs one task per node in parallel and waits for a quorum of them.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include <holdfast/detail/frame_pool.h>
#include <holdfast/env.h>
#include <holdfast/task.h>

#include "lockcore/src/async/signal.h"

namespace holdfast {

// The result of one child task.
template <class T>
struct Vote {
  bool yes = false;
  T value = {};
};

template <class T>
using Children = detail::PooledVector<Task<Vote<T>>>;

// The votes cast by the time quorum() returns. A child that is still running has an empty vote.
template <class T>
struct Tally {
  detail::PooledVector<std::optional<Vote<T>>> votes;
  std::size_t need = 0;
  std::size_t yes = 0;
  std::size_t no = 0;

  bool reached() const noexcept { return yes >= need; }
  bool impossible() const noexcept { return votes.size() - no < need; }
  std::size_t open() const noexcept { return votes.size() - yes - no; }
  // Returns how many children can fail without preventing a quorum.
  std::size_t spare() const noexcept { return votes.size() - need; }
  std::size_t count_if(const auto& predicate) const {
    std::size_t count = 0;
    for (const auto& vote : votes) count += vote && predicate(vote->value) ? 1U : 0U;
    return count;
  }
};

namespace detail {

template <class T>
struct Poll {
  Poll(Env& env, std::size_t children, std::size_t need) : changed(env) {
    tally.votes.resize(children);
    tally.need = need;
  }
  bool decided() const noexcept { return tally.reached() || tally.impossible(); }

  Signal changed;
  Tally<T> tally;
  std::size_t started = 0;
};

template <class T>
Task<void> cast_vote(std::shared_ptr<Poll<T>> poll, std::size_t index, Task<Vote<T>> child) {
  ++poll->started;
  // quorum() wakes up only after this child has run to its first suspension.
  if (poll->started == poll->tally.votes.size()) poll->changed.notify();
  Vote<T> vote = co_await std::move(child);
  ++(vote.yes ? poll->tally.yes : poll->tally.no);
  poll->tally.votes[index] = std::move(vote);
  if (poll->decided()) poll->changed.notify();
}

}  // namespace detail

// Spawns `children` on `thread`. Returns once `need` of them have voted yes, that has become
// impossible, or `deadline` has passed. Unfinished children keep running in the background, so they
// need their own timeouts.
//
// The failpoint `sent`, if given, is hit once every child has submitted its command.
template <class T>
Task<Tally<T>> quorum(Env& env, ThreadRole thread, Children<T> children, std::size_t need,
                      Instant deadline, std::optional<Failpoint> sent) {
  auto poll = detail::make_pooled<detail::Poll<T>>(env, children.size(), need);
  for (std::size_t index = 0; index < children.size(); ++index) {
    env.spawn(detail::cast_vote(poll, index, std::move(children[index])), thread);
  }
  if (sent) {
    // The children start immediately. Instant::max() would overflow the timer arithmetic.
    const Instant far_future = deadline + std::chrono::hours(24);
    while (poll->started < children.size()) {
      co_await Wait(poll->changed, far_future);
    }
    co_await HitFailpoint(env, *sent);
  }
  bool in_time = true;
  while (in_time && !poll->decided()) {
    in_time = co_await Wait(poll->changed, deadline);
  }
  co_return poll->tally;
}

}  // namespace holdfast
