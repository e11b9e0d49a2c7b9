// The data that the soak test's lock protects, on a server without faults. It consists of a counter
// that is incremented non-atomically and a register that rejects stale fencing tokens. Both log
// every accepted write with the name of its grant.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"

namespace holdfast::soak {

struct CounterWrite {
  std::int64_t value = 0;
  std::string grant;
};

// Two copies of a counter that every holder increments, even after its lease has ended. One rejects
// stale fencing tokens, and the other is the control.
struct Twins {
  std::int64_t fenced = 0;
  std::int64_t unfenced = 0;
};

class Resource {
 public:
  explicit Resource(std::uint16_t port) : server_("127.0.0.1", port) {}

  // All methods throw os::EnvironmentFailure if the server does not reply.
  std::int64_t read_counter();
  void write_counter(std::int64_t value, const std::string& grant);
  // Returns false if the token is stale.
  bool write_fenced(std::int64_t token, const std::string& grant);
  // Call write_fenced() first, so that the read is fenced too.
  Twins read_twins();
  void increment_twins(std::int64_t token, Twins seen);

  Twins lost_increments();  // Counts the accepted increments that a later write has undone.
  std::vector<CounterWrite> counter_writes();
  std::vector<std::string> fenced_writes();  // Returns the grant name of each accepted write.
  std::int64_t writes_so_far();              // Counts the accepted fenced writes.

 private:
  Reply call(const Command& command);
  std::vector<std::string> log(const std::string& key);

  live::CommandConnection server_;
};

}  // namespace holdfast::soak
