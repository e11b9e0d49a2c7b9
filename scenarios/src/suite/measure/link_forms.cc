// The rows in which a client does not get its replies in time.
#include <algorithm>
#include <utility>

#include "scenarios/src/suite/measure/form_parts.h"
#include "scenarios/src/suite/measure/slow_tcp.h"

namespace holdfast::suite {
namespace {

using model::Direction;
using model::Partition;
using model::PartitionMode;
using plan::Hosts;
using Sizes = std::vector<Duration>;

// Returns the largest size that stays below `limit` in spite of jitter.
Duration just_below(const Stage& stage, Duration limit) {
  return rounded_down(limit - 2 * stage.lead);
}

bool has_late_reply(const Experiment& experiment) {
  return experiment.variant->delays_replies && experiment.onset.phase != kBeforeRelease;
}

// A lock notices a grant that comes after its lease, but not one that comes just before. It may
// keep a few percent of its TTL for clock drift.
void add_late_grant(const FormMeter& meter, const Experiment& experiment, Sizes& sizes) {
  const Stage& stage = meter.stage();
  const Duration lease = stage.parts.ttl - std::min(meter.job() / 2, stage.parts.ttl / 20);
  if (has_late_reply(experiment) || experiment.onset.phase == kInAcquire) {
    sizes.push_back(just_below(stage, lease));
  }
  // The lease may have to cover two round trips, and TCP can double an outage.
  if (has_late_reply(experiment) && !stage.timeout) sizes.push_back(just_below(stage, lease / 2));
}

// Likewise, a reply that comes just before the client's timeout uses up the lease unnoticed.
void add_reply_within_timeout(const FormMeter& meter, const Experiment& experiment, Sizes& sizes) {
  const Stage& stage = meter.stage();
  if (!has_late_reply(experiment) || !stage.timeout) return;
  sizes.insert(sizes.end(),
               {just_below(stage, *stage.timeout), just_below(stage, *stage.timeout / 2)});
}
constexpr Attack kReplyWithinTimeout{.name = "reply within the timeout",
                                     .overlap_sizes = add_reply_within_timeout};

// A reply that just misses the timeout makes the client clean up, and then arrives during its next
// attempt. With a longer delay, that attempt would fail too.
void add_reply_after_timeout(const FormMeter& meter, const Experiment&, Sizes& sizes) {
  sizes.push_back(rounded_down(meter.stage().timeout.value() * 3 / 2));
}
constexpr Attack kReplyAfterTimeout{.name = "reply just after the timeout",
                                    .overlap_sizes = add_reply_after_timeout};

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
constexpr Attack kLastMomentWrite{.name = "write at the last moment",
                                  .if_harmless = try_last_moment_write};

// A lock that has lost its lease may remove its key while the holder still waits for the reply to
// its last write. Whether that request gets through depends on the random times of its retries.
void try_clean_up_during_write(FormMeter& meter, Experiment experiment) {
  // These find a result that the retries have in one run of ten, 19 times out of 20.
  constexpr std::uint64_t kSeedsOfRetries = 30;
  const Stage& stage = meter.stage();
  if (!experiment.variant->delays_replies || !stage.timeout || !stage.parts.has_watchdog) return;
  for (; experiment.seed <= kSeedsOfRetries; ++experiment.seed) {
    experiment.size = meter.record().tolerance();
    if (experiment.size == Duration()) return;
    if (!meter.run(experiment)->seen.rivals_at_losses.empty()) {
      meter.try_size(experiment, experiment.size);
    }
  }
}
constexpr Attack kCleanUpDuringWrite{.name = "clean-up during the write",
                                     .phases = kGranted,
                                     .after_overlap = try_clean_up_during_write};

// A holder that waits for the reply to its write must go on renewing, however short its job.
std::uint64_t seeds_of_lost_retries(const FormMeter& meter, const Experiment& experiment) {
  return experiment.variant->drops_packets && meter.stage().timeout ? kSeedsOfSlowTcp : 1;
}
constexpr Attack kLostRetries{.name = "lost retries of a renewal",
                              .phases = kBeforeRenewal | kWriteAtRenewal | kBeforeWrite,
                              .seeds = seeds_of_lost_retries};

// The order in which late replies arrive can decide how many round trips an acquire needs.
void try_racing_replies(FormMeter& meter, Experiment experiment) {
  if (experiment.variant->delays_replies && meter.stage().timeout) {
    meter.confirm_tolerance(std::move(experiment));
  }
}
constexpr Attack kRacingReplies{
    .name = "racing replies", .phases = kBeforeAcquire, .after_overlap = try_racing_replies};

// A client's timeout and its retries race with those of TCP, so the slowest TCP is not always the
// worst.
void try_ordinary_tcp(FormMeter& meter, Experiment experiment) {
  if (experiment.variant->drops_packets && meter.stage().timeout) {
    meter.confirm_tolerance(std::move(experiment));
  }
}
constexpr Attack kOrdinaryTcp{
    .name = "ordinary TCP",
    .phases = kInAcquire | kBeforeRenewal | kWriteAtRenewal | kBeforeWrite,
    .after_overlap = try_ordinary_tcp};

// A client may try a release several times before it leaves its key behind.
void add_doubled_outages(const FormMeter& meter, const Experiment&, Sizes& sizes) {
  const Stage& stage = meter.stage();
  while (sizes.size() > 1 && 2 * sizes.back() < stage.parts.ttl) sizes.push_back(2 * sizes.back());
}
constexpr Attack kOutlastedRetries{.name = "outlasted retries",
                                   .recovery_sizes = add_doubled_outages};

const Attacks kOnLostLinks{&kLateGrant, &kReplyWithinTimeout, &kLostRetries, &kOrdinaryTcp,
                           &kOutlastedRetries};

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

const Attack kLateGrant{.name = "late grant", .overlap_sizes = add_late_grant};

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

