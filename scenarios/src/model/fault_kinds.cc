// The syntax and the description of each fault kind. read_fault_options.cc validates the options.
#include "scenarios/src/model/fault_kinds.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <ratio>

#include <holdfast/detail/assert.h>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"
#include "scenarios/src/model/trigger.h"

namespace holdfast::model {
namespace {

constexpr bool kNeedsRunningTarget = true;

// `definition` names the object in scenario.schema.json, and `noun` names it in errors.
ObjectKeys fault_keys(std::string_view definition, std::string_view noun,
                      std::vector<std::string_view> own) {
  own.insert(own.end(), {"at", "on", "after", "probability", "within", "every"});
  return {definition, noun, own, {own.front()}};
}

// clang-format off
const std::array<FaultKind, std::variant_size_v<Fault>> kFaultKinds = std::to_array<FaultKind>({
    {Pause{}, FaultTarget::process, Symptom::paused,
     fault_keys("fault_pause", "a pause fault", {"pause", "thread", "for"}),
     kNeedsRunningTarget},
    {Crash{}, FaultTarget::process, Symptom::crashed,
     fault_keys("fault_crash", "a crash fault",
                {"crash", "power_loss", "restart_after", "persistence", "orderly"}),
     kNeedsRunningTarget},
    {Restart{}, FaultTarget::node, Symptom::started,
     fault_keys("fault_restart", "a restart fault",
                {"restart", "persistence", "replica_of", "orderly"})},
    {ClockChange{}, FaultTarget::process, Symptom::clock_changed,
     fault_keys("fault_clock", "a clock fault",
                {"clock", "step", "slew", "rate_ppm", "freeze", "for"})},
    {Partition{}, FaultTarget::link, Symptom::partitioned,
     fault_keys("fault_partition", "a partition fault", {"partition", "direction", "mode", "for"})},
    {Reset{}, FaultTarget::link, Symptom::disconnected,
     fault_keys("fault_reset", "a reset fault", {"reset"})},
    {Delay{}, FaultTarget::link, Symptom::slow_replies,
     fault_keys("fault_delay", "a delay fault", {"delay", "by", "direction", "for"})},
    {DropReply{}, FaultTarget::link, Symptom::failed_replies,
     fault_keys("fault_drop_reply", "a drop_reply fault", {"drop_reply", "count", "reset"})},
    {Promote{}, FaultTarget::server, Symptom::promoted,
     fault_keys("fault_promote", "a promote fault",
                {"promote", "name_moves_after", "old_master_demoted_after",
                 "old_master_returns_after", "replicas_follow_after"}),
     kNeedsRunningTarget},
    {Evict{}, FaultTarget::server, Symptom::none,
     fault_keys("fault_evict", "an evict fault", {"evict", "key"}),
     kNeedsRunningTarget},
    {Flush{}, FaultTarget::server, Symptom::none,
     fault_keys("fault_flush", "a flush fault", {"flush"}),
     kNeedsRunningTarget},
    {ErrorReply{}, FaultTarget::server, Symptom::failed_replies,
     fault_keys("fault_error", "an error fault",
                {"error", "text", "writes_only", "client", "for"})},
    {SlowFsync{}, FaultTarget::server, Symptom::slow_replies,
     fault_keys("fault_slow_fsync", "a slow_fsync fault", {"slow_fsync", "by", "for"})},
    {Failover{}, FaultTarget::node, Symptom::promoted,
     fault_keys("fault_failover", "a failover fault", {"failover", "mode", "master"}),
     kNeedsRunningTarget},
    {MigrateSlot{}, FaultTarget::server, Symptom::failed_replies,
     fault_keys("fault_migrate_to", "a migrate_to fault", {"migrate_to", "key", "for"}),
     kNeedsRunningTarget},
    {Cancel{}, FaultTarget::process, Symptom::none,
     fault_keys("fault_cancel", "a cancel fault", {"cancel"})},
});
// clang-format on

// Describes each kind.
struct FaultDescriber {
  const std::string& target;
  const std::string& peer;
  const RandomDuration& random_duration;

  std::string link(Direction direction) const {
    if (direction == Direction::to_server) return fmt::format("from {} to {}", target, peer);
    if (direction == Direction::to_client) return fmt::format("from {} to {}", peer, target);
    return fmt::format("between {} and {}", target, peer);
  }
  static std::string with(std::optional<Persistence> persistence) {
    if (persistence == Persistence::none) return " without persistence";
    return persistence ? " with persistence " + kPersistenceNames.word(*persistence) : "";
  }

