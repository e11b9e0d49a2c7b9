#include "scenarios/src/commands/explore/workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "scenarios/src/model/duration.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::explore {
namespace {

using Json = nlohmann::ordered_json;
using model::Scenario;

// Returns a read or write step with its trailing comma, or "" if there is no resource.
std::string access_step(const Scenario& scenario, std::string_view verb) {
  if (scenario.guarded.empty()) return "";
  return fmt::format(R"({{ "{}": "{}" }}, )", verb, scenario.guarded.front().name);
}

// Returns the steps that follow the work in a critical section on the single key "job".
std::string single_key_steps(const Scenario& scenario, Draw& draw) {
  const model::LockSpec& lock = scenario.lock;
  std::string steps;
  const history::LockClaims claims = worlds::claims_of(scenario);
  if (claims.can_extend && draw.one_in(lock.options.watchdog ? 6 : 2)) {
    steps = fmt::format(R"({{ "extend": "job" }}, {{ "work": "{}ms" }}, )",
                        draw.span(to_ms(lock.options.ttl)));
  }
  if (!claims.answers_held && draw.coin()) steps += R"({ "check_held": "job" }, )";
  if (lock.reentrant) {
    steps += R"({ "acquire": "job", "on_failure": "skip" }, { "release": "job" }, )";
    steps += fmt::format(R"({{ "work": "{}ms" }}, )", draw.length(to_ms(lock.options.ttl)));
  }
  return steps;
}

LockOptions with_half_ttl(LockOptions options) {
  options.ttl /= 2;
  return options;
}

// Work lasts about one TTL and waiters wait longer, so that clients contend when a lease expires.
std::string random_steps(const Scenario& scenario, const Workload& workload, bool start_at_once,
                         Draw& draw) {
  const std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  std::string acquire = R"("acquire": "job")";
  std::string release = R"("release": "job")";
  std::string inner;
  if (std::vector<std::string> keys = workload.keys; keys.size() > 1 && !draw.one_in(3)) {
    if (draw.coin()) std::ranges::reverse(keys);
    acquire = R"("acquire_all": )" + Json(keys).dump();
    release = R"("release_all": )" + Json(keys).dump();
  } else if (keys.size() > 1 && draw.coin()) {  // Competes for a key that guards no resource.
    const std::int64_t work = draw.between(ttl / 2, ttl);
    return fmt::format(R"([ {{ "sleep": "{1}ms" }}, {{ "acquire": "{0}", "wait": "{3}ms" }},
        {{ "repeat": 2, "steps": [ {{ "work": "{2}ms" }}, {{ "extend": "{0}" }} ] }},
        {{ "release": "{0}" }} ])",
                       keys.back(), draw.length(ttl), work, 3 * ttl);
  } else {
    inner = single_key_steps(scenario, draw);
    // A restart delay is safe with mixed TTLs only if every client knows the longest.
    const LockOptions& options = scenario.lock.options;
    const bool durable = options.durable_nodes.value_or(scenario.lock.nodes.size() == 1);
    const bool may_shorten =
        scenario.lock.is_built_in() && (durable || options.longest_ttl) &&
        validate_options("job", with_half_ttl(options), scenario.lock.nodes.size()).empty();
    if (may_shorten && draw.one_in(3)) {
      acquire += fmt::format(R"(, "ttl": "{}ms")", draw.between(ttl / 2, ttl));
    }
  }
  const std::int64_t work = draw.coin() ? draw.span(ttl) : draw.between(ttl / 2, 2 * ttl);
  const std::int64_t wait = draw.coin() ? draw.span(ttl) : draw.between(ttl, 4 * ttl);
  const std::int64_t rest = draw.length(draw.one_in(4) ? workload.active_ms : ttl);
  const std::int64_t start = start_at_once ? 0 : draw.length(2 * ttl);
  const std::int64_t most = 1 + workload.active_ms / (work + rest + ttl / 2);
  return fmt::format(R"([ {{ "sleep": "{}ms" }}, {{ "repeat": {}, "steps": [
      {{ {}, "wait": "{}ms", "on_failure": "skip" }}, {}{{ "work": "{}ms" }}, {}{}{{ {} }},
      {{ "sleep": "{}ms" }} ] }} ])",
                     start, draw.between((most + 1) / 2, most), acquire, wait,
                     access_step(scenario, "read"), work, inner, access_step(scenario, "write"),
                     release, rest);
}