  // A delay can end after it has hit an attempt and its clean-up, but not the next attempt.
  if (stage.timeout) {
    to_redis.push_back({.target = Target::holder,
                        .for_overlap = kInAcquire,
                        .faults =
                            [&stage, late_replies](const Placement& at) {
                              Faults faults = late_replies(at);
                              for (auto& one : faults) one.duration = *stage.timeout + stage.lead;
                              return faults;
                            },
                        .attacks = {&kReplyAfterTimeout}});
  }
  Forms forms{{"slow link to Redis", to_redis}};
  if (stage.parts.resource == nullptr) return with({&kLateGrant, &kReplyWithinTimeout}, forms);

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
  forms.push_back(
      with({&kLastMomentWrite, &kRacingReplies, &kCleanUpDuringWrite}, {{"all links slow", to_all}})
          .front());
  return with({&kLateGrant, &kReplyWithinTimeout}, forms);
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
  return with(kOnLostLinks, with({&kLastMomentWrite}, {{"", variants}}));
}

Forms outages(const Stage& stage) {
  const FaultVariant rejected{.target = Target::holder,
                              .for_overlap = kWhileHolding,
                              .for_recovery = kBeforeRelease,
                              .faults = on_links(stage, plan::rejected_writes())};
  const FaultVariant hang{.for_overlap = before_return(stage),
                          .for_recovery = kInAcquire | kBeforeRelease,
                          .faults =
                              [&stage](const Placement& at) {
                                return stage.parts.on_masters(model::Pause{}, "", at.onset.when,
                                                              at.size);
                              },
                          .stops_masters = true,
                          .attacks = {&kSlowConfirmation}};
  return with(kOnLostLinks, {{"Redis unreachable", lost_links(stage)},
                             {"writes rejected", {rejected}},
                             {"Redis hangs", in_both_orders(stage, hang)}});
}

Forms dropped_replies(const Stage& stage) {
  return only({.target = Target::holder,
               .for_overlap = kAtCommands,
               .for_recovery = kAtCommands | kWhileWaiting,
               .faults = on_links(stage, model::DropReply{.then_reset = true})});
}

}  // namespace holdfast::suite
