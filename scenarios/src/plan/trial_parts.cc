#include "scenarios/src/plan/trial_parts.h"

#include <algorithm>

#include "scenarios/src/worlds/common/topology.h"

namespace holdfast::plan {

using model::ClientSpec;
using model::Step;

TrialParts::TrialParts(const Subject& subject)
    : scenario(subject.scenario),
      claims(worlds::claims_of(scenario)),
      key(subject.workload && !subject.workload->keys.empty() ? subject.workload->keys.front()
                                                              : kFirstKey),
      resource(subject.planned_resource()),
      aborts_on_loss(subject.aborts_on_loss) {
  if (scenario.cluster && !scenario.application) {
    masters = {worlds::server_of(scenario, subject.stored_key(key)).name};
  }
}

ClientSpec TrialParts::client(const char* name, Ms start, Ms wait, Duration length) const {
  using enum Step::Kind;
  std::vector<Step> steps;
  if (start > Ms::zero()) steps.push_back({.kind = sleep, .duration = start});
  steps.push_back(acquire_step(wait));
  if (resource != nullptr && !resource->is_written_unread()) {
    steps.push_back({read, resource->name});
  }
  steps.push_back({.kind = work, .duration = length});
  if (!claims.answers_held) steps.push_back({check_held, key});
  if (resource != nullptr) steps.push_back({write, resource->name});
  steps.push_back({release, key});
  return {.name = name, .abort_on_loss = aborts_on_loss, .steps = steps};
}

ClientSpec TrialParts::poller(const char* name, Ms start, Ms interval, int count) const {
  using enum Step::Kind;
  const std::vector<Step> attempt{
      acquire_step({}), {release, key}, {.kind = sleep, .duration = interval}};
  return {.name = name,
          .steps = {{.kind = sleep, .duration = start},
                    {.kind = repeat, .times = count, .steps = attempt}}};
}

ClientSpec TrialParts::warmed_up(ClientSpec client) const {
  using enum Step::Kind;
  const std::vector<Step> warm_up{
      acquire_step(10 * kAfterWarmUp), {release, key}, {.kind = sleep, .duration = kAfterWarmUp}};
  client.steps.insert(client.steps.begin(), warm_up.begin(), warm_up.end());
  return client;
}

ClientSpec TrialParts::extending(ClientSpec client, int count) const {
  if (!claims.can_extend || has_watchdog) return client;
  auto work = std::ranges::find(client.steps, Step::Kind::work, &Step::kind);
  work->duration = std::chrono::floor<Ms>(work->duration / (count + 1));
  for (int i = 0; i < count; ++i) {
    work = client.steps.insert(work, {Step(*work), {Step::Kind::extend, key}});
  }
  return client;
}

Workload TrialParts::workload(Clients clients, Duration outage) const {
  for (int permit = 2; permit <= scenario.lock.permits; ++permit) {
    ClientSpec copy = clients.front();
    copy.name += std::to_string(permit);
    clients.push_back(std::move(copy));
  }
  Workload all{std::move(clients), {key}, to_ms(std::max(2 * ttl, outage)), 5 * long_wait.count()};
  add_epilogue(all, scenario);
  for (ClientSpec& one : all.clients) one.abort_on_loss = aborts_on_loss;
  return all;
}

Faults TrialParts::on_masters(const model::Fault& effect, const std::string& client,
                              const model::Trigger& when, std::optional<Duration> duration) const {
  const bool on_link = !client.empty() && !std::holds_alternative<model::ErrorReply>(effect);
  Faults faults;
  for (const std::string& master : masters) {
    if (!allows(*find_server(scenario, master), effect)) continue;
    faults.push_back(
        {effect, on_link ? client : master, on_link ? master : client, when, duration});
  }
  return faults;
}

}  // namespace holdfast::plan
