#include "reports/check/checker.h"

#include <utility>

#include "reports/check/context.h"
#include "reports/check/index/contention.h"
#include "reports/check/index/timeline_builder.h"
#include "reports/check/measure.h"

namespace holdfast::check {

struct Checker::Scratch {
  TimelineBuilder builder;
  Workspace workspace;
  CheckResult result;
  std::vector<Finding> spare;
};

Checker::Checker() : scratch_(std::make_unique<Scratch>()) {}
Checker::~Checker() = default;

namespace {

// Returns true if the fault was injected before the last client was done, and its effect was seen.
bool took_effect(const Timeline& timeline, std::size_t fault) {
  const Moment fired = timeline.first_fired[fault];
  const bool in_time = timeline.clients_done_at < 0 || fired.at <= timeline.clients_done_at;
  return fired.happened() && in_time && timeline.first_verified[fault].happened();
}

// Returns why took_effect() is false, as the end of a sentence.
std::string no_effect_reason(const CheckContext& context, std::size_t fault) {
  const Moment fired = context.timeline.first_fired[fault];
  if (!fired.happened()) return " did not fire";
  const Nanos over = context.timeline.clients_done_at;
  if (over >= 0 && fired.at > over) {
    return " was injected at " + format_instant(fired.at) + ", after the last client was done at " +
           format_instant(over);
  }
  // The simulator observes every effect.
  const bool simulated = context.history.setup.world == history::World::sim;
  return simulated ? " had no effect" : " could not be verified to have taken effect";
}

std::uint32_t count_jobs(const history::History& history) {
  return static_cast<std::uint32_t>(std::ranges::count_if(history.events, [](const Event& event) {
    return event.is(Kind::job_started) ||
           (event.is(Kind::section_printed) && event.begins_section());
  }));
}

void find_random_faults(CheckContext& context) {
  const std::vector<bool>& unconditional = context.history.setup.fault_unconditional;
  context.result.random_faults.clear();
  for (std::size_t i = 0; i < unconditional.size(); ++i) {
    if (!unconditional[i] && took_effect(context.timeline, i + 1)) {
      context.result.random_faults.push_back(i + 1);
    }
  }
}

// Returns why the run did not exercise its scenario, or "" if it did: the first unconditional fault
// without effect, or else the unmet requirement. Also sets CheckResult::ineffective_fault.
std::string vacuous_reason(const CheckContext& context, std::string_view unmet_requires) {
  const auto& setup = context.history.setup;
  if (setup.is_application() && context.result.jobs == 0) return std::string(kNoJobRan);
  for (std::size_t i = 0; i < setup.fault_unconditional.size(); ++i) {
    if (!setup.fault_unconditional[i] || took_effect(context.timeline, i + 1)) continue;
    if (context.timeline.first_fired[i + 1].happened()) context.result.ineffective_fault = i + 1;

    const auto& texts = context.history.fault_text;
    std::string fault = "fault " + std::to_string(i + 1);
    if (i + 1 < texts.size() && !texts[i + 1].empty()) fault += " (" + texts[i + 1] + ")";
    return fault + no_effect_reason(context, i + 1);
  }

  context.result.unmet_requirement = unmet_requires;
  if (!unmet_requires.empty()) return "did not occur: " + std::string(unmet_requires);
  return {};
}

// Returns the verdict. A violation counts even if the run was broken, cut short or vacuous.
RunVerdict verdict_of(const CheckContext& context, std::string_view unmet_requires) {
  CheckResult& result = context.result;
  result.ineffective_fault = 0;
  result.unmet_requirement.clear();
  result.has_required_facts = unmet_requires.empty();
  result.vacuous_reason = vacuous_reason(context, unmet_requires);

  for (const Status& status : result.statuses) {
    if (status.state == State::violated) return RunVerdict::violated;
  }
  if (context.timeline.environment_failed != kNoEvent) return RunVerdict::environment_failure;
  if (context.timeline.out_of_budget) return RunVerdict::out_of_budget;
  return result.vacuous_reason.empty() ? RunVerdict::no_violation : RunVerdict::vacuous;
}

}  // namespace

// Indexes the history, runs every check on it, and derives the verdict.
const CheckResult& Checker::check(const history::History& history,
                                  std::string_view unmet_requires) {
  // Keep the previous run's findings, to reuse their memory.
  CheckResult& result = scratch_->result;
  for (Status& status : result.statuses) {
    for (Finding& finding : status.findings) scratch_->spare.push_back(std::move(finding));
    status.findings.clear();
  }

  const Timeline& timeline = scratch_->builder.build(history);
  CheckContext context(history, timeline, result, scratch_->workspace, scratch_->spare);
  context.apply_contract();
  result.ttl_margin = 0;
  count_grants(context);
  result.jobs = history.setup.is_application() ? count_jobs(history) : 0;
  for (const CheckInfo& check : all_checks()) context.run(check);

  measure(context);
  find_unserved(context);
  find_random_faults(context);
  result.verdict = verdict_of(context, unmet_requires);
  return result;
}

}  // namespace holdfast::check
