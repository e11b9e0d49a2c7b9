// Constants shared by the reader and the writer of history files.
#pragma once

#include <array>
#include <string_view>

#include "reports/history/history.h"

namespace holdfast::report {

inline constexpr int kHistoryVersion = 1;

// Indexed by history::Belief.
inline constexpr std::array<std::string_view, 5> kBeliefNames = {
    "handle", "until_release", "ttl_from_send", "ttl_from_reply", "not_checked"};

}  // namespace holdfast::report
