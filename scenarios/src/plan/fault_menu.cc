#include "scenarios/src/plan/fault_menu.h"

namespace holdfast::plan {

Faults faults_at(TrialParts parts, const Site& site, MenuFault entry) {
  using model::Direction;
  using model::Partition;
  const Ms long_fault = parts.percent(kLongFault), short_fault = parts.percent(kShortFault);
  const std::string& process = site.process;
  if (site.hosts) parts.masters = *site.hosts;

  switch (entry) {
    case MenuFault::slow_reply:  // The delay lasts only until this one reply is on its way.
      if (!site.is_dependency) return {};
      return parts.on_masters(model::Delay{long_fault, Direction::to_client}, process, site.sent,
                              site.answered.after);
    case MenuFault::long_pause:
    case MenuFault::short_pause:
      return {on_process(model::Pause{}, process, site.between,
                         entry == MenuFault::long_pause ? long_fault : short_fault)};
    case MenuFault::late_reply:
      return parts.on_masters(Partition{model::PartitionMode::buffer, Direction::to_client},
                              process, site.sent, long_fault);
    case MenuFault::late_request:  // A retry on a new connection overtakes the stalled request.
      return parts.on_masters(Partition{model::PartitionMode::stall}, process, site.sent,
                              long_fault);
    case MenuFault::restart:
      return parts.on_masters(model::Restart{}, "", site.sent);
    case MenuFault::crash:
      return {on_process(model::Crash{.restart_after = site.restart_after}, process, site.between)};
    case MenuFault::error:
      // A waiter gets many errors in a row. A watchdog that renews every third of the TTL gets one,
      // and then has time to try again.
      return parts.on_masters(rejected_writes(), process, site.sent,
                              site.call == history::Call::acquire ? long_fault : parts.percent(20));
    case MenuFault::one_error:  // The fault ends before the client can react to the error.
      if (site.round_trip == Duration::zero()) return {};
      return parts.on_masters(rejected_writes(), process, site.sent, site.round_trip);
    case MenuFault::dropped_reply:
      return parts.on_masters(model::DropReply{.then_reset = true}, process, site.sent);
    case MenuFault::eviction:
      return parts.on_masters(model::Flush{}, "", site.answered);
    case MenuFault::cancel:
      if (site.call != history::Call::acquire || !worlds::can_cancel(parts.scenario)) return {};
      return {on_process(model::Cancel{}, site.client, site.sent)};
    case MenuFault::release_now:
      return {};
  }
  HOLDFAST_UNREACHABLE();
}

}  // namespace holdfast::plan
