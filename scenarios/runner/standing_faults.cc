#include "scenarios/runner/standing_faults.h"

#include <algorithm>

#include "scenarios/format/read_clock.h"

namespace holdfast::runner {
namespace {

using Spec = scenario::FaultSpec;

bool is_link(const Spec& one, const std::string& end, const std::string& other) {
  return (one.target == end && one.peer == other) || (one.target == other && one.peer == end);
}

bool is_same_link(const Spec& one, const Spec& other) {
  return is_link(one, other.target, other.peer);
}

}  // namespace

bool StandingFaults::ends(const Spec& fault) { return std::erase(standing_, &fault) > 0; }

void StandingFaults::died(const std::string& target) {
  end_if([&](const Spec& one) { return one.kind == Spec::Kind::pause && one.target == target; });
}

bool StandingFaults::pauses_beside(const Spec& pause) const {
  return std::any_of(standing_.begin(), standing_.end(), [&](const Spec* one) {
    return one != &pause && one->kind == Spec::Kind::pause && one->target == pause.target &&
           one->lane == pause.lane;
  });
}

Duration StandingFaults::delay(const Spec& of_link, Spec::Direction one_way) const {
  Duration longest{};
  for (const Spec* one : standing_) {
    if (one->kind != Spec::Kind::delay || !is_same_link(*one, of_link)) continue;
    const bool applies = one->direction == Spec::Direction::both || one->direction == one_way;
    if (applies) longest = std::max(longest, one->by);
  }
  return longest;
}

sim::LinkPartition StandingFaults::cut(const Spec& of_link) const {
  return cut_between(of_link.target, of_link.peer);
}

sim::LinkPartition StandingFaults::cut_between(const std::string& end,
                                               const std::string& other) const {
  sim::LinkPartition cut;
  for (const Spec* one : standing_) {
    if (one->kind != Spec::Kind::partition || !is_link(*one, end, other)) continue;
    if (one->mode == Spec::Cut::refuse) {
      cut.refuses = true;
      continue;
    }
    if (one->direction != Spec::Direction::to_client) cut.holds_to_server = true;
    if (one->direction != Spec::Direction::to_server) cut.holds_to_client = true;
  }
  return cut;
}

std::int64_t StandingFaults::clock_rate(const std::string& target) const {
  std::int64_t ppm = 0;
  std::int64_t slews = 0;
  for (const auto& server : scenario_.servers) {
    if (server.name == target) ppm = server.clock_ppm;
  }
  for (const auto& client : scenario_.clients) {
    if (client.name == target) ppm = client.clock_ppm;
  }
  for (const Spec* one : standing_) {
    const bool bends = one->kind == Spec::Kind::clock && one->target == target;
    if (!bends || !one->rate_ppm) continue;
    if (one->slews) {
      slews += *one->rate_ppm;
    } else {
      ppm = *one->rate_ppm;
    }
  }
  return std::max(ppm + slews, scenario::kLeastRatePpm);
}

bool StandingFaults::clock_stands_still(const std::string& target) const {
  return std::any_of(standing_.begin(), standing_.end(), [&](const Spec* one) {
    return one->kind == Spec::Kind::clock && one->freeze && one->target == target;
  });
}

Duration StandingFaults::fsync_time(const std::string& server) const {
  Duration longest{};
  for (const Spec* one : standing_) {
    const bool slow = one->kind == Spec::Kind::slow_fsync && one->target == server;
    if (slow) longest = std::max(longest, one->by);
  }
  return longest;
}

const Spec* StandingFaults::beside(const Spec& fault) const {
  for (auto one = standing_.rbegin(); one != standing_.rend(); ++one) {
    const bool same =
        (*one)->kind == fault.kind && (*one)->target == fault.target && (*one)->peer == fault.peer;
    if (same && *one != &fault) return *one;
  }
  return nullptr;
}

}  // namespace holdfast::runner
