// The rows in which a replica is promoted.
#include <algorithm>
#include <tuple>

#include "scenarios/src/suite/measure/form_parts.h"

namespace holdfast::suite {
namespace {

using model::PartitionMode;
using plan::Hosts;
using plan::kUntilDemoted;
using plan::Promotion;

// A replica acknowledges its master's writes once a second, so a shorter lag goes unnoticed.
constexpr Ms kLongestLag{1'000};

// Finds the longest sleep between two jobs after which the old master still grants A the lock,
// although a fault began after the first. Its second job then reaches furthest into the new
// master's time.
void sleep_until_latest_grant(FormMeter& meter, Experiment& experiment) {
  const Stage& stage = meter.stage();
  Experiment probe = experiment;
  probe.job = std::min<Duration>(meter.job(), stage.short_job);
  const auto is_granted = [&](Duration idle) {
    probe.idle = idle;
    const WitnessPtr alone = meter.run(probe);
    return alone->seen.holds_of_a.size() > 1 && !alone->seen.holds_of_a[1].is_from_new_master;
  };

  const FaultVariant& variant = *experiment.variant;
  const Duration resolution =
      std::max<Duration>(stage.lead, variant.is_planned ? Duration() : meter.job() / 50);
  Duration granted = stage.lead;
  Duration refused = stage.takeover + variant.old_master_lingers + stage.lead;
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
constexpr Attack kLatestGrant{
    .name = "latest grant", .phases = kBetweenJobs, .prepare = sleep_until_latest_grant};

// A rival that comes after the promotion meets what the new master has kept of A's job.
void try_rival_after_promotion(FormMeter& meter, Experiment experiment) {
  experiment.rivals = {meter.stage().waiting_rival({})};
  experiment.rivals.front().arrival += experiment.job + experiment.variant->promotes_after;
  meter.contest(experiment);
}
constexpr Attack kRivalAfterPromotion{.name = "rival after the promotion",
                                      .phases = ~kBetweenJobs,
                                      .recovery = try_rival_after_promotion};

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
constexpr Attack kDivergedReplicas{
    .name = "diverged replicas", .phases = kBeforeAcquire, .recovery = try_diverged_replicas};

constexpr Attack kUnreplicatedCounter{
    .name = "unreplicated counter", .phases = kBeforeAcquire, .recovery = try_lost_counter};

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
constexpr Attack kForkedCounter{
    .name = "forked counter", .phases = kBeforeAcquire, .recovery = try_forked_counter};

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
    caller.wait += repair + kUntilDemoted + plan::kResync;
    caller.job = meter.job();
    experiment.rivals = {caller};
    meter.try_size(experiment, size);
  }
}

// The incidents that replace the first master that has replicas.
class Failovers {
 public:
  explicit Failovers(const Stage& stage) : stage_(stage) {}

  Forms failovers() const {
    if (replicas().empty()) return {};
    Variants dead = dead_masters({}, {}, {last_replica()}), handovers{planned({last_replica()})};
    if (!incidents_.is_automatic) {
      dead.push_back(dead_masters({}, {}, by_name()).front());
      handovers.push_back(planned(by_name()));
    }

    Variants all_lag, some_lag;
    for (const Duration lag : {Duration(stage_.lead), Duration(kLongestLag)}) {
      std::ranges::move(dead_masters(replicas(), lag, {last_replica()}),
                        std::back_inserter(all_lag));
    }
    for (const Hosts& some : some_replicas()) {
      std::ranges::move(dead_masters(some, kLongestLag, {some.front()}),
                        std::back_inserter(some_lag));
    }

    // A Cluster's usual failover waits until its replica has caught up.
    if (!scenario_.cluster) handovers.push_back(planned_after_lag(replicas()));

    Forms forms{{"dead master", dead},
                {"all replicas lag", all_lag},
                {"some replicas lag", some_lag},
                {"planned failover", handovers},
                {"hung master", hung_masters()}};
    if (scenario_.cluster) {
      Variants forced{planned({last_replica()}, "force"), planned({last_replica()}, "takeover")};
      for (const Hosts& some : some_replicas()) {
        forced.push_back(planned_after_lag(some, "takeover"));
      }
      forms.push_back({"forced failover", forced});
    }
    std::erase_if(forms, [](const FaultForm& form) { return form.variants.empty(); });
    return forms;
  }

  Forms split_brains() const {
    if (replicas().empty()) return {};
    Forms forms{{"isolated master", splits({})}};
    Variants on_each_side;
    for (auto end = replicas().begin() + 1; end != replicas().end(); ++end) {
      std::ranges::move(splits({replicas().begin(), end}), std::back_inserter(on_each_side));
    }
    if (!on_each_side.empty()) forms.push_back({"replica on each side", on_each_side});
    if (incidents_.is_automatic) return forms;

    // If the old master stays writable, only a new process reaches the new one.
    FaultVariant writable = variant(plan::kNameMovesAfter, [*this](const Placement& at) {
      return incidents_.second_master({at.onset.when, at.repair_after}, by_name());
    });
    writable.has_new_rivals = true;
    forms.push_back({"host name moves", {writable}});
    return forms;
  }

