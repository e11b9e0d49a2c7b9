// The RDB encoding, used to sync real replicas and for DUMP and RESTORE.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/store/databases.h"

namespace holdfast::sim::redis {

// Encodes the keys and function libraries as RDB version 10, uncompressed and without a checksum.
std::string rdb_file(const Databases& all, const std::vector<std::string>& libraries);

// Returns the DUMP payload of a value, including the RDB version and checksum.
std::string dump_value(const Value& value);
enum class RestoreResult : std::uint8_t { ok, corrupt, unsupported_encoding };
// Decodes the output of dump_value(). Of Redis's compact encodings, only integers are supported.
RestoreResult restore_value(std::string_view payload, const EncodingLimits& limits, Value& value);

}  // namespace holdfast::sim::redis
