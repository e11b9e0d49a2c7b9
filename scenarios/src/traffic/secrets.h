// Keeps secrets out of reports.
#pragma once

#include <string>

#include "reports/history/history.h"

namespace holdfast::traffic {

// Replaces by *** the values of the variables in HOLDFAST_PASS_ENV, and the passwords in URLs and
// in SQL. Also finds a value that a report has quoted, escaped, put in hexadecimal or shortened.
// Different texts may become equal, so call it only to write a text, and never before comparing it.
std::string masked(std::string text);

// Masks what clients have sent and stored: the messages, the tokens and the names of the keys. Call
// it after the run, before a report shows the history. The notes of events are masked at once.
void mask_secrets(history::History& history);

}  // namespace holdfast::traffic
