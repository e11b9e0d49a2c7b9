// The data as an RDB file, for replicas that are real servers, and single values for DUMP and
// RESTORE.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/keys/databases.h"

namespace holdfast::sim::redis {

// Version 10, as redis-server 7.0 reads it: each value in its plainest form, without a checksum.
// `libraries`: the code of its functions.
std::string rdb_file(const Databases& all, const std::vector<std::string>& libraries);

// One value in such a form, with the version and a checksum.
std::string dump_value(const Value& value);
enum class RestoreResult : std::uint8_t { ok, corrupt, unsupported_encoding };
// Reads what dump_value() has written, and numbers as real servers keep them; no other compact
// form.
RestoreResult restore_value(std::string_view payload, const EncodingLimits& limits, Value& value);

}  // namespace holdfast::sim::redis
