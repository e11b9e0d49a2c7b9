// ClientLimits: how much a client may send and leave unread. The server knows, its host keeps to
// it: only the host has the bytes.
#pragma once

#include <cstdint>

namespace holdfast::sim {

// One class of client-output-buffer-limit; 0 bytes: none.
struct OutputBufferLimit {
  std::int64_t hard = 0;  // the client is closed at once
  std::int64_t soft = 0;  // or when it has left so much unread for longer than this
  std::int64_t seconds = 0;
};

struct ClientLimits {
  std::int64_t max_bulk_length = 512LL << 20;  // proto-max-bulk-len
  std::int64_t max_query_buffer = 1LL << 30;   // client-query-buffer-limit
  OutputBufferLimit normal_output = {};
  OutputBufferLimit pubsub_output = {32LL << 20, 8LL << 20, 60};  // of those who listen
  bool unauthenticated = false;  // it has not authenticated, and must
};

}  // namespace holdfast::sim
