// Formats times for the checker's messages, in the same style as the reports.
#pragma once

#include <string>

#include "reports/history/event.h"

namespace holdfast::check {

// Formats a time with millisecond precision: "5.210 s".
std::string format_instant(history::Nanos at);
// Formats a duration in whole seconds, rounded up: "3,608 s".
std::string format_seconds(history::Nanos length);

}  // namespace holdfast::check
