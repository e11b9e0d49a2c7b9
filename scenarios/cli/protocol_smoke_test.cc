#include "scenarios/cli/protocol_smoke_test.h"

#include <fmt/format.h>

#include <string>

#include "scenarios/workload/protocol_steps.h"
#include "sim/fake_redis.h"

namespace holdfast::cli {
namespace {

// Describes the first acquire step that gets an unexpected reply, or returns "".
std::string wrong_step(const scenario::Protocol& protocol) {
  sim::FakeRedis redis;
  workload::ProtocolArgs use{"key", "token", protocol.lease};
  for (const auto& step : protocol.acquire) {
    if (step.send.front() == "WAIT") break;  // This server has no replicas.
    use.lease_end = redis.env().wall_now() + use.lease;
    std::string answer =
        workload::reply_mismatch(step, use, redis.call(workload::build_command(step, use)));
    if (answer.empty()) continue;
    // Redis's unknown-command error ends with a space.
    if (answer.back() == ' ') answer.pop_back();
    return fmt::format("{} returned {}", step.send.front(), answer);
  }
  return {};
}

}  // namespace

void explain_no_grants(const scenario::Scenario& scenario, report::ScenarioResult& result) {
  if (!scenario.lock.protocol || result.grants > 0 || result.checked == 0) return;
  const std::string wrong = wrong_step(*scenario.lock.protocol);
  if (!wrong.empty()) result.verdict_text += "; even an uncontended acquire fails: " + wrong;
}

}  // namespace holdfast::cli
