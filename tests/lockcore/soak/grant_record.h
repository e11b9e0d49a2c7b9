// The record that a soak worker appends to its log after each critical section.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <holdfast/time.h>

namespace holdfast::soak {

// All times are the host's CLOCK_BOOTTIME.
struct GrantRecord {
  std::string name;        // For example "w2:17", the 17th grant of worker 2.
  Instant requested_at{};  // Just before the successful acquire call.
  Instant acquired_at{};   // Just after that call.
  Instant valid_until{};   // The last time at which the lease is known to have been valid.
  std::int64_t token = 0;
  int stale_refused = 0;       // Writes rejected by fencing after the lease had expired.
  int owner_refused = 0;       // Writes rejected by fencing while the lease was valid.
  bool loss_notified = false;  // The loss callback was called.
  bool wrote_late = false;     // A write started within the lease but completed after it.

  friend bool operator==(const GrantRecord&, const GrantRecord&) = default;
};

std::string to_line(const GrantRecord& record);  // The result ends with '\n'.
std::optional<GrantRecord> parse_grant_record(const std::string& line);

}  // namespace holdfast::soak
