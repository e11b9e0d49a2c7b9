// Describes fault triggers.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

// Returns text such as "at 2 s" or "before A's 2nd write". The client `subject` is called "it".
// `action`, such as "release sends GET job", replaces the name of a failpoint.
std::string describe_trigger(const Trigger& when, std::string_view subject,
                             std::string_view action = {});

}  // namespace holdfast::model
