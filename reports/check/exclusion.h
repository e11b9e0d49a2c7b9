// Finds the holders that a lock should have kept apart. A writer, and so every holder of an
// ordinary lock, excludes everyone. A reader excludes writers. A semaphore has at most
// LockSetup::permits holders.
#pragma once

#include <algorithm>
#include <span>
#include <tuple>
#include <vector>

#include "reports/check/context.h"

namespace holdfast::check {

// Follows the open periods of the holders of several locks or resources, each of which is a
// *place*. Takes time in proportion to the number of grants times the number of permits.
class Exclusion {
 public:
  // `period` is Grant::section or Grant::window. Uses Workspace::lists and Workspace::cells.
  Exclusion(CheckContext& context, Interval Grant::* period, std::size_t places)
      : context_(context), period_(period), open_(context.workspace.lists) {
    reset_lists(open_, 2 * places);  // Two lists per place: non-readers, then readers.
    context.workspace.cells.reset(context.timeline.cells());
  }

  // Adds a holder. Call this in the order of Timeline::acquired. Calls `report(holders)` for each
  // conflict, with one earlier holder or, for a semaphore, one for each permit. The first of those
  // is the likeliest to have lost its permit. `conflicts(earlier)` can exempt a holder.
  void enter(std::size_t place, const Grant& grant, const auto& conflicts, const auto& report) {
    std::vector<GrantIndex>& holders = open_[2 * place];
    std::vector<GrantIndex>& readers = open_[2 * place + 1];
    const Interval period = grant.*period_;
    if (period.empty() && !grant.left_at_once()) return;
    const auto has_ended = [&](GrantIndex other) { return period_of(other).end <= period.begin; };

    if (grant.setup->permits > 1) {
      // An earlier holder that `conflicts` exempts shares one permit with the new holder. Keep only
      // the one whose period ends later.
      std::erase_if(holders, [&](GrantIndex other) {
        return has_ended(other) || (!conflicts(other) && period_of(other).end <= period.end);
      });
      if (!std::ranges::all_of(holders, conflicts)) return;
      if (holders.size() >= grant.setup->permits) {
        std::iter_swap(holders.begin(), find_loser(holders, grant));
        report(std::span<const GrantIndex>(holders));
        holders.erase(holders.begin());
      }
      return holders.push_back(grant.index);
    }

    // Forget the periods that have ended and, once there are enough findings, the reported ones.
    const auto is_done = [&](GrantIndex other) {
      if (has_ended(other)) return true;
      if (!conflicts(other)) return false;
      report(std::span<const GrantIndex>(&other, 1));
      return context_.has_enough_findings();
    };
    std::erase_if(holders, is_done);
    if (!grant.reads) std::erase_if(readers, is_done);
    (grant.reads ? readers : holders).push_back(grant.index);
  }

  // Reports that `grant` entered despite `holders`. The finding names the first of them and
  // `grant`. Its events include the acquire of each, and its overlap is common to all.
  Finding& add_violation(std::span<const GrantIndex> holders, const Grant& grant) {
    Finding& finding = context_.add_violation(holders.front(), grant.index);
    finding.first = period_of(holders.front());
    finding.overlap = finding.second = grant.*period_;
    for (const GrantIndex holder : holders) {
      finding.overlap = intersection(finding.overlap, period_of(holder));
      add_event(finding, context_.grant(holder).returned.event);
    }
    return finding;
  }

 private:
  Interval period_of(GrantIndex index) const { return context_.grant(index).*period_; }

  // Returns a holder that lacked a quorum of keys when `grant` entered. Among equals, prefers one
  // whose validity window had ended, and then the one with the oldest lease.
  std::vector<GrantIndex>::iterator find_loser(std::vector<GrantIndex>& holders,
                                               const Grant& grant) {
    const std::vector<CellChange>& changes = context_.timeline.changes;
    CellKeys& keys = context_.workspace.cells;
    for (; applied_ < changes.size() && changes[applied_].event < grant.returned.event;
         ++applied_) {
      keys.apply(changes[applied_]);
    }
    return std::ranges::min_element(holders, {}, [&](GrantIndex index) {
      const Grant& holder = context_.grant(index);
      return std::tuple(context_.timeline.votes(keys, index) >= holder.setup->quorum,
                        holder.window.end > grant.returned.at, holder.confirmed_at());
    });
  }

  CheckContext& context_;
  Interval Grant::* period_;
  std::vector<std::vector<GrantIndex>>& open_;
  std::size_t applied_ = 0;  // How many of Timeline::changes are in Workspace::cells.
};

}  // namespace holdfast::check
