// Keeps secrets out of reports.
#pragma once

#include <string>

namespace holdfast::traffic {

// Replaces by *** the values of the variables in HOLDFAST_PASS_ENV, and the passwords in URLs and
// in SQL. Also finds a value that a report has quoted, escaped, put in hexadecimal or shortened.
// Different texts may become equal, so call it only to write a text, and never before comparing it.
std::string masked(std::string text);

}  // namespace holdfast::traffic
