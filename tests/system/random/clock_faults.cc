#include <fmt/format.h>

#include <string>
#include <string_view>

#include "tests/system/random/random_faults.h"

namespace holdfast::random {
namespace {

std::int64_t step(FaultList& faults) {
  const std::int64_t by = faults.span();
  return faults.draw.coin() ? by : -by;
}

// Returns the JSON members of a clock fault that far exceeds the lock's drift allowance.
std::string large_clock_error(FaultList& faults) {
  Draw& draw = faults.draw;
  switch (draw.below(3)) {
    case 0:  // A gradual correction, like chronyd's.
      return fmt::format(R"("slew": "{}ms")", step(faults));
    case 1: {
      const std::int64_t duration = draw.length(kActivePeriodMs);
      return fmt::format(R"("freeze": true, "for": "{}ms")", duration);
    }
    default: {
      const std::int64_t rate =
          draw.coin() ? draw.between(-900'000, -100'000) : draw.between(100'000, 2'000'000);
      const std::int64_t duration = draw.length(kActivePeriodMs);
      return fmt::format(R"("rate_ppm": {}, "for": "{}ms")", rate, duration);
    }
  }
}

void disturb_server_clock(FaultList& faults) {
  const std::string target = faults.server();
  const std::string how = faults.draw.one_in(3) ? fmt::format(R"("step": "{}ms")", step(faults))
                                                : large_clock_error(faults);
  faults.add(fmt::format(R"("clock": "{}", {})", target, how), FaultClass::server_clock);
}
// Disturbs the monotonic clock with which a client measures its leases.
void disturb_client_clock(FaultList& faults) {
  const std::string target = faults.client();
  faults.add(fmt::format(R"("clock": "{}", {})", target, large_clock_error(faults)),
             FaultClass::client_clock);
}
// Steps a client's wall clock, or disturbs a Sentinel's clock. No guarantee depends on either.
void set_wall_clock(FaultList& faults) {
  const bool sentinel = faults.topology.sentinels && faults.draw.coin();
  const std::string target =
      sentinel ? std::string(faults.draw.word({"s1", "s2", "s3"})) : faults.client();
  const std::string how = sentinel && faults.draw.coin()
                              ? large_clock_error(faults)
                              : fmt::format(R"("step": "{}ms")", step(faults));
  faults.add(fmt::format(R"("clock": "{}", {})", target, how));
}

// Adds permanent drift to one server and one client. The sum stays within the lock's drift_ppm.
void drift(FaultList& faults) {
  const std::string one = faults.server();
  const std::int64_t servers_rate = faults.draw.between(-4'000, 4'000);
  faults.add(fmt::format(R"("clock": "{}", "rate_ppm": {})", one, servers_rate), Trigger());
  const std::string other = faults.client();
  const std::int64_t clients_rate = faults.draw.between(-4'000, 4'000);
  faults.add(fmt::format(R"("clock": "{}", "rate_ppm": {})", other, clients_rate), Trigger());
  // Expiry is replicated as an absolute time. After a failover, the offset that drift has
  // accumulated between the servers changes the remaining TTL.
  if (faults.has(FaultClass::failover))
    faults.replace(FaultClass::failover, FaultClass::failover_with_skew);
}

}  // namespace

void add_clock_faults(FaultList& faults) {
  maybe_add(faults, set_wall_clock);
  if (faults.draw.one_in(3)) drift(faults);
  maybe_add(faults, disturb_server_clock, 8);
  maybe_add(faults, disturb_client_clock, 8);
}

}  // namespace holdfast::random
