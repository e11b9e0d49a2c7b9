#include "scenarios/src/analysis/classify.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <sstream>
#include <tuple>

#include "reports/explain/diagnosis/applications.h"
#include "reports/explain/diagnosis/diagnose.h"
#include "reports/explain/explain.h"
#include "scenarios/src/analysis/replays.h"
#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::analysis {
namespace {

using check::Invariant;
using check::Witness;
using report::Cause;

// Returns the first words of an uncaught error. Omits the words with digits, which vary between
// runs, and the text of an injected error reply.
std::string error_words(const model::Scenario& scenario, const history::History& history,
                        const Witness& witness) {
  constexpr int kWords = 5;
  std::string error = history.notes[history.events[witness.events.back()].note];
  for (const model::FaultSpec& fault : scenario.faults) {
    if (const auto* const reply = fault.as<model::ErrorReply>()) {
      // Some libraries drop the error code, which is the first word.
      const std::string message = reply->text.substr(reply->text.find(' ') + 1);
      error.resize(std::min({error.size(), error.find(reply->text), error.find(message)}));
    }
  }

  for (char& c : error) {
    const auto byte = static_cast<unsigned char>(c);
    c = std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : ' ';
  }
  std::istringstream words(error);
  std::string result, word;
  for (int count = 0; count < kWords && words >> word; ++count) {
    if (word.find_first_of("0123456789") == word.npos) result += "-" + word.substr(0, 20);
  }
  return result;
}

// Returns the kinds of the unusual faults before a violation, as in "-crash-pause".
std::string fault_words(const model::Scenario& scenario, const report::Record& record,
                        const Witness& witness, const report::RedundantFaults& redundant = {}) {
  std::set<std::string> kinds;
  for (const check::EventIndex index : unusual_faults(record, witness.overlap.begin)) {
    const history::Event& event = record.event(index);
    if (event.changes_clock()) {
      kinds.emplace("clock");
    } else if (!redundant || std::ranges::count(redundant->faults, event.fault_number()) == 0) {
      const auto number = static_cast<std::size_t>(event.fault_number());
      kinds.emplace(kind_of(scenario.faults[number - 1]).name());
    }
  }

  std::string words;
  for (const std::string& kind : kinds) words += "-" + kind;
  return words;
}

// Sorts the violations by cause, and keeps the best example of each group.
void keep_best_of_each_group(std::vector<Violation>& all) {
  std::ranges::sort(all, {}, [](const Violation& one) {
    return std::tuple(one.cause(), one.title(), one.diagnosis.is_guess,
                      one.diagnosis.is_overdetermined, one.severity_rank(), one.witness);
  });
  all.erase(std::ranges::unique(all, {}, &Violation::title).begin(), all.end());
}

// Marks what may follow from the run's first bug. `all` must be sorted by cause.
void mark_symptoms(std::vector<Violation>& all) {
  for (Violation& one : all) {
    const Cause first = all.front().cause();
    const bool follows =
        all.front().is_bug() && first != one.cause() && can_be_symptom(one.cause());
    one.symptom_of = follows ? std::optional(first) : std::nullopt;
  }
}

}  // namespace

std::string Violation::title() const {
  std::string text = std::string(info(cause()).name) + error;
  if (is_shown_by_command(cause()) && diagnosis.call != info(cause()).usual_call) {
    text.append("-in-").append(name(diagnosis.call));
  }
  return text;
}

std::optional<Cause> cause_of_title(std::string_view title) {
  for (const Cause cause : {Cause::library_crash, Cause::throws_on_loss, Cause::breaks_after}) {
    if (title.starts_with(info(cause).name)) return cause;
  }
  return report::cause_named(title.substr(0, title.find("-in-")));
}

std::optional<Violation> violation_of_group(std::string_view group, Invariant invariant) {
  const std::string_view title = group.substr(group.find('-') + 1);
  const std::optional<Cause> cause = cause_of_title(title);
  if (!cause) return std::nullopt;

  Violation violation{.invariant = invariant, .diagnosis = {.cause = *cause}};
  if (!is_shown_by_command(*cause)) violation.error = title.substr(info(*cause).name.size());
  using enum report::LockCall;
  for (const report::LockCall call : {violation.diagnosis.call, acquire, renewal, release}) {
    violation.diagnosis.call = call;
    if (violation.group() == group) return violation;
  }
  return std::nullopt;
}

std::string Violation::group() const {
  constexpr std::array kPrefixes = {"bug-", "weakness-", "limit-"};
  return kPrefixes[static_cast<std::size_t>(label())] + title();
}

