// StandingFaults: which of a run's faults are in force, in either world. Two may strike one target
// at a time: what ends leaves in force what the others do.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/format/model.h"
#include "sim/core/link.h"

namespace holdfast::runner {

class StandingFaults {
 public:
  using Spec = scenario::FaultSpec;

  explicit StandingFaults(const scenario::Scenario& scenario) : scenario_(scenario) {}

  void clear() { standing_.clear(); }
  void begins(const Spec& fault) { standing_.push_back(&fault); }
  // False: it was over already, because what it had struck has died.
  bool ends(const Spec& fault);
  // Those of which this is true are over, before their time; how many there were.
  template <class Matches>
  std::size_t end_if(Matches matches) {
    return std::erase_if(standing_, [&](const Spec* one) { return matches(*one); });
  }
  const std::vector<const Spec*>& all() const { return standing_; }
  // A dead process is not paused any more, nor is the next one of that name.
  void died(const std::string& target);

  // Another pause of the same target and lane than this one.
  bool pauses_beside(const Spec& pause) const;
  // Of that fault's link: the longest delay in one direction, and what its cuts stop.
  Duration delay(const Spec& of_link, Spec::Direction one_way) const;
  sim::LinkPartition cut(const Spec& of_link) const;
  sim::LinkPartition cut_between(const std::string& end, const std::string& other) const;
  // The last rate that a fault gave to a clock, else the one that it has from the start; and slews.
  std::int64_t clock_rate(const std::string& target) const;
  bool clock_stands_still(const std::string& target) const;
  Duration fsync_time(const std::string& server) const;  // the longest; zero: as usual
  // The last other fault of its kind that strikes the same target, and the same clients of it;
  // null: none.
  const Spec* beside(const Spec& fault) const;

 private:
  const scenario::Scenario& scenario_;
  std::vector<const Spec*> standing_;  // in the order in which they struck
};

}  // namespace holdfast::runner
