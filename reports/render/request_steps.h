// Shows the requests of an application that have collided.
#pragma once

#include "reports/driver_evidence.h"

namespace holdfast::report {

// Returns a table of the steps. The lines of the faulty one start with ">".
std::vector<std::string> step_lines(const std::vector<RequestStep>& steps);

}  // namespace holdfast::report
