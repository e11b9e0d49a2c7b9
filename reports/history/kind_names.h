// The names of event kinds in history files.
#pragma once

#include <string_view>

#include "reports/history/event.h"

namespace holdfast::history {

std::string_view kind_name(Kind kind);  // For example, "acquire_called".
Kind find_kind(std::string_view name);  // Returns Kind::none for an unknown name.
inline constexpr auto kLastKind = Kind::run_ended;

}  // namespace holdfast::history
