#include "tests/system/soak/spread.h"

#include <algorithm>

namespace holdfast::soak {

void Spread::reached(const std::string& replica, std::int64_t token) {
  has_[replica] = token;
  may_have_reached(token);
}

void Spread::may_have_reached(std::int64_t token) { confirmed_ = std::max(confirmed_, token); }

Lost Spread::taken_over_by(const std::string& replica) {
  const Lost lost{has_[replica], confirmed_};
  confirmed_ = lost.above;
  // Others may have more: grants of the old master, not of this one.
  for (auto& [name, token] : has_) token = std::min(token, confirmed_);
  return lost;
}

void Spread::begins_anew() {
  has_.clear();
  confirmed_ = 0;
}

}  // namespace holdfast::soak