  std::string operator()(const Pause& pause) const {
    if (!pause.thread) return "pause " + target;
    return fmt::format("pause the {} of {}", kThreadRoleNames.word(*pause.thread), target);
  }
  std::string operator()(const Crash& crash) const {
    std::string text = (crash.power_loss ? "cut the power of " : "crash ") + target;
    if (crash.orderly) text = "shut down " + target;
    if (!crash.restart_after) return text;
    return fmt::format(
        "{} and restart it{} {} later", text, with(crash.persistence),
        random_duration ? random_duration->describe() : display_duration(*crash.restart_after));
  }
  std::string operator()(const Restart& restart) const {
    return fmt::format("{}restart {}{}{}{}", restart.orderly ? "shut down and " : "", target,
                       with(restart.persistence),
                       restart.replica_of.empty() ? "" : " as a replica of ", restart.replica_of);
  }
  std::string operator()(const ClockChange& clock) const {
    if (clock.mode == ClockChange::Mode::freeze) return "freeze the clock of " + target;
    if (clock.mode == ClockChange::Mode::step) {
      return fmt::format("step the clock of {} {} by {}", target,
                         clock.step < Duration::zero() ? "back" : "forward",
                         display_duration(std::chrono::abs(clock.step)));
    }
    if (clock.rate_ppm == 0) return fmt::format("let the clock of {} run at normal speed", target);
    return fmt::format("let the clock of {} run {:.4g} % {}", target,
                       static_cast<double>(std::abs(clock.rate_ppm)) / 1e4,
                       clock.rate_ppm < 0 ? "slow" : "fast");
  }
  std::string operator()(const Partition& partition) const {
    if (!partition.groups.empty()) {
      std::string text = "split the network into";
      for (const auto& group : partition.groups) text += " [" + join(group) + "]";
      if (partition.mode == PartitionMode::refuse) return text + " and refuse connections";
      return partition.mode == PartitionMode::hold ? text : text + " and buffer their traffic";
    }

    if (partition.mode == PartitionMode::stall) {
      return "stall the open connections " + link(Direction::both);
    }
    if (partition.mode == PartitionMode::hold) return "drop packets " + link(partition.direction);
    const bool buffers = partition.mode == PartitionMode::buffer;
    return (buffers ? "hold back traffic " : "refuse connections ") + link(partition.direction);
  }
  std::string operator()(const Reset&) const {
    return "reset the connections " + link(Direction::both);
  }
  std::string operator()(const Delay& delay) const {
    return fmt::format("delay traffic {} by {}", link(delay.direction), display_duration(delay.by));
  }
  std::string operator()(const DropReply& drop) const {
    return fmt::format("drop the next {} {} and {} the connection",
                       drop.count == 1 ? "reply" : fmt::format("{} replies", drop.count),
                       link(Direction::to_client),
                       drop.then_reset ? "reset" : "all later replies on");
  }
  std::string operator()(const Promote& promote) const {
    std::vector<std::string> steps;
    const auto add = [&steps](const std::string& step, std::optional<Duration> delay) {
      if (!delay) return;
      const bool is_delayed = *delay > Duration::zero();
      steps.push_back(step + (is_delayed ? display_duration(*delay) + " later" : "at once"));
    };
    add("the host name moves ", promote.name_moves_after);
    add("the old master is demoted ", promote.old_master_demoted_after);
    add("the other replicas follow ", promote.replicas_follow_after);
    return "promote " + target + " to master" + (steps.empty() ? "" : " (" + join(steps) + ")");
  }
  std::string operator()(const Failover& failover) const {
    if (!failover.master.empty()) {
      return fmt::format("fail over {} through {}", failover.master, target);
    }
    return "fail over to " + target + (failover.mode.empty() ? "" : " by " + failover.mode);
  }
  std::string operator()(const MigrateSlot& migration) const {
    return "migrate the slot of " + migration.key + " to " + target;
  }
  std::string operator()(const Evict& evict) const {
    return "evict " + evict.key + " from " + target;
  }
  std::string operator()(const Cancel&) const { return "cancel the request of " + target; }
  std::string operator()(const Flush&) const { return "flush " + target; }
  std::string operator()(const ErrorReply& error) const {
    return fmt::format("let {} reject {}{}{} with \"{}\"", target,
                       error.writes_only ? "writes" : "all commands", peer.empty() ? "" : " from ",
                       peer, error.text);
  }
  std::string operator()(const SlowFsync& fsync) const {
    return fmt::format("let each fsync of {} take {}", target, display_duration(fsync.by));
  }
};

}  // namespace

std::span<const FaultKind> fault_kinds() { return kFaultKinds; }

const FaultKind& kind_of(const FaultSpec& fault) {
  const FaultKind& kind = kFaultKinds[fault.effect.index()];
  HOLDFAST_CHECK(kind.prototype.index() == fault.effect.index());
  return kind;
}

void slew_clock(FaultSpec& fault, Duration amount, std::int64_t rate_ppm) {
  fault.effect = ClockChange{.mode = ClockChange::Mode::slew,
                             .rate_ppm = amount < Duration::zero() ? -rate_ppm : rate_ppm};
  fault.duration = std::chrono::abs(amount) * 1'000'000 / rate_ppm;
}

const Duration* magnitude(const Fault& effect) {
  using Result = const Duration*;
  const Overloaded find{
      [](const ClockChange& clock) { return &clock.step; },
      [](const OneOf<Delay, SlowFsync> auto& slow) { return &slow.by; },
      [](const OneOf<Pause, Crash, Restart, Partition, Reset, DropReply, Promote, Evict, Flush,
                     Failover, MigrateSlot, ErrorReply, Cancel> auto&) { return Result{}; }};
  return std::visit(find, effect);
}

std::string live_limitation(const Scenario& scenario, const FaultSpec& fault) {
  // Each visitor names the unsupported feature, or returns "".
  const bool on_client = is_client(scenario, fault.target);
  const Overloaded find{
      [](const Pause& pause) { return pause.thread ? "single-thread pauses" : ""; },
      [](const Crash& crash) { return crash.power_loss ? "power losses" : ""; },
      [&](const ClockChange&) { return on_client ? "client clock faults" : ""; },
      [&](const Promote&) {
        return scenario.sentinels.empty() ? "" : "promote faults with Sentinels";
      },
      [](const ErrorReply&) { return "error faults"; },
      [](const SlowFsync&) { return "slow_fsync faults"; },
      [](const OneOf<Restart, Partition, Reset, Delay, DropReply, Evict, Flush, Failover,
                     MigrateSlot, Cancel> auto&) { return ""; }};

  const std::string unsupported = std::visit(find, fault.effect);
  return unsupported.empty() ? "" : unsupported + " are not supported in live mode";
}

bool FaultSpec::involves(std::string_view name) const {
  const auto lists = [name](const auto& names) { return std::ranges::count(names, name) > 0; };
  if (is_split()) return std::ranges::any_of(std::get<Partition>(effect).groups, lists);

  const auto has_end = [name](const auto& ends) {
    return ends.first == name || ends.second == name;
  };
  return target == name || peer == name || (group && std::ranges::any_of(group->members, has_end));
}

std::optional<Duration> FaultSpec::restart_after() const {
  return is<Crash>() ? std::get<Crash>(effect).restart_after : std::nullopt;
}

bool FaultSpec::freezes_clock() const {
  return is<ClockChange>() && std::get<ClockChange>(effect).mode == ClockChange::Mode::freeze;
}

bool FaultSpec::moves_name() const { return is<Promote>() && as<Promote>()->name_moves_after; }

bool moves_a_name(const Scenario& scenario) {
  return std::ranges::any_of(scenario.faults, &FaultSpec::moves_name);
}

bool FaultSpec::is_orderly() const {
  return (is<Crash>() && as<Crash>()->orderly) || (is<Restart>() && as<Restart>()->orderly);
}

bool FaultSpec::is_self_injected() const {
  const bool stops_process = is<Crash>() || (is<Pause>() && !std::get<Pause>(effect).thread);
  return stops_process && when.on && when.on->client == target && when.after == Duration::zero();
}

std::string FaultSpec::describe() const {
  std::string text = std::visit(
      FaultDescriber{group ? group->target : target,
                     group && !group->peer.empty() ? group->peer : peer, random_duration},
      effect);

  if (duration && random_duration) {
    text += " for " + random_duration->describe();
  } else if (duration) {
    // The duration of a slew is computed, so round it: 240 s instead of 240000960.003 us.
    using Centiseconds = std::chrono::duration<std::int64_t, std::centi>;
    const bool rounded = is<ClockChange>() && *duration > std::chrono::seconds(1);
    text += " for " +
            display_duration(rounded ? std::chrono::round<Centiseconds>(*duration) : *duration);
  }

  // A comma keeps two times apart, as in "restart it 1 s later, at 2 s".
  const bool is_delayed = when.after > Duration::zero();
  const bool restarts = is<Crash>() && std::get<Crash>(effect).restart_after;
  if (is_delayed || restarts) text += ",";
  if (is_delayed && duration) text += " starting";
  return text + " " + describe_trigger(when, target);
}

}  // namespace holdfast::model
