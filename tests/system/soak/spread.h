// How far the grants of a master under Sentinels have got, told by their fencing tokens: what is
// lost when a replica takes over, and what of that another replica had.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tests/system/soak/topology.h"

namespace holdfast::soak {

class Spread {
 public:
  // The replica has what the master granted up to this token.
  void reached(const std::string& replica, std::int64_t token);
  // A replica has died that may have had as much.
  void may_have_reached(std::int64_t token);
  // What the old master's clients may have lost although a replica had it.
  Lost taken_over_by(const std::string& replica);
  void begins_anew();  // the master has lost everything

 private:
  std::map<std::string, std::int64_t> has_;
  std::int64_t confirmed_ = 0;  // the most that any replica had of this master
};

}  // namespace holdfast::soak
