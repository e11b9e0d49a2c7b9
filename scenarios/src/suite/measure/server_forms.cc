// The rows whose incident hits the servers, and needs no promotion.
#include <algorithm>

#include "reports/text/plain_text.h"
#include "scenarios/src/suite/measure/form_parts.h"

namespace holdfast::suite {
namespace {

using model::Fault;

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
    const bool may_end_early = !std::holds_alternative<model::Crash>(failure);

    // A lock may ask its masters in turn. The first ones then delay its keys and renewals, and the
    // last ones use up the keys that it has already set.
    variants.push_back({.for_overlap = kBeforeCalls | kGranted | kAfterRace,
                        .for_recovery = kBeforeCalls,
                        .faults = on_minority(stage, failure, count, /*are_last=*/false),
                        .needs_repair = true,
                        .may_end_early = may_end_early});
    variants.push_back({.for_overlap = kBeforeAcquire,
                        .faults = on_minority(stage, failure, count, /*are_last=*/true),
                        .needs_repair = true,
                        .may_end_early = may_end_early});
  }

  // After a split vote, even a lock that asks all masters at once awaits the hung ones.
  FaultVariant before_race = variants.back();
  before_race.for_overlap = kAfterRace;
  before_race.faults = [hang = before_race.faults](Placement at) {
    at.onset.when = {.at = Stage::kStart - Ms(1)};
    return hang(at);
  };
  variants.push_back(std::move(before_race));
  return variants;
}

}  // namespace

// A jump is the worst way for a clock to gain a given time, so these rows need no drift.
Forms server_clocks(const Stage& stage) {
  const auto jump = [&stage](int sign) {
    return [&stage, sign](const Placement& at) {
      return stage.parts.on_masters(model::ClockChange{.step = sign * at.size}, "", at.onset.when);
    };
  };
  return {
      {"jump ahead",
       {{.for_overlap = kBeforeAcquire | kWhileHolding | kNearEnd,
         .for_recovery = kGranted,
         .faults = jump(1)}}},
      {"jump back",
       {{.for_overlap = kBeforeAcquire | kGranted, .for_recovery = kGranted, .faults = jump(-1)}}}};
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
  return {{"", variants}};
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
  return {{"", variants}};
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
