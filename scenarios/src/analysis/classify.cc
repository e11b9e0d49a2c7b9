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
                        const Witness& witness, const report::RedundantFaults& redundant) {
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

// Keeps the best example of each title, and sorts those by label.
void keep_best_of_each_title(std::vector<Violation>& all) {
  std::ranges::sort(all, {}, [](const Violation& one) {
    return std::tuple(one.topic(), one.title(), one.label(), one.diagnosis.is_overdetermined,
                      one.severity_rank(), one.witness);
  });
  all.erase(std::ranges::unique(all, {}, &Violation::title).begin(), all.end());
  std::ranges::stable_sort(all, {}, &Violation::label);
}

Violation violation_of(const model::Scenario& scenario, const report::Record& record,
                       const check::CheckResult& result, Invariant invariant,
                       const Witness& witness, const report::RedundantFaults& redundant = {}) {
  const auto index = static_cast<std::size_t>(&witness - result[invariant].witnesses.data());
  Violation one{invariant, index, diagnose(record, result, invariant, witness)};
  if (one.diagnosis.is(report::Clause::library_crash, report::Excuse::throws_on_loss)) {
    one.error = error_words(scenario, record.history, witness);
  }
  if (one.diagnosis.is(Cause::breaks_after)) {
    one.error = fault_words(scenario, record, witness, redundant);
  }
  return one;
}

}  // namespace

std::string Violation::title() const {
  const report::TopicInfo& usual = report::info(topic());
  std::string text = std::string(usual.name) + error;
  const bool names_call = diagnosis.cause != Cause::none && diagnosis.cause < Cause::wrong_deadline;
  if (names_call && diagnosis.call != usual.usual_call) {
    text.append("-in-").append(name(diagnosis.call));
  }
  return text;
}

std::optional<report::Topic> topic_of_title(std::string_view title) {
  constexpr std::array<report::Topic, 3> kWithError{
      report::Clause::library_crash, report::Excuse::throws_on_loss, Cause::breaks_after};
  for (const report::TopicInfo& row : report::all_topics()) {
    const bool has_error = std::ranges::count(kWithError, row.topic) > 0;
    if (title.substr(0, has_error ? row.name.size() : title.find("-in-")) == row.name) {
      return row.topic;
    }
  }
  return std::nullopt;
}

std::optional<Violation> violation_of_group(std::string_view group, Invariant invariant) {
  const std::string_view title = group.substr(group.find('-') + 1);
  const std::optional<report::Topic> topic = topic_of_title(title);
  if (!topic) return std::nullopt;

  Violation violation{.invariant = invariant,
                      .error = std::string(title.substr(report::info(*topic).name.size()))};
  report::Diagnosis& known = violation.diagnosis;
  auto fields = std::tie(known.cause, known.clause, known.excuse);
  std::visit([&](auto value) { std::get<decltype(value)&>(fields) = value; }, *topic);
  known.call = report::info(*topic).usual_call;
  if (group.starts_with("bug-")) known.label = report::Label::bug;
  if (group.starts_with("limit-")) known.label = report::Label::design_limit;
  return violation.group() == group ? std::optional(violation) : std::nullopt;
}

std::string Violation::group() const {
  constexpr std::array kPrefixes = {"bug-", "weakness-", "limit-"};
  return kPrefixes[static_cast<std::size_t>(label())] + title();
}

std::size_t Violation::severity_rank() const {
  // Nothing prevents an overlap after a pause, but the stale write that follows has a fix.
  if (invariant == Invariant::stale_write && diagnosis.is(report::Excuse::pause)) return 0;
  return 1 + static_cast<std::size_t>(&check::info(invariant) - check::kRegistry.data());
}

report::LabelledCause Violation::labelled() const {
  const report::TopicInfo& usual = report::info(topic());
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
    for (const Witness& witness : result[invariant].witnesses) {
      all.push_back(violation_of(scenario, record, result, invariant, witness));
    }
  }
  keep_best_of_each_title(all);
  return all;
}

void add_labels(const model::Scenario& scenario, report::ViolationRun& run) {
  const Invariant invariant = run.explanation.invariant;
  const check::CheckResult& result = run.check_result;
  if (result[invariant].witnesses.empty()) return;

  const Violation explained =
      violation_of(scenario, report::Record(run.history), result, invariant,
                   report::primary_witness(result, invariant), run.redundant_faults);
  run.labels = {explained.labelled()};
  for (const Violation& other : classify(scenario, run.history, result)) {
    if (other.title() == explained.title()) {
      // The same mistake may do harm elsewhere in the run.
      run.labels.front().label = other.label();
    } else if (!other.is_limit() &&
               !(other.diagnosis.is(Cause::breaks_after) && other.topic() == explained.topic())) {
      run.labels.push_back(other.labelled());
    }
  }
}

void explain_violation(const Violation& violation, report::ViolationRun& run) {
  // An explanation is about the first witness with the run's class of overlap.
  std::vector<Witness>& witnesses = run.check_result[violation.invariant].witnesses;
  const auto chosen = witnesses.begin() + static_cast<std::ptrdiff_t>(violation.witness);
  std::rotate(witnesses.begin(), chosen, chosen + 1);
  if (violation.invariant <= Invariant::lease_exclusion) {
    run.check_result.blame = witnesses.front().blame;
  }

  run.redundant_faults.reset();
  run.explanation = report::explain(run.history, run.check_result, violation.invariant);

  run.labels = {violation.labelled()};
}

}  // namespace holdfast::analysis
