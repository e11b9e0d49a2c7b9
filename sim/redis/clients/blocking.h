// Helpers for commands that block on keys, such as BLPOP.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/redis/clients/blocked_clients.h"
#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

// Parses fractional seconds into milliseconds, rounding up. Returns false after an error reply.
bool read_timeout(Execution& run, std::string_view text, std::int64_t& timeout_ms);

// Returns true inside EXEC or a script, where a blocking command times out immediately.
inline bool cannot_block(const Execution& run) { return run.in_transaction || run.in_script; }
// Blocks the client, or replies with a null array if the client cannot block.
void block_for_keys(Execution& run, const BlockedClients::BlockRequest& request);

}  // namespace holdfast::sim::redis
