#include "reports/check/check_result.h"

namespace holdfast::check {

std::string_view name(RunVerdict verdict) {
  constexpr std::array kNames = {"violated", "environment failure", "out of budget", "not tested",
                                 "no violation"};
  return kNames[static_cast<std::size_t>(verdict)];
}

}  // namespace holdfast::check
