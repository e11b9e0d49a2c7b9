// Keeps secrets out of reports.
#pragma once

#include <string>

namespace holdfast::traffic {

// Replaces by *** the values of the variables in HOLDFAST_PASS_ENV, and the passwords in URLs and
// in SQL.
std::string masked(std::string text);

}  // namespace holdfast::traffic
