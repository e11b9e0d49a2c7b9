// Converts a reply to the protocol version of the client.
#pragma once

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// Converts maps, sets and pushes to arrays, booleans to integers, and other RESP3 types to bulk
// strings. A command whose reply is nested differently in RESP3 must check the protocol itself.
void make_resp2(Reply& reply);

// Converts nil strings and nil arrays to the RESP3 null.
void make_resp3(Reply& reply);

}  // namespace holdfast::sim::redis
