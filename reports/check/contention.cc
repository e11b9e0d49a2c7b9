#include "reports/check/contention.h"

#include <algorithm>

namespace holdfast::check {
Interval interest(const Timeline& timeline, const Grant& grant) {
  const auto until = [&]() -> Nanos {
    if (grant.acquired && grant.section.end >= grant.returned.at) {
      return std::max({grant.returned.at, grant.section.end, grant.promise.end});
    }
    if (grant.returned.happened()) return grant.returned.at;
    return grant.crashed.happened() ? grant.crashed.at : timeline.end;
  };
  return {grant.called.at, until()};
}

void count_grants(Case& one) {
  const Timeline& timeline = one.timeline;
  const auto& grants = timeline.grants;
  one.judgement.grants = static_cast<std::uint32_t>(timeline.acquired.size());
  one.judgement.contended_grants = 0;
  auto& contended = one.workspace.flags;
  contended.assign(grants.size(), 0);
  auto& open = one.workspace.active;  // earlier calls that are not over yet
  open.clear();
  for (std::size_t i = 1; i < grants.size(); ++i) {
    const Interval mine = interest(timeline, grants[i]);
    std::erase_if(open, [&](GrantIndex other) {
      return interest(timeline, grants[other]).end <= mine.begin;
    });
    for (const GrantIndex other : open) {
      if (grants[other].actor == grants[i].actor || grants[other].lock != grants[i].lock) continue;
      contended[other] = 1;
      contended[i] = mine.empty() ? contended[i] : std::uint8_t{1};
    }
    if (!mine.empty()) open.push_back(static_cast<GrantIndex>(i));
  }
  for (const GrantIndex index : timeline.acquired) {
    one.judgement.contended_grants += contended[index];
  }
}

void find_unserved(Case& one) {
  enum : std::uint8_t { kNothing, kAsked, kServed };
  const std::size_t locks = one.history.setup.locks.size();
  auto& standing = one.workspace.flags;  // by actor and lock
  standing.assign(one.history.actors.size() * locks, kNothing);
  for (std::size_t i = 1; i < one.timeline.grants.size(); ++i) {
    const Grant& grant = one.timeline.grants[i];
    std::uint8_t& reached = standing[grant.actor * locks + grant.lock];
    reached = std::max<std::uint8_t>(reached, grant.acquired ? kServed : kAsked);
  }
  one.judgement.unserved.clear();
  for (std::size_t i = 0; i < standing.size(); ++i) {
    if (standing[i] != kAsked) continue;
    const auto lock = static_cast<LockIndex>(i % locks);
    one.judgement.unserved.push_back(
        {static_cast<history::ActorId>(i / locks), one.lock(lock).resource});
  }
}

}  // namespace holdfast::check