 private:
  const Hosts& replicas() const { return incidents_.replicas; }
  const std::string& last_replica() const { return replicas().back(); }
  Promotion by_name() const { return {.replica = last_replica(), .moves_name = true}; }

  // Returns one replica for each set of settings that can matter once it is a master.
  Hosts distinct_replicas() const {
    const auto settings = [&](const std::string& name) {
      const model::ServerSpec& one = *find_server(scenario_, name);
      return std::tuple(one.version, one.clock_offset, one.clock_ppm, one.min_replicas_to_write,
                        one.min_replicas_max_lag, one.directives, one.disabled_commands);
    };
    Hosts distinct;
    for (const std::string& one : replicas()) {
      if (std::ranges::count(distinct, settings(one), settings) == 0) distinct.push_back(one);
    }
    return distinct;
  }

  // Returns groups of replicas, from one replica up to all but one. For each size, there is one
  // group that begins with each of distinct_replicas().
  std::vector<Hosts> some_replicas() const {
    std::vector<Hosts> groups;
    for (const std::string& first : distinct_replicas()) {
      Hosts group{first};
      for (const std::string& other : replicas()) {
        if (other == first) continue;
        groups.push_back(group);
        group.push_back(other);
      }
    }
    return groups;
  }

  // Returns the choices of Sentinels that fail with the master. If that loss prevents the failover,
  // they may also have a machine of their own, so that fewer Sentinels never look safer.
  std::vector<Hosts> lost_sentinels() const {
    if (incidents_.needs_local_sentinel) return {incidents_.local_sentinel, {}};
    return {incidents_.local_sentinel};
  }

  FaultVariant variant(Duration promotes_after,
                       std::function<Faults(const Placement&)> faults) const {
    const Phases race = stage_.parts.masters.size() > 1 ? kAfterRace : 0;
    return {.for_overlap = kBeforeAcquire | kWhileHolding | kBetweenJobs | race,
            .for_recovery = kBeforeAcquire | kInAcquire | kBeforeRelease,
            .faults = std::move(faults),
            .promotes_after = promotes_after,
            .needs_repair = true};
  }

  // The master dies `lag` after it has last reached the `lagging` replicas.
  Variants dead_masters(const Hosts& lagging, Duration lag, const Promotion& promotion) const {
    Variants variants;
    for (const Hosts& sentinels : lost_sentinels()) {
      const auto faults = [=, *this](const Placement& at) {
        const plan::Timing death{delayed(at.onset.when, lag), at.repair_after};
        // The replicas must miss the key of the race's winner.
        const model::Trigger lags_from = at.onset.phase == kAfterRace
                                             ? model::Trigger{.at = Stage::kStart - Ms(1)}
                                             : at.onset.when;
        return plan::joined(incidents_.lag(lagging, {lags_from, at.repair_after}),
                            incidents_.dead_master(death, promotion, sentinels));
      };
      variants.push_back(variant(
          promotion.moves_name ? Duration(plan::kNameMovesAfter) : lag + stage_.lead, faults));

      // Replicas that keep up lack only a write that is under way.
      if (lagging.empty()) variants.back().for_overlap = kWhileHolding;
    }
    return variants;
  }

  // The master hangs for good, as a dead machine does. Or it resumes after the failover, and runs
  // the commands that have waited in its sockets.
  Variants hung_masters() const {
    const Promotion usual{.replica = last_replica(), .after = stage_.lead};
    Variants variants = in_both_orders(stage_, hung_master(usual));
    if (!incidents_.is_automatic) variants.push_back(hung_master(by_name()));

    FaultVariant resuming = ending_after_takeover(variants.front());
    resuming.for_overlap = 0;  // The meter itself ends the others wherever that could do harm.
    variants.push_back(resuming);
    return variants;
  }

  FaultVariant hung_master(const Promotion& promotion) const {
    const Duration delay = promotion.moves_name ? plan::kNameMovesAfter : stage_.lead;
    FaultVariant hang = variant(delay, [=, *this](const Placement& at) {
      return incidents_.hung_master({at.onset.when, at.repair_after}, promotion);
    });
    hang.for_overlap = kBeforeAcquire | kInAcquire | kWhileHolding | kWhileIdle;
    hang.for_recovery = kInAcquire | kBeforeRelease;
    return hang;
  }

  FaultVariant planned(const Promotion& promotion, const std::string& mode = {}) const {
    const Duration delay = promotion.moves_name ? plan::kNameMovesAfter : stage_.lead;
    FaultVariant handover = variant(delay, [=, *this](const Placement& at) {
      return incidents_.planned_failover(at.onset.when, promotion, mode);
    });
    handover.for_overlap |= kInAcquire;
    handover.needs_repair = false;
    handover.is_planned = true;

    // A process that is connected to the old master may stay there until Sentinel demotes it.
    if (!incidents_.local_sentinel.empty()) {
      handover.has_new_rivals = true;
      handover.old_master_lingers = kUntilDemoted;
    }
    return handover;
  }

