// Lists the keys of all JSON objects, including those of the fault kinds.
#pragma once

#include <vector>

#include "scenarios/src/model/keys.h"

namespace holdfast::model {

// An object's keys, and whether it occurs in protocol files or in scenario files.
struct DefinedKeys {
  bool protocol_file = false;
  const ObjectKeys* object = nullptr;
};
std::vector<DefinedKeys> all_object_keys();

}  // namespace holdfast::model
