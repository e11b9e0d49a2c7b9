#include "scenarios/src/search/workload.h"

#include <algorithm>

#include "reports/check/thresholds.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/guarding_keys.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::search {
namespace {

using model::Scenario;
using model::Step;
using Steps = std::vector<Step>;
using StepKind = Step::Kind;

Step timed_step(StepKind kind, std::int64_t ms) { return {.kind = kind, .duration = Ms(ms)}; }

// Makes the caller repeat a failed acquire until its wait has passed.
Step with_retries(Step acquire, const Scenario& scenario) {
  const Duration pause = pause_between_calls(scenario);
  acquire.on_failure = Step::OnFailure::retry;
  if (pause != scenario.lock.options.retry) acquire.retry = pause;
  return acquire;
}

// Gives an acquire its wait. The caller itself retries a lock that may make only one attempt.
Step with_wait(Step acquire, Ms wait, const Scenario& scenario) {
  const history::Waiting waiting = worlds::claims_of(scenario).waiting;
  const bool may_try_once =
      waiting == history::Waiting::once || waiting == history::Waiting::undeclared;
  acquire.wait = wait;
  acquire.on_failure = Step::OnFailure::skip;
  return may_try_once && wait > pause_between_calls(scenario) ? with_retries(acquire, scenario)
                                                              : acquire;
}

// Appends a read or write of the first guarded resource, if there is one.
void add_access(Steps& steps, StepKind kind, const Scenario& scenario) {
  if (!scenario.guarded.empty()) steps.push_back({kind, scenario.guarded.front().name});
}

// Returns A to Z, then A1 to Z1, and so on.
std::string client_name(std::int64_t index) {
  return static_cast<char>('A' + index % 26) + (index < 26 ? "" : std::to_string(index / 26));
}

// The steps of a critical section that depend on which keys it locks.
struct Section {
  Step enter = {StepKind::acquire, "job"};
  Steps after_work = {};
  Step leave = {StepKind::release, "job"};
};

// Locks all `keys` at once, in the given or the opposite order.
Section multi_key_section(std::vector<std::string> keys, Draw& draw) {
  if (draw.coin()) std::ranges::reverse(keys);
  const std::string name = model::key_set_name(keys);
  return {.enter = {StepKind::acquire_all, name, keys},
          .leave = {StepKind::release_all, name, keys}};
}

// Returns true if an acquire step may use any TTL from half of the lock's TTL upwards.
bool may_shorten_ttl(const model::LockSpec& lock) {
  LockOptions halved = lock.options;
  halved.ttl /= 2;
  // A restart delay is safe with mixed TTLs only if every client knows the longest.
  const bool durable = halved.durable_nodes.value_or(lock.nodes.size() == 1);
  return lock.is_built_in() && (durable || halved.longest_ttl) &&
         validate_options("job", halved, lock.nodes.size()).empty();
}

// Locks the key "job", and uses some of the other operations that the lock supports.
Section single_key_section(const Scenario& scenario, Draw& draw) {
  const model::LockSpec& lock = scenario.lock;
  const std::int64_t ttl = to_ms(lock.options.ttl);
  const history::LockClaims claims = worlds::claims_of(scenario);
  Section section;
  section.enter.reads = has_read_mode(scenario) && !draw.one_in(3);
  Steps& steps = section.after_work;

  if (claims.can_extend && draw.one_in(lock.options.watchdog ? 6 : 2)) {
    steps = {{StepKind::extend, "job"}, timed_step(StepKind::work, draw.span(ttl))};
  }
  if (!claims.answers_held && draw.coin()) steps.push_back({StepKind::check_held, "job"});
  if (lock.reentrant) {
    const Step again{.kind = StepKind::acquire,
                     .target = "job",
                     .on_failure = Step::OnFailure::skip,
                     .reads = section.enter.reads};
    steps.insert(steps.end(), {again, section.leave, timed_step(StepKind::work, draw.length(ttl))});
  }

  if (may_shorten_ttl(lock) && draw.one_in(3)) section.enter.ttl = Ms(draw.between(ttl / 2, ttl));
  return section;
}

// Returns a client that takes `key` once and extends it twice. It accesses no resource.
Steps competitor_steps(const std::string& key, std::int64_t ttl, Draw& draw) {
  const Steps round{timed_step(StepKind::work, draw.between(ttl / 2, ttl)),
                    {StepKind::extend, key}};
  return {timed_step(StepKind::sleep, draw.length(ttl)),
          {.kind = StepKind::acquire, .target = key, .wait = Ms(3 * ttl)},
          {.kind = StepKind::repeat, .times = 2, .steps = round},
          {StepKind::release, key}};
}

// Returns a client that repeats one critical section for most of workload.active_ms.
Steps random_steps(const Scenario& scenario, const Workload& workload, bool start_at_once,
                   bool holds_long, Draw& draw) {
  const std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  const bool has_several_keys = workload.keys.size() > 1;
  const bool locks_all = has_several_keys && !draw.one_in(3);
  if (has_several_keys && !locks_all && worlds::claims_of(scenario).can_extend && draw.coin()) {
    return competitor_steps(workload.keys.back(), ttl, draw);
  }
  Section section =
      locks_all ? multi_key_section(workload.keys, draw) : single_key_section(scenario, draw);

  // Work lasts about one TTL and waiters wait longer, so that clients contend when a lease expires.
  std::int64_t work_ms = draw.coin() ? draw.span(ttl) : draw.between(ttl / 2, 2 * ttl);
  if (holds_long) work_ms = draw.between(ttl * 5 / 2, 4 * ttl);
  const Ms wait(draw.coin() ? draw.span(ttl) : draw.between(ttl, 4 * ttl));
  section.enter = with_wait(section.enter, wait, scenario);
  const std::int64_t rest_ms = draw.length(draw.one_in(4) ? workload.active_ms : ttl);
  const std::int64_t start_ms = start_at_once ? 0 : draw.length(2 * ttl);

  Steps round{section.enter};
  add_access(round, StepKind::read, scenario);
  round.push_back(timed_step(StepKind::work, work_ms));
  round.insert(round.end(), section.after_work.begin(), section.after_work.end());
  add_access(round, section.enter.reads ? StepKind::read : StepKind::write, scenario);
  round.insert(round.end(), {section.leave, timed_step(StepKind::sleep, rest_ms)});

  // Allow half a TTL per round for waiting.
  const std::int64_t most_rounds = 1 + workload.active_ms / (work_ms + rest_ms + ttl / 2);
  const auto rounds = static_cast<int>(draw.between((most_rounds + 1) / 2, most_rounds));
  return {timed_step(StepKind::sleep, start_ms),
          {.kind = StepKind::repeat, .times = rounds, .steps = round}};
}

// Changes about half of the fixed durations, to one near the original or one related to the TTL.
void vary_durations(Steps& steps, std::int64_t ttl_ms, Draw& draw) {
  for (Step& step : steps) {
    vary_durations(step.steps, ttl_ms, draw);
    const bool is_fixed =
        (step.kind == StepKind::work || step.kind == StepKind::sleep) && !step.random_duration;
    if (!is_fixed || draw.coin()) continue;
    const std::int64_t given = to_ms(step.duration);
    step.duration = Ms(draw.one_in(3) ? draw.span(ttl_ms) : 1 + draw.between(given / 2, 2 * given));
  }
}

}  // namespace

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

