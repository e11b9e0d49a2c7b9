// The two interfaces through which FaultScheduler drives a simulated or live run.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/src/faults/active_faults.h"
#include "sim/core/kernel.h"

namespace holdfast::faults {

class FaultRecorder;

// The Action::kind of fault timers. It is hashed into the fingerprint of a simulated run.
inline constexpr std::uint32_t kFaultAction = 0x0fa17;
// The Action::kind of the next occurrence of a recurring fault. A run need not wait for it.
inline constexpr std::uint32_t kRecurrenceAction = 0x0fa18;

enum class Outcome : std::uint8_t {
  verified,    // The fault was observed to take effect.
  unverified,  // The fault is in place but has affected nothing yet.
  no_effect,   // Nothing changed, so there is nothing to heal.
};

struct Injection {
  Outcome outcome = Outcome::verified;
  std::string note = {};  // What was observed, or why the fault had no effect.
};

// Provides the clock, timers and history of a run.
class FaultHost {
 public:
  virtual ~FaultHost() = default;
  virtual Instant now() = 0;
  virtual void set_timer(Instant at, sim::Action action) = 0;
  virtual void record(const history::Event& event, Instant at, std::string_view note) = 0;
  // Returns true if the client's process has completed all steps and renews no lock.
  virtual bool has_finished(history::ActorId /*client*/) { return false; }
  virtual std::string leader() { return {}; }  // Resolves FaultSpec::on_leader in a live run.
  // Injects a cancel fault, which acts on a client's program and so needs no injector.
  virtual Injection cancel_call(const ResolvedFault& /*fault*/) { return {Outcome::no_effect}; }
  // Called when a fault is scheduled, and again when its last timed step has run.
  virtual void fault_scheduled() {}
  virtual void fault_completed() {}
};

struct Support {
  std::string reason = {};  // Why the fault is unsupported. Empty if it is supported.
  explicit operator bool() const { return reason.empty(); }
};

// Applies faults to processes and links. An injector calls recorder().began() and ended() at the
// exact moment of a change, so that the history orders the change correctly with its consequences.
class FaultInjector {
 public:
  virtual ~FaultInjector() = default;

  // Checks whether the fault can be injected. The other functions receive only supported faults.
  virtual Support supports(const model::FaultSpec& fault) const = 0;
  // Applies a fault, which active() already includes. The target of a restart is always down.
  // This and heal() receive the parts of a split, one by one.
  virtual Injection inject(const ResolvedFault& fault) = 0;
  // Reverts a fault, which active() no longer includes. Overlapping faults must stay in effect.
  virtual void heal(const ResolvedFault& fault) = 0;
  // Returns for how much longer the data that a healed partition has lost waits for TCP to send it
  // again. The injector records the end of the symptom after that.
  virtual Duration time_to_retransmit(const ResolvedFault& /*partition*/) { return {}; }
  // Sends the clients of a promoted replica's first master to that replica. inject() does so
  // itself, unless the promotion moves a host name.
  virtual void redirect(const ResolvedFault& /*promotion*/) {}
  // Makes a server that is not paused a replica of the promoted one. Does nothing if it is down.
  virtual void demote(const std::string& /*server*/, const ResolvedFault& /*promotion*/) {}
  // Returns true if the target process is running or paused.
  virtual bool is_running(const ResolvedFault& fault) = 0;

  // Replaces inject() when a client pauses or kills itself at a failpoint that it hit at `at`.
  virtual void await_self_injection(const ResolvedFault& /*fault*/, Instant /*at*/) {}
  // Gives the injector a last chance to verify a fault, when the fault or the run ends.
  virtual void verify(const ResolvedFault& /*fault*/) {}

 protected:
  const ActiveFaults& active() const { return *active_; }
  FaultRecorder& recorder() const { return *recorder_; }

 private:
  friend class FaultScheduler;
  const ActiveFaults* active_ = nullptr;
  FaultRecorder* recorder_ = nullptr;
};

}  // namespace holdfast::faults
