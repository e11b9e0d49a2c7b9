#include "scenarios/src/suite/evidence.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "reports/check/record/record.h"
#include "reports/check/thresholds.h"
#include "reports/explain/harm.h"
#include "reports/render/escape.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/replay/advice.h"
#include "scenarios/src/replay/labels.h"
#include "scenarios/src/replay/recorded_runs.h"

namespace holdfast::suite {
namespace {

using Json = nlohmann::ordered_json;

// Returns the most severe check that shows damaged data, if there is one.
std::optional<check::Check> damage_in(const check::CheckResult& result) {
  for (const check::Check one : check::kBySeverity) {
    if (check::is_damage(one) && result[one].state == check::State::violated) return one;
  }
  return std::nullopt;
}

// Pages and scenario files show a lost update only if the resource asks for that check.
model::Scenario with_check_for_damage(const Witness& witness) {
  model::Scenario scenario = witness.scenario;
  if (witness.seen.measured.data != check::DataState::damaged) return scenario;

  const std::string lost_update(name(check::Check::lost_update));
  for (model::GuardedSpec& resource : scenario.guarded) {
    const bool is_checked = std::ranges::count(resource.checked_by, lost_update) > 0;
    if (!is_checked) resource.checked_by.push_back(lost_update);
  }
  return scenario;
}

std::string unfinished_sentence(const Observation& seen) {
  if (seen.holds_of_a.empty()) return "A did not get the free lock";
  const CriticalSection& hold = seen.holds_of_a.front();
  return "A's job ended unfinished after " + report::span((hold.end - hold.begin).count());
}

// Describes a run without harm: "The lock never had two holders: A held it for 3 s and B for 1 s."
std::string holders_sentence(const report::ViolationRun& run) {
  const report::Record record(run.history);
  std::map<std::string, history::Nanos> longest;
  for (const check::GrantIndex index : record.acquired) {
    history::Nanos& hold = longest[record.actor(record.grants[index].actor)];
    hold = std::max(hold, record.grants[index].section.length());
  }

  std::vector<std::string> holds;
  holds.reserve(longest.size());
  for (const auto& [client, time] : longest) {
    holds.push_back(
        fmt::format("{}{} for {}", client, holds.empty() ? " held it" : "", report::span(time)));
  }
  return fmt::format("The lock never had {} holders: {}.", is_semaphore(run) ? "too many" : "two",
                     holds.empty() ? "nobody got it" : report::listed(holds));
}

// Describes a blocked time that is of no concern. A few round trips are no blocked lock.
std::string waiting_sentence(const report::ViolationRun& run) {
  const check::Measurement& measured = run.check_result.measured;
  if (measured.blocked > check::kTransit) return report::blocked_sentence(run.history, measured);
  return fmt::format(
      "No caller waited longer than {} for a lock that nobody held, apart from the time of a "
      "fault.",
      report::span(measured.blocked));
}

plan::FileText scenario_text(const plan::Subject& subject, const model::Scenario& scenario,
                             const RowInfo& row, const CellEvidence& evidence) {
  const check::CheckResult& result = evidence.run.check_result;
  Json keys = {{"name", subject.output_name + "-" + evidence.name},
               {"description", row.meaning.substr(0, row.meaning.size() - 1)},
               {"seeds", evidence.run.seed}};

  // The file must find the user's driver or library from any folder.
  const model::DriverSpec* const driver = scenario.lock.driver();
  if (driver != nullptr && !(driver->folder + driver->project).empty()) {
    keys["finding"]["file"] = model::path_in_checkout(scenario.file);
  }
  for (const model::GuardedSpec& resource : scenario.guarded) {
    Json& written = keys["guarded"][resource.name];
    written = Json::parse(subject.setup).at("guarded").at(resource.name);
    if (!resource.checked_by.empty()) written["checked_by"] = resource.checked_by;
  }

  // Expect what the run has shown, but never a bug.
  for (const check::CheckInfo& check : check::all_checks()) {
    const std::vector<check::Finding>& found = result[check.id].findings;
    if (found.empty() || std::ranges::any_of(found, &check::Finding::is_bug)) continue;
    keys["expect"][std::string(check.name)] = "can-be-violated";
  }
  if (!keys.contains("expect")) keys["expect"] = "no violation";
  if (!result.vacuous_reason.empty() || result.contended_grants == 0) keys["min_checked"] = 0;

  const std::string comment =
      fmt::format("// From the row \"{}\" of a test.\n// Seed {} gave: {}.\n", row.name,
                  evidence.run.seed, harm_text(result.measured));
  plan::FileText text = subject.file_text(plan::trial_text(scenario), keys.dump());
  text.masked.insert(0, comment);
  return text;
}

// Returns a limit that the row's blocked time exceeds, or nullopt if that time is of no concern.
std::optional<Duration> exceeded_limit(const plan::Subject& subject, const TableRow& row) {
  const Duration blocked = row.measured.witnesses[Column::blocked]->seen.blocked;
  if (blocked > row.max_blocked.value_or(kForEver)) return row.max_blocked;
  if (row.regresses(Column::blocked) && row.before && blocked > row.before->blocked) {
    return std::max<Duration>(row.before->blocked, Ms(1));
  }
  const Duration negligible(
      check::negligible_blocked_time(subject.scenario.lock.options.ttl.count()));
  return blocked > negligible ? std::optional(negligible) : std::nullopt;
}

// Compares the runs themselves, because a shard's forms do not share their witnesses.
bool is_same_run(const WitnessPtr& one, const WitnessPtr& other) {
  return one && other && one->seed == other->seed && one->seen.blocked == other->seen.blocked &&
         plan::trial_text(one->scenario) == plan::trial_text(other->scenario);
}

CellEvidence evidence_of(const plan::Subject& subject, const TableRow& row,
                         const WitnessPtr& witness, const std::vector<Column>& columns) {
  const auto shows = [&](Column column) { return std::ranges::count(columns, column) > 0; };
  std::string name = row.name();
  if (row.forms.empty()) name += " " + row.form_name();
  if (!shows(Column::data)) name += shows(Column::holders) ? " holders" : " blocked";

  const model::Scenario scenario = with_check_for_damage(*witness);
  const check::Measurement& measured = witness->seen.measured;
  const bool is_about_blocking = columns == std::vector{Column::blocked};
  CellEvidence evidence{
      report::file_name(name),
      columns,
      {},
      replay::record_run(scenario, witness->seed,
                         is_about_blocking ? measured.blocked_at : measured.blocked_from)};

  report::ViolationRun& run = evidence.run;
  std::string& headline = run.explanation.summary.headline;
  run.is_trace = !witness->seen.has_harm() || is_about_blocking;
  const std::optional<Duration> limit = exceeded_limit(subject, row);
  if (is_about_blocking && limit) {
    evidence.max_blocked = *limit;
    run.explanation = report::explain_blocked_lock(run.history, measured);
    replay::advise_on_blocked_lock(run);
  } else if (!run.is_trace) {
    run.explanation = report::explain(run.history, run.check_result, damage_in(run.check_result));
    replay::add_labels(scenario, run);
    replay::advise(scenario, run);
  } else if (is_same_run(witness, row.measured.unfinished_job)) {
    headline = unfinished_sentence(witness->seen);
  } else {
    headline = is_about_blocking ? "" : holders_sentence(run);
    if (shows(Column::blocked)) headline += (headline.empty() ? "" : " ") + waiting_sentence(run);
  }
  evidence.text = scenario_text(subject, scenario, info(row.id), evidence);
  return evidence;
}

std::vector<CellEvidence> evidence_for(const plan::Subject& subject, const TableRow& row) {
  ByColumn<WitnessPtr> witnesses = row.measured.witnesses;
  if (row.measured.unfinished_job && row.measured.figures.value().has_one_holder) {
    witnesses[Column::holders] = row.measured.unfinished_job;
  }

  // A blocked lock has its own explanation, even if the same run shows another cell. So has the
  // wait in a run with harm, whose headline is about that harm.
  const bool is_blocked =
      exceeded_limit(subject, row).has_value() || witnesses[Column::blocked]->seen.has_harm();
  const auto share_evidence = [&](Column one, Column other) {
    const bool is_apart = is_blocked && (one == Column::blocked) != (other == Column::blocked);
    return is_same_run(witnesses[one], witnesses[other]) && !is_apart;
  };

  std::vector<CellEvidence> all;
  for (const Column first : kColumns) {
    std::vector<Column> columns;
    std::ranges::copy_if(kColumns, std::back_inserter(columns),
                         [&](Column other) { return share_evidence(first, other); });
    if (columns[0] == first) all.push_back(evidence_of(subject, row, witnesses[first], columns));
  }
  return all;
}

}  // namespace

void add_evidence(const plan::Subject& subject, TableRow& row) {
  row.evidence = evidence_for(subject, row);
  for (TableRow& form : row.forms) {
    if (&form == &row.failing_part() && form.measured.figures) {
      form.evidence = evidence_for(subject, form);
    }
  }
}

std::string harm_text(const check::Measurement& measured) {
  return fmt::format("{}, data {}, lock blocked {}{}",
                     measured.two_holders ? "two holders" : "one holder",
                     report::name(measured.data), measured.blocked == check::kForEver ? "" : "for ",
                     report::blocked_text(measured.blocked));
}

}  // namespace holdfast::suite
