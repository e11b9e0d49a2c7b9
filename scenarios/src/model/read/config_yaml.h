// Reads the items of a server's "config" that point into a YAML file, as compose.yaml#redis does.
#pragma once

#include <span>

#include "scenarios/src/model/read/unread_config.h"

namespace holdfast::model {

bool points_into_yaml(const Value& item);
// Returns true for an item such as "!compose.override.yaml", which says not to read that.
bool leaves_out(const Value& item);
Mentioned find_mentioned(std::span<const Value> items, YamlFiles& files);

// Reads the first of `items`, and removes it. Also takes the following ones that name the same
// Compose service, which override it. Returns nullopt after an error.
std::optional<ServerStart> read_yaml_config(std::span<const Value>& items,
                                            const Mentioned& mentioned, YamlFiles& files,
                                            Errors& errors);

}  // namespace holdfast::model
