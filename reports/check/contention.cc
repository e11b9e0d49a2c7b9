#include "reports/check/contention.h"

#include <algorithm>

namespace holdfast::check {
Interval active_interval(const Timeline& timeline, const Grant& grant) {
  const auto until = [&]() -> Nanos {
    if (grant.acquired && grant.section.end >= grant.returned.at) {
      return std::max({grant.returned.at, grant.section.end, grant.window.end});
    }
    if (grant.returned.happened()) return grant.returned.at;
    return grant.crashed.happened() ? grant.crashed.at : timeline.end;
  };
  return {grant.called.at, until()};
}

void count_grants(CheckContext& context) {
  const Timeline& timeline = context.timeline;
  const auto& grants = timeline.grants;
  context.result.grants = static_cast<std::uint32_t>(timeline.acquired.size());
  context.result.contended_grants = 0;
  auto& contended = context.workspace.flags;
  contended.assign(grants.size(), 0);
  auto& open = context.workspace.active;  // Earlier grants that are still active.
  open.clear();
  for (std::size_t i = 1; i < grants.size(); ++i) {
    const Interval mine = active_interval(timeline, grants[i]);
    std::erase_if(open, [&](GrantIndex other) {
      return active_interval(timeline, grants[other]).end <= mine.begin;
    });
    for (const GrantIndex other : open) {
      if (grants[other].actor == grants[i].actor || grants[other].lock != grants[i].lock) continue;
      contended[other] = 1;
      contended[i] = mine.empty() ? contended[i] : std::uint8_t{1};
    }
    if (!mine.empty()) open.push_back(static_cast<GrantIndex>(i));
  }
  for (const GrantIndex index : timeline.acquired) {
    context.result.contended_grants += contended[index];
  }
}

void find_unserved(CheckContext& context) {
  enum : std::uint8_t { kNothing, kAsked, kServed };
  const std::size_t locks = context.history.setup.locks.size();
  auto& status = context.workspace.flags;  // Indexed by actor and lock.
  status.assign(context.history.actors.size() * locks, kNothing);
  for (std::size_t i = 1; i < context.timeline.grants.size(); ++i) {
    const Grant& grant = context.timeline.grants[i];
    std::uint8_t& reached = status[grant.actor * locks + grant.lock];
    reached = std::max<std::uint8_t>(reached, grant.acquired ? kServed : kAsked);
  }
  context.result.unserved.clear();
  for (std::size_t i = 0; i < status.size(); ++i) {
    if (status[i] != kAsked) continue;
    const auto lock = static_cast<LockIndex>(i % locks);
    context.result.unserved.push_back(
        {static_cast<history::ActorId>(i / locks), context.lock(lock).resource});
  }
}

}  // namespace holdfast::check
