#include "scenarios/src/suite/measure/form_meter.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

#include "scenarios/src/suite/measure/luck.h"
#include "scenarios/src/suite/measure/onsets.h"

namespace holdfast::suite {
namespace {

// A fault of two TTLs outlasts every key. A watchdog that drifts or counts its renewals fails only
// later, so the longest job has ten.
constexpr int kLargestFaultInTtls = 2, kLongestJobInTtls = 10;

// Returns 0 for a row without a size.
Duration largest_size(const Stage& stage, Duration job, const RowInfo& row, Duration required) {
  if (!row.has_size) return {};
  const Duration ttl = stage.parts.ttl;
  const Duration usual =
      row.sizes_job() ? std::max(kLongestJobInTtls * ttl, 2 * job) : kLargestFaultInTtls * ttl;
  // With Sentinel's defaults, a failover begins only after several of the usual TTLs.
  const Duration for_failover = row.stops_masters && stage.can_fail_over() ? stage.takeover : Ms();
  return std::max({usual, for_failover, required});
}

Experiment overlap_at(const Stage& stage, const FaultVariant& variant, const Onset& onset,
                      Duration job) {
  Experiment experiment{.variant = &variant, .onset = onset, .job = job};
  // Only a call that the fault has hit can leave something behind for the next one.
  if ((onset.phase & (kInAcquire | kBeforeRelease | kInRelease)) != 0) experiment.later_jobs = 1;
  if (onset.phase == kAfterRace) experiment.rivals = {{.arrival = Stage::kStart, .job = job}};
  if ((onset.phase & (kBetweenJobs | kGrantedAgain | kWhileIdle)) != 0) {
    experiment.earlier_jobs = 1;
    experiment.idle = stage.lead;
  }
  experiment.waits = (onset.phase & (kAfterRace | kBetweenJobs | kWhileIdle)) == 0;
  return experiment;
}

// Returns the onset that has the first of the `preferred` phases among those `allowed`, or null.
const Onset* first_onset(const std::vector<Onset>& onsets, Phases allowed,
                         std::initializer_list<Phase> preferred) {
  for (const Phase phase : preferred) {
    const auto found = std::ranges::find(onsets, phase, &Onset::phase);
    if ((allowed & phase) != 0 && found != onsets.end()) return &*found;
  }
  return nullptr;
}

}  // namespace

FormMeter::FormMeter(const Stage& stage, Duration job, Row row, std::optional<Duration> required)
    : stage_(stage),
      job_(job),
      row_(info(row)),
      required_(required),
      record_(stage, row, largest_size(stage, job, row_, required.value_or(Duration()))) {}

void FormMeter::start_with_harm(const WitnessPtr& without_fault) {
  record_.add(without_fault, {});
  record_.lower_tolerance({});
}

void FormMeter::run_plan(const FaultForm& form) {
  HOLDFAST_CHECK(!form.variants.empty());
  if (row_.sizes_job() && required_) try_whole_job(form.variants.front(), *required_);
  if (row_.id == Row::no_fault) {
    try_whole_job(form.variants.front(), job_);
    const plan::Subject& subject = stage_.subject;
    if (subject.workload) run(subject.scenario_of({*subject.workload}), plan::kTrialSeed, {});
  }

  find_overlaps(form);
  find_blocked_times(form);
  if (!record_.has_witness() && last_inexact_) {
    must_be_exact_ = true;  // Even a harmless form has a page.
    try_size(*last_inexact_, last_inexact_->size);
  }

  // The page of a long job must have that job. The heartbeats of more than an hour cost too much.
  const Duration longest = std::min<Duration>(record_.largest(), std::chrono::hours(1));
  if (row_.sizes_job() && record_.has_one_holder() && record_.shown_size() < longest) {
    must_be_exact_ = true;
    run({.variant = &form.variants.front(), .size = longest});
  }

  must_be_exact_ = false;
  record_.end_plan();
}

// A fault that is over at once does most harm to a new key, and a longer one to an old key.
bool FormMeter::finds_harm_at(const FaultForm& form, Duration size) {
  is_guessing_ = true;
  const FaultVariant& variant = form.variants.front();
  const std::vector<Onset> onsets = find_onsets(stage_, long_job(), {});
  const Onset* const onset = first_onset(
      onsets, variant.for_overlap, {variant.ignores_size ? kGranted : kBeforeRenewal, kGranted});
  if (onset == nullptr) return false;

  Experiment experiment = overlap_at(stage_, variant, *onset, long_job());
  if (has_size(experiment)) experiment.size = std::min(size, record_.largest());
  const std::vector<Rival> rivals = run(experiment)->seen.rivals_at_losses;
  if (rivals.empty()) return false;
  experiment.rivals.push_back(rivals.front());
  return run(experiment)->seen.has_harm();
}

// A lock is usually blocked for longest by a key that its holder could not release.
bool FormMeter::finds_longer_block(const FaultForm& form, Duration limit) {
  is_guessing_ = true;
  const FaultVariant& variant = form.variants.front();
  const Duration short_job = std::min<Duration>(job_, stage_.short_job);
  const auto onsets = find_onsets(stage_, short_job, {stage_.waiting_rival({})});
  const Onset* const onset = first_onset(onsets, variant.for_recovery, {kBeforeRelease, kGranted});
  if (onset == nullptr) return false;

  Experiment experiment{.variant = &variant, .onset = *onset, .heals = true, .job = short_job};
  experiment.size = recovery_sizes(experiment).front();
  experiment.rivals = rivals_after_fault(experiment, experiment.size);
  return run(experiment)->seen.blocked > limit;
}

// -- Runs

WitnessPtr FormMeter::run(const Experiment& experiment) {
  Experiment actual = experiment;

  // Jitter moves a threshold by a few trips. A figure is therefore tried with a fault that is
  // larger by that much. A requirement is not, because to miss it needs harm at its own size.
  const Duration size = experiment.size, largest = record_.largest();
  if (size > Duration() && size != required_ && size != largest) actual.size += stage_.lead;
  const bool is_first_seed = actual.seed == plan::kTrialSeed;
  if (actual.variant->drops_packets && is_first_seed && !actual.heals && size != largest) {
    // The first packet leaves up to a lead after the onset.
    actual.seed = seed_with_slow_tcp(actual.size - stage_.lead);
  }
  if (actual.onset.phase == kWhileIdle) {
    const Duration length =
        size > Duration() ? actual.size : actual.repair_after.value_or(stage_.takeover);
    actual.idle = std::max(Duration(), length - stage_.lead);
  }
  if (row_.sizes_job()) actual.job = std::exchange(actual.size, {});
  return run(stage_.scenario_of(actual), actual.seed, size, &experiment);
}

// `size` is what the run says about the tolerance. `origin` is its experiment, if it has one.
WitnessPtr FormMeter::run(std::optional<model::Scenario> scenario, std::uint64_t seed,
                          Duration size, const Experiment* origin) {
  work_ += stage_.work_of_run;
  std::optional<Duration> confirmed;
  const auto simulate = [&] {
    Observation seen = observe(stage_, *scenario, seed, size);
    work_ += seen.events;
    if (seen.blocked != kForEver || origin == nullptr) return seen;
    if (!confirmed) confirmed = confirm_block(*origin, Duration(seen.measured.blocked_at));
    seen.blocked = *confirmed;
    return seen;
  };

  // A late timeout or retry can outlast a fault, so a run that a tolerance rests on has none.
  const bool backs_tolerance =
      !record_.has_one_holder() && size > Duration() && size <= record_.tolerance();
  if (scenario && (backs_tolerance || !row_.has_fault)) scenario->shortcuts.has_late_timers = false;
  // Without heartbeats, all later random numbers differ. An overlap that takes luck would then have
  // to occur twice, in this run and in the exact one.
  const bool seeks_overlap = row_.has_fault && (origin == nullptr || !origin->heals);
  if (scenario && seeks_overlap) scenario->shortcuts.has_sleeping_heartbeats = false;
  if (scenario && (must_be_exact_ || size == required_)) scenario->shortcuts = {};
  Observation seen = scenario ? simulate() : Observation();
  if (scenario) scenario->shortcuts = {};

  // An inexact run can only tell that an exact run is not needed. A built-in lock that sleeps has
  // no attempt under way when a fault ends, and so recovers sooner.
  const model::LockSpec& lock = stage_.subject.scenario.lock;
  const bool may_be_early = lock.is_built_in() && origin != nullptr && origin->heals;
  const Duration error =
      may_be_early ? 2 * (lock.options.retry + stage_.timeout.value_or(ttl_)) : Duration();
  const bool is_only_run = origin == nullptr && !record_.has_witness();
  const bool matters = !seen.is_exact && (is_only_run || record_.would_change(seen, size, error));
  if (matters && !is_guessing_) seen = simulate();
  if (!seen.is_exact && origin != nullptr) last_inexact_ = *origin;

  auto witness = std::make_shared<const Witness>(
      Witness{std::move(scenario).value_or(model::Scenario()), seed, std::move(seen)});
  record_.add(witness, size);
  return witness;
}

// Repeats a run whose callers gave up while the lock was blocked at the time `at`. They now wait
// for minutes, first without a repair and then with one. Returns kForEver, kUntilRepaired, or 0 if
// the lock recovers by itself. The longer run has then recorded how long that takes.
Duration FormMeter::confirm_block(Experiment experiment, Duration at) {
  const bool awaits_repair = experiment.variant->needs_repair && !experiment.repair_after;
  if (experiment.patience > Duration()) return awaits_repair ? kUntilRepaired : kForEver;
  if (record_.blocked() == kForEver) return kForEver;
  if (experiment.rivals.empty()) experiment.rivals = {{std::chrono::ceil<Ms>(at), ttl_}};
  experiment.patience = stage_.longest_recovery;

  // Once a repair is known to be needed, it only remains to see whether it always helps.
  if (!awaits_repair || record_.blocked() < kUntilRepaired) {
    if (run(experiment)->seen.has_recovered()) return {};
    if (!awaits_repair) return kForEver;
  }
  experiment.repair_after = experiment.variant->promotes_after + stage_.takeover + ttl_;
  return run(experiment)->seen.has_recovered() ? kUntilRepaired : kForEver;
}

void FormMeter::try_whole_job(const FaultVariant& no_fault, Duration length) {
  const auto alone = stage_.scenario_of({.variant = &no_fault, .job = length});
  record_.add_whole_job(run(alone, plan::kTrialSeed, {}), length);
}

// -- Two holders

WitnessPtr FormMeter::contest(const Experiment& experiment, const WitnessPtr& first,
                              const Observation* original) {
  const Observation& seen = first->seen;
  const bool is_largest = experiment.size == record_.largest() || experiment.variant->ignores_size;
  if (seen.has_harm() && is_largest) aim_at_data(experiment, seen);
  if (seen.has_harm()) return first;
  if (experiment.rivals.size() >= 2) return nullptr;

  // A rival that got the lock can lose its key too, to a late command of A.
  std::vector<Rival> rivals = seen.rivals_at_losses;
  if (original != nullptr) {
    std::erase_if(rivals, [&](const Rival& one) {
      return std::ranges::count(original->rivals_at_losses, one.arrival, &Rival::arrival) > 0;
    });
  } else if (!experiment.heals) {
    std::ranges::copy(seen.rivals_at_ends, std::back_inserter(rivals));
    // Some locks treat a caller that has been waiting better than a new one.
    if ((experiment.onset.phase & (kGranted | kBeforeRenewal)) != 0 &&
        experiment.size == record_.tolerance()) {
      rivals.push_back({experiment.start + stage_.lead, experiment.job + experiment.size});
    }
  }

  for (const Rival& rival : rivals) {
    Experiment contested = experiment;
    contested.rivals.push_back(rival);
    if (WitnessPtr harm = contest(contested, run(contested), &seen)) return harm;
  }
  return experiment.rivals.empty() ? aim_at_harmless(experiment, seen) : nullptr;
}

WitnessPtr FormMeter::try_size(Experiment experiment, Duration size) {
  experiment.size = size;
  WitnessPtr first = run(experiment);
  const WitnessPtr harm = contest(experiment, first);
  if (!harm || size > record_.tolerance()) return first;

  // How soon an election ends is luck, so only a time in which none can begin is safe.
  const Duration undetected = stage_.incidents.longest_unnoticed_silence();
  if (may_start_failover(experiment) && harm->seen.promotion && size > undetected) {
    const bool is_required = required_ > undetected && required_ < size;
    record_.lower_tolerance(is_required ? *required_ : undetected);
    if (record_.tolerance() > Duration()) try_size(experiment, record_.tolerance());
  } else {
    bisect(experiment, harm->seen);
  }
  return first;
}

// Lowers the tolerance below the experiment's size, at which a run had `harm`.
void FormMeter::bisect(Experiment experiment, const Observation& harm) {
  Duration safe{}, harmful = experiment.size;

  // The overlap usually shrinks with the fault, which predicts the threshold. A threshold that is
  // close to that of an earlier onset is common too.
  const Duration predicted =
      rounded_down(std::max(Duration(), harmful - harm.after_overlap - 2 * stage_.lead));
  std::vector<Duration> guesses{rounded_down(harmful - Duration(1)), Ms(1),
                                predicted + step_of(predicted), predicted};
  if (required_) guesses.push_back(*required_);

  must_be_exact_ = true;
  while (!guesses.empty() || rounded_down(harmful - Duration(1)) > safe) {
    experiment.size =
        std::max(rounded_down((safe + harmful) / 2), rounded_down(safe + step_of(safe)));
    if (!guesses.empty()) {
      experiment.size = guesses.back();
      guesses.pop_back();
    }
    if (experiment.size <= safe || experiment.size >= harmful) continue;
    (contest(experiment) ? harmful : safe) = experiment.size;
  }
  must_be_exact_ = false;
  record_.lower_tolerance(safe);
}

// Whatever a fault does to a holder has happened by then, so the rest of a job adds only cost.
Duration FormMeter::long_job() const {
  return std::min(job_, record_.largest() + stage_.takeover + 3 * ttl_);
}

void FormMeter::find_overlaps(const FaultForm& form) {
  std::vector<Duration> tolerances;  // The one that each experiment has left.
  for (const Onset& onset : find_onsets(stage_, long_job(), {})) {
    const bool is_whole = onset.phase == kBeforeWrite || row_.id == Row::no_fault;
    for (const FaultVariant& variant : form.variants) {
      if ((variant.for_overlap & onset.phase) == 0) continue;
      const Duration job = onset.job.value_or(is_whole ? job_ : long_job());
      find_overlap(overlaps_.emplace_back(overlap_at(stage_, variant, onset, job)));
      tolerances.push_back(record_.tolerance());
    }
  }

  // A smaller fault is not always milder, so each experiment must also meet the final size.
  for (std::size_t i = 0; i < overlaps_.size(); ++i) {
    if (tolerances[i] != record_.tolerance()) find_overlap(overlaps_[i]);
  }
  for (const Experiment& experiment : overlaps_) aim_at_tolerance(experiment);
}

void FormMeter::find_overlap(Experiment experiment) {
  const std::uint64_t seeds = seeds_for(experiment);
  BestChance best;
  bool is_close = false;
  for (; !is_settled(); ++experiment.seed) {
    const bool is_extra = experiment.seed > seeds;
    if (is_extra && (!is_close || experiment.seed > kSeedsOfCloseElection)) return;
    if (row_.needs_promotion && experiment.onset.phase == kBetweenJobs) {
      sleep_until_latest_grant(experiment);
    }
    experiment.size = has_size(experiment) ? record_.largest() : Duration();
    if (is_extra && !best.add(run(experiment)->seen)) continue;

    const WitnessPtr alone = try_sizes(experiment);
    if (!alone) continue;
    try_ends(experiment, alone->seen);
    best.add(alone->seen);
    is_close = is_close_election(experiment, alone->seen) || (is_close && record_.has_one_holder());
  }
}

// Returns the first run at the largest size that it has tried, or null if none was needed.
WitnessPtr FormMeter::try_sizes(const Experiment& experiment) {
  if (!has_size(experiment)) return try_size(experiment, {});

  WitnessPtr largest;
  if (record_.has_one_holder() || record_.lacks_damage()) {
    largest = try_size(experiment, record_.largest());
  }
  if (!record_.has_one_holder() && record_.tolerance() > Duration()) {
    const WitnessPtr at_tolerance = try_size(experiment, record_.tolerance());
    if (!largest) largest = at_tolerance;
  }

  std::vector<Duration> sizes = critical_sizes(experiment);
  if (required_) sizes.push_back(*required_);
  for (const Duration size : sizes) {
    if (size > Duration() && size <= record_.tolerance()) try_size(experiment, size);
  }
  return largest;
}

// Repeats the run `alone` so that its fault ends at each dangerous instant. The seed is the same,
// so the runs are too until then.
void FormMeter::try_ends(Experiment experiment, const Observation& alone) {
  if (row_.size_is_length && has_size(experiment)) {
    for (const Duration length : alone.ends) {
      const Duration size = length - stage_.lead;  // run() adds that.
      // Beyond the tolerance, only the data of a resource that checks tokens is still in doubt.
      const Duration limit =
          record_.data() == Data::fenced ? record_.largest() : record_.tolerance();
      if (size > Duration() && size < limit) try_size(experiment, size);
    }
  } else if (experiment.variant->may_end_early && !is_settled()) {
    aim_at_return(experiment, alone);
  } else if (row_.needs_promotion && experiment.variant->needs_repair) {
    for (const Duration length : alone.ends_after_promotion) {
      if (!record_.has_one_holder()) return;
      // A lock that was blocked lets a rival in once the old master has become a replica.
      experiment.job = std::min(job_, length + plan::kUntilDemoted + plan::kResync + ttl_);
      experiment.repair_after = length;
      contest(experiment);
    }
  }
}

// -- The blocked time

void FormMeter::find_blocked_times(const FaultForm& form) {
  const Duration short_job = std::min<Duration>(job_, stage_.short_job);
  const auto onsets = find_onsets(stage_, short_job, {stage_.waiting_rival({})});
  for (const FaultVariant& variant : form.variants) {
    for (const Onset& onset : onsets) {
      if ((variant.for_recovery & onset.phase) == 0) continue;
      Experiment experiment{.variant = &variant, .onset = onset, .heals = true, .job = short_job};
      if (onset.phase == kBetweenJobs) {
        experiment.earlier_jobs = 1;
        experiment.idle = 2 * stage_.round_trip;  // The fault begins after the first.
      }
      recoveries_.push_back(experiment);
      for (; experiment.seed <= seeds_for(experiment); ++experiment.seed) {
        aim_at_recovery(experiment);
        find_blocked_time(experiment);
      }
    }
  }
}

void FormMeter::find_blocked_time(Experiment experiment) {
  const Phase phase = experiment.onset.phase;
  if (phase == kBetweenJobs && !has_size(experiment)) return;  // It is over before the next call.

  for (const Duration size : recovery_sizes(experiment)) {
    // A key that the fault leaves behind blocks for the rest of its TTL, which may not beat the
    // figure so far. But an acquire that is given up halfway can leave a key without a TTL.
    const bool leaves_key = size > Duration() && size != record_.largest() &&
                            phase != kWhileWaiting && !row_.sizes_job();
    const bool aborts_acquire = phase == kInAcquire && experiment.variant->delays_replies &&
                                size > stage_.timeout && size / 2 < stage_.timeout;
    const bool is_set_late = (phase & (kBeforeAcquire | kBetweenJobs)) != 0;
    const Duration rest = is_set_late ? ttl_ : ttl_ - size;
    if (leaves_key && !aborts_acquire && record_.blocked() >= rest) continue;

    experiment.rivals = rivals_after_fault(experiment, size);
    try_size(experiment, size);
  }
}

// Returns the rivals that show for how long a fault of this size blocks the lock.
std::vector<Rival> FormMeter::rivals_after_fault(const Experiment& experiment,
                                                 Duration size) const {
  const Phase phase = experiment.onset.phase;
  std::vector<Rival> rivals{stage_.waiting_rival(size)};
  // The fault may remove the first rival. A second then shows what that has left behind.
  if (phase == kWhileWaiting && size == Duration()) {
    rivals.emplace_back(stage_.waiting_rival(size)).arrival += stage_.lead;
  }
  // A key that a late request creates blocks only those who come after it.
  if (size > Duration() && (phase & (kBeforeAcquire | kInAcquire | kBetweenJobs)) != 0) {
    const Duration earlier = experiment.earlier_jobs * (experiment.job + 3 * stage_.lead);
    rivals.front().arrival += earlier + size + stage_.lead;
  }
  return rivals;
}

// Returns a size that just outlasts a short job, and one that outlasts the client's timeout.
std::vector<Duration> FormMeter::recovery_sizes(const Experiment& experiment) const {
  if (!has_size(experiment)) return {Duration()};
  if (row_.sizes_job()) return {job_};
  if (experiment.onset.phase == kWhileWaiting) return {stage_.short_job, ttl_};

  std::vector<Duration> sizes{stage_.short_job};
  const Ms timed_out = std::chrono::ceil<Ms>(stage_.timeout.value_or(ttl_ / 4) + stage_.lead);
  if (timed_out < ttl_) sizes.emplace_back(timed_out);
  // A client that backs off is slowest to return after a long time.
  if (experiment.variant->stops_masters) sizes.push_back(record_.largest());
  return sizes;
}

// -- Luck

std::uint64_t FormMeter::seeds_for(const Experiment& experiment) const {
  // A client that resumes may handle its open connection or its timeout first.
  const Phases at_resume = row().id == Row::pause && stage().timeout ? kBeforeAcquire : Phases();
  const Phases races = kAfterRace | kDuringFsync | at_resume;
  if ((experiment.onset.phase & races) != 0) return kSeedsOfRace;
  return may_elect(experiment) ? kSeedsOfElection : 1;
}

// Returns true if an earlier election than that of `alone` could make the cell worse.
bool FormMeter::is_close_election(const Experiment& experiment, const Observation& alone) const {
  if (!may_elect(experiment)) return false;
  if (!record_.has_one_holder()) {
    return has_size(experiment) &&
           record_.tolerance() > stage_.incidents.longest_unnoticed_silence();
  }
  return ends_near_promotion(alone) ||
         (may_start_failover(experiment) && acquires_through_promotion(alone));
}

bool FormMeter::may_start_failover(const Experiment& experiment) const {
  return experiment.variant->stops_masters && stage_.can_fail_over();
}

bool FormMeter::may_elect(const Experiment& experiment) const {
  return may_start_failover(experiment) || (row_.needs_promotion && stage_.can_fail_over());
}

bool FormMeter::has_size(const Experiment& experiment) const {
  return row_.has_size && !experiment.variant->ignores_size;
}

bool FormMeter::is_settled() const {
  return !record_.has_one_holder() && record_.tolerance() == Duration() && !record_.lacks_damage();
}

}  // namespace holdfast::suite