  // Promotes the first of the `lagging` replicas. A Cluster's takeover needs no election, so it can
  // do that although another replica has the key.
  FaultVariant planned_after_lag(const Hosts& lagging, const std::string& mode = {}) const {
    FaultVariant handover = planned({lagging.front()}, mode);
    handover.for_overlap = kBeforeAcquire | kWhileHolding;
    handover.for_recovery = 0;
    handover.faults = [=, *this](const Placement& at) {
      const model::Trigger later = delayed(at.onset.when, stage_.lead);
      return plan::joined(incidents_.lag(lagging, {at.onset.when, kLongestLag}),
                          incidents_.planned_failover(later, {lagging.front()}, mode));
    };
    return handover;
  }

  // Returns splits that leave the master and the `kept` replicas with the holders or the rivals.
  Variants splits(const Hosts& kept) const {
    Variants variants;
    for (Hosts hosts : lost_sentinels()) {
      hosts.insert(hosts.begin(), kept.begin(), kept.end());
      hosts.insert(hosts.begin(), incidents_.master);
      variants.push_back(split(hosts, PartitionMode::refuse, stage_.lead));
      variants.push_back(split(hosts, PartitionMode::hold, stage_.lead));
      variants.push_back(isolating_holders(hosts, stage_.lead));
      variants.push_back(healing(split(hosts, PartitionMode::refuse, stage_.lead)));
      if (incidents_.is_automatic) continue;

      // After one TTL, the key has expired on the side on which the holder cannot renew it.
      variants.push_back(split(hosts, PartitionMode::refuse, stage_.parts.ttl));
      variants.push_back(isolating_holders(hosts, stage_.parts.ttl + stage_.lead));
    }
    return variants;
  }

  // `hosts` stay with the holders. An operator promotes a replica after `delay`.
  FaultVariant split(const Hosts& hosts, PartitionMode mode, Duration delay) const {
    return variant(delay, [=, *this](const Placement& at) {
      plan::Sides sides{at.holders, at.rivals, mode};
      sides.first.insert(sides.first.end(), hosts.begin(), hosts.end());
      return incidents_.split_brain(sides, {at.onset.when, at.repair_after},
                                    {last_replica(), delay});
    });
  }

  FaultVariant isolating_holders(const Hosts& hosts, Duration delay) const {
    FaultVariant isolated = split(hosts, PartitionMode::hold, delay);
    isolated.for_overlap = kWhileHolding;
    isolated.for_recovery = kBetweenJobs;
    isolated.faults = [with_holders = isolated.faults](Placement at) {
      std::swap(at.holders, at.rivals);
      return with_holders(at);
    };
    return isolated;
  }

  // Lets a split heal after the failover. The new master then has replicas again, so WAIT succeeds
  // there, while a holder may still have a grant of the old master.
  FaultVariant healing(FaultVariant lasting) const {
    lasting.for_overlap = kGranted | kBetweenJobs;
    lasting.for_recovery = kBeforeRelease;
    if (!incidents_.local_sentinel.empty()) lasting.old_master_lingers = kUntilDemoted;
    return ending_after_takeover(lasting);
  }

  FaultVariant ending_after_takeover(FaultVariant lasting) const {
    lasting.needs_repair = false;
    lasting.faults = [faults = lasting.faults, length = stage_.takeover](Placement at) {
      at.repair_after = length;
      return faults(at);
    };
    return lasting;
  }

  const Stage& stage_;
  const plan::Incidents& incidents_ = stage_.incidents;
  const model::Scenario& scenario_ = stage_.subject.scenario;
};

}  // namespace

const Attack kSlowConfirmation{
    .name = "slow confirmation", .phases = kBeforeRelease, .recovery = try_slow_confirmation};

Forms failovers(const Stage& stage) {
  return with({&kLatestGrant, &kUnreplicatedCounter, &kDivergedReplicas, &kRivalAfterPromotion,
               &kSlowConfirmation},
              Failovers(stage).failovers());
}

Forms split_brains(const Stage& stage) {
  return with({&kLatestGrant, &kLostRelease, &kLostCounter, &kForkedCounter, &kRivalAfterPromotion,
               &kSlowConfirmation},
              Failovers(stage).split_brains());
}

Variants in_both_orders(const Stage& stage, const FaultVariant& hang) {
  const plan::Incidents& incidents = stage.incidents;
  if (!stage.subject.scenario.cluster || incidents.replicas.empty()) return {hang};

  FaultVariant clients_first = hang;
  clients_first.for_recovery = 0;
  clients_first.faults = [&incidents, faults = hang.faults](const Placement& at) {
    const auto length = at.length() ? at.length() : at.repair_after;
    return plan::joined(faults(at), incidents.late_news({at.onset.when, length}));
  };
  return {hang, clients_first};
}

}  // namespace holdfast::suite
