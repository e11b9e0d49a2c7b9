// One run for the table: the client A does a job, meets a fault, and has rivals.
//
// A semaphore has a copy of A for each permit. A fault on A hits all of them, so one rival is
// enough for an overlap, and a crash loses every permit.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::suite {

using plan::Faults;
using plan::Ms;

// Where in a job a fault can begin. The values are bits, so that they can form a set.
enum Phase : std::uint16_t {
  kBeforeAcquire = 1 << 0,
  kInAcquire = 1 << 1,  // A command of the acquire is under way. Likewise for the other calls.
  kGranted = 1 << 2,
  kBeforeRenewal = 1 << 3,  // The key has the least time left.
  kInRenewal = 1 << 4,
  kBeforeWrite = 1 << 5,  // A has checked its lease for the last time.
  kBeforeRelease = 1 << 6,
  kInRelease = 1 << 7,
  kBetweenJobs = 1 << 8,
  kAfterRace = 1 << 9,  // A and a rival have asked at once, so the holder may have a bare majority.
  kWhileWaiting = 1 << 10,  // A command of the first rival is under way, and the fault hits it.
  // A's grant follows other writes so closely that the server is still syncing those. With
  // `appendfsync everysec`, it then replies before it has written the key to its AOF.
  kDuringFsync = 1 << 11,
  // A rival just has time to enter. After an earlier onset, the fault may have come to block it.
  kNearEnd = 1 << 12,
};
using Phases = int;

// When a fault begins.
struct Onset {
  Phase phase = kBeforeAcquire;
  model::Trigger when = {};
  model::Trigger when_to_stop = when;  // For a pause or a crash. See plan::Site::between.
};

// What a FaultForm needs to know about a run.
struct Placement {
  std::string victim;  // The client that the fault hits, if it hits one.
  Onset onset;
  Duration size;
  bool heals;  // A fault whose size is not its duration ends soon. Otherwise it stays.
  std::vector<std::string> holders, rivals;
};

// One way in which the fault of a row can happen.
struct FaultForm {
  enum class Target : std::uint8_t { servers, holder, rival };
  Target target = Target::servers;
  Phases for_overlap = 0;   // Where it begins in the runs that look for two holders.
  Phases for_recovery = 0;  // Where it begins in the runs that measure the blocked time.
  std::function<Faults(const Placement&)> faults = [](const Placement&) { return Faults(); };
  // The fault delays replies. One that is just within the client's timeout uses up the lease
  // unnoticed, so it can do harm although a larger one does not.
  bool delays_replies = false;
  bool drops_packets = false;   // It lasts until TCP retransmits, which depends on the seed.
  Duration promotes_after{};    // Until then, a rival is still served by the old master.
  bool has_new_rivals = false;  // Each rival starts when it arrives, and only then connects.
};

struct Rival {
  Duration arrival{}, wait{};
  int attempts = 0;  // If not 0, it spreads this many calls over its wait, and none of them waits.
  std::optional<Duration> job = {};  // The default is Stage::short_job.
  int jobs = 1;                      // It does this many, one after the other.
};

struct Experiment {
  const FaultForm* form = nullptr;
  Onset onset = {};
  Duration size{};
  bool heals = false;  // As in Placement.

  int earlier_jobs = 0;  // A first does this many short jobs, and then sleeps for `idle`.
  Duration idle{};
  Duration job{};
  bool waits = true;   // If false, A makes only one attempt for its job.
  int later_jobs = 0;  // A then tries this many more, each at once and without waiting.

  std::vector<Rival> rivals = {};
  std::uint64_t seed = plan::kTrialSeed;
};

// The lock under test, with the times from which experiments are built.
struct Stage {
  // Simulates a few jobs. `subject` must outlive the stage. Throws like SimRun::run().
  explicit Stage(const plan::Subject& subject);

  // Returns nullopt if the run would exceed a limit of the file format.
  std::optional<model::Scenario> scenario_of(const Experiment& experiment) const;
  Faults faults_of(const Experiment& experiment) const;
  // Returns a rival that comes just after A's grant, and outwaits a delay of this length.
  Rival waiting_rival(Duration delay) const;

  const plan::Subject& subject;
  const plan::TrialParts parts;

  // When A first calls. Clients have connected by then, and a fault can begin before it.
  static constexpr Ms kStart{500};
  Ms round_trip{1};  // The slowest without a fault.
  Ms lead{1};        // The time in which a rival can connect, get a free lock and read the data.
  Ms short_job{1};   // Long enough for a rival to arrive and be refused.
  // The time in which a replica takes over. A Cluster needs up to two timeouts to agree on a
  // failure, and one second covers the delays of a manual failover.
  const Ms takeover{2 * plan::failover_ms(subject.scenario) + 1'000};
  std::optional<Duration> timeout = {};  // When A gives up on a reply, if it does within a TTL.
  std::vector<std::string> keys = {};    // What a holder has on the servers.
};

}  // namespace holdfast::suite
