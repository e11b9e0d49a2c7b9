#include "scenarios/src/suite/measure/experiment.h"

#include <algorithm>

#include "reports/check/record/record.h"

namespace holdfast::suite {
namespace {

using model::ClientSpec;
using model::Step;
using std::chrono::ceil;

// Calls cost a driver real time. If one TTL would have over 400, a caller whose lock does not wait
// therefore calls only this often. That adds up to 1 % of the TTL to a blocked time, and no
// tolerance depends on it.
constexpr int kCallsPerTtl = 100, kPollsPerCall = 4;

std::vector<std::string> holder_names(const model::Scenario& scenario) {
  std::vector<std::string> names{"A"};
  for (int permit = 2; permit <= scenario.lock.permits; ++permit) {
    names.push_back("A" + std::to_string(permit));
  }
  return names;
}

std::string rival_name(std::size_t index) { return {static_cast<char>('B' + index)}; }

// Returns the trigger with the failpoint of another client.
model::Trigger for_client(model::Trigger when, const std::string& client) {
  if (when.on) when.on->client = client;
  return when;
}

// Returns the steps of one job. The first is a single acquire call.
std::vector<Step> job_steps(const Stage& stage, Duration wait, Duration length) {
  std::vector<Step> steps = stage.parts.client("A", {}, {}, length).steps;
  steps.front().wait = wait;

  // A job that goes on after a loss has no reason to ask, and a fault could hold it up in that
  // call.
  if (!stage.parts.aborts_on_loss) {
    std::erase_if(steps, [](const Step& step) { return step.kind == Step::Kind::check_held; });
  }
  return steps;
}

// Makes the caller repeat a failed acquire until its wait has passed.
void keep_calling(const Stage& stage, Step& acquire) {
  acquire.on_failure = Step::OnFailure::retry;

  const model::LockSpec& lock = stage.subject.scenario.lock;
  const Duration pause = ceil<Ms>(lock.options.ttl / kCallsPerTtl);
  if (lock.driver() != nullptr && kPollsPerCall * lock.options.retry < pause) acquire.retry = pause;
}

std::vector<Step> holder_steps(const Stage& stage, const Experiment& experiment) {
  std::vector<Step> steps{{.kind = Step::Kind::sleep, .duration = experiment.start}};
  const auto add = [&](int times, const std::vector<Step>& job) {
    if (times == 1) steps.insert(steps.end(), job.begin(), job.end());
    if (times > 1) steps.push_back({.kind = Step::Kind::repeat, .times = times, .steps = job});
  };

  if (experiment.onset.phase == kDuringFsync) {
    // The first write in a new second starts an fsync, and that must be a release. A first turn
    // loads the scripts. The second spans the third full second, when the disk is idle again.
    const Duration half = std::min<Duration>(experiment.job / 2, Ms(500));
    const Step acquire = stage.parts.acquire_step({}),
               release{Step::Kind::release, stage.parts.key};
    const Step sleep{.kind = Step::Kind::sleep, .duration = Ms(3'000) - Stage::kStart - half};
    add(1, {acquire,
            release,
            sleep,
            acquire,
            {.kind = Step::Kind::work, .duration = 2 * half},
            release});
  }
  if (experiment.earlier_jobs > 0) {
    const Duration length = std::min<Duration>(stage.short_job, experiment.job);
    add(experiment.earlier_jobs, job_steps(stage, stage.parts.long_wait, length));
    steps.push_back({.kind = Step::Kind::sleep, .duration = experiment.idle});
  }

  std::vector<Step> job = job_steps(stage, {}, experiment.job);
  if (experiment.waits) job.front().wait = stage.parts.ttl + experiment.size;
  if (experiment.waits && experiment.heals && experiment.rivals.empty()) {
    job.front().wait = stage.waiting_rival(experiment.size).wait;
    keep_calling(stage, job.front());
  }
  // A project's function may count its failed calls, and then do without the lock.
  const bool is_cut_off = experiment.variant->target == FaultVariant::Target::holder &&
                          experiment.onset.phase == kBeforeAcquire;
  if (is_cut_off && stage.parts.has_own_wait()) keep_calling(stage, job.front());
  add(1, job);
  add(experiment.later_jobs, job_steps(stage, {}, experiment.job));
  return steps;
}

// Returns the length of a rival's first step. A rival that is to start anew crashes during it.
Duration first_sleep(const Experiment& experiment, const Rival& rival) {
  return experiment.variant->has_new_rivals ? Stage::kStart / 2 : rival.arrival;
}

std::vector<Step> rival_steps(const Stage& stage, const Experiment& experiment,
                              const Rival& rival) {
  const Duration short_job = std::min<Duration>(stage.short_job, experiment.job);
  std::vector<Step> steps =
      job_steps(stage, rival.wait + experiment.patience, rival.job.value_or(short_job));
  Step& acquire = steps.front();
  if (acquire.wait > Duration()) keep_calling(stage, acquire);
  if (rival.attempts > 0 && experiment.patience == Duration() &&
      !plan::is_election(stage.subject.scenario)) {
    acquire.retry = ceil<Ms>(rival.wait / rival.attempts);
    acquire.wait_per_call = Duration();
  }
  if (rival.jobs > 1) steps = {{.kind = Step::Kind::repeat, .times = rival.jobs, .steps = steps}};
  steps.insert(steps.begin(),
               {.kind = Step::Kind::sleep, .duration = first_sleep(experiment, rival)});
  return steps;
}

// Returns how long A waits for a reply that never comes, if it gives up within a TTL.
std::optional<Duration> measure_timeout(const Stage& stage) {
  const model::LockSpec& lock = stage.subject.scenario.lock;
  if (lock.driver() == nullptr) return model::request_timeout(lock);

  const FaultVariant silence{.faults = [&](const Placement& at) {
    const model::Partition held{model::PartitionMode::buffer, model::Direction::to_client};
    return stage.parts.on_masters(held, "A", at.onset.when, stage.parts.ttl);
  }};
  const Onset sent{kInAcquire, plan::at_hit("A", Failpoint::command_sent, 1)};
  auto scenario = stage.scenario_of(
      {.variant = &silence, .onset = sent, .job = stage.short_job, .waits = false});
  if (!scenario) return std::nullopt;
  scenario->shortcuts = {};
  const auto seen = plan::probe(std::move(scenario));
  const history::History& history = seen->history();
  const auto fired =
      std::ranges::find(history.events, history::Kind::fault_fired, &history::Event::kind);
  if (fired == history.events.end()) return std::nullopt;

  // A client gives up by closing its connection, or by returning to its caller.
  history::Nanos gave_up = history::Exchange::kOpen;
  for (const history::Exchange& one : history.exchanges.value()) {
    const bool is_closed = one.outcome == history::Exchange::Outcome::unanswered;
    if (is_closed && one.process == fired->actor && one.end > fired->at) {
      gave_up = std::min(gave_up, one.end);
    }
  }
  const auto returned = std::find_if(fired, history.events.end(), [&](const auto& event) {
    return event.is(history::Kind::acquire_returned) && event.actor == fired->actor;
  });
  if (returned != history.events.end()) gave_up = std::min(gave_up, returned->at);

  const Duration waited(gave_up - fired->at);
  return waited < stage.parts.ttl ? std::optional(waited) : std::nullopt;
}

}  // namespace

Stage::Stage(const plan::Subject& tested) : subject(tested), parts(tested) {
  const FaultVariant no_fault;
  const auto seen = plan::probe(scenario_of({.variant = &no_fault, .job = short_job}));
  if (!seen) return;
  const report::Record record(seen->history());
  Duration acquire{};
  for (const check::GrantIndex index : record.acquired) {
    const check::Grant& grant = record.grants[index];
    acquire = std::max(acquire, Duration(grant.returned.at - grant.called.at));
  }

  round_trip = std::max(Ms(1), ceil<Ms>(Duration(seen->history().setup.slowest_round_trip)));
  lead = ceil<Ms>(acquire) + 2 * round_trip;  // One is for the read, and one for jitter.
  short_job = 3 * lead;  // One lead for A's grant, one for a rival's attempt, and one to spare.
  keys = seen->run.used_keys();
  timeout = measure_timeout(*this);
}

Rival Stage::waiting_rival(Duration delay) const {
  return {kStart + lead, parts.long_wait + takeover + 2 * delay};  // TCP can double an outage.
}

Faults Stage::faults_of(const Experiment& experiment) const {
  Placement at{
      "A", experiment.onset, experiment.size, experiment.heals, holder_names(subject.scenario), {}};
  at.repair_after = experiment.repair_after;
  for (std::size_t i = 0; i < experiment.rivals.size(); ++i) at.rivals.push_back(rival_name(i));

  const FaultVariant& variant = *experiment.variant;
  std::vector<std::string> victims = at.holders;
  if (variant.target == FaultVariant::Target::servers) victims = {"A"};
  if (variant.target == FaultVariant::Target::rival || at.onset.phase == kWhileWaiting) {
    victims.assign(at.rivals.empty() ? 0 : 1, rival_name(0));
  }

  Faults all;
  for (const std::string& victim : victims) {
    at.victim = victim;
    at.onset.when = for_client(at.onset.when, victim);
    at.onset.when_to_stop = for_client(at.onset.when_to_stop, victim);
    std::ranges::move(variant.faults(at), std::back_inserter(all));
  }

  for (std::size_t i = 0; variant.has_new_rivals && i < at.rivals.size(); ++i) {
    const Rival& rival = experiment.rivals[i];
    const Duration sleep = first_sleep(experiment, rival), crash = sleep / 2;
    const model::Crash restart{.restart_after = rival.arrival - sleep - crash};
    all.push_back(plan::on_process(restart, at.rivals[i], {.at = crash}));
  }
  return all;
}

std::optional<model::Scenario> Stage::scenario_of(const Experiment& experiment) const {
  plan::Workload load{.keys = {parts.key}};
  const auto add = [&](const std::string& name, std::vector<Step> steps) {
    load.clients.push_back(
        {.name = name, .abort_on_loss = parts.aborts_on_loss, .steps = std::move(steps)});
  };
  for (const std::string& name : holder_names(subject.scenario)) {
    add(name, holder_steps(*this, experiment));
  }
  for (std::size_t i = 0; i < experiment.rivals.size(); ++i) {
    add(rival_name(i), rival_steps(*this, experiment, experiment.rivals[i]));
  }

  // A lock may leave the key of each earlier job to expire.
  const Duration before = experiment.start + experiment.earlier_jobs * parts.ttl + experiment.idle;
  Duration jobs = (2 + experiment.later_jobs) * experiment.job;
  for (const Rival& rival : experiment.rivals) jobs += rival.jobs * rival.job.value_or(Duration());
  const Duration wait = waiting_rival(experiment.size).wait + experiment.patience;
  load.until_ms = plan::to_ms(before + jobs + wait + parts.ttl);
  return subject.scenario_of({std::move(load), faults_of(experiment)});
}

}  // namespace holdfast::suite
