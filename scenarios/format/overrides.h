// Edits a document before validation, as the "set" of a negative control does.
#pragma once

#include <map>
#include <string>

#include "scenarios/format/document.h"
#include "scenarios/format/errors.h"

namespace holdfast::scenario {

// Applies `set`, which maps JSON pointers (RFC 6901) to JSON text, in key order. Creates missing
// parent objects. An index of "-" or the array's length appends, and `null` removes a value. Errors
// in a new value are reported with the file name "set POINTER".
void apply_overrides(const std::map<std::string, std::string>& set, Value& document,
                     Errors& errors);

}  // namespace holdfast::scenario
