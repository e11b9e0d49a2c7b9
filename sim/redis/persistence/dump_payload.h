// The RDB encoding of one value, for DUMP and RESTORE.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/redis/store/value.h"

namespace holdfast::sim::redis {

// Returns the DUMP payload of a value, including the RDB version and checksum.
std::string dump_value(const Value& value);
enum class RestoreResult : std::uint8_t { ok, corrupt, unsupported_encoding };
// Decodes the output of dump_value(). Of Redis's compact encodings, only integers are supported.
RestoreResult restore_value(std::string_view payload, const EncodingLimits& limits, Value& value);

}  // namespace holdfast::sim::redis