bool has_read_mode(const Scenario& scenario) {
  const model::LockSpec& lock = scenario.lock;
  if (lock.permits > 1 || std::ranges::any_of(scenario.guarded, &model::GuardedSpec::fencing)) {
    return false;
  }
  if (lock.driver()) return external::describe(scenario, *lock.driver()).read_mode;
  return lock.protocol() && !lock.protocol()->read_acquire.empty();
}

Duration pause_between_calls(const Scenario& scenario) {
  const LockOptions& options = scenario.lock.options;
  return Duration(check::longest_pause_of_waiter(options.ttl.count(), options.retry.count()));
}

Step acquire_step(const Scenario& scenario, const std::string& key, Ms wait) {
  return with_wait({StepKind::acquire, key}, wait, scenario);
}

std::string unused_name(const Scenario& scenario, const std::vector<model::ClientSpec>& clients,
                        std::string name) {
  while (std::ranges::count(clients, name, &model::ClientSpec::name) > 0 ||
         std::ranges::count(clients, name, &model::ClientSpec::group) > 0 ||
         find_server(scenario, name) != nullptr || is_sentinel(scenario, name)) {
    name += "x";
  }
  return name;
}

Workload random_workload(const Scenario& scenario, Draw& draw) {
  const model::LockSpec& lock = scenario.lock;
  const bool abort_on_loss = worlds::claims_of(scenario).signals_loss && draw.coin();

  // The clients run for a few TTLs and failovers. The time limit leaves room for long faults.
  Workload workload{.keys = {"job"}};
  workload.active_ms = to_ms(lock.options.ttl) * draw.pick({2, 2, 3, 3, 4, 4, 8, 24});
  workload.active_ms += failover_ms(scenario) * draw.between(2, 5);
  workload.until_ms = 20 * workload.active_ms;

  // Sometimes use two keys, or rarely many if one script can lock them all.
  if (worlds::can_acquire_any_keys(scenario) && draw.one_in(3)) {
    const bool one_script = lock.nodes.size() == 1 && !scenario.cluster;
    const std::int64_t keys = one_script && draw.one_in(16) ? draw.between(3, 32) : 2;
    for (std::int64_t i = 2; i <= keys; ++i) workload.keys.push_back("job" + std::to_string(i));
  }

  // Simultaneous attempts show whether a lock is atomic, and whether it cleans up a split vote. A
  // hold of several TTLs shows a watchdog that stops early.
  const bool start_at_once = draw.one_in(4);
  const bool has_long_hold = lock.options.watchdog && draw.one_in(3);
  // Only one caller of the built-in lock may use acquire_all.
  const bool has_callers =
      worlds::can_share_process(scenario) && workload.keys.size() == 1 && draw.one_in(5);

  std::int64_t count = lock.permits + draw.between(1, 3);
  if (lock.driver()) count = std::min(count, std::int64_t{model::kMaxDriverClients});
  for (std::int64_t i = 0; i < count; ++i) {
    model::ClientSpec client{.name = client_name(i), .abort_on_loss = abort_on_loss, .steps = {}};
    client.steps = random_steps(scenario, workload, start_at_once, has_long_hold && i == 0, draw);
    if (has_callers && i > 0 && (i == 1 || draw.coin())) client.process = client_name(0);
    workload.clients.push_back(std::move(client));
  }
  return workload;
}

