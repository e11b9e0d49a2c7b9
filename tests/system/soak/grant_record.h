// What a worker of the soak writes down of one grant, when its section is over: one line.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <holdfast/time.h>

namespace holdfast::soak {

// All instants are CLOCK_BOOTTIME of the one machine.
struct GrantRecord {
  std::string name;       // "w2:17": the 17th grant of worker 2; stands in the resource's logs
  Instant asked{};        // before the call that returned with the lock
  Instant had{};          // after it
  Instant promised_to{};  // the last instant at which the lock is known to have been promised
  std::int64_t token = 0;
  int stale_refused = 0;    // writes that the register refused when the promise was over
  int owner_refused = 0;    // and such when it was not
  bool told_lost = false;   // the client called the loss callback
  bool wrote_late = false;  // a write that began inside the promise was answered after its end

  friend bool operator==(const GrantRecord&, const GrantRecord&) = default;
};

std::string to_line(const GrantRecord& record);  // ends with '\n'
std::optional<GrantRecord> parse_grant_record(const std::string& line);

}  // namespace holdfast::soak
