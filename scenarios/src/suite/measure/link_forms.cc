// The rows in which a client does not get its replies in time.
#include <algorithm>
#include <utility>

#include "scenarios/src/suite/measure/form_parts.h"

namespace holdfast::suite {
namespace {

using model::Direction;
using model::Partition;
using model::PartitionMode;
using plan::Hosts;
// Returns the hosts to which a client may talk about the lock.
Hosts redis_hosts(const Stage& stage) {
  const model::Scenario& scenario = stage.subject.scenario;
  if (!scenario.cluster && scenario.sentinels.empty()) return stage.parts.masters;
  Hosts all = server_names(scenario);
  all.insert(all.end(), scenario.sentinels.begin(), scenario.sentinels.end());
  return all;
}

Variants lost_links(const Stage& stage) {
  const auto cut = [&](PartitionMode mode, Direction direction = Direction::both) {
    return on_links(stage, Partition{mode, direction});
  };
  // A first acquire may load its script on each master by itself. Only a later one sets all keys
  // at once, so that they all age while the replies are missing.
  constexpr Phases kBeforeReplies = kInAcquire | kInRenewal | kBetweenJobs;
  Variants variants{{.target = Target::holder,
                     .for_overlap = kBeforeCalls,
                     .for_recovery = kBeforeRelease | kInAcquire | kWhileWaiting,
                     .faults = cut(PartitionMode::refuse)},
                    {.target = Target::holder,
                     .for_overlap = kBeforeRenewal | kInAcquire | kInRenewal,
                     .for_recovery = kBeforeCalls,
                     .faults = cut(PartitionMode::hold),
                     .delays_replies = true,
                     .drops_packets = true},
                    {.target = Target::holder,
                     .for_overlap = kBeforeRenewal | kAtCommands,
                     .for_recovery = kInAcquire,
                     .faults = cut(PartitionMode::stall)},
                    {.target = Target::holder,
                     .for_overlap = kBeforeReplies,
                     .for_recovery = kInAcquire,
                     .faults = cut(PartitionMode::buffer, Direction::to_client),
                     .delays_replies = true},
                    {.target = Target::holder,
                     .for_overlap = kBeforeReplies,
                     .faults = cut(PartitionMode::hold, Direction::to_client),
                     .delays_replies = true,
                     .drops_packets = true}};

  // A client that has lost its Sentinels or the other nodes too needs longer to return.
  if (redis_hosts(stage) != stage.parts.masters) {
    for (const PartitionMode mode : {PartitionMode::refuse, PartitionMode::hold}) {
      const auto from_all = [&stage, mode](const Placement& at) {
        return Faults{stage.incidents.split({{at.victim}, {}, mode}, {at.onset.when, at.size})};
      };
      variants.push_back({.target = Target::holder,
                          .for_overlap = kBeforeRenewal,
                          .for_recovery = kBeforeRelease,
                          .faults = from_all,
                          .drops_packets = mode == PartitionMode::hold});
    }
  }

  const std::size_t masters = stage.parts.masters.size(), majority = masters / 2 + 1;
  if (majority == masters) return variants;

  // A client that still reaches a minority retries at other times.
  for (FaultVariant variant : {variants[0], variants[1]}) {
    variant.for_overlap = variant.for_recovery = kBeforeCalls;
    variant.faults = [from_all = variant.faults, majority](const Placement& at) {
      Faults faults = from_all(at);
      faults.resize(majority);
      return faults;
    };
    variants.push_back(std::move(variant));
  }
  return variants;
}

}  // namespace

Forms network_delays(const Stage& stage) {
  const auto delay = [&stage](Direction direction, const Hosts& hosts) {
    return [&stage, direction, hosts](const Placement& at) {
      const Duration by = direction == Direction::both ? at.size / 2 : at.size;
      Faults faults;
      for (const std::string& host : hosts) {
        faults.push_back({model::Delay{by, direction}, at.victim, host, at.onset.when,
                          at.heals ? std::optional(stage.lead) : std::nullopt});
      }
      return faults;
    };
  };

  // After an earlier job, an acquire needs fewer round trips, and so outlasts a longer delay. A
  // short delay then also hits the request itself, and not only the opening of its connection.
  const Hosts& masters = stage.parts.masters;
  const auto late_replies = delay(Direction::to_client, masters);
  Variants to_redis{{.target = Target::holder,
                     .for_overlap = kBeforeCalls | kBetweenJobs,
                     .for_recovery = kBeforeAcquire,
                     .faults = late_replies,
                     .delays_replies = true},
                    {.target = Target::holder,
                     .for_overlap = kBeforeCalls,
                     .for_recovery = kBeforeCalls | kBetweenJobs,
                     .faults = delay(Direction::to_server, masters),
                     .delays_replies = true}};

  // A delay can end after it has hit an attempt and its clean-up, but not the next attempt. A
  // reply that just misses the timeout then arrives during that one.
  if (stage.timeout) {
    to_redis.push_back({.target = Target::holder,
                        .for_overlap = kInAcquire,
                        .faults =
                            [&stage, late_replies](const Placement& at) {
                              Faults faults = late_replies(at);
                              for (auto& one : faults) one.duration = *stage.timeout + stage.lead;
                              return faults;
                            },
                        .critical_size = rounded_down(*stage.timeout * 3 / 2)});
  }
  Forms forms{{"slow link to Redis", to_redis}};
  if (stage.parts.resource == nullptr) return forms;

  Hosts all = redis_hosts(stage);
  all.push_back(stage.subject.scenario.guarded_server.name);
  constexpr Phases kBeforeAccesses = kBeforeAcquire | kBetweenJobs | kWhileWorking | kInRenewal;
  Variants to_all{{.target = Target::holder,
                   .for_overlap = kBeforeAccesses,
                   .for_recovery = kBeforeAcquire,
                   .faults = delay(Direction::to_client, all),
                   .delays_replies = true},
                  {.target = Target::holder,
                   .for_overlap = kBeforeAccesses | kGrantedAgain,
                   .for_recovery = kBeforeWrite,
                   .faults = delay(Direction::to_server, all),
                   .delays_replies = true},
                  {.target = Target::holder,
                   .for_overlap = kBeforeRenewal,
                   .faults = delay(Direction::both, all)}};
  forms.push_back({"all links slow", to_all});
  return forms;
}

Forms partitions(const Stage& stage) {
  Hosts resource;
  if (stage.parts.resource != nullptr) resource = {stage.subject.scenario.guarded_server.name};
  const auto cut_off = [&](PartitionMode mode) {
    return [&stage, resource, mode](const Placement& at) {
      return Faults{stage.incidents.split({{at.victim}, resource, mode}, {at.onset.when, at.size})};
    };
  };

  // A client whose packets are lost in only one direction retries at other times.
  Hosts all = redis_hosts(stage);
  all.insert(all.end(), resource.begin(), resource.end());
  const auto one_way = [&](Direction direction) {
    return [all, direction](const Placement& at) {
      Faults faults;
      for (const std::string& host : all) {
        faults.push_back(
            {Partition{PartitionMode::hold, direction}, at.victim, host, at.onset.when, at.size});
      }
      return faults;
    };
  };
  Variants variants{{.target = Target::holder,
                     .for_overlap = kWhileWorking | kInAcquire | kInRenewal,
                     .for_recovery = kBeforeCalls | kBeforeWrite,
                     .faults = cut_off(PartitionMode::hold),
                     .delays_replies = true,
                     .drops_packets = true},
                    {.target = Target::holder,
                     .for_overlap = kWhileWorking,
                     .for_recovery = kBeforeRelease | kInAcquire,
                     .faults = cut_off(PartitionMode::refuse)},
                    {.target = Target::holder,
                     .for_overlap = kBeforeAcquire | kBeforeRenewal,
                     .faults = one_way(Direction::to_client),
                     .delays_replies = true,
                     .drops_packets = true},
                    {.target = Target::holder,
                     .for_overlap = kBeforeRenewal,
                     .faults = one_way(Direction::to_server),
                     .drops_packets = true}};
  return {{"", variants}};
}

Forms outages(const Stage& stage) {
  const FaultVariant rejected{.target = Target::holder,
                              .for_overlap = kBeforeAcquire | kWhileHolding,
                              .for_recovery = kBeforeRelease,
                              .faults = on_links(stage, plan::rejected_writes())};
  const FaultVariant hang{.for_overlap = before_return(stage),
                          .for_recovery = kInAcquire | kBeforeRelease,
                          .faults =
                              [&stage](const Placement& at) {
                                return stage.parts.on_masters(model::Pause{}, "", at.onset.when,
                                                              at.size);
                              },
                          .stops_masters = true};
  return {{"Redis unreachable", lost_links(stage)},
          {"writes rejected", {rejected}},
          {"Redis hangs", in_both_orders(stage, hang)}};
}

Forms dropped_replies(const Stage& stage) {
  return only({.target = Target::holder,
               .for_overlap = kAtCommands,
               .for_recovery = kAtCommands | kWhileWaiting,
               .faults = on_links(stage, model::DropReply{.then_reset = true})});
}

}  // namespace holdfast::suite
