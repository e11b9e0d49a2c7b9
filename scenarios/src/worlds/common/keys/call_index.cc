#include "scenarios/src/worlds/common/keys/call_index.h"

#include <algorithm>
#include <array>
#include <tuple>

namespace holdfast::worlds {

using history::ActorId;
using history::Call;
using history::Event;
using history::Kind;
using history::Nanos;
using history::ResourceId;

CallIndex::CallIndex(const history::History& history)
    : setup_(history.setup), uses_(history.tokens.size()) {
  for (const Event& event : history.events) {
    if (event.is(Kind::acquire_called, Kind::acquire_returned, Kind::held_called,
                 Kind::held_returned, Kind::release_called, Kind::release_returned)) {
      add(event);
    }
    if (!event.is(Kind::attempt_sent, Kind::renewal_sent, Kind::acquire_returned)) continue;
    if (event.token == 0) continue;
    if (event.is(Kind::attempt_sent) && !setup_.callers.empty()) {
      const std::tuple request(setup_.process_of(event.actor), event.at, event.token);
      if (!attempts_.emplace(request, event.actor).second) attempts_[request] = 0;
    }

    TokenUse& use = uses_[event.token];
    if (!use.reported) use = {event.actor, event.resource, true};
    if (use.client != event.actor) use.client = 0;
    if (use.lock != event.resource) use.lock = 0;
  }
}

// Starts the phase that follows the call or return.
void CallIndex::add(const Event& event) {
  std::vector<Phase>& phases = phases_[{event.actor, event.resource}];
  const Call current = phases.empty() ? Call::background : phases.back().call;
  Call next = Call::background;

  if (event.is(Kind::acquire_called)) {
    acquires_[{setup_.process_of(event.actor), event.at}] = event.resource;
    next = Call::acquire;
  } else if (event.is(Kind::acquire_returned) && event.acquired()) {
    next = Call::lease;
  } else if (event.is(Kind::held_called, Kind::held_returned)) {
    if (current != Call::lease && current != Call::nested) return;
    next = event.is(Kind::held_called) ? Call::nested : Call::lease;
  } else if (event.is(Kind::release_called)) {
    next = Call::release;
  }
  const bool was_cancelled = event.is(Kind::acquire_returned) &&
                             event.acquire_outcome() == history::AcquireOutcome::cancelled;
  phases.push_back({event.at, event.grant, next, was_cancelled});
}

CallIndex::Phase CallIndex::phase(ActorId client, ResourceId lock, Nanos at) const {
  const auto found = phases_.find({client, lock});
  if (found == phases_.end()) return {};
  const auto next = std::ranges::upper_bound(found->second, at, {}, &Phase::from);
  return next == found->second.begin() ? Phase() : next[-1];
}

ResourceId CallIndex::latest_lock(ActorId process, Nanos at) const {
  auto found = acquires_.upper_bound({process, at});
  if (found == acquires_.begin()) return 0;
  --found;
  return found->first.first == process ? found->second : ResourceId{0};
}

CallIndex::Owner CallIndex::owner(const Event& command, Call likely) const {
  const ActorId process = setup_.process_of(command.actor);
  if (setup_.callers.empty()) return {process};
  if (command.caller != 0) return {command.caller};
  const ActorId user = use_of(command.token).client;
  if (user != 0 && setup_.process_of(user) == process) return {user};
  const auto attempt = attempts_.find({process, command.sent_at(), command.token});
  if (attempt != attempts_.end() && attempt->second != 0) return {attempt->second};

  const auto rank = [&](ActorId client) {
    const Phase now = phase(client, command.resource, command.sent_at());
    return std::tuple(now.call == likely, now.call != Call::background, now.from);
  };
  Owner found{process};
  for (const history::Caller& caller : setup_.callers) {
    if (caller.process != process) continue;
    const auto best = rank(found.client), other = rank(caller.client);
    found.is_ambiguous = found.is_ambiguous || (std::get<0>(best) && std::get<0>(other));
    if (other > best) found.client = caller.client;
  }

  // A cancelled acquire may go on sending commands, which look like those of the other waiters.
  const Phase chosen = phase(found.client, command.resource, command.sent_at());
  const auto was_cancelled_meanwhile = [&](ActorId client) {
    const Phase now = phase(client, command.resource, command.sent_at());
    return setup_.process_of(client) == process && now.follows_cancel && now.from >= chosen.from;
  };
  if (likely == Call::acquire && chosen.call == likely) {
    found.is_ambiguous |=
        was_cancelled_meanwhile(process) ||
        std::ranges::any_of(setup_.callers, was_cancelled_meanwhile, &history::Caller::client);
  }
  return found;
}

bool CallIndex::may_be_from_cancelled_acquire(const Event& command) const {
  return std::ranges::any_of(setup_.clients, [&](ActorId client) {
    return setup_.process_of(client) == setup_.process_of(command.actor) &&
           phase(client, command.resource, command.sent_at()).follows_cancel;
  });
}

void CallIndex::attribute(Event& command, Owner owner) const {
  const ActorId client = owner.client;
  const Phase now = phase(client, command.resource, command.sent_at());
  command.actor = client;
  command.grant = now.grant;
  command.set_call(now.call);
  if (!setup_.claims_of(client).records_requests) return;

  // Such a lock records the token of each attempt, and renews only during a lease.
  using enum history::SentBy;
  constexpr std::array kWork{background, acquire, extend, extend, release};
  command.caller = owner.is_ambiguous ? ActorId{0} : client;
  command.sent_by = kWork.at(static_cast<std::size_t>(now.call));
}

}  // namespace holdfast::worlds
