#include "scenarios/src/analysis/classify.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <sstream>
#include <tuple>

#include "reports/check/contract/applications.h"
#include "reports/check/diagnosis/diagnose.h"
#include "reports/explain/explain.h"
#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::analysis {
namespace {

using check::Check;
using check::Finding;
using report::Cause;

// Returns the first words of an uncaught error. Omits the words with digits, which vary between
// runs, and the text of an injected error reply.
std::string error_words(const model::Scenario& scenario, const history::History& history,
                        const Finding& finding) {
  constexpr int kWords = 5;
  std::string error = history.notes[history.events[finding.events.back()].note];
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
                        const Finding& finding, const report::RedundantFaults& redundant) {
  std::set<std::string> kinds;
  for (const check::EventIndex index : unusual_faults(record, finding.overlap.begin)) {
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

// Adds a suffix to the finding's title: the words of an uncaught error, or the kinds of faults
// after which the lock broke. Both need the scenario, which the diagnosis does not have.
Finding with_suffix(const model::Scenario& scenario, const report::Record& record, Finding finding,
                    const report::RedundantFaults& redundant = {}) {
  if (finding.check == Check::library_crash && !finding.is(report::Excuse::wall_clock)) {
    finding.suffix = error_words(scenario, record.history, finding);
  }
  if (finding.is(Cause::breaks_after)) {
    finding.suffix = fault_words(scenario, record, finding, redundant);
  }
  return finding;
}

}  // namespace

std::vector<Finding> classify(const model::Scenario& scenario, const history::History& history,
                              const check::CheckResult& result, std::optional<Check> only) {
  std::vector<Finding> all, distinct;
  if (result.verdict != check::RunVerdict::violated) return all;

  const report::Record record(history);
  for (const Check check : check::kBySeverity) {
    if (only && check != only) continue;
    for (const Finding& finding : result[check].findings) {
      all.push_back(with_suffix(scenario, record, diagnose(record, finding)));
    }
  }

  // Sort bugs first, so that the loop below drops a weakness that has the same title as a bug.
  std::ranges::stable_sort(all, {}, [](const Finding& one) {
    return std::tuple(one.order(), one.is_overdetermined, one.severity_rank());
  });
  for (Finding& finding : all) {
    const auto is_same = [&](const Finding& known) {
      return known.title() == finding.title() &&
             (!finding.is_bug() || known.origin == finding.origin);
    };
    if (std::ranges::none_of(distinct, is_same)) distinct.push_back(std::move(finding));
  }
  return distinct;
}

std::vector<Finding> classify(const model::Scenario& scenario, simulated::SimRun& run,
                              const check::CheckResult& result, std::optional<Check> only) {
  std::vector<Finding> all = classify(scenario, run.history(), result, only);
  if (all.empty() || !all.front().is_bug() || run.history().setup.has_child_processes()) return all;
  run.record_messages(run.history().setup.seed, all.front().overlap.begin);
  return classify(scenario, run.history(), result, only);
}

void add_labels(const model::Scenario& scenario, report::ViolationRun& run) {
  if (run.explanation.finding.events.empty()) return;
  const report::Record record(run.history);
  const Finding explained =
      with_suffix(scenario, record, run.explanation.finding, run.redundant_faults);
  run.labels = {explained.labelled()};
  for (const Finding& other : classify(scenario, run.history, run.check_result)) {
    const auto known = std::ranges::find(run.labels, other.title(), &report::LabelledCause::name);
    if (known != run.labels.end()) {
      known->label = other.label();  // The same mistake may do harm elsewhere in the run.
    } else if (!other.is_limit() && !(other.is(Cause::breaks_after) && explained.is(other.cause))) {
      run.labels.push_back(other.labelled());
    }
  }

  // Work that outlasts the lease causes two holders without any fault or mistake. Name it as a
  // second cause, because the harm would remain after the first cause is fixed.
  Finding long_work;
  long_work.excuse = report::Excuse::long_work;
  const auto overlaps = classify(scenario, run.history, run.check_result, Check::mutual_exclusion);
  const bool is_second_cause = std::ranges::any_of(overlaps, [&](const Finding& one) {
    if (!one.is_overdetermined) return one.is(long_work.excuse);
    const report::Grant& holder = *record.grant(one.first_grant);
    const bool was_paused = record.next({history::Kind::process_paused, holder.actor},
                                        holder.called.event) < holder.section_end;
    return !was_paused && holder.section.end - holder.confirmed_at() > holder.lease;
  });
  const bool is_of_two_holders = explained.check <= Check::stale_write;
  if (is_second_cause && is_of_two_holders && !explained.is(long_work.excuse)) {
    run.labels.push_back(long_work.labelled());
  }
}

void explain_violation(const Finding& finding, report::ViolationRun& run) {
  // Move the finding to the front, because later replays look for the check's first finding.
  std::ranges::stable_partition(run.check_result[finding.check].findings,
                                [&](const Finding& one) { return one.events == finding.events; });
  run.redundant_faults.reset();
  run.explanation = report::explain(run.history, run.check_result, finding);
  run.labels = {finding.labelled()};
}

}  // namespace holdfast::analysis
