// Acquiring: what the ways to acquire have in common, between the nodes' answers and the caller.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/lock/round.h"

namespace holdfast {
inline constexpr Duration kStopPollInterval = std::chrono::milliseconds(20);
}

namespace holdfast::acquiring {

struct Attempt {
  AcquireOutcome outcome = AcquireOutcome::unreachable;
  Tally<NodeReply> tally = {};  // of the round that decided
  std::int64_t fencing_token = 0;
};

// Why too few nodes said yes.
AcquireOutcome failure(const Tally<NodeReply>& tally);
// The tries since the last that could tell that somebody has the lock.
struct OutageWindow {
  std::optional<Instant> began = {};  // the end of the first
  Instant lasted_until = {};          // and of the last one
};

// For how long an acquire goes on trying: LockOptions::wait and patience.
class RetryPolicy {
 public:
  RetryPolicy(const LockOptions& options, Instant called) noexcept
      : called_(called), ends_(called + options.wait), bears_(options.unavailable_timeout) {}
  // Whether there is to be another try after `last`, which ended at `now`.
  bool outlasts(const Attempt& last, Instant now);
  Instant ends() const noexcept { return ends_; }

  // -- where others try for it, too
  const OutageWindow& silence() const noexcept { return silence_; }
  // Whether theirs lasts for too long since this one's call; one try alone, perhaps followed by a
  // long pause, does not show it.
  bool is_over(const OutageWindow& theirs, Instant now) const noexcept;
  // Not before.
  Instant may_be_over(const OutageWindow& theirs) const noexcept;
  void take_over(const OutageWindow& theirs) noexcept { silence_ = theirs; }

 private:
  Instant called_;
  Instant ends_;
  std::optional<Duration> bears_;  // nodes that do not tell that the lock is taken
  OutageWindow silence_;
};
// Every node has answered, and none holds our token: there is nothing to release.
bool wrote_nothing(const Tally<NodeReply>& tally);
// "n1: yes; n2: held by another owner; n3: no answer yet"
std::string describe(const Attempt& last, const std::vector<Endpoint>& endpoints);

// Tells `listener`, if any, of a try that was in vain. False: it wants no other.
bool may_go_on(AttemptListener* listener, const Attempt& last, const ClientContext& context);

void tell_called(ClientContext& context, std::uint64_t acquisition, std::string_view key,
                 Instant at);
void tell_sent(const LeaseState& lease, Instant t1);
void tell_checked(const LeaseState& lease, Instant t2, Instant valid_until);
AcquireResult fail(ClientContext& context, std::uint64_t acquisition, Instant called,
                   const std::string& key, AcquireResult result);

// The end of the pause before the next try, `give_up` at the latest.
Instant next_try(Env& env, const LockOptions& options, Instant give_up);
// Sleeps until `until`; ends early, within 20 ms, when `stop` is requested.
Task<void> pause(Env& env, Instant until, std::stop_token stop);

// When this client has just left the lock to others who wait: until they have had their turn,
// `give_up` at the latest, or soon after `stop` was requested.
Task<void> let_others_first(std::shared_ptr<ClientContext> context, std::string key,
                            Instant give_up, std::stop_token stop);

// The promise begins; the watchdog runs from here on, even while the caller stands still before it
// has got its lease.
Task<AcquireResult> hand_over(std::shared_ptr<LeaseState> lease, const Attempt& won,
                              Instant called);

}  // namespace holdfast::acquiring
