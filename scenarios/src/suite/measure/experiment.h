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

#include "reports/check/thresholds.h"
#include "scenarios/src/plan/incidents.h"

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
  // The job is so short that its write comes when the key has the least time left.
  kWriteAtRenewal = 1 << 13,
  // Like kGranted, in a second job. A's read then need not open a connection to the resource.
  kGrantedAgain = 1 << 14,
  // A sleeps after a job, and calls again just before the fault ends. So its request is sure to be
  // pending then, on a connection that is already open.
  kWhileIdle = 1 << 15,
};
using Phases = int;
inline constexpr Phases kWhileKeyIsOld = kBeforeRenewal | kWriteAtRenewal | kBeforeWrite;

// When a fault begins.
struct Onset {
  Phase phase = kBeforeAcquire;
  model::Trigger when = {};
  model::Trigger when_to_stop = when;  // For a pause or a crash. See plan::Site::between.
  std::optional<Duration> job = {};    // If set, the job must have this length.
};

// What a FaultVariant needs to know about a run.
struct Placement {
  std::string victim;  // The client that the fault hits, if it hits one.
  Onset onset;
  Duration size;
  bool heals;  // A fault whose size is not its duration ends soon. Otherwise it stays.
  std::vector<std::string> holders, rivals;
  // If set, the servers that failed for good restart, and the network heals, this long after the
  // onset. That is later than any promotion.
  std::optional<Duration> repair_after = {};

  std::optional<Duration> length() const {
    return size > Duration() ? std::optional(size) : std::nullopt;
  }
};

// One set of faults by which a form of an incident can happen.
struct FaultVariant {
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
  bool ignores_size = false;    // It is over at once, although its row has a size.
  bool stops_masters = false;   // They are silent for its size, which can start a failover.
  bool needs_repair = false;    // It lasts until Placement::repair_after.
  bool may_end_early = false;   // That repair may come at any time.
  // The old master replicates until the promotion, so only a grant between that and the client's
  // move to the new master can be lost. That time may be short.
  bool is_planned = false;
  Duration old_master_lingers{};  // How much longer than Stage::takeover it may grant locks.
  Duration critical_size{};       // If not 0, it may do harm although a larger size does not.
};

// A way in which an incident happens, as an operator would name it. Each has its own figures.
struct FaultForm {
  std::string name;  // Empty if its row never has another form.
  std::vector<FaultVariant> variants;
  int servers = 0;  // For RowInfo::counts_servers: how many fail.
};

struct Rival {
  Duration arrival{}, wait{};
  int attempts = 0;  // If not 0, it spreads this many calls over its wait, and none of them waits.
  std::optional<Duration> job = {};  // The default is Stage::short_job.
  int jobs = 1;                      // It does this many, one after the other.
};

struct Experiment {
  static constexpr Ms kUsualStart{500};
  const FaultVariant* variant = nullptr;
  Onset onset = {};
  Duration size{};
  bool heals = false;  // As in Placement.
  std::optional<Duration> repair_after = {};
  Duration patience{};  // Each rival waits this much longer.

  Ms start = kUsualStart;  // When A first calls.
  int earlier_jobs = 0;    // A first does this many short jobs, and then sleeps for `idle`.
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
  Stage(const Stage&) = delete;
  Stage& operator=(const Stage&) = delete;

  // Returns nullopt if the run would exceed a limit of the file format.
  std::optional<model::Scenario> scenario_of(const Experiment& experiment) const;
  Faults faults_of(const Experiment& experiment) const;
  // Returns a rival that comes just after A's grant, and outwaits a delay of this length.
  Rival waiting_rival(Duration delay) const;
  bool can_fail_over() const { return incidents.is_automatic && !incidents.replicas.empty(); }

  const plan::Subject& subject;
  const plan::TrialParts parts;
  const plan::Incidents incidents{parts};

  // When A usually first calls. Clients have connected by then, and a fault can begin before it.
  static constexpr Ms kStart = Experiment::kUsualStart;
  Ms round_trip{1};  // The slowest without a fault.
  Ms lead{1};        // The time in which a rival can connect, get a free lock and read the data.
  Ms short_job{1};   // Long enough for a rival to arrive and be refused.
  // The time in which a replica takes over. A Cluster needs up to two timeouts to agree on a
  // failure, and one second covers the delays of a manual failover.
  const Ms takeover{2 * plan::failover_ms(subject.scenario) + 1'000};
  // The time in which a lock that can recover does so. After a split vote, Sentinel waits for twice
  // its failover-timeout.
  const Duration longest_recovery{
      takeover + parts.long_wait +
      std::max(Duration(check::kLongestRecovery),
               2 * find_server(subject.scenario, incidents.master)->monitor.failover_timeout)};
  // What a run costs besides its events. This limits the random pass to a few thousand of the
  // cheapest runs, or to less than a tenth of a test with a driver.
  const std::int64_t work_of_run = subject.scenario.lock.driver() != nullptr ? 160'000 : 4'000;
  std::optional<Duration> timeout = {};  // When A gives up on a reply, if it does within a TTL.
  std::vector<std::string> keys = {};    // What a holder has on the servers.
};

}  // namespace holdfast::suite
