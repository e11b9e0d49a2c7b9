#include "reports/explain/explain.h"

#include <fmt/format.h>

#include <utility>

#include "reports/explain/causes.h"
#include "reports/explain/effects.h"
#include "reports/explain/invariants.h"
#include "reports/explain/late_writes.h"
#include "reports/explain/record.h"
#include "reports/explain/text.h"
#include "reports/report.h"

namespace holdfast::report {
namespace {

using check::Blame;
using check::Invariant;
using check::Witness;

// Extends blame_text() with the details of this run, such as a lost key or an ignored loss
// notification.
std::string full_blame_text(const Record& record, const check::CheckResult& check_result,
                            const Witness& pair) {
  if (record.history.setup.world == history::World::serve) {
    return "possible overlap: the leases are inferred from server traffic and shown to the end of "
           "their TTLs; a client may have stopped using its lock earlier";
  }
  std::string text(blame_text(check_result.blame));
  const Grant* holder = record.grant(pair.first_grant);
  const Grant* other = record.grant(pair.second_grant);
  if (holder != nullptr && other != nullptr && holder->resource != other->resource) {
    return fmt::format("the clients used different locks: {} does not exclude the holder of {}",
                       record.resource(holder->resource), record.resource(other->resource));
  }
  if (check_result.blame != Blame::application_outlived_lease || holder == nullptr) return text;
  if (lease_ended_while_paused(record, *holder)) {
    text =
        "the application outlived its lease: the lease ended while the client was paused in its "
        "critical section";
  }
  const IgnoredLoss ignored = ignored_loss(record, *holder);
  if (ignored.written != kNoEvent) {
    text = fmt::format("{}; the client ignored the loss notification at {}{}", text,
                       seconds(record.event(ignored.notified).at),
                       record.history.setup.world.empty() ? "" : " (abort_on_loss is off)");
    if (ignored.refused) text += "; fencing rejected its write";
  }
  const auto& unbacked = check_result[Invariant::quorum_backed].witnesses;
  const auto lost = std::ranges::find(unbacked, holder->id, &Witness::first_grant);
  if (lost != unbacked.end()) {
    text = fmt::format("no quorum of servers held the key from {} until {}; then {}",
                       seconds(lost->overlap.begin), seconds(lost->overlap.end), text);
  }
  return text;
}

// Traces the invariant's own causes, then adds the witness's events and any error replies.
Chain trace_violation(const Record& record, Invariant invariant, const Witness& witness,
                      const RedundantFaults& redundant_faults) {
  EventIndex since = kNoEvent;
  for (const history::GrantId id : {witness.first_grant, witness.second_grant}) {
    if (const Grant* grant = record.grant(id)) since = std::min(since, grant->called);
  }
  Chain chain(record, redundant_faults, since == kNoEvent ? 0 : since);
  const Explainer entry = explainer(invariant);
  for (const Tracer trace : entry.tracers) trace(chain, record, witness);
  for (const EventIndex index : witness.events) {
    if (index >= record.history.events.size()) continue;
    const history::Event& e = record.event(index);
    const bool access = e.kind == history::Kind::access_executed && !entry.has_blame;
    const int ordinary = access ? weight::kAccess : weight::kFiller;
    const int weight = index == witness.events.back() ? entry.last_event_weight : ordinary;
    chain.add(index, weight);
    add_effects(chain, record, {{e.actor}, {e.node}, index, index + 1}, weight);
  }
  const EventIndex end = index_after(record, witness.overlap.begin);
  for (EventIndex i = since; i < end; ++i) {
    const history::Event& e = record.event(i);
    if (e.note != 0 && e.grant == witness.first_grant) chain.add(i, weight::kAcquire);
  }
  return chain;
}

// Describes the other violated invariants. `chain` learns which faults their steps blame.
void add_also(const Record& record, const check::CheckResult& check_result, Chain& chain,
              Explanation& explanation) {
  const Cause decisive = chain.build().decisive;
  for (const Invariant invariant : check::kBySeverity) {
    if (invariant == explanation.invariant || check_result[invariant].witnesses.empty()) continue;
    const Witness& witness = primary_witness(check_result, invariant);
    const Chain other = trace_violation(record, invariant, witness, std::nullopt);
    const Chain::Result steps = other.build();
    // Prefer the main chain's version of a shared step, because replays have confirmed it.
    const bool shared =
        steps.decisive.event == decisive.event && is_similar(other.mechanism(), chain.mechanism());
    const Cause& cause = shared ? decisive : steps.decisive;
    for (const Cause& step : steps.causes) {
      if (!shared) chain.rely_on(step.event);
    }
    explanation.also.push_back({invariant, explainer(invariant).summarize(record, witness), cause});
  }
}

}  // namespace

std::string_view name(Mechanism mechanism) {
  constexpr auto kNames = std::to_array<std::string_view>({"other",
                                                           "expired-during-work",
                                                           "expired-during-outage",
                                                           "expired-during-pause",
                                                           "expired-during-acquire",
                                                           "client-clock",
                                                           "server-clock",
                                                           "evicted",
                                                           "lost-in-restart",
                                                           "lost-in-failover",
                                                           "short-ttl",
                                                           "deleted-by-owner",
                                                           "overwritten-by-non-owner",
                                                           "deleted-by-non-owner",
                                                           "extended-by-non-owner",
                                                           "granted-without-quorum",
                                                           "different-locks",
                                                           "delayed-write",
                                                           "key-left-behind",
                                                           "key-without-ttl",
                                                           "long-ttl",
                                                           "acquire-ran-twice"});
  static_assert(kNames.size() == static_cast<std::size_t>(Mechanism::acquire_ran_twice) + 1);
  return kNames[static_cast<std::size_t>(mechanism)];
}

Mechanism mechanism(const history::History& history, Invariant invariant, const Witness& witness) {
  const Record record(history);
  return trace_violation(record, invariant, witness, std::nullopt).mechanism();
}

std::string also_text(const Explanation& explanation, const Explanation::Also& also) {
  if (also.cause.text.empty()) return also.sentence;
  const auto& causes = explanation.causes;
  const auto step = std::ranges::find(causes, also.cause.event, &Cause::event);
  if (step != causes.end() && step->text == also.cause.text)
    return fmt::format("{} (cause {})", also.sentence, step - causes.begin() + 1);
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

Explanation explain(const history::History& history, const check::CheckResult& check_result,
                    std::optional<Invariant> focus, const RedundantFaults& redundant_faults) {
  Explanation explanation;
  std::size_t found = most_severe(check_result);
  if (focus && check_result[*focus].state == check::State::violated) {
    found = static_cast<std::size_t>(*focus);
  }
  if (found == check::kInvariants) {
    explanation.sentence = "No invariant was violated.";
    return explanation;
  }
  explanation.invariant = static_cast<Invariant>(found);
  if (explainer(explanation.invariant).has_blame) explanation.blame = check_result.blame;
  explanation.blame_text = std::string(blame_text(explanation.blame));
  const check::Finding& finding = check_result.findings[found];
  if (finding.witnesses.empty()) {
    explanation.sentence = fmt::format("{} was violated", check::name(explanation.invariant));
    return explanation;
  }
  const Record record(history);
  const Witness& witness = primary_witness(check_result, explanation.invariant);
  explanation.sentence = explainer(explanation.invariant).summarize(record, witness);
  if (explainer(explanation.invariant).has_blame) {
    explanation.blame_text = full_blame_text(record, check_result, witness);
  }
  Chain chain = trace_violation(record, explanation.invariant, witness, redundant_faults);
  chain.add_remaining_faults(index_after(record, witness.overlap.begin),
                             violation_index(record, witness));
  add_also(record, check_result, chain, explanation);
  explanation.mechanism = chain.mechanism();
  Chain::Result result = chain.build();
  explanation.causes = std::move(result.causes);
  explanation.other_faults = std::move(result.other_faults);
  return explanation;
}

}  // namespace holdfast::report
