// Limits on a client's buffers. The ServerHost enforces them, because only it sees the raw bytes.
#pragma once

#include <cstdint>

namespace holdfast::sim {

// One class of client-output-buffer-limit, in bytes. 0 means no limit.
struct OutputBufferLimit {
  std::int64_t hard = 0;  // Exceeding this closes the client immediately.
  std::int64_t soft = 0;  // Exceeding this for longer than `seconds` closes the client.
  std::int64_t seconds = 0;
};

struct ClientLimits {
  std::int64_t max_bulk_length = 512LL << 20;  // proto-max-bulk-len
  std::int64_t max_query_buffer = 1LL << 30;   // client-query-buffer-limit
  OutputBufferLimit normal_output = {};
  OutputBufferLimit pubsub_output = {32LL << 20, 8LL << 20, 60};
  bool unauthenticated = false;  // The client must still send AUTH, so stricter limits apply.
};

}  // namespace holdfast::sim
