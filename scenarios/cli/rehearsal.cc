#include "scenarios/cli/rehearsal.h"

#include <fmt/format.h>

#include <string>

#include "scenarios/workload/protocol_steps.h"
#include "sim/fake_redis.h"

namespace holdfast::cli {
namespace {

// The first acquire step that an empty Redis answers otherwise than the file expects; or empty.
std::string wrong_step(const scenario::Protocol& protocol) {
  sim::FakeRedis redis;
  workload::ProtocolUse use{"key", "token", protocol.lease};
  for (const auto& step : protocol.acquire) {
    if (step.send.front() == "WAIT") break;  // it has no replicas
    use.lease_end = redis.env().wall_now() + use.lease;
    std::string answer =
        workload::unexpected(step, use, redis.call(workload::command_of(step, use)));
    if (answer.empty()) continue;
    if (answer.back() == ' ') answer.pop_back();  // as Redis ends a list of arguments
    return fmt::format("{} is answered {}", step.send.front(), answer);
  }
  return {};
}

}  // namespace

void explain_no_grants(const scenario::Scenario& scenario, report::ScenarioResult& result) {
  if (!scenario.lock.protocol || result.grants > 0 || result.judged == 0) return;
  const std::string wrong = wrong_step(*scenario.lock.protocol);
  if (!wrong.empty()) result.verdict_text += "; not even a free lock is acquired: " + wrong;
}

}  // namespace holdfast::cli
