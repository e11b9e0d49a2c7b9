// The SHA-1 digests of DEBUG DIGEST, computed exactly as in Redis, so that the differential fuzzer
// can compare datasets. A digest ignores storage order. It covers whether a key has a TTL, but not
// the deadline.
#pragma once

#include "sim/redis/scripting/sha1.h"
#include "sim/redis/store/databases.h"

namespace holdfast::sim::redis {

Sha1Digest digest_of_value(const Entry& entry);  // Excludes the key's name. The key must exist.
Sha1Digest digest_of_data(const Databases& databases);

}  // namespace holdfast::sim::redis
