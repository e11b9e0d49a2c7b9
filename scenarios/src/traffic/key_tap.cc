#include "scenarios/src/traffic/key_tap.h"

#include <algorithm>
#include <set>
#include <utility>

#include "scenarios/src/traffic/calls.h"
#include "sim/redis/store/value.h"

namespace holdfast::traffic {
namespace {

// Returns true if the command has the value of the key, or one of its fields.
bool has_content(const Call& call, const sim::ServerObserver::Key& key) {
  const auto has = [&](std::string_view text) { return std::ranges::count(call.words, text) > 0; };
  if (!key.value.empty()) return has(key.value);
  return key.content != nullptr &&
         std::ranges::any_of(key.content->members(),
                             [&](const auto& part) { return has(part.name); });
}

// Corrects the attribution of a key to a SET NX that failed: returns the identical command, sent by
// the same process in the same instant, that succeeded. Otherwise returns `acquire`.
Call* winner_beside(Traffic& traffic, Call* acquire) {
  const auto has_won = [](const Call& call) { return call.result == "OK" || call.result == "1"; };
  if (acquire == nullptr || !sets_if_absent(*acquire) || has_won(*acquire)) return acquire;
  for (Call& call : std::ranges::equal_range(traffic.calls, acquire->sent, {}, &Call::sent)) {
    const bool is_twin = call.request->actor == acquire->request->actor &&
                         call.host == acquire->host && call.words == acquire->words;
    if (is_twin && has_won(call)) return &call;
  }
  return acquire;
}

// Returns the command that changed a key, or null. If no command names the key, assumes that a
// script did it. Commands sent in the same instant on several connections arrive in any order, so
// prefers the one that contains the key's value.
Call* command_behind(Traffic& traffic, const sim::ServerObserver::Key& key, const std::string& host,
                     bool deletes) {
  Call *named = nullptr, *script = nullptr;
  const Nanos sent = key.sent.time_since_epoch().count();
  for (Call& call : std::ranges::equal_range(traffic.calls, sent, {}, &Call::sent)) {
    if (call.request->actor != key.actor || call.host != host) continue;
    if (deletes && sets_if_absent(call)) continue;
    if (is_script(call)) script = &call;
    if (!call.reads.empty() || std::ranges::count(call.words, std::string(key.name)) == 0) continue;
    if (named == nullptr || (has_content(call, key) && !has_content(*named, key))) named = &call;
  }
  return named != nullptr ? named : script;
}

}  // namespace

void KeyTap::changed(Traffic& traffic, history::Kind change, const sim::ServerObserver::Key& key,
                     const std::string& host, Nanos now) {
  using enum history::Kind;
  const bool deletes = change != key_set && change != key_ttl_changed;
  Call* const command = command_behind(traffic, key, host, deletes);
  if (command != nullptr && change != key_expired) command->changed_keys.emplace(key.name);
  const bool is_set_up = now == 0;
  if (!is_set_up && change != key_expired) traffic.changed_at[std::string(key.name)] = now;

  Span*& span = present_[{key.node, key.database, std::string(key.name)}];
  if (span == nullptr && change == key_set) {
    span = &traffic.spans.emplace_back(Span{.key = std::string(key.name), .begin = now});
    span->acquire = command;
  }
  if (span == nullptr) return;

  if (!deletes) {
    constexpr Nanos kGrace = 1'000'000;  // Redis expires a key in the millisecond after its TTL.
    if (span->ttl == 0 && key.deadline > now) {
      span->ttl = (key.deadline - now - 1) / kGrace * kGrace;
    }

    // No crash can come between two commands that the client has sent together.
    if (key.deadline != history::kNoTtl) {
      Call* const exposer = std::exchange(span->exposer, nullptr);
      if (exposer && command && exposer->sent == command->sent) exposer->exposed = nullptr;
    } else if (span->exposer == nullptr && command != nullptr) {
      (span->exposer = command)->exposed = span;
    }
    return;
  }
  span->end = now;
  span->has_expired = change == key_expired;
  span->release = command;
  span = nullptr;
}

void KeyTap::finish(Traffic& traffic, const std::string& declared_key) {
  std::map<std::string, int> uses;
  std::set<const Call*> unlocks;
  // A program may have a new key for each item. A script may create several keys.
  const auto kind_of = [](const Span& span) {
    return span.acquire->shape + without_values(span.key);
  };
  std::set<std::string> released;
  for (const Call& call : traffic.calls) {
    if (sets_if_absent(call) && call.words.size() > 1) ++uses[call.words[1]];
  }
  for (Span& span : traffic.spans) {
    span.acquire = winner_beside(traffic, span.acquire);
    if (span.ttl > 0) unlocks.insert(span.release);
    if (span.acquire == nullptr) continue;
    if (is_script(*span.acquire)) ++uses[span.key];
    if (span.release != nullptr) released.insert(kind_of(span));
  }

  std::map<std::string, const Span*> by_key;
  for (Span& span : traffic.spans) {
    if (span.acquire == nullptr) continue;
    const bool is_known = span.key == declared_key || released.contains(kind_of(span));
    if (uses[span.key] < 2 && !is_known) continue;
    const bool is_by_script =
        is_script(*span.acquire) && span.ttl > 0 && !unlocks.contains(span.acquire);
    if (!is_by_script && !sets_if_absent(*span.acquire)) continue;
    span.is_lock = is_known;
    traffic.locks.push_back(&span);
    by_key[span.key] = span.acquire->acquired = &span;
    if (span.release != nullptr) span.release->released = &span;
  }

  // A call that looks like an acquire, and has created nothing, was refused.
  for (Call& call : traffic.calls) {
    if (call.acquired != nullptr || call.commit == nullptr || !call.writes.empty()) continue;
    for (const std::string& word : call.words) {
      const auto lock = by_key.find(word);
      if (lock != by_key.end() && lock->second->acquire->shape == call.shape) {
        call.refused = lock->second;
      }
    }
  }
}

}  // namespace holdfast::traffic
