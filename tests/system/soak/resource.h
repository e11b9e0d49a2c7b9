// What the soak's lock guards, on a server that nothing strikes: a counter that each grant reads,
// adds one to and writes, and a register that refuses fencing tokens older than one it has seen.
// Both log each write that they took, in order, with the grant's name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/live/backends/redis/command_connection.h"

namespace holdfast::soak {

struct CounterWrite {
  std::int64_t value = 0;
  std::string grant;
};

class Resource {
 public:
  explicit Resource(std::uint16_t port) : server_("127.0.0.1", port) {}

  // Each throws live::EnvironmentFailure when the server does not answer.
  std::int64_t read_counter();
  void write_counter(std::int64_t value, const std::string& grant);
  // False: refused.
  bool write_fenced(std::int64_t token, const std::string& grant);

  std::vector<CounterWrite> counter_writes();
  std::vector<std::string> fenced_writes();  // the names of the grants
  std::int64_t writes_so_far();              // fenced ones

 private:
  Reply call(const Command& command);
  std::vector<std::string> log(const std::string& key);

  live::CommandConnection server_;
};

}  // namespace holdfast::soak
