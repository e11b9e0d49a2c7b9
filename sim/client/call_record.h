// The state of one Redis call, kept until its coroutine has resumed and its last reply has arrived.
#pragma once

#include <cstdint>
#include <string_view>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>

namespace holdfast::sim {

class SimRedisClient;

struct CallRecord {
  Exchange* exchange = nullptr;  // Null once the coroutine has resumed or been destroyed.
  LateReply late = {};           // Receives replies that arrive after the deadline.
  std::uint32_t generation = 0;  // Incremented each time this slot is freed.
  std::uint32_t alarm = 0;       // The index of the deadline alarm plus one, or 0 if none.
  std::uint32_t replies = 0;     // The number of replies expected.
  std::uint32_t received = 0;    // The number of replies received so far.
  ThreadRole thread = ThreadRole::caller;
  bool settled = false;      // The results are final.
  bool outstanding = false;  // The call is in its client's unsent or in-flight queue.
  bool asking = false;       // The call follows an ASKING whose reply is still pending.

  // Fails every command that has no reply yet, and makes the results final.
  void fill(ExecutionStatus status, std::string_view text) {
    for (std::size_t i = received; i < exchange->results.size(); ++i) {
      exchange->results[i] = {status, Reply::error(text)};
    }
    settled = true;
  }
};

}  // namespace holdfast::sim
