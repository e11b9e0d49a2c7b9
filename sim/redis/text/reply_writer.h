// Serializes replies to RESP.
#pragma once

#include <string>

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// Appends `reply` to `out`. The server has already converted RESP3 types for RESP2 clients.
void write_reply(std::string& out, const Reply& reply);

}  // namespace holdfast::sim::redis
