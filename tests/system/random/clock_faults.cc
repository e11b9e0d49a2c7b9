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

// Far beyond what is allowed for.
std::string bent(FaultList& faults) {
  Draw& draw = faults.draw;
  switch (draw.below(3)) {
    case 0:  // as chronyd does
      return fmt::format(R"("slew": "{}ms")", step(faults));
    case 1: {
      const std::int64_t how_long = draw.length(kSpan);
      return fmt::format(R"("freeze": true, "for": "{}ms")", how_long);
    }
    default: {
      const std::int64_t rate =
          draw.coin() ? draw.between(-900'000, -100'000) : draw.between(100'000, 2'000'000);
      const std::int64_t how_long = draw.length(kSpan);
      return fmt::format(R"("rate_ppm": {}, "for": "{}ms")", rate, how_long);
    }
  }
}

void bend_server_clock(FaultList& faults) {
  const std::string who = faults.server();
  const std::string how =
      faults.draw.one_in(3) ? fmt::format(R"("step": "{}ms")", step(faults)) : bent(faults);
  faults.add(fmt::format(R"("clock": "{}", {})", who, how), Harm::server_clock);
}
// The clock by which it counts its leases.
void bend_client_clock(FaultList& faults) {
  const std::string who = faults.client();
  faults.add(fmt::format(R"("clock": "{}", {})", who, bent(faults)), Harm::client_clock);
}
// No lock may look at a client's wall clock. What sentinels do by theirs is their own affair.
void set_wall_clock(FaultList& faults) {
  const bool sentinel = faults.cast.sentinels && faults.draw.coin();
  const std::string who =
      sentinel ? std::string(faults.draw.word({"s1", "s2", "s3"})) : faults.client();
  const std::string how = sentinel && faults.draw.coin()
                              ? bent(faults)
                              : fmt::format(R"("step": "{}ms")", step(faults));
  faults.add(fmt::format(R"("clock": "{}", {})", who, how));
}

// Within what drift_ppm allows for, of both sides together, and all the time.
void drift(FaultList& faults) {
  const std::string one = faults.server();
  const std::int64_t servers_rate = faults.draw.between(-4'000, 4'000);
  faults.add(fmt::format(R"("clock": "{}", "rate_ppm": {})", one, servers_rate), Moment());
  const std::string other = faults.client();
  const std::int64_t clients_rate = faults.draw.between(-4'000, 4'000);
  faults.add(fmt::format(R"("clock": "{}", "rate_ppm": {})", other, clients_rate), Moment());
  // Replicas are told when a key ends, not how much it has left: once they take over, the clocks
  // must agree, and not only run alike.
  if (faults.has(Harm::takeover)) faults.replace(Harm::takeover, Harm::drifted_takeover);
}

}  // namespace

void strike_clocks(FaultList& faults) {
  some(faults, set_wall_clock);
  if (faults.draw.one_in(3)) drift(faults);
  some(faults, bend_server_clock, 8);
  some(faults, bend_client_clock, 8);
}

}  // namespace holdfast::random
