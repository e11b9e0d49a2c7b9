#include "reports/explain/explain.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "reports/check/record/effects.h"
#include "reports/check/record/record.h"
#include "reports/diagnose/diagnose.h"
#include "reports/explain/blockage.h"
#include "reports/explain/commands.h"
#include "reports/explain/explainers.h"
#include "reports/explain/harm.h"
#include "reports/explain/text.h"
#include "reports/explain/tracing.h"
#include "reports/explain/transcript.h"

namespace holdfast::report {
namespace {

using check::Check;
using check::Finding;

// Collects the candidate steps of one violation.
Chain trace_violation(const Record& record, const Finding& finding,
                      const RedundantFaults& redundant_faults) {
  // Faults that had ended before the finding's earliest acquire call are irrelevant.
  EventIndex first_call = kNoEvent;
  for (const history::GrantId id : {finding.first_grant, finding.second_grant}) {
    if (const Grant* grant = record.grant(id)) {
      first_call = std::min(first_call, grant->called.event);
    }
  }
  Chain chain(record, redundant_faults, first_call == kNoEvent ? 0 : first_call, finding);

  // Let the check trace its own causes.
  const Explainer entry = explainer(finding.check);
  for (const Tracer trace : entry.tracers) trace(chain, record, finding);

  const EventIndex violation = index_after(record, finding.overlap.begin);
  chain.add_faults(
      {finding.first_actor, finding.second_actor, record.grants[finding.grant].actor,
       finding.event == kNoEvent ? finding.first_actor : record.event(finding.event).actor},
      entry.is_overlap ? violation : violation_index(record, finding));

  // Add the checker's evidence. The last event is usually the violation itself, and the others are
  // fillers. Accesses matter more, except where the tracers of an overlap have chosen them already.
  for (const EventIndex index : finding.events) {
    const Event& e = record.event(index);
    int weight = weight::kFiller;
    if (e.is(Kind::access_executed) && !entry.is_overlap) weight = weight::kAccess;
    if (index == finding.events.back()) weight = entry.last_event_weight;
    chain.add(index, weight);
    if (is_effect(e)) chain.add_effect(index, weight);  // This names the fault.
  }

  // Add the errors that the first grant ran into before the violation. They are stored as notes.
  for (EventIndex i = first_call; i < violation; ++i) {
    const Event& e = record.event(i);
    if (e.note != 0 && e.grant == finding.first_grant) chain.add(i, weight::kAcquire);
  }
  return chain;
}

bool has_transcript(const Record& record, const Finding& finding) {
  return !finding.is_limit() && !record.history.setup.is_application();
}

// Describes a run as a whole. Its steps are the faults, the refusals, and the event `decisive`,
// which may be kNoEvent.
Explanation explain_whole_run(const Record& record, const std::string& sentence,
                              EventIndex decisive = kNoEvent) {
  Chain chain(record);
  if (decisive != kNoEvent) chain.add(decisive, weight::kViolation);
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool is_refusal = (e.is(Kind::access_executed) && !e.is_accepted()) ||
                            (e.is(Kind::acquire_returned) && !e.acquired());
    if (is_refusal || e.is(Kind::loss_notified)) {
      chain.add(i, decisive == kNoEvent ? weight::kViolation : weight::kAcquire);
    }
    if (e.is(Kind::fault_fired, Kind::node_promoted)) chain.add(i, weight::kFault);
    if (e.is(Kind::acquire_returned, Kind::release_returned)) chain.add(i, weight::kContext);
  }

