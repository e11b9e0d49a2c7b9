#include "scenarios/src/analysis/protocol_smoke_test.h"

#include <fmt/format.h>

#include <string>

#include "scenarios/src/clients/protocol_steps.h"
#include "sim/fake_redis.h"

namespace holdfast::analysis {

void explain_no_grants(const model::Scenario& scenario, report::ScenarioResult& result) {
  if (!scenario.lock.protocol() || result.grants > 0 || result.checked == 0) return;
  const model::Protocol& protocol = *scenario.lock.protocol();
  sim::FakeRedis redis;
  clients::ProtocolArgs use{"key", "token", protocol.lease};
  use.permits = scenario.lock.permits;

  // Send the acquire steps to the empty server, until one gets an unexpected reply.
  for (const auto& step : protocol.acquire) {
    if (step.send.front() == "WAIT") break;  // This server has no replicas.
    use.lease_end = redis.env().wall_now() + use.lease;
    std::string answer =
        clients::reply_mismatch(step, use, redis.call(clients::build_command(step, use)));
    if (answer.empty()) continue;

    // Redis's unknown-command error ends with a space.
    if (answer.back() == ' ') answer.pop_back();
    result.verdict_text += fmt::format("; even an uncontended acquire fails: {} returned {}",
                                       step.send.front(), answer);
    return;
  }
}

}  // namespace holdfast::analysis
