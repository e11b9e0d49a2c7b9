// Runs that aim at a harm which the random pass finds too seldom, above all with the few runs that
// it has for a driver. tests/scenarios/suite/hard_cells_test.cc has a lock for each. Add no more:
// let a run reveal the instant (observation.h), or let random_pass.cc draw the incident.
#include <algorithm>

#include "scenarios/src/suite/measure/form_meter.h"
#include "scenarios/src/suite/measure/luck.h"
#include "scenarios/src/suite/measure/onsets.h"

namespace holdfast::suite {
namespace {

// A server that loses its fencing counter issues this many tokens again.
constexpr int kJobsBeforeLostCounter = 10;

bool checks_tokens(const Stage& stage) {
  return stage.parts.resource != nullptr && stage.parts.resource->fencing;
}

bool needs_replicas(const Stage& stage) {
  return std::ranges::any_of(stage.subject.scenario.servers,
                             [](const auto& server) { return server.min_replicas_to_write > 0; });
}

// A holder with a bare majority loses the lock when its oldest key expires. Whether a rival takes
// the other keys from it is a race, so this tries several seeds.
WitnessPtr try_bare_majority(FormMeter& meter, Experiment experiment, const Observation& alone) {
  if (!alone.rival_for_minority || alone.rivals_at_losses.empty()) return nullptr;
  experiment.rivals = {*alone.rival_for_minority, alone.rivals_at_ends.front()};
  for (std::uint64_t i = 0; i < kSeedsOfRace; ++i, ++experiment.seed) {
    if (WitnessPtr harm = meter.contest(experiment)) return harm;
  }
  return nullptr;
}

// A holder that stops on a loss never sends its write. With a shorter job, it sends that just
// before the loss, and then cannot call it back.
WitnessPtr try_last_moment_write(FormMeter& meter, Experiment experiment,
                                 const Observation& alone) {
  if (experiment.heals || experiment.onset.job || alone.holds_of_a.empty()) return nullptr;
  const CriticalSection& hold = alone.holds_of_a.back();
  const Duration shorter = std::chrono::floor<Ms>(hold.end - hold.work_begin) - meter.stage().lead;
  if (hold.has_written || shorter <= Duration() || shorter >= experiment.job) return nullptr;
  experiment.onset.job = experiment.job = shorter;
  return meter.contest(experiment);
}

// While a minority is out, a rival may lack a vote, or be delayed as much as the holder was. So the
// holder's loss of its majority shows only if those masters return during its job.
void try_return_during_job(FormMeter& meter, Experiment experiment, const Observation& alone) {
  const Duration first_expiry = Stage::kStart + meter.stage().parts.ttl;
  if (!alone.holds_of_a.empty() && alone.holds_of_a.back().end < first_expiry) return;
  for (const Duration length : alone.ends) {
    experiment.repair_after = length;
    if (meter.contest(experiment)) return;
  }
}

// An acquire that needs the reply of a hung master succeeds if that resumes in time, but has only
// the rest of the TTL. This bisects for the latest such grant.
void try_late_resume(FormMeter& meter, Experiment experiment, const Observation& alone) {
  const Stage& stage = meter.stage();
  const Duration ttl = stage.parts.ttl;
  if (alone.first_grant && *alone.first_grant < Stage::kStart + ttl) return;

  experiment.waits = false;
  const auto is_granted_after = [&](Duration hang) {
    experiment.repair_after = std::chrono::ceil<Ms>(hang);
    return meter.run(experiment)->seen.first_grant.has_value();
  };
  Duration granted = stage.lead, refused = 2 * ttl;

  // Redlock's usual allowance for drift is a hundredth of the TTL.
  while (refused - granted > std::max<Duration>(ttl / 100, stage.lead)) {
    const Duration hang = (granted + refused) / 2;
    (is_granted_after(hang) ? granted : refused) = hang;
  }
  experiment.repair_after = std::chrono::ceil<Ms>(granted);
  meter.contest(experiment);
}

// After its clock has jumped, a master takes its replicas to be lagging. With
// min-replicas-to-write, it then rejects writes, which can cost a holder its renewal. That begins
// up to a second after the jump, at a time that depends on the seed.
void try_rejected_renewal(FormMeter& meter, Experiment experiment) {
  if (!needs_replicas(meter.stage())) return;
  Duration& after_grant = experiment.onset.when.after;
  after_grant = std::max<Duration>(Duration(), after_grant - Ms(900));
  for (; experiment.seed <= kSeedsOfRace && meter.record().tolerance() > Duration();
       ++experiment.seed) {
    meter.try_size(experiment, meter.record().tolerance());
  }
}

// Those rejections can also hit a release. So A keeps doing jobs through that second, and a rival
// then meets the key that is left.
void try_rejected_release(FormMeter& meter, Experiment experiment) {
  if (!needs_replicas(meter.stage())) return;
  constexpr Ms kUntilNextAck(1'000);
  experiment.earlier_jobs = static_cast<int>(kUntilNextAck / experiment.job);
  experiment.rivals = {meter.stage().waiting_rival({})};
  experiment.rivals.front().arrival += kUntilNextAck;
  for (; experiment.seed <= kSeedsOfRace; ++experiment.seed) {
    meter.try_size(experiment, meter.record().largest());
  }
}

// Repeats the experiment at the tolerance, if a client's timeout makes its result a matter of luck.
void try_lucky_seeds(FormMeter& meter, Experiment experiment) {
  const FaultVariant& variant = *experiment.variant;
  std::vector<std::uint64_t> seeds;
  if ((experiment.onset.phase & kWhileKeyIsOld) != 0 && variant.drops_packets) {
    // A renewal that has timed out is sent again, at a time that only the lock knows, and TCP may
    // be slow to repeat that packet too. These percents cover one doubling of its timer in equal
    // ratios.
    for (const int percent : {52, 62, 74, 88}) {
      seeds.push_back(seed_with_slow_tcp(meter.stage().timeout.value() * percent / 100));
    }
  } else if (experiment.onset.phase == kBeforeAcquire && meter.row().id == Row::network_delay) {
    // The order in which late replies arrive can decide how many round trips an acquire needs.
    for (std::uint64_t i = 1; i <= kSeedsOfRace; ++i) seeds.push_back(plan::kTrialSeed + i);
  }
  for (const std::uint64_t seed : seeds) {
    if (meter.record().has_one_holder() || meter.record().tolerance() == Duration()) return;
    experiment.seed = seed;
    meter.try_size(experiment, meter.record().tolerance());
  }
}

// If the longest job is stopped, attacks one that ends just before that.
void try_longest_finished_job(FormMeter& meter, Experiment experiment) {
  const FormRecord& record = meter.record();
  if (!record.has_one_holder() || record.has_completed(record.largest())) return;
  experiment.onset = {};
  experiment.size = record.largest();
  const std::vector<CriticalSection> holds = meter.run(experiment)->seen.holds_of_a;
  if (holds.empty()) return;
  const Duration length = holds.front().end - holds.front().begin - 3 * meter.stage().lead;
  if (length >= Ms(1)) meter.try_size(experiment, rounded_down(length));
}

// A waiter that backs off sleeps longer the longer it has waited, and can oversleep an expiry. So
// two rivals wait through A's job, and the first crashes as soon as it has the lock. Further seeds
// are for the case that the other wins.
void try_crash_after_long_wait(FormMeter& meter, Experiment experiment) {
  const Stage& stage = meter.stage();
  experiment.job = std::min(meter.job(), stage.parts.ttl / 2);
  experiment.onset = {kWhileWaiting, plan::at_hit("B", Failpoint::acquired, 1)};
  experiment.rivals.assign(2, stage.waiting_rival(experiment.job));
  experiment.rivals.back().arrival += stage.lead;
  for (; experiment.seed <= kSeedsOfRace; ++experiment.seed) {
    if (meter.run(experiment)->seen.blocked > stage.parts.ttl / 2) return;
  }
}

// Lets the servers save a key, and then lose its release. They sync their AOF once a second.
void try_lost_release(FormMeter& meter, Experiment experiment) {
  const Stage& stage = meter.stage();
  experiment.earlier_jobs = 0;
  experiment.job = std::min<Duration>(meter.job(), Ms(1'000) + stage.lead);
  experiment.rivals = {stage.waiting_rival({})};
  experiment.rivals.front().arrival += experiment.job + stage.lead;
  meter.contest(experiment);
}

// Lets the servers lose what earlier jobs have written. If that includes a fencing counter, the
// resource rejects every job until the counter has caught up.
void try_lost_counter(FormMeter& meter, Experiment experiment) {
  const Stage& stage = meter.stage();
  experiment.earlier_jobs = checks_tokens(stage) ? kJobsBeforeLostCounter : 1;
  if (experiment.onset.phase == kBetweenJobs) {
    experiment.onset = after_jobs(stage, experiment.earlier_jobs);
  }
  experiment.idle = stage.lead + experiment.variant->promotes_after;
  if (meter.run(experiment)->seen.has_ordered_tokens) {
    // The fencing tokens kept rising, perhaps only because failed acquires during the recovery
    // raised the fencing counter again. Repeat the run, and let the client idle for longer.
    experiment.idle += plan::kResync;
    if (experiment.earlier_jobs == 1 || meter.run(experiment)->seen.has_ordered_tokens) return;
  }

  experiment.job = meter.job();
  experiment.later_jobs = experiment.earlier_jobs;
  meter.run(experiment);
}

// Lets a master that is being replaced issue tokens that its successor never sees. The resource
// then rejects the jobs of a rival there until the second counter has caught up.
void try_forked_counter(FormMeter& meter, Experiment experiment) {
  const Stage& stage = meter.stage();
  if (!checks_tokens(stage)) return;
  experiment.later_jobs = kJobsBeforeLostCounter - 1;
  Rival& rival = experiment.rivals.emplace_back(stage.waiting_rival({}));
  rival.arrival += kJobsBeforeLostCounter * (experiment.job + 3 * stage.lead);
  if (meter.run(experiment)->seen.has_ordered_tokens) return;

  rival.job = meter.job();
  rival.jobs = kJobsBeforeLostCounter;
  meter.run(experiment);
}

// A grant that waits for a replica to return uses up a part of the lease. How much depends on where
// in an attempt that return falls, so this moves a caller's attempts across it in steps.
void try_slow_confirmation(FormMeter& meter, Experiment experiment) {
  constexpr int kSteps = 16;  // One of them comes within about 6 % of the longest wait.
  const Stage& stage = meter.stage();
  const Duration ttl = stage.parts.ttl, attempt = stage.timeout.value_or(ttl / 4);
  const bool can_outlast_lease = !stage.parts.has_watchdog && meter.job() + attempt >= ttl;
  if (!can_outlast_lease || stage.incidents.replicas.empty() || experiment.seed > 1) return;

  const FaultVariant& variant = *experiment.variant;
  const FormRecord& record = meter.record();
  const Duration repair = variant.promotes_after + stage.takeover + ttl;
  if (variant.needs_repair) experiment.repair_after = repair;
  const Duration cycle = attempt + stage.subject.scenario.lock.options.retry;
  for (int step = 0; step < kSteps; ++step) {
    if (!record.has_one_holder() && record.tolerance() == Duration()) return;
    const Duration size = variant.ignores_size ? Duration() : record.tolerance();
    Rival caller = stage.waiting_rival(size);
    caller.arrival += std::chrono::ceil<Ms>(experiment.job + cycle * step / kSteps);
    caller.wait += repair + plan::kUntilDemoted + plan::kResync;
    caller.job = meter.job();
    experiment.rivals = {caller};
    meter.try_size(experiment, size);
  }
}

// Keeps the lock in use while the old master lingers. Its writes after the promotion still reach
// the other replicas, which then need a full sync before they can confirm a WAIT.
void try_diverged_replicas(FormMeter& meter, Experiment experiment) {
  if (experiment.variant->old_master_lingers == Duration()) return;
  // Twenty jobs outlast the second after which a Sentinel redirects the replicas.
  Rival steady = meter.stage().waiting_rival({});
  steady.job = std::min<Duration>(meter.job(), Ms(100));
  steady.jobs = 20;
  experiment.rivals = {steady};
  meter.contest(experiment);
}

}  // namespace

std::vector<Duration> FormMeter::critical_sizes(const Experiment& experiment) const {
  const Phase phase = experiment.onset.phase;
  const bool has_late_reply = experiment.variant->delays_replies && phase != kBeforeRelease;
  std::vector<Duration> sizes{experiment.variant->critical_size};
  const auto add_below = [&](Duration time) {
    sizes.push_back(rounded_down(time - 2 * stage_.lead));
  };

  // A lock notices a grant that comes after its lease, but not one that comes just before. It may
  // keep a few percent of its TTL for clock drift.
  const Duration lease = stage_.parts.ttl - std::min(job_ / 2, stage_.parts.ttl / 20);
  if (has_late_reply || phase == kInAcquire) add_below(lease);
  // Likewise, a reply that comes just before the client's timeout uses up the lease unnoticed.
  if (has_late_reply && stage_.timeout) add_below(*stage_.timeout);
  // That time may have to cover two round trips, and TCP can double an outage.
  if (has_late_reply) add_below(stage_.timeout.value_or(lease) / 2);
  return sizes;
}

void FormMeter::sleep_until_latest_grant(Experiment& experiment) {
  Experiment probe = experiment;
  probe.job = std::min<Duration>(job_, stage_.short_job);
  const auto is_granted = [&](Duration idle) {
    probe.idle = idle;
    const WitnessPtr alone = run(probe);
    return alone->seen.holds_of_a.size() > 1 && !alone->seen.holds_of_a[1].is_from_new_master;
  };

  const FaultVariant& variant = *experiment.variant;
  const Duration resolution =
      std::max<Duration>(stage_.lead, variant.is_planned ? Duration() : job_ / 50);
  Duration granted = stage_.lead;
  Duration refused = stage_.takeover + variant.old_master_lingers + stage_.lead;
  if (is_granted(refused)) {
    granted = refused;
  } else if (is_granted(granted)) {
    while (refused - granted > resolution) {
      const Duration middle = std::chrono::floor<Ms>((granted + refused) / 2);
      (is_granted(middle) ? granted : refused) = middle;
    }
  }
  experiment.idle = granted;
}

WitnessPtr FormMeter::aim_at_harmless(const Experiment& experiment, const Observation& alone) {
  const bool delays_writes = row_.id == Row::network_delay || row_.id == Row::partition;
  const WitnessPtr harm = delays_writes ? try_last_moment_write(*this, experiment, alone) : nullptr;
  return harm ? harm : try_bare_majority(*this, experiment, alone);
}

void FormMeter::aim_at_data(Experiment experiment, const Observation& seen) {
  if (!record_.lacks_damage() || experiment.rivals.empty()) return;
  Experiment slow_rival = experiment;
  slow_rival.rivals.back().arrival +=
      std::chrono::floor<Ms>(std::max(Duration(), seen.after_overlap - stage_.lead));
  run(slow_rival);

  const Duration shorter = std::chrono::ceil<Ms>(seen.before_overlap) + stage_.round_trip;
  if (!record_.lacks_damage() || shorter >= experiment.job) return;
  experiment.job = shorter;
  run(experiment);
}

void FormMeter::aim_at_return(const Experiment& experiment, const Observation& alone) {
  try_return_during_job(*this, experiment, alone);
  if (!is_settled()) try_late_resume(*this, experiment, alone);
}

void FormMeter::aim_at_tolerance(const Experiment& experiment) {
  const Phase phase = experiment.onset.phase;
  const Row row = row_.id;
  if (stage_.timeout) try_lucky_seeds(*this, experiment);
  if (row == Row::long_work && phase == kGranted) try_longest_finished_job(*this, experiment);
  if (row == Row::server_clock && phase == kBeforeRenewal) try_rejected_renewal(*this, experiment);
}

void FormMeter::aim_at_recovery(const Experiment& experiment) {
  const Phase phase = experiment.onset.phase;
  const bool hits_servers = experiment.variant->target == FaultVariant::Target::servers;
  if (phase == kBetweenJobs && hits_servers) {
    try_lost_release(*this, experiment);
    try_lost_counter(*this, experiment);
  }
  if (phase == kBeforeRelease && hits_servers && (row_.needs_promotion || row_.stops_masters)) {
    try_slow_confirmation(*this, experiment);
  }
  if (phase == kBeforeAcquire && row_.id == Row::failover) {
    try_lost_counter(*this, experiment);
    try_diverged_replicas(*this, experiment);
  }
  if (phase == kBeforeAcquire && row_.id == Row::split_brain) try_forked_counter(*this, experiment);
  if (phase == kGranted && row_.id == Row::server_clock) try_rejected_release(*this, experiment);
  if (phase == kGranted && row_.id == Row::client_crash) {
    try_crash_after_long_wait(*this, experiment);
  }
}

}  // namespace holdfast::suite
