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

Forms failovers(const Stage& stage) { return Failovers(stage).failovers(); }

Forms split_brains(const Stage& stage) { return Failovers(stage).split_brains(); }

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