void vary_durations(Json& steps, std::int64_t ttl_ms, Draw& draw) {
  for (Json& step : steps) {
    if (step.contains("steps")) vary_durations(step["steps"], ttl_ms, draw);
    for (const char* key : {"work", "sleep"}) {
      if (!step.contains(key) || !step[key].is_string() || draw.coin()) continue;
      const std::int64_t given =
          to_ms(model::parse_duration(step[key].get<std::string>()).value_or(Duration()));
      step[key] = fmt::format(
          "{}ms", draw.one_in(3) ? draw.span(ttl_ms) : 1 + draw.between(given / 2, 2 * given));
    }
  }
}

}  // namespace

std::string Workload::trial(const std::vector<std::string>& faults) const {
  return fmt::format(R"({{ "abort_on_loss": {}, "clients": {}, "faults": [{}], "until": "{}ms" }})",
                     abort_on_loss, clients, fmt::join(faults, ",\n"), until_ms);
}

std::int64_t failover_ms(const Scenario& scenario) {
  Duration detection = scenario.cluster ? scenario.cluster->node_timeout : Duration();
  for (const auto& server : scenario.servers) {
    if (!server.monitor.sentinels.empty()) {
      detection = std::max(detection, server.monitor.down_after);
    }
  }
  constexpr std::int64_t kElectionMs = 3'000;
  return detection == Duration() ? 0 : to_ms(detection) + kElectionMs;
}

Workload minimal_workload(const Scenario& scenario) {
  const std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  const std::int64_t wait = 3 * ttl + failover_ms(scenario);
  const auto steps = [&](std::int64_t start, std::int64_t work) {
    return fmt::format(R"([ {{ "sleep": "{}ms" }}, {{ "acquire": "job", "wait": "{}ms" }},
        {{ "work": "{}ms" }}, {}{{ "release": "job" }} ])",
                       start, wait, work, access_step(scenario, "write"));
  };
  return {.clients = fmt::format(R"({{ "A": {}, "B": {} }})", steps(0, ttl / 2),
                                 steps(ttl / 4, ttl * 9 / 10)),
          .names = {"A", "B"},
          .keys = {"job"},
          .active_ms = 2 * ttl,
          .until_ms = 10 * wait};
}

Workload random_workload(const Scenario& scenario, Draw& draw) {
  const model::LockSpec& lock = scenario.lock;
  Workload workload{.keys = {"job"}};
  workload.abort_on_loss = worlds::claims_of(scenario).signals_loss && draw.coin();
  workload.active_ms = to_ms(lock.options.ttl) * draw.pick<8>({2, 2, 3, 3, 4, 4, 8, 24});
  workload.active_ms += failover_ms(scenario) * draw.between(2, 5);
  workload.until_ms = 20 * workload.active_ms;
  if (lock.is_built_in() && !lock.reentrant && draw.one_in(3)) {
    const bool one_script = lock.nodes.size() == 1 && !scenario.cluster;
    const std::int64_t keys = one_script && draw.one_in(16) ? draw.between(3, 32) : 2;
    for (std::int64_t i = 2; i <= keys; ++i) workload.keys.push_back(fmt::format("job{}", i));
  }
  // Simultaneous attempts split the vote, which shows whether a protocol cleans up.
  const bool start_at_once = lock.protocol() && lock.protocol()->quorum && draw.one_in(3);
  std::vector<std::string> clients;
  for (std::int64_t i = 0, count = draw.between(2, 4); i < count; ++i) {
    const std::string& name = workload.names.emplace_back(1, static_cast<char>('A' + i));
    clients.push_back(
        fmt::format(R"("{}": {})", name, random_steps(scenario, workload, start_at_once, draw)));
  }
  workload.clients = fmt::format("{{ {} }}", fmt::join(clients, ",\n"));
  return workload;
}

Workload with_random_timing(Workload workload, std::int64_t ttl_ms, Draw& draw) {
  if (draw.one_in(4)) return workload;
  Json clients = Json::parse(workload.clients);
  for (Json& client : clients) {
    Json& steps = client.is_array() ? client : client["steps"];
    vary_durations(steps, ttl_ms, draw);
    if (draw.coin()) continue;
    steps.insert(steps.begin(), Json::object({{"sleep", fmt::format("{}ms", draw.span(ttl_ms))}}));
  }
  workload.clients = clients.dump();
  return workload;
}

}  // namespace holdfast::explore
