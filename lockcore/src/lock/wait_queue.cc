#include "lockcore/src/lock/wait_queue.h"

#include <algorithm>
#include <utility>

namespace holdfast {

namespace {

// Somebody has the lock, or part of it, and may tell when it is free.
bool meets_another(const Tally<NodeReply>& tally) {
  return std::any_of(tally.votes.begin(), tally.votes.end(), [](const auto& vote) {
    return vote && vote->value.kind == NodeReply::Kind::foreign;
  });
}

// How long one waits changes nothing about a try.
LockOptions of_a_try(LockOptions options) {
  options.wait = Duration::zero();
  options.unavailable_timeout.reset();
  return options;
}

std::shared_ptr<WaitQueue> find_line(ClientContext& context, const std::string& key,
                                     const LockOptions& options) {
  const auto [first, last] = context.wait_queues().equal_range(key);
  const auto found = std::find_if(
      first, last, [&options](const auto& line) { return line.second->options == options; });
  return found == last ? nullptr : found->second;
}

}  // namespace

bool Waiter::is_needed(ClientContext& context, const std::string& key, LockOptions options) {
  if (context.wait_queues().empty()) return false;
  const auto line = find_line(context, key, of_a_try(options));
  return line != nullptr && line->releases != nullptr;
}

Waiter::Waiter(std::shared_ptr<ClientContext> context, std::string key, LockOptions options,
               AttemptListener* listener)
    : context_(std::move(context)),
      key_(std::move(key)),
      listener_(listener),
      changed_(context_->env()) {
  options = of_a_try(options);
  line_ = find_line(*context_, key_, options);
  if (line_ == nullptr) {
    line_ = std::make_shared<WaitQueue>(WaitQueue{options});
    context_->wait_queues().emplace(key_, line_);
  }
  here_ = line_->places.insert(line_->places.end(), this);
}

Waiter::~Waiter() {
  if (line_ != nullptr) step_out();
}

void Waiter::leave() {
  if (line_->places.size() == 1 && line_->releases) line_->releases->end();
  step_out();
}

void Waiter::step_out() {
  const auto line = std::exchange(line_, nullptr);
  const bool was_first = line->places.front() == this;
  line->places.erase(here_);
  if (line->places.empty()) {
    const auto [first, last] = context_->wait_queues().equal_range(key_);
    context_->wait_queues().erase(
        std::find_if(first, last, [&line](const auto& one) { return one.second == line; }));
  } else if (was_first) {
    line->places.front()->changed_.notify();
  }
}

Task<bool> Waiter::turn(acquiring::RetryPolicy& patience, std::stop_token stop) {
  Env& env = context_->env();
  while (!is_first()) {
    const Instant now = env.now();
    if (stop.stop_requested() || heard_enough_ || patience.is_over(line_->silence, now)) {
      co_return false;
    }
    if (now >= patience.ends()) co_return true;
    Instant wake = std::max(patience.may_be_over(line_->silence), now + kStopPollInterval);
    if (stop.stop_possible()) wake = now + kStopPollInterval;
    wake = std::min(wake, patience.ends());
    co_await Wait(changed_, wake);
    if (!is_first()) continue;
    // Else each in the line would lose his patience after the one before.
    if (patience.is_over(line_->silence, env.now())) co_return false;
    patience.take_over(line_->silence);
  }
  if (line_->releases) line_->releases->clear();
  co_return !stop.stop_requested();
}

// Who has little patience looks from now on.
void Waiter::hear(const acquiring::Attempt& last) {
  if (!acquiring::may_go_on(listener_, last, *context_)) heard_enough_ = true;
  changed_.notify();
}

Task<void> Waiter::pause(std::shared_ptr<LeaseState> lease, const acquiring::Attempt& last,
                         const acquiring::RetryPolicy& patience, std::stop_token stop) {
  line_->last = last;
  const bool was_silent = line_->silence.began.has_value();
  line_->silence = patience.silence();
  if (was_silent || line_->silence.began) {
    for (Waiter* other : line_->places) {
      if (other != this) other->hear(last);
    }
  }
  std::unique_ptr<ReleaseWatch>& releases = line_->releases;
  if (!releases && !lease->channel.empty() && meets_another(last.tally)) {
    releases = std::make_unique<ReleaseWatch>(*lease);
  }
  const Instant next = acquiring::next_try(lease->env(), lease->options, patience.ends());
  if (releases) {
    co_await releases->wait(std::move(lease), next, std::move(stop));
  } else {
    co_await acquiring::pause(lease->env(), next, std::move(stop));
  }
}

}  // namespace holdfast
