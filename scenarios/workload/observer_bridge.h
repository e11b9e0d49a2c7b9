// ObserverBridge: turns what the lock core tells its Observer into events of the history.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <holdfast/lock.h>
#include <holdfast/observer.h>

#include "scenarios/workload/recorder.h"

namespace holdfast::workload {

Duration request_timeout(const LockOptions& options);

// Answers that a try to acquire, and a release, await one after the other, each within the node
// deadline. The lock core's: a script and, with replicas, a WAIT.
struct AnswersInTurn {
  int acquire = 2;
  int release = 2;
};

class ObserverBridge final : public Observer {
 public:
  ObserverBridge(Recorder& recorder, const LockOptions& options, AnswersInTurn answers,
                 history::ActorId actor, std::uint32_t incarnation)
      : recorder_(recorder),
        options_(options),
        answers_(answers),
        actor_(actor),
        incarnation_(incarnation) {}

  void on_event(const LockEvent& event) override;
  history::GrantId grant(std::uint64_t acquisition) const {
    return grant_id(actor_, incarnation_, acquisition);
  }
  // Of the acquire that is called next: its wait, which bounds the call, and its own TTL, if any.
  void expect(Duration wait, std::optional<Duration> ttl) {
    wait_ = wait;
    ttl_ = ttl.value_or(Duration::zero());
  }

  // One lock of an acquire_all(), as far as that has come.
  struct Member {
    std::uint64_t acquisition = 0;
    std::string key = {};
    AcquireOutcome outcome = AcquireOutcome::cancelled;  // of itself, when it failed
  };
  // An acquire_all() of so many keys is called next. Until end_all() its locks are part of one
  // call: nobody is told of one that it has; what it gives back it has never had.
  void begin_all(Duration wait, std::size_t keys);
  std::vector<Member> end_all();  // by acquisition

 private:
  // True when the event is the inner business of the acquire_all() that is under way.
  bool on_member_event(const LockEvent& event);
  void on_acquire_event(const LockEvent& event);
  void on_lease_event(const LockEvent& event);
  void put(history::Kind kind, const LockEvent& event, std::int64_t a = 0, std::int64_t b = 0);
  // Longest that one acquire and one release may take, in time during which the process runs.
  Duration acquire_bound(Duration wait) const;
  Duration release_bound() const;

  Recorder& recorder_;
  const LockOptions& options_;
  AnswersInTurn answers_;
  history::ActorId actor_;
  std::uint32_t incarnation_;
  Duration wait_{};
  Duration ttl_{};
  std::int64_t attempts_ = 0;  // of the present acquire call
  bool all_ = false;           // an acquire_all() is under way
  std::vector<Member> members_ = {};
};

}  // namespace holdfast::workload
