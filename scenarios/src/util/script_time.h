// Bounds the total CPU time of long Lua scripts in one invocation of `holdfast`. The event budget
// of a run cannot do that, because an invocation has any number of runs, and one Lua instruction
// can copy 100 MB.
#pragma once

#include <chrono>

namespace holdfast::util {

// A lock's scripts are too short to be counted at all.
inline constexpr std::chrono::seconds kMostScriptTime{60};

// Counts the CPU time of this thread since its previous call, if one script has `continued` for
// all that time. Returns false once all threads together have used kMostScriptTime.
bool count_script_time(bool continued);

}  // namespace holdfast::util
