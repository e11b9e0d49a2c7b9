// What the commands share that wait until a key has something to take.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/redis/clients/blocked_clients.h"
#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

// Seconds with a fraction, as milliseconds rounded up; false after an error answer.
bool read_timeout(Execution& run, std::string_view text, std::int64_t& timeout_ms);

// Inside EXEC and scripts there is no waiting: it is as if the time was over.
inline bool cannot_block(const Execution& run) { return run.in_transaction || run.in_script; }
// The client waits for what it wishes; nothing (as an array) where it must not.
void block_for_keys(Execution& run, const BlockedClients::BlockRequest& request);

}  // namespace holdfast::sim::redis
