// The clients and faults from which the planned trials are built. In each trial, A holds the lock
// first, and the others want it. Lengths are in percent of the TTL.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/plan/subject.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::plan {

using Clients = std::vector<model::ClientSpec>;
using Faults = std::vector<model::FaultSpec>;

// The pause after a warm-up acquire, in which a fault on the next acquire can begin.
inline constexpr Ms kAfterWarmUp(400);

struct TrialParts {
  // Throws like Subject::stored_key().
  explicit TrialParts(const Subject& subject);

  // Returns `share` percent of the TTL, but at least 1 ms: a fault of length 0 is invalid in a
  // file.
  Ms percent(std::int64_t share) const { return std::max(Ms(1), Ms(to_ms(ttl) * share / 100)); }

  // Returns true if the lock may decide by itself when to give up, as a project's function does.
  bool has_own_wait() const {
    return claims.waiting == history::Waiting::once ||
           claims.waiting == history::Waiting::undeclared;
  }

  model::Step acquire_step(Ms wait) const { return plan::acquire_step(scenario, key, wait); }
  // Returns a client that takes the lock once. It reads the resource before its work and writes it
  // afterwards, so that a second holder can cause a lost update or a stale write.
  model::ClientSpec client(const char* name, Ms start, Ms wait, Duration length) const;
  model::ClientSpec holder(int work) const { return client("A", {}, long_wait, percent(work)); }
  model::ClientSpec waiter(int work, Ms start = {}) const {
    return client("B", start + percent(25), long_wait, percent(work));
  }
  // Prepends an acquire that opens the client's connections and loads its scripts.
  model::ClientSpec warmed_up(model::ClientSpec client) const;
  // Divides the client's work among `count` + 1 parts, with an extend between each two. Does
  // nothing if the lock cannot extend, or has a watchdog.
  model::ClientSpec extending(model::ClientSpec client, int count) const;

  // Returns a workload of `clients` with an epilogue (see add_epilogue()). For a semaphore, adds
  // copies of the first client, which take the other permits.
  // The epilogue allows for faults that end within two TTLs, or within `outage`.
  Workload workload(Clients clients, Duration outage = {}) const;

  // Applies a fault to every master, or to the link from `client` to every master.
  Faults on_masters(const model::Fault& effect, const std::string& client,
                    const model::Trigger& when, std::optional<Duration> duration = {}) const;

  // Returns a client that tries `count` times, and at once releases what it gets.
  model::ClientSpec poller(const char* name, Ms start, Ms interval, int count) const;

  const model::Scenario& scenario;
  const history::LockClaims claims;
  const std::string key;
  const model::GuardedSpec* const resource;  // May be null.
  const bool aborts_on_loss;
  // For an application, set after a run has shown the TTL.
  Duration ttl = scenario.lock.options.ttl;
  const bool has_watchdog = scenario.lock.options.watchdog;
  // A library's timeouts take seconds, whatever the TTL. This wait leaves time to retry after one.
  const Ms long_wait =
      percent(400) + Ms(10'000 + failover_ms(scenario) + 2 * to_ms(scenario.lock.options.retry));
  std::vector<std::string> masters = scenario.lock.nodes;
};

inline model::Trigger at_hit(const char* client, Failpoint point, std::size_t nth, Ms after = {}) {
  return {.on = {{client, point, nth}}, .after = after};
}

inline model::FaultSpec on_process(model::Fault effect, const std::string& name,
                                   model::Trigger when, std::optional<Duration> duration = {}) {
  return {
      .effect = std::move(effect), .target = name, .when = std::move(when), .duration = duration};
}

// Takes faults from TrialParts::on_masters(), one per master, and keeps those for the largest
// minority of the masters. Returns none if there are fewer than three.
inline Faults on_minority(Faults faults) {
  faults.erase(faults.begin(), faults.end() - (std::ssize(faults) - 1) / 2);
  return faults;
}

// How long a crashed program or server of an application stays down.
inline constexpr Ms kDowntime(1'000);

// Returns an error that Redis can give to every write. OOM is none: it spares DEL and PEXPIRE.
inline model::ErrorReply rejected_writes() {
  return {"MISCONF Errors writing to the AOF file: No space left on device", /*writes_only=*/true};
}

inline Faults joined(Faults first, const Faults& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// Returns `first`, followed by the steps of `second`.
inline model::ClientSpec followed_by(model::ClientSpec first, const model::ClientSpec& second) {
  first.steps.insert(first.steps.end(), second.steps.begin(), second.steps.end());
  return first;
}

// Returns `caller` as a client that shares the process of the client `owner`.
inline model::ClientSpec in_process_of(const char* owner, model::ClientSpec caller) {
  caller.process = owner;
  return caller;
}

}  // namespace holdfast::plan