  Explanation explanation{.sentence = sentence, .causes = chain.build().causes};
  explanation.summary.headline = explanation.sentence;
  if (!record.history.setup.is_application()) {
    explanation.transcript = transcribe(record, nullptr, {});
  }
  return explanation;
}

// Adds each other violated check to `explanation.also`, with its summary and its decisive step.
// `chain` belongs to the main violation.
void add_also(const Record& record, const check::CheckResult& check_result, Chain& chain,
              Explanation& explanation) {
  const CausalStep main_cause = chain.build().decisive;
  for (const Check check : check::kBySeverity) {
    if (check == explanation.finding.check || check_result[check].findings.empty()) continue;

    // The replays were made for the main violation, so their results do not apply to this one.
    const Finding finding = diagnose(record, worst_finding(check_result, check));
    const Chain::Result steps = trace_violation(record, finding, std::nullopt).build();

    // If both have the same cause, prefer the main chain's text, which replays have confirmed.
    const bool same_cause = steps.decisive.event == main_cause.event;
    explanation.also.push_back({check, explainer(check).summarize(record, finding).sentence(),
                                same_cause ? main_cause : steps.decisive});

    // A design limit must not hide the commands of a mistake in the same run.
    if (explanation.transcript.rows.empty() && has_transcript(record, finding)) {
      explanation.transcript = transcribe(record, &finding, faulty_command(record, finding));
    }

    chain.rely_on(explanation.also.back().cause.event);
  }
}

}  // namespace

std::string Summary::details_text() const { return fmt::to_string(fmt::join(details, "; ")); }

std::string Summary::sentence() const {
  return details.empty() ? headline : headline + "; " + details_text();
}

const Finding& worst_finding(const check::CheckResult& check_result, Check check) {
  const auto& findings = check_result[check].findings;
  HOLDFAST_CHECK(!findings.empty());
  return *std::ranges::max_element(
      findings, {}, [](const Finding& one) { return std::pair(one.is_bug(), one.leases_overlap); });
}

std::size_t most_severe(const check::CheckResult& check_result) {
  for (const Check check : check::kBySeverity) {
    if (check_result[check].state == check::State::violated) {
      return static_cast<std::size_t>(check);
    }
  }
  return check::kChecks;
}

// Chooses one violation of the run, summarizes it, and traces its causes.
Explanation explain(const history::History& history, const check::CheckResult& check_result,
                    std::optional<Check> focus, const RedundantFaults& redundant_faults) {
  // Choose `focus` if it was violated, and otherwise the most severe violated check.
  Explanation explanation;
  const bool use_focus = focus && check_result[*focus].state == check::State::violated;
  const std::size_t chosen =
      use_focus ? static_cast<std::size_t>(*focus) : most_severe(check_result);
  if (chosen == check::kChecks) return explain_whole_run(Record(history), "Nothing was violated.");

  // Without a finding from this history, only the check is known.
  const Check check = explanation.finding.check = static_cast<Check>(chosen);
  const auto is_unknown = [&](EventIndex index) { return index >= history.events.size(); };
  if (check_result[check].findings.empty() ||
      std::ranges::any_of(worst_finding(check_result, check).events, is_unknown)) {
    explanation.sentence = explanation.summary.headline =
        fmt::format("{} was violated", check::name(check));
    return explanation;
  }
  return explain(history, check_result,
                 diagnose(Record(history), worst_finding(check_result, check)), redundant_faults);
}

Explanation explain(const history::History& history, const check::CheckResult& check_result,
                    const Finding& finding, const RedundantFaults& redundant_faults) {
  const Record record(history);
  Explanation explanation;
  explanation.finding = finding;
  explanation.summary = explainer(finding.check).summarize(record, finding);
  explanation.sentence = explanation.summary.sentence();

  // Say why it happened. add_also() must precede build(), because it affects `other_faults`.
  Chain chain = trace_violation(record, finding, redundant_faults);
  chain.add_remaining_faults(index_after(record, finding.overlap.begin),
                             violation_index(record, finding));
  explanation.command = faulty_command(record, finding);
  if (has_transcript(record, finding)) {
    explanation.transcript = transcribe(record, &finding, explanation.command);
  }
  add_also(record, check_result, chain, explanation);
  Chain::Result result = chain.build();
  explanation.causes = std::move(result.causes);
  const ValueNames names(record);
  for (CausalStep& step : explanation.causes) step.text = names.in(step.text);
  explanation.other_faults = std::move(result.other_faults);
  return explanation;
}

Explanation explain_blocked_lock(const history::History& history,
                                 const check::Measurement& measured) {
  const Record record(history);
  const Blockage blockage = find_blockage(record, measured);
  Explanation explanation =
      explain_whole_run(record, blocked_sentence(history, measured), blockage.event);
  explanation.blockage = blockage;
  return explanation;
}

}  // namespace holdfast::report