std::size_t Violation::severity_rank() const {
  // Nothing prevents an overlap after a pause, but the stale write that follows has a fix.
  if (invariant == Invariant::stale_write && cause() == Cause::pause) return 0;
  return 1 + static_cast<std::size_t>(&check::info(invariant) - check::kRegistry.data());
}

report::LabelledCause Violation::labelled() const {
  const report::CauseInfo& usual = info(cause());
  const std::string detail = diagnosis.detail.empty() ? "" : " " + diagnosis.detail;
  return {label(), title(), std::string(usual.reason) + detail,
          std::string(diagnosis.remedy.empty() ? usual.remedy : diagnosis.remedy)};
}

std::vector<Violation> classify(const model::Scenario& scenario, const history::History& history,
                                const check::CheckResult& result, std::optional<Invariant> only) {
  std::vector<Violation> all;
  if (result.verdict != check::RunVerdict::violated) return all;

  const report::Record record(history);
  for (const Invariant invariant : check::kBySeverity) {
    if (only && invariant != only) continue;
    for (std::size_t i = 0; i < result[invariant].witnesses.size(); ++i) {
      const Witness& witness = result[invariant].witnesses[i];
      Violation& one =
          all.emplace_back(Violation{invariant, i, diagnose(record, result, invariant, witness)});
      if (is_crash(one.cause())) one.error = error_words(scenario, history, witness);
      if (one.cause() == Cause::breaks_after) one.error = fault_words(scenario, record, witness);
    }
  }

  // A replay costs as much as the run, so each group gets only one.
  keep_best_of_each_group(all);
  for (Violation& one : all) {
    const Witness& witness = result[one.invariant].witnesses[one.witness];
    test_guess({scenario, record, one.invariant, witness}, one.diagnosis);
  }
  keep_best_of_each_group(all);
  mark_symptoms(all);
  return all;
}

void add_labels(const model::Scenario& scenario, report::ViolationRun& run) {
  const Invariant invariant = run.explanation.invariant;
  const std::vector<Witness>& witnesses = run.check_result[invariant].witnesses;
  if (witnesses.empty()) return;

  // The explanation's diagnosis may come from a replay without the redundant faults. It replaces
  // the one that the history alone gives.
  const report::Record record(run.history);
  const Witness& witness = report::primary_witness(run.check_result, invariant);
  const Cause unreplayed = diagnose(record, run.check_result, invariant, witness).cause;
  Violation explained{invariant, static_cast<std::size_t>(&witness - witnesses.data()),
                      run.explanation.diagnosis};
  if (is_crash(explained.cause())) explained.error = error_words(scenario, run.history, witness);
  if (explained.cause() == Cause::breaks_after) {
    explained.error = fault_words(scenario, record, witness, run.redundant_faults);
  }
  await_recovery({scenario, record, invariant, witness}, explained.diagnosis);
  run.explanation.diagnosis = explained.diagnosis;
  run.labels = {explained.labelled()};

  for (Violation& other : classify(scenario, run.history, run.check_result)) {
    const bool is_replaced = other.cause() == unreplayed && unreplayed != explained.cause();
    const bool is_symptom =
        other.symptom_of ||
        (explained.is_bug() && explained.cause() < other.cause() && can_be_symptom(other.cause()));
    if (other.is_limit() || is_replaced || is_symptom || other.title() == explained.title())
      continue;

    const Witness& its_witness = run.check_result[other.invariant].witnesses[other.witness];
    await_recovery({scenario, record, other.invariant, its_witness}, other.diagnosis);
    run.labels.push_back(other.labelled());
  }
}

void explain_violation(const Violation& violation, report::ViolationRun& run) {
  // An explanation is about the first witness with the run's class of overlap.
  std::vector<Witness>& witnesses = run.check_result[violation.invariant].witnesses;
  const auto chosen = witnesses.begin() + static_cast<std::ptrdiff_t>(violation.witness);
  std::rotate(witnesses.begin(), chosen, chosen + 1);
  if (witnesses.front().blame != check::Blame::none) {
    run.check_result.blame = witnesses.front().blame;
  }

  run.redundant_faults.reset();
  run.explanation = report::explain(run.history, run.check_result, violation.invariant,
                                    std::nullopt, violation.diagnosis);

  // The recorded run has its messages, from which a more exact remedy may follow.
  Violation explained = violation;
  explained.diagnosis = run.explanation.diagnosis;
  run.labels = {explained.labelled()};
}

}  // namespace holdfast::analysis
