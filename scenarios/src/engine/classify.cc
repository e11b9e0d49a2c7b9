#include "scenarios/src/engine/classify.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <sstream>
#include <tuple>

#include "reports/check/record/application_harm.h"
#include "reports/diagnose/diagnose.h"
#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::engine {
namespace {

using check::Cause;
using check::Check;
using check::Finding;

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

}  // namespace

Finding with_suffix(const model::Scenario& scenario, const report::Record& record, Finding finding,
                    const report::RedundantFaults& redundant) {
  if (finding.check == Check::library_crash && !finding.is(check::Excuse::wall_clock)) {
    // A thread without a handler ends with whichever error comes first, which is all one mistake.
    const bool is_of_thread = record.event(finding.events.back()).is(history::Kind::thread_failed);
    finding.suffix = is_of_thread ? "-in-thread" : error_words(scenario, record.history, finding);
  }
  if (finding.is(Cause::breaks_after)) {
    finding.suffix = fault_words(scenario, record, finding, redundant);
  }
  return finding;
}

std::vector<Finding> diagnose_all(const model::Scenario& scenario, const history::History& history,
                                  const check::CheckResult& result, std::optional<Check> only) {
  std::vector<Finding> all;
  if (result.verdict != check::RunVerdict::violated) return all;

  const report::Record record(history);
  for (const Check check : check::kBySeverity) {
    if (only && check != only) continue;
    for (const Finding& finding : result[check].findings) {
      all.push_back(with_suffix(scenario, record, diagnose(record, finding)));
    }
  }
  return all;
}

std::vector<Finding> classify(const model::Scenario& scenario, const history::History& history,
                              const check::CheckResult& result, std::optional<Check> only) {
  std::vector<Finding> all = diagnose_all(scenario, history, result, only), distinct;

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

}  // namespace holdfast::engine
