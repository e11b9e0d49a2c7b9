#include "lockcore/src/lock/waiting_line.h"

#include <algorithm>
#include <utility>

namespace holdfast {

namespace {

constexpr Duration kLook = std::chrono::milliseconds(20);

// Somebody has the lock, or part of it, and may tell when it is free.
bool meets_another(const Tally<NodeAnswer>& tally) {
  return std::any_of(tally.votes.begin(), tally.votes.end(), [](const auto& vote) {
    return vote && vote->value.kind == NodeAnswer::Kind::foreign;
  });
}

// How long one waits changes nothing about a try.
LockOptions of_a_try(LockOptions options) {
  options.wait = Duration::zero();
  options.unavailable_timeout.reset();
  return options;
}

std::shared_ptr<WaitingLine> find_line(const ClientContext& client, const std::string& key,
                                       const LockOptions& options) {
  const auto [first, last] = client.lines.equal_range(key);
  const auto found = std::find_if(
      first, last, [&options](const auto& line) { return line.second->options == options; });
  return found == last ? nullptr : found->second;
}

}  // namespace

bool PlaceInLine::is_needed(const ClientContext& client, const std::string& key,
                            LockOptions options) {
  if (client.lines.empty()) return false;
  const auto line = find_line(client, key, of_a_try(options));
  return line != nullptr && line->releases != nullptr;
}

PlaceInLine::PlaceInLine(std::shared_ptr<ClientContext> client, std::string key,
                         LockOptions options, AttemptListener* listener)
    : client_(std::move(client)),
      key_(std::move(key)),
      listener_(listener),
      changed_(client_->env) {
  options = of_a_try(options);
  line_ = find_line(*client_, key_, options);
  if (line_ == nullptr) {
    line_ = std::make_shared<WaitingLine>(WaitingLine{options});
    client_->lines.emplace(key_, line_);
  }
  here_ = line_->places.insert(line_->places.end(), this);
}

PlaceInLine::~PlaceInLine() {
  if (line_ != nullptr) step_out();
}

void PlaceInLine::leave() {
  if (line_->places.size() == 1 && line_->releases) line_->releases->end();
  step_out();
}

void PlaceInLine::step_out() {
  const auto line = std::exchange(line_, nullptr);
  const bool was_first = line->places.front() == this;
  line->places.erase(here_);
  if (line->places.empty()) {
    const auto [first, last] = client_->lines.equal_range(key_);
    client_->lines.erase(
        std::find_if(first, last, [&line](const auto& one) { return one.second == line; }));
  } else if (was_first) {
    line->places.front()->changed_.notify();
  }
}

Task<bool> PlaceInLine::turn(acquiring::Patience& patience, std::stop_token stop) {
  Env& env = client_->env;
  while (!is_first()) {
    const Instant now = env.now();
    if (stop.stop_requested() || heard_enough_ || patience.is_over(line_->silence, now)) {
      co_return false;
    }
    if (now >= patience.ends()) co_return true;
    Instant wake = std::max(patience.may_be_over(line_->silence), now + kLook);
    if (stop.stop_possible()) wake = now + kLook;
    wake = std::min(wake, patience.ends());
    co_await Wait(changed_, wake);
    if (!is_first()) continue;
    // Else each in the line would lose his patience after the one before.
    if (patience.is_over(line_->silence, env.now())) co_return false;
    patience.take_over(line_->silence);
  }
  if (line_->releases) line_->releases->forget();
  co_return !stop.stop_requested();
}

// Who has little patience looks from now on.
void PlaceInLine::hear(const acquiring::Attempt& last) {
  if (!acquiring::may_go_on(listener_, last, *client_)) heard_enough_ = true;
  changed_.notify();
}

Task<void> PlaceInLine::pause(std::shared_ptr<Hold> hold, const acquiring::Attempt& last,
                              const acquiring::Patience& patience, std::stop_token stop) {
  line_->last = last;
  const bool was_silent = line_->silence.began.has_value();
  line_->silence = patience.silence();
  if (was_silent || line_->silence.began) {
    for (PlaceInLine* other : line_->places) {
      if (other != this) other->hear(last);
    }
  }
  std::unique_ptr<ReleaseWatch>& releases = line_->releases;
  if (!releases && !hold->channel.empty() && meets_another(last.tally)) {
    releases = std::make_unique<ReleaseWatch>(*hold);
  }
  const Instant next = acquiring::next_try(hold->env(), hold->options, patience.ends());
  if (releases) {
    co_await releases->next(std::move(hold), next, std::move(stop));
  } else {
    co_await acquiring::pause(hold->env(), next, std::move(stop));
  }
}

}  // namespace holdfast
