// The rows whose incident hits the servers, and needs no promotion.
#include <algorithm>

#include "reports/text/plain_text.h"
#include "scenarios/src/suite/measure/form_parts.h"
#include "scenarios/src/suite/measure/onsets.h"

namespace holdfast::suite {
namespace {

using model::Fault;

// A clock that jumps back keeps a key for as much longer.
void use_largest_jump(const FormMeter& meter, const Experiment&, std::vector<Duration>& sizes) {
  sizes = {meter.record().largest()};
}
constexpr Attack kLargestJump{.name = "largest jump", .recovery_sizes = use_largest_jump};

// A replica acknowledges once a second.
constexpr Ms kUntilNextAck{1'000};

bool needs_replicas(const Stage& stage) {
  return std::ranges::any_of(stage.subject.scenario.servers,
                             [](const auto& server) { return server.min_replicas_to_write > 0; });
}

// After its clock has jumped, a master takes its replicas to be lagging, for a part of the next
// second. With min-replicas-to-write, it then rejects writes. A keeps doing jobs through that time,
// and waits for each. The rival comes afterwards, and meets what a rejected release left.
void try_rejected_writes(FormMeter& meter, Experiment experiment) {
  if (!needs_replicas(meter.stage())) return;
  experiment.earlier_jobs = static_cast<int>(kUntilNextAck / experiment.job);
  experiment.rivals = {meter.stage().waiting_rival({})};
  experiment.rivals.front().arrival += kUntilNextAck;
  for (; experiment.seed <= kSeedsOfRace; ++experiment.seed) {
    meter.try_size(experiment, meter.record().largest());
  }
}
constexpr Attack kRejectedWrites{.name = "writes rejected after a jump",
                                 .recovery = try_rejected_writes};

// Those rejections can also cost a holder its renewal. They begin up to a second after the jump, at
// a time that depends on the seed.
void try_rejected_renewal(FormMeter& meter, Experiment experiment) {
  if (!needs_replicas(meter.stage())) return;
  Duration& after_grant = experiment.onset.when.after;
  after_grant = std::max<Duration>(Duration(), after_grant - kUntilNextAck * 9 / 10);
  for (; experiment.seed <= kSeedsOfRace && meter.record().tolerance() > Duration();
       ++experiment.seed) {
    meter.try_size(experiment, meter.record().tolerance());
  }
}
constexpr Attack kRejectedRenewal{.name = "renewal rejected after a jump",
                                  .phases = kBeforeRenewal,
                                  .after_overlap = try_rejected_renewal};

// A release races with the resets of restarted masters. With five of them, it fails on a majority
// in one run of five. Fourteen seeds find that 19 times out of 20.
std::uint64_t seeds_of_resets(const FormMeter& meter, const Experiment& experiment) {
  const plan::TrialParts& parts = meter.stage().parts;
  const bool races = parts.masters.size() > 1 && experiment.variant->ignores_size;
  return races && meter.record().blocked() < parts.ttl ? 14 : 1;
}
constexpr Attack kRacingResets{
    .name = "racing resets", .phases = kBeforeRelease, .seeds = seeds_of_resets};

// Lets the servers save a key, and then lose its release. They sync their AOF once a second.
void try_lost_release(FormMeter& meter, Experiment experiment) {
  const Stage& stage = meter.stage();
  experiment.job = std::min<Duration>(meter.job(), Ms(1'000) + stage.lead);
  experiment.rivals = {stage.waiting_rival({})};
  experiment.rivals.front().arrival += experiment.job + stage.lead;
  meter.contest(experiment);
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
constexpr Attack kReturnDuringJob{.name = "return during the job", .ends = try_return_during_job};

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
constexpr Attack kLateResume{.name = "late resume", .ends = try_late_resume};

// Returns `failure` on `count` masters: the first ones, or the last.
PlacedFaults on_minority(const Stage& stage, const Fault& failure, std::size_t count,
                         bool are_last) {
  return [&stage, failure, count, are_last](const Placement& at) {
    const auto& when = at.onset.when;
    Faults faults =
        std::holds_alternative<model::Crash>(failure)
            ? stage.parts.on_masters(model::Crash{.restart_after = at.repair_after}, "", when)
            : stage.parts.on_masters(failure, "", when, at.repair_after);
    if (are_last) std::ranges::reverse(faults);
    faults.resize(count);
    return faults;
  };
}

Variants minority_variants(const Stage& stage, std::size_t count) {
  Variants variants;
  for (const Fault& failure :
       {Fault(model::Crash{}), Fault(plan::rejected_writes()), Fault(model::Pause{})}) {
    // A crash that ends belongs to the row of restarts.
    std::vector<const Attack*> attacks;
    if (!std::holds_alternative<model::Crash>(failure)) attacks = {&kReturnDuringJob};

    // A lock may ask its masters in turn. The first ones then delay its keys and renewals, and the
    // last ones use up the keys that it has already set.
    variants.push_back({.for_overlap = kBeforeCalls | kGranted | kAfterRace,
                        .for_recovery = kBeforeCalls,
                        .faults = on_minority(stage, failure, count, /*are_last=*/false),
                        .needs_repair = true,
                        .attacks = attacks});
    variants.push_back({.for_overlap = kBeforeAcquire,
                        .faults = on_minority(stage, failure, count, /*are_last=*/true),
                        .needs_repair = true,
                        .attacks = attacks});
  }
  variants.back().attacks.push_back(&kLateResume);

  // After a split vote, even a lock that asks all masters at once awaits the hung ones.
  FaultVariant before_race = variants.back();
  before_race.for_overlap = kAfterRace;
  before_race.faults = [hang = before_race.faults](Placement at) {
    at.onset.when = {.at = Stage::kStart - Ms(1)};
    return hang(at);
  };
  before_race.attacks = {&kLateResume};
  variants.push_back(std::move(before_race));
  return variants;
}

}  // namespace

const Attack kLostRelease{
    .name = "lost release", .phases = kBetweenJobs, .recovery = try_lost_release};
const Attack kLostCounter{
    .name = "lost counter", .phases = kBetweenJobs, .recovery = try_lost_counter};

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

// A jump is the worst way for a clock to gain a given time, so these rows need no drift.
Forms server_clocks(const Stage& stage) {
  const auto jump = [&stage](int sign) {
    return [&stage, sign](const Placement& at) {
      return stage.parts.on_masters(model::ClockChange{.step = sign * at.size}, "", at.onset.when);
    };
  };
  return with({&kLargestJump, &kRejectedWrites, &kRejectedRenewal},
              {{"jump ahead",
                {{.for_overlap = kBeforeAcquire | kWhileHolding | kNearEnd,
                  .for_recovery = kGranted,
                  .faults = jump(1)}}},
               {"jump back",
                {{.for_overlap = kBeforeAcquire | kGranted,
                  .for_recovery = kGranted,
                  .faults = jump(-1)}}}});
}

Forms minority_outages(const Stage& stage) {
  Forms forms;
  for (std::size_t count = 1; 2 * count < stage.parts.masters.size(); ++count) {
    forms.push_back({report::counted(count, "server"), minority_variants(stage, count),
                     static_cast<int>(count)});
  }
  return forms;
}

Forms restarts(const Stage& stage, plan::Stop stop) {
  using plan::Stop;
  const auto restart = [&stage](Stop how) {
    return [&stage, how](const Placement& at) {
      return stage.incidents.restart(how, at.onset.when, at.size);
    };
  };
  Variants variants{{.for_overlap = kWhileHolding | kAtCommands,
                     .for_recovery = kAtCommands | kGranted | kBeforeRelease | kBetweenJobs,
                     .faults = restart(stop)}};

  // A server can die after it has saved a key, and before it replies.
  const auto always_syncs = [&](const std::string& master) {
    return find_server(stage.subject.scenario, master)->persistence ==
           model::Persistence::aof_always;
  };
  const auto before_reply = [&stage, stop](const Placement& at) {
    return plan::joined(stage.incidents.restart(stop, delayed(at.onset.when, stage.round_trip)),
                        on_links(stage, model::DropReply{})(at));
  };
  if (std::ranges::all_of(stage.parts.masters, always_syncs)) {
    variants.push_back({.for_recovery = kInAcquire, .faults = before_reply});
  }

  // A server may just have saved its data, and so keep the key of a call that fails.
  const auto saves_now_and_then = [](const model::ServerSpec& server) {
    return server.persistence != model::Persistence::none &&
           server.persistence != model::Persistence::aof_always;
  };
  if (std::ranges::any_of(stage.subject.scenario.servers, saves_now_and_then)) {
    variants.front().for_overlap |= kDuringFsync;
    variants.push_back(
        {.for_recovery = kAtCommands | kBeforeRelease, .faults = restart(Stop::orderly)});
  }

  // A lost key does most harm if the servers return at once. A downtime also keeps a holder from
  // renewing and releasing.
  for (FaultVariant& variant : variants) variant.ignores_size = true;
  variants.push_back({.for_overlap = before_return(stage),
                      .for_recovery = kBeforeAcquire | kBeforeRelease,
                      .faults = restart(stop),
                      .stops_masters = true});

  // A failover can hide a master's downtime, but not if its replicas have lost their power too.
  const plan::Incidents& incidents = stage.incidents;
  if (stop == Stop::power_loss && stage.can_fail_over()) {
    const auto with_replicas = [&incidents, stop](const Placement& at) {
      Faults faults = incidents.restart(stop, at.onset.when, at.size);
      for (const std::string& replica : incidents.replicas) {
        faults.emplace_back(model::FaultSpec(faults.front())).target = replica;
      }
      return faults;
    };
    variants.push_back(
        {.for_overlap = kWhileHolding, .faults = with_replicas, .stops_masters = true});
  }
  return with({&kLostRelease, &kLostCounter, &kRacingResets, &kSlowConfirmation}, {{"", variants}});
}

// If no master may evict, the runs have no fault. The row stays, so that it gets worse when someone
// changes the policy.
Forms evictions(const Stage& stage) {
  // The probe has no keys for the built-in lock. Only a volatile policy needs the main one's name.
  std::vector<std::string> lock_keys = stage.keys;
  const auto& all_servers = stage.subject.scenario.servers;
  if (std::ranges::count(all_servers, model::Evicts::keys_with_ttl, &model::ServerSpec::evicts) >
      0) {
    const std::string main_key = stage.subject.stored_key(stage.parts.key);
    std::erase(lock_keys, main_key);
    lock_keys.insert(lock_keys.begin(), main_key);
  }
  const FaultVariant all_keys{.for_overlap = kWhileHolding,
                              .for_recovery = kGranted | kBetweenJobs,
                              .faults = [&stage, lock_keys](const Placement& at) {
                                return stage.incidents.eviction_of_all(lock_keys, at.onset.when);
                              }};
  Variants variants{all_keys};
  const std::size_t keys =
      stage.keys.size() == 1 ? 0 : stage.incidents.evictions(stage.keys, {}).size();
  for (std::size_t i = 0; i < keys; ++i) {
    variants.emplace_back(all_keys).faults = [&stage, i](const Placement& at) {
      return stage.incidents.evictions(stage.keys, at.onset.when).at(i);
    };
  }
  return with({&kLostRelease, &kLostCounter}, {{"", variants}});
}

Forms slot_migrations(const Stage& stage) {
  const model::Scenario& scenario = stage.subject.scenario;
  if (!scenario.cluster) return {};

  // Clients get ASK for this long. That is longer than their usual retries.
  constexpr Ms kLength{1'000};
  const model::MigrateSlot migration{stage.subject.stored_key(stage.parts.key)};
  Variants variants;
  for (const model::ServerSpec& server : scenario.servers) {
    if (!server.replica_of.empty() || server.name == stage.incidents.master) continue;
    variants.push_back({.for_overlap = kBeforeAcquire | kWhileHolding,
                        .for_recovery = kBeforeAcquire | kBeforeRelease,
                        .faults = [=, target = server.name](const Placement& at) {
                          return Faults{
                              plan::on_process(migration, target, at.onset.when, kLength)};
                        }});
  }
  return variants.empty() ? Forms() : Forms{{"", variants}};
}

}  // namespace holdfast::suite
