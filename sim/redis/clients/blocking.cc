#include "sim/redis/clients/blocking.h"

#include <cmath>
#include <optional>

#include "sim/redis/server/instance.h"
#include "sim/redis/text/float_text.h"

namespace holdfast::sim::redis {

bool read_timeout(Execution& run, std::string_view text, std::int64_t& timeout_ms) {
  const std::optional<long double> seconds = parse_long_double(text);
  if (!seconds) {
    run.error("ERR timeout is not a float or out of range");
    return false;
  }
  constexpr long double kMax = 9.2e18L;
  const long double ms = std::ceil(*seconds * 1000);
  if (*seconds < 0 || ms > kMax) {  // In Redis, a huge timeout overflows and becomes negative.
    run.error("ERR timeout is negative");
    return false;
  }
  timeout_ms = static_cast<std::int64_t>(ms);
  return true;
}

void block_for_keys(Execution& run, const BlockedClients::BlockRequest& request) {
  if (cannot_block(run)) return run.null_array();
  run.deferred = true;
  run.server.blocked_clients().add(run.session, run.spec, run.command, request);
}

}  // namespace holdfast::sim::redis
