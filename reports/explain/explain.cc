#include "reports/explain/explain.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <utility>

#include "reports/explain/commands.h"
#include "reports/explain/diagnosis/diagnose.h"
#include "reports/explain/effects.h"
#include "reports/explain/invariants.h"
#include "reports/explain/late_writes.h"
#include "reports/explain/record.h"
#include "reports/explain/tracing.h"

namespace holdfast::report {
namespace {

using check::Blame;
using check::Invariant;
using check::Witness;

// Says whether the lock or the application is at fault. Extends blame_text() with the details of
// this run, such as a lost key or an ignored loss notification.
std::string full_blame_text(const Record& record, const check::CheckResult& check_result,
                            const Witness& pair) {
  // If the clients used different locks, neither side can be blamed.
  const Grant* holder = record.grant(pair.first_grant);
  const Grant* other = record.grant(pair.second_grant);
  if (holder != nullptr && other != nullptr && holder->resource != other->resource) {
    return fmt::format("the clients used different locks: {} does not exclude the holder of {}",
                       record.resource(holder->resource), record.resource(other->resource));
  }

  // Only an application that outlived its lease gets more details.
  std::string text(blame_text(check_result.blame));
  if (check_result.blame == Blame::lock_unsafe && holder != nullptr && holder->setup->permits > 1) {
    text = "lock safety violation: there were more valid leases than permits";
  }
  if (check_result.blame == Blame::lock_unsafe && holder != nullptr && holder->setup->has_readers) {
    text = "lock safety violation: a writer and another client had valid leases at the same time";
  }
  if (check_result.blame != Blame::application_outlived_lease || holder == nullptr) return text;
  if (lease_ended_while_paused(record, *holder)) {
    text =
        "the application outlived its lease: the lease ended while the client was paused in its "
        "critical section";
  }

  // Append that the holder wrote although it knew of the loss. Only a history from a scenario has a
  // world, and the option abort_on_loss.
  const IgnoredLoss ignored = ignored_loss(record, *holder);
  if (ignored.written != kNoEvent) {
    text = fmt::format(
        "{}; the client ignored the loss notification at {}{}", text,
        seconds(record.event(ignored.notified).at),
        record.history.setup.world == history::World::unknown ? "" : " (abort_on_loss is off)");
    if (ignored.refused) text += "; fencing rejected its write";
  }

  // Prepend that the holder's key was already missing while its lease was still valid.
  const auto& unbacked = check_result[Invariant::quorum_backed].witnesses;
  const auto lost = std::ranges::find(unbacked, holder->id, &Witness::first_grant);
  if (lost != unbacked.end()) {
    text = fmt::format("no quorum of servers held the key from {} until {}; then {}",
                       seconds(lost->overlap.begin), seconds(lost->overlap.end), text);
  }
  return text;
}

// Collects the candidate steps of one violation.
Chain trace_violation(const Record& record, Invariant invariant, const Witness& witness,
                      const RedundantFaults& redundant_faults, Diagnosis diagnosis) {
  // Faults that had ended before the witness's earliest acquire call are irrelevant.
  EventIndex first_call = kNoEvent;
  for (const history::GrantId id : {witness.first_grant, witness.second_grant}) {
    if (const Grant* grant = record.grant(id)) {
      first_call = std::min(first_call, grant->called.event);
    }
  }
  Chain chain(record, redundant_faults, first_call == kNoEvent ? 0 : first_call,
              std::move(diagnosis));

  // Let the invariant trace its own causes.
  const Explainer entry = explainer(invariant);
  for (const Tracer trace : entry.tracers) trace(chain, record, witness);

  // Add the checker's evidence. The last event is usually the violation itself, and the others are
  // fillers. Accesses matter more, except where the tracers of an overlap have chosen them already.
  for (const EventIndex index : witness.events) {
    const Event& e = record.event(index);
    int weight = weight::kFiller;
    if (e.is(Kind::access_executed) && !entry.has_blame) weight = weight::kAccess;
    if (index == witness.events.back()) weight = entry.last_event_weight;
    chain.add(index, weight);
    // If the event is itself the effect of a fault, this names the fault.
    add_effects(chain, record,
                {.actors = {e.actor}, .nodes = {e.node}, .from = index, .to = index + 1}, weight);
  }

  // Add the errors that the first grant ran into before the violation. They are stored as notes.
  const EventIndex violation = index_after(record, witness.overlap.begin);
  for (EventIndex i = first_call; i < violation; ++i) {
    const Event& e = record.event(i);
    if (e.note != 0 && e.grant == witness.first_grant) chain.add(i, weight::kAcquire);
  }
  return chain;
}

// Adds each other violated invariant to `explanation.also`, with its summary and its decisive step.
// `chain` belongs to the main violation.
void add_also(const Record& record, const check::CheckResult& check_result, Chain& chain,
              Explanation& explanation) {
  const CausalStep main_cause = chain.build().decisive;
  std::set<std::string> shown_commands{"", explanation.command.id};
  for (const Invariant invariant : check::kBySeverity) {
    if (invariant == explanation.invariant || check_result[invariant].witnesses.empty()) continue;

    // The replays were made for the main violation, so their results do not apply to this one.
    const Witness& witness = primary_witness(check_result, invariant);
    const Chain other = trace_violation(record, invariant, witness, std::nullopt,
                                        diagnose(record, check_result, invariant, witness));
    const Chain::Result steps = other.build();

    // If both have the same cause, prefer the main chain's text, which replays have confirmed.
    const bool same_cause = steps.decisive.event == main_cause.event;
    explanation.also.push_back({invariant,
                                explainer(invariant).summarize(record, witness).sentence(),
                                same_cause ? main_cause : steps.decisive});

    // Another violation may reveal another faulty command.
    const FaultyCommand command = faulty_command(record, witness, other);
    if (shown_commands.insert(command.id).second) {
      explanation.also.back().cause.text += ". " + command.text;
    }

    // Keep the main chain from calling the faults of this violation unnecessary.
    if (same_cause) continue;
    for (const CausalStep& step : steps.causes) chain.rely_on(step.event);
  }
}

}  // namespace

std::string Summary::details_text() const { return fmt::to_string(fmt::join(details, "; ")); }

std::string Summary::sentence() const {
  return details.empty() ? headline : headline + "; " + details_text();
}

// Appends the cause to the sentence: by its number if the main explanation lists it, or else in
// full.
std::string also_text(const Explanation& explanation, const Explanation::Also& also) {
  if (also.cause.text.empty()) return also.sentence;
  const auto& causes = explanation.causes;
  const auto step = std::ranges::find(causes, also.cause.event, &CausalStep::event);
  if (step != causes.end() && step->text == also.cause.text) {
    return fmt::format("{} (cause {})", also.sentence, step - causes.begin() + 1);
  }
  return fmt::format("{} (cause: at {} {})", also.sentence, seconds(also.cause.at),
                     also.cause.text);
}

const Witness& primary_witness(const check::CheckResult& check_result, Invariant invariant) {
  const auto& witnesses = check_result[invariant].witnesses;
  HOLDFAST_CHECK(!witnesses.empty());
  for (const Witness& witness : witnesses) {
    if (witness.blame == check_result.blame) return witness;
  }
  return witnesses.front();
}

std::size_t most_severe(const check::CheckResult& check_result) {
  for (const Invariant invariant : check::kBySeverity) {
    if (check_result[invariant].state == check::State::violated) {
      return static_cast<std::size_t>(invariant);
    }
  }
  return check::kInvariants;
}

// Says who is at fault for this class of overlap: the application or the lock.
std::string_view blame_text(check::Blame blame) {
  switch (blame) {
    case check::Blame::none:
      return "";
    case check::Blame::application_outlived_lease:
      return "the application outlived its lease: the client was still in its critical section "
             "when the lease ended";
    case check::Blame::lock_unsafe:
      return "lock safety violation: both clients had a valid lease at the same time";
    case check::Blame::only_leases_overlap:
      return "lock safety violation: both clients had a valid lease, but their critical sections "
             "did not overlap";
  }
  return "";
}

std::string_view blame_label(Blame blame) {
  constexpr std::array kLabels = {"", "lease outlived", "lock unsafe", "only leases overlapped"};
  return kLabels.at(static_cast<std::size_t>(blame));
}

// Chooses one violation of the run, summarizes it, and traces its causes.
Explanation explain(const history::History& history, const check::CheckResult& check_result,
                    std::optional<Invariant> focus, const RedundantFaults& redundant_faults) {
  // Choose `focus` if it was violated, and otherwise the most severe violated invariant.
  Explanation explanation;
  const bool use_focus = focus && check_result[*focus].state == check::State::violated;
  const std::size_t chosen =
      use_focus ? static_cast<std::size_t>(*focus) : most_severe(check_result);
  if (chosen == check::kInvariants) {
    explanation.sentence = explanation.summary.headline = "No invariant was violated.";
    return explanation;
  }

  // Without a witness from this history, only the invariant and the class of overlap are known.
  const Invariant invariant = explanation.invariant = static_cast<Invariant>(chosen);
  const Explainer entry = explainer(invariant);
  if (entry.has_blame) explanation.blame = check_result.blame;
  explanation.blame_text = std::string(blame_text(explanation.blame));
  const auto is_unknown = [&](EventIndex index) { return index >= history.events.size(); };
  if (check_result[invariant].witnesses.empty() ||
      std::ranges::any_of(primary_witness(check_result, invariant).events, is_unknown)) {
    explanation.sentence = explanation.summary.headline =
        fmt::format("{} was violated", check::name(invariant));
    return explanation;
  }

  // Say what happened, and whose fault it is.
  const Record record(history);
  const Witness& witness = primary_witness(check_result, invariant);
  explanation.summary = entry.summarize(record, witness);
  explanation.sentence = explanation.summary.sentence();
  if (entry.has_blame) explanation.blame_text = full_blame_text(record, check_result, witness);

  // Say why it happened. add_also() must precede build(), because it affects `other_faults`.
  explanation.diagnosis = diagnose(record, check_result, invariant, witness);
  Chain chain =
      trace_violation(record, invariant, witness, redundant_faults, explanation.diagnosis);
  chain.add_remaining_faults(index_after(record, witness.overlap.begin),
                             violation_index(record, witness));
  explanation.command = faulty_command(record, witness, chain);
  add_also(record, check_result, chain, explanation);
  Chain::Result result = chain.build();
  explanation.causes = std::move(result.causes);
  explanation.other_faults = std::move(result.other_faults);
  return explanation;
}

}  // namespace holdfast::report