void add_epilogue(Workload& workload, const Scenario& scenario) {
  const std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  // Most faults end within the active time, and their keys a TTL later. Clients then get 10 s to
  // reconnect, or 20 s with replicas.
  const bool has_replicas = std::ranges::any_of(
      scenario.servers, [](const auto& one) { return !one.replica_of.empty(); });
  const std::int64_t settle_ms = workload.active_ms + ttl + (has_replicas ? 20'000 : 10'000);
  // A watchdog has to renew during the work. Each client may have to wait for all others.
  const std::int64_t work_ms = scenario.lock.options.watchdog ? ttl * 5 / 4 : ttl / 4;
  const std::int64_t wait_ms = 4 * ttl + std::ssize(workload.clients) * work_ms;

  const std::string& key = workload.keys.front();
  const Step acquire = with_retries(acquire_step(scenario, key, Ms(wait_ms)), scenario);
  for (model::ClientSpec& client : workload.clients) {
    client.steps.insert(client.steps.end(), {timed_step(StepKind::sleep, settle_ms),
                                             acquire,
                                             timed_step(StepKind::work, work_ms),
                                             {StepKind::release, key}});
  }
  workload.until_ms += settle_ms + wait_ms + work_ms;
}

void add_newcomer(Workload& workload) {
  // Its epilogue begins when the others have been active for about as long as they usually are.
  workload.clients.push_back({.name = client_name(std::ssize(workload.clients)),
                              .steps = {timed_step(StepKind::sleep, workload.active_ms)}});
}

Workload with_random_timing(Workload workload, std::int64_t ttl_ms, Draw& draw) {
  if (draw.one_in(4)) return workload;

  // A file gives all members of a group the same steps, so each repeats the draws of the first.
  std::string group;
  Draw before_group = draw;
  for (model::ClientSpec& client : workload.clients) {
    const bool continues_group = !group.empty() && client.group == group;
    if (continues_group) draw = before_group;
    before_group = draw;
    group = client.group;

    Steps& steps = client.steps;
    vary_durations(steps, ttl_ms, draw);
    if (!draw.coin()) steps.insert(steps.begin(), timed_step(StepKind::sleep, draw.span(ttl_ms)));
  }
  return workload;
}

}  // namespace holdfast::search
