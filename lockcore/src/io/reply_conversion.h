// Converts hiredis replies to holdfast::Reply.
#pragma once

#include <hiredis/hiredis.h>

#include <holdfast/redis_client.h>

namespace holdfast::detail {

// Returns a deep copy. RESP3 types, which the client never requests, map to the closest RESP2 type.
Reply convert(const redisReply& reply);

}  // namespace holdfast::detail
