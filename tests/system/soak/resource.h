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

class Resource {
 public:
  explicit Resource(std::uint16_t port) : server_("127.0.0.1", port) {}

  // All methods throw os::EnvironmentFailure if the server does not reply.
  std::int64_t read_counter();
  void write_counter(std::int64_t value, const std::string& grant);
  // Returns false if the token is stale.
  bool write_fenced(std::int64_t token, const std::string& grant);

  std::vector<CounterWrite> counter_writes();
  std::vector<std::string> fenced_writes();  // Returns the grant name of each accepted write.
  std::int64_t writes_so_far();              // Counts the accepted fenced writes.

 private:
  Reply call(const Command& command);
  std::vector<std::string> log(const std::string& key);

  live::CommandConnection server_;
};

}  // namespace holdfast::soak
