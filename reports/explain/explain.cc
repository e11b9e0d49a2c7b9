#include "reports/explain/explain.h"

#include <fmt/format.h>

#include <utility>

#include "reports/explain/causes.h"
#include "reports/explain/loss.h"
#include "reports/explain/record.h"
#include "reports/explain/sentence.h"
#include "reports/explain/words.h"
#include "reports/report.h"

namespace holdfast::report {
namespace {

using check::Blame;
using check::Invariant;
using check::Witness;

// Whether the invariant is about holders that meet, and so about whose fault that was.
bool has_blame(Invariant invariant) {
  return invariant == Invariant::mutual_exclusion || invariant == Invariant::promise ||
         invariant == Invariant::stale_write || invariant == Invariant::backed;
}

const Witness* lost_backing(const check::Judgement& judgement, history::GrantId grant) {
  for (const Witness& witness : judgement[Invariant::backed].witnesses) {
    if (witness.first_grant == grant) return &witness;
  }
  return nullptr;
}

// What the blame leaves out: that servers had lost the key before the application outlived its
// lease, and that the application had been told.
std::string whole_blame(const Record& record, const check::Judgement& judgement,
                        const Witness& pair) {
  std::string text(blame_text(judgement.blame));
  const Grant* holder = record.grant(pair.first_grant);
  const Grant* other = record.grant(pair.second_grant);
  if (holder != nullptr && other != nullptr && holder->resource != other->resource) {
    return fmt::format("each had a lock of its own, and {} does not exclude who holds {}",
                       resource_name(record.history, holder->resource),
                       resource_name(record.history, other->resource));
  }
  if (judgement.blame != Blame::application_outlived_lease || holder == nullptr) return text;
  if (stood_still(record, *holder)) {
    text =
        "the application outlived its lease: its promise ended while it stood still inside its "
        "section";
  }
  const IgnoredLoss ignored = ignored_loss(record, *holder);
  if (ignored.written != kNoEvent) {
    text = fmt::format("{}; it ignored the loss that it was told of at {}{}", text,
                       seconds(record.event(ignored.told).at),
                       record.history.setup.world.empty() ? "" : " (abort_on_loss is off)");
    if (ignored.refused) text += "; its write was refused by its fencing token";
  }
  if (const Witness* lost = lost_backing(judgement, holder->id)) {
    text = fmt::format("servers lost its key, which was not backed from {} until {}; then {}",
                       seconds(lost->overlap.begin), seconds(lost->overlap.end), text);
  }
  return text;
}

void add_also(const Record& record, const check::Judgement& judgement, Explanation& explanation) {
  for (const Invariant invariant : kByStrength) {
    const check::Finding& finding = judgement[invariant];
    if (invariant == explanation.invariant || finding.witnesses.empty()) continue;
    explanation.also.push_back(
        {invariant, sentence(record, invariant, telling(judgement, invariant))});
  }
}

}  // namespace

// The blame is the run's worst: so must be the pair that is told of.
const Witness& telling(const check::Judgement& judgement, Invariant invariant) {
  const auto& witnesses = judgement[invariant].witnesses;
  for (const Witness& witness : witnesses) {
    if (witness.blame == judgement.blame) return witness;
  }
  return witnesses.front();
}

std::size_t strongest(const check::Judgement& judgement) {
  for (const Invariant invariant : kByStrength) {
    if (judgement[invariant].state == check::State::violated) {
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
      return "the application outlived its lease: its promise had ended, its code went on";
    case check::Blame::lock_lied:
      return "the lock lied: both clients had its promise at the same time";
    case check::Blame::lied_nobody_hurt:
      return "the lock lied, nobody was hurt: both had its promise, their sections did not meet";
  }
  return "";
}

std::string_view blame_word(Blame blame) {
  switch (blame) {
    case Blame::none:
      return "";
    case Blame::application_outlived_lease:
      return "outlived";
    case Blame::lock_lied:
      return "lied";
    case Blame::lied_nobody_hurt:
      return "lied, nobody hurt";
  }
  return "";
}

Explanation explain(const history::History& history, const check::Judgement& judgement,
                    std::optional<Invariant> focus, const Needless& needless) {
  Explanation explanation;
  std::size_t found = strongest(judgement);
  if (focus && judgement[*focus].state == check::State::violated) {
    found = static_cast<std::size_t>(*focus);
  }
  if (found == check::kInvariants) {
    explanation.sentence = "No invariant was violated.";
    return explanation;
  }
  explanation.invariant = static_cast<Invariant>(found);
  if (has_blame(explanation.invariant)) explanation.blame = judgement.blame;
  explanation.blame_text = std::string(blame_text(explanation.blame));
  const check::Finding& finding = judgement.findings[found];
  if (finding.witnesses.empty()) {
    explanation.sentence = std::string(check::one_line(explanation.invariant)) + ": not so here";
    return explanation;
  }
  const Record record(history);
  const Witness& witness = telling(judgement, explanation.invariant);
  explanation.sentence = sentence(record, explanation.invariant, witness);
  if (has_blame(explanation.invariant)) {
    explanation.blame_text = whole_blame(record, judgement, witness);
  }
  Chain::Told told = causes(record, explanation.invariant, witness, needless);
  explanation.causes = std::move(told.causes);
  explanation.left_out = std::move(told.left_out);
  add_also(record, judgement, explanation);
  return explanation;
}

}  // namespace holdfast::report
