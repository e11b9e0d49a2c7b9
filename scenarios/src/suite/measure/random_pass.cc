#include "scenarios/src/suite/measure/random_pass.h"

#include <algorithm>
#include <tuple>

#include "scenarios/src/plan/draw.h"
#include "scenarios/src/suite/measure/form_meter.h"
#include "scenarios/src/suite/measure/luck.h"

namespace holdfast::suite {
namespace {

using plan::Draw;

// In each round, the first incident varies a planned experiment, and the last measures the blocked
// time. The others only change the seed, and some of them are skipped.
constexpr int kIncidentsPerRound = 6;
// This many runs find a result that one seed in ten has, 19 times out of 20.
constexpr int kSeedsOfRareResult = 30;

Ms up_to(Draw& draw, Duration most) { return Ms(draw.between(0, plan::to_ms(most))); }

// Gives the experiment another seed. If its onset moves with A's job, it also gets another place in
// the servers' second, in which they sync their files and their replicas.
void reseed(Draw& draw, Experiment& experiment) {
  // The planned runs have the first seeds. A cell's scenario file runs all up to that of its
  // witness.
  experiment.seed = kSeedsOfCloseElection + 1 + draw.below(500);
  if (!experiment.onset.when.on || experiment.onset.phase == kDuringFsync) return;
  const Ms start = Stage::kStart + up_to(draw, Ms(1'000));
  for (Rival& rival : experiment.rivals) rival.arrival += start - experiment.start;
  experiment.start = start;
}

// Returns `size` if the experiment can have it, and otherwise the limit.
Duration within(Duration size, const FormMeter& meter, const Experiment& experiment,
                Duration limit) {
  if (experiment.variant->ignores_size) return {};
  // FormMeter::run() adds a lead, which must take the fault past neither the limit nor a
  // requirement.
  if (size < meter.required()) limit = std::min(limit, *meter.required());
  return size >= Ms(1) && size < limit - meter.stage().lead ? rounded_down(size) : limit;
}

// Favours the limit, and the times at which a client's timeout or its lease ends.
Ms draw_size(Draw& draw, const Stage& stage, Duration limit) {
  const std::int64_t most = plan::to_ms(limit), ttl = plan::to_ms(stage.parts.ttl);
  const std::int64_t timeout = plan::to_ms(stage.timeout.value_or(stage.parts.ttl / 2));
  return Ms(draw.pick({most, most, draw.between(0, most), draw.between(0, most), draw.length(most),
                       draw.length(most), draw.near(timeout), draw.near(ttl)}));
}

Duration draw_job(Draw& draw, const Stage& stage, Duration longest) {
  const Ms part = up_to(draw, longest) + Ms(1);
  return std::min(longest, draw.pick<Duration>({longest, part, stage.short_job}));
}

// Adds a rival that waits. It comes at once, during the incident, or after it.
Rival& add_rival(Draw& draw, const Stage& stage, Experiment& experiment, Duration longest_job) {
  const Duration over = (1 + experiment.earlier_jobs) * experiment.job + experiment.size +
                        stage.lead + experiment.variant->promotes_after;
  Rival& rival = experiment.rivals.emplace_back(stage.waiting_rival(experiment.size));
  rival.arrival +=
      experiment.start - Stage::kStart + draw.pick<Duration>({{}, up_to(draw, over), over});
  rival.job = draw_job(draw, stage, longest_job);
  return rival;
}

// Now and then gives an experiment another moment, or the faults of another planned one.
void vary(Draw& draw, Experiment& experiment, const std::vector<Experiment>& planned) {
  // A variant with a size has many more ways to do harm, so it gets several chances.
  const int changes = experiment.variant->ignores_size ? 4 : draw.one_in(4) ? 1 : 0;
  for (int i = 0; i < changes && (i == 0 || experiment.variant->ignores_size); ++i) {
    experiment.variant = planned[draw.below(planned.size())].variant;
  }
  if ((experiment.onset.phase & (kGranted | kBeforeRenewal)) != 0 && draw.one_in(3)) {
    const bool is_at_grant = experiment.onset.phase == kGranted;
    const Duration latest = is_at_grant ? experiment.job : experiment.onset.when.after;
    experiment.onset = {kGranted, plan::at_hit("A", Failpoint::acquired, 1, up_to(draw, latest))};
  }
}

// Returns an experiment that looks for two holders within the cell's promise. Unless it
// `is_varied`, it is a planned one with another seed at the tolerance, or nullopt if that is not
// worth a run.
std::optional<Experiment> draw_overlap(Draw& draw, const FormMeter& meter, bool is_varied) {
  const Stage& stage = meter.stage();
  const FormRecord& record = meter.record();
  const std::vector<Experiment>& planned = meter.planned_overlaps();
  if (meter.is_settled()) return std::nullopt;
  Experiment experiment = planned[draw.below(planned.size())];
  reseed(draw, experiment);
  Duration limit = experiment.size = record.tolerance();
  if (!is_varied) {
    // Luck matters most if a client's packets are lost when its key has the least time left.
    const bool is_tight =
        experiment.variant->drops_packets && (experiment.onset.phase & kWhileKeyIsOld) != 0;
    const bool has_threshold = !record.has_one_holder() && limit > Duration();
    const bool is_worth = has_threshold && !experiment.variant->ignores_size;
    return is_worth && (is_tight || draw.one_in(6)) ? std::optional(experiment) : std::nullopt;
  }

  if (draw.coin()) limit = std::min(limit, meter.required().value_or(limit));
  if ((draw.one_in(4) || limit == Duration()) && record.lacks_damage()) limit = record.largest();
  vary(draw, experiment, planned);
  const FaultVariant& variant = *experiment.variant;
  experiment.size = within(draw_size(draw, stage, limit), meter, experiment, limit);
  if (!experiment.onset.job && draw.one_in(4)) {
    experiment.job = draw_job(draw, stage, experiment.job);
  }
  if (experiment.onset.phase == kBetweenJobs) {
    experiment.idle += up_to(draw, experiment.size + stage.takeover + variant.old_master_lingers);
  }
  if (draw.one_in(4)) experiment.later_jobs = 1;

  if (experiment.rivals.empty() && draw.one_in(3)) {
    add_rival(draw, stage, experiment, experiment.job);
  }
  // A master that returns before its successor has taken over belongs to another row.
  const bool is_replaced = variant.needs_repair && meter.row().needs_promotion;
  if ((is_replaced || variant.may_end_early) && draw.coin()) {
    const Duration earliest = is_replaced ? variant.promotes_after + stage.takeover : Ms(1);
    experiment.repair_after = earliest + up_to(draw, 2 * stage.parts.ttl);
  }
  return experiment;
}

// Returns an experiment that measures the blocked time.
std::optional<Experiment> draw_recovery(Draw& draw, const FormMeter& meter) {
  const Duration limit = meter.row().sizes_job() ? meter.job() : meter.record().largest();
  const Stage& stage = meter.stage();
  const std::vector<Experiment>& planned = meter.planned_recoveries();
  const Duration longest = std::min(meter.job(), stage.parts.ttl);
  Experiment experiment = planned[draw.below(planned.size())];
  experiment.job = draw_job(draw, stage, longest);
  reseed(draw, experiment);
  vary(draw, experiment, planned);
  experiment.size = within(draw_size(draw, stage, limit), meter, experiment, limit);

  // A semaphore may have lost only some of its permits, which shows only if all are in demand.
  for (int count = draw.few(2) + stage.subject.scenario.lock.permits - 1; count > 0; --count) {
    Rival& rival = add_rival(draw, stage, experiment, longest);
    rival.jobs =
        static_cast<int>(draw.between(1, std::min<std::int64_t>(longest / *rival.job + 1, 20)));
  }
  return experiment;
}

// Tries the experiment. Returns true if that has lowered the tolerance by more than its rounding.
bool lowers_tolerance(FormMeter& meter, const Experiment& experiment) {
  const Duration before = meter.record().tolerance();
  meter.try_size(experiment, experiment.size);
  const bool was_yes = before == meter.record().largest();
  return meter.record().tolerance() < (was_yes ? before : before - before / 20);
}

// Lowers the tolerance below a harmful experiment, and then below its rarer and smaller kin.
// Returns true if the cell has changed by more than its rounding.
bool pursue(FormMeter& meter, Draw& draw, Experiment harmful) {
  const FormRecord& record = meter.record();
  if (harmful.size > record.tolerance() || !lowers_tolerance(meter, harmful)) return false;
  for (int left = kSeedsOfRareResult; left > 0 && record.tolerance() > Duration(); --left) {
    Experiment next = harmful;
    reseed(draw, next);
    next.size = within(draw.coin() ? kForEver : up_to(draw, record.tolerance()), meter, next,
                       record.tolerance());
    // The harm may depend on when the fault ends, and not on its length.
    if (draw.coin() && meter.row().size_is_length) {
      const Ms later = up_to(draw, harmful.size - next.size);
      next.onset.when = delayed(next.onset.when, later);
      next.onset.when_to_stop = delayed(next.onset.when_to_stop, later);
    }
    if (lowers_tolerance(meter, next)) {
      std::tie(harmful, left) = std::tuple(next, kSeedsOfRareResult);
    }
  }
  return true;
}

// Runs an incident with up to `seeds` seeds, until it does harm. Returns the result of pursue().
bool try_incident(FormMeter& meter, int number, int seeds) {
  const int place = number % kIncidentsPerRound;
  for (int repeat = 0; repeat < seeds; ++repeat) {
    Draw draw(static_cast<std::uint64_t>(number), 0);
    auto experiment =
        place == 0 ? draw_recovery(draw, meter) : draw_overlap(draw, meter, place == 1);
    if (!experiment) break;
    experiment->seed += static_cast<std::uint64_t>(repeat);
    WitnessPtr first = meter.run(*experiment);

    // The fault may instead end a few round trips before an instant that its run has revealed.
    const std::vector<Duration> ends = first->seen.ends;
    const bool can_end =
        meter.row().size_is_length && !ends.empty() && meter.record().tolerance() > Duration();
    if (place == 1 && can_end && !first->seen.has_harm() && draw.coin()) {
      const Duration length = ends[draw.below(ends.size())];
      experiment->size =
          within(length - Ms(draw.length(200)), meter, *experiment, meter.record().tolerance());
      first = meter.run(*experiment);
    }

    // Rivals cost several runs, and seldom get a lock whose holder has lost no key.
    const bool needs_rivals =
        place != 0 && (!first->seen.rivals_at_losses.empty() || draw.one_in(4));
    if (first->seen.has_harm() || (needs_rivals && meter.contest(*experiment, first))) {
      return pursue(meter, draw, *experiment);
    }
  }
  return false;
}

}  // namespace

std::set<int> attack_at_random(FormMeter& meter, const RandomPass& pass) {
  const FormRecord& record = meter.record();
  const auto safety = [&] {
    return std::tuple(record.has_one_holder(), record.tolerance(), record.data());
  };
  std::set<int> corrections;
  int longest_block = 0;
  std::int64_t for_overlap = pass.work * 3 / 4, for_recovery = pass.work / 4;

  const int last_known = pass.known.empty() ? 0 : *pass.known.rbegin();
  for (int number = 1; number <= kLastIncident; ++number) {
    if (meter.planned_overlaps().empty() || meter.is_settled()) for_overlap = 0;
    if (meter.planned_recoveries().empty() || record.blocked() == kForEver) for_recovery = 0;
    if (for_overlap <= 0 && for_recovery <= 0 && number > last_known) break;

    const bool is_recovery = number % kIncidentsPerRound == 0;
    const bool is_known = pass.known.contains(number);
    std::int64_t& work_left = is_recovery ? for_recovery : for_overlap;
    const auto& planned = is_recovery ? meter.planned_recoveries() : meter.planned_overlaps();
    if (planned.empty() || (work_left <= 0 && !is_known)) continue;

    const auto [before, blocked, work] =
        std::tuple(safety(), record.rounded_blocked_time(), meter.work());
    const bool is_new_cell =
        try_incident(meter, number, is_known && !is_recovery ? kSeedsOfRareResult : 1);
    work_left -= meter.work() - work;
    if (is_new_cell) for_overlap = pass.work * 3 / 4;
    if (record.rounded_blocked_time() != blocked) longest_block = number;
    if (safety() != before) corrections.insert(number);
  }
  if (longest_block > 0) corrections.insert(longest_block);
  return corrections;
}

}  // namespace holdfast::suite
