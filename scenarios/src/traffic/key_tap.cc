#include "scenarios/src/traffic/key_tap.h"

#include <algorithm>
#include <set>

#include "scenarios/src/traffic/calls.h"
#include "scenarios/src/traffic/secrets.h"

namespace holdfast::traffic {
namespace {

// Returns the command that has created or deleted a key, or null. A script need not name its keys.
Call* command_behind(Traffic& traffic, const sim::ServerObserver::Key& key, const std::string& host,
                     bool deletes) {
  Call* script = nullptr;
  const Nanos sent = key.sent.time_since_epoch().count();
  for (Call& call : std::ranges::equal_range(traffic.calls, sent, {}, &Call::sent)) {
    if (call.request->actor != key.actor || call.host != host) continue;
    if (deletes && sets_if_absent(call)) continue;
    if (std::ranges::count(call.words, masked(std::string(key.name))) > 0) return &call;
    if (is_script(call)) script = &call;
  }
  return script;
}

}  // namespace

void KeyTap::changed(Traffic& traffic, history::Kind change, const sim::ServerObserver::Key& key,
                     const std::string& host, Nanos now) {
  using enum history::Kind;
  Span*& span = present_[{key.node, key.database, std::string(key.name)}];
  if (span == nullptr && change == key_set) {
    span = &spans_.emplace_back(Span{.key = masked(std::string(key.name)), .begin = now});
    span->acquire = command_behind(traffic, key, host, /*deletes=*/false);
  }
  if (span == nullptr) return;

  if (change == key_set || change == key_ttl_changed) {
    constexpr Nanos kGrace = 1'000'000;  // Redis expires a key in the millisecond after its TTL.
    if (span->ttl == 0 && key.deadline > now) {
      span->ttl = (key.deadline - now - 1) / kGrace * kGrace;
    }
    return;
  }
  span->end = now;
  span->has_expired = change == key_expired;
  span->release = command_behind(traffic, key, host, /*deletes=*/true);
  span = nullptr;
}

void KeyTap::finish(Traffic& traffic, const std::string& declared_key) {
  std::map<std::string, int> uses{{declared_key, 1}};
  std::set<const Call*> unlocks;
  std::set<std::string> released_shapes;  // A program may have a new key for each item.
  for (const Call& call : traffic.calls) {
    if (sets_if_absent(call) && call.words.size() > 1) ++uses[call.words[1]];
  }
  for (const Span& span : spans_) {
    if (span.ttl > 0) unlocks.insert(span.release);
    if (span.acquire == nullptr) continue;
    if (is_script(*span.acquire)) uses[span.key] += span.release != nullptr ? 2 : 1;
    if (sets_if_absent(*span.acquire) && span.release != nullptr) {
      released_shapes.insert(span.acquire->shape);
    }
  }

  std::map<std::string, const Span*> by_key;
  for (const Span& span : spans_) {
    if (span.acquire == nullptr) continue;
    if (uses[span.key] < 2 && !released_shapes.contains(span.acquire->shape)) continue;
    const bool is_by_script =
        is_script(*span.acquire) && span.ttl > 0 && !unlocks.contains(span.acquire);
    if (!is_by_script && !sets_if_absent(*span.acquire)) continue;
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
