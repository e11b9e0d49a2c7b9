#include "reports/read/check_history.h"

#include <algorithm>

#include "reports/explain/harm.h"
#include "reports/explain/text.h"
#include "reports/read/json_fields.h"

namespace holdfast::report {
namespace {

using check::Check;
using history::Kind;

// Presents all events of an excerpt as the finding and the causes of its violation.
void explain_excerpt(ViolationRun& run) {
  const history::History& excerpt = run.history;
  const auto check = static_cast<Check>(check::find_check(excerpt.setup.excerpt_of));
  run.explanation.sentence = run.explanation.summary.headline = excerpt.setup.summary;
  check::Finding& finding = run.explanation.finding;
  finding.check = check;
  finding.has_fault_record = false;
  finding.detail = "Without a record of the faults, it may be a bug or a design limit.";
  run.labels = {finding.labelled()};
  history::Nanos first_exit = excerpt.events.back().at;
  for (std::uint32_t i = 0; i < excerpt.events.size(); ++i) {
    const history::Event& event = excerpt.events[i];
    finding.events.push_back(i);
    finding.resource = event.resource;
    if (event.grant == kEarlierGrant) finding.first_actor = event.actor;
    if (event.grant == kViolatingGrant) finding.second_actor = event.actor;
    if (event.grant == kViolatingGrant &&
        event.is(Kind::acquire_returned, Kind::release_returned)) {
      finding.overlap = {event.at, event.at};
    }
    if (event.is(Kind::section_left)) first_exit = std::min(first_exit, event.at);
    run.explanation.causes.push_back({event.at, describe(excerpt, event), i});
  }
  if (check == Check::mutual_exclusion) finding.overlap.end = first_exit;
  run.check_result.verdict = check::RunVerdict::violated;
  for (check::Status& status : run.check_result.statuses) status.applies = false;
  run.check_result[check] = {check::State::violated, "", {finding}, 1};
}

void check_own_history(LineReader& lines, ScenarioResult& result) {
  ViolationRun run;
  run.history = read_history(lines);
  check_and_explain(run);
  result.world = run.history.setup.world;
  result.server = run.history.setup.server;
  result.first_seed = run.seed = run.history.setup.seed;
  result.grants = run.check_result.grants;
  result.contended_grants = run.check_result.contended_grants;
  result.description = "Holdfast history; events: " + grouped(run.history.events.size());
  for (const Check check : check::kBySeverity) {
    const check::Status& status = run.check_result[check];
    if (status.applies) add_verdict(result, check, status.violations > 0, status.why);
  }
  if (run.check_result.verdict == check::RunVerdict::violated) {
    run.labels = {run.explanation.finding.labelled()};
    result.violations.push_back(std::move(run));
  }
}

// Returns true if the input starts with Jepsen operations, in EDN or JSON. Anything else may be the
// unrelated lines of a log.
bool is_jepsen_history(LineReader& lines) {
  constexpr std::size_t kLinesOfFirstOperations = 100;  // Even if they are pretty-printed.
  const std::string head = lines.peek(kLinesOfFirstOperations);
  const auto has = [&head](const char* word) { return head.find(word) != head.npos; };
  const char first = head[std::min(head.find_first_not_of(" \t"), head.size())];
  if (std::string_view("{[(#;").find(first) == std::string_view::npos) return false;
  if (has("\"event\"") && (has("\"acquired\"") || has("\"released\""))) return false;
  return (has(":process") && (has(":invoke") || has(":nemesis"))) ||
         (has("\"process\"") && (has("invoke\"") || has("nemesis\"")));
}

}  // namespace

void check_and_explain(ViolationRun& run, std::optional<Check> focus) {
  if (!run.history.setup.excerpt_of.empty()) return explain_excerpt(run);
  run.check_result = check::Checker().check(run.history, {});
  run.explanation = explain(run.history, run.check_result, focus, run.redundant_faults);
}

void add_excerpt(ScenarioResult& result, Check check, const std::string& lock, std::string summary,
                 std::vector<ExcerptStep> steps) {
  history::History& excerpt = result.violations.emplace_back().history;
  history::Setup& setup = excerpt.setup;
  setup.world = result.world;
  setup.excerpt_of = check::name(check);
  setup.summary = std::move(summary);
  setup.evidence = {.server_keys = false, .handle = false, .resource = false};
  const auto resource = static_cast<history::ResourceId>(excerpt.resources.intern(lock));
  setup.locks.emplace_back().resource = resource;

  // Turn the steps into events, with times relative to the first step.
  std::ranges::sort(steps, {}, [](const auto& s) { return std::tie(s.at, s.grant, s.kind); });
  for (const ExcerptStep& step : steps) {
    const auto actor = static_cast<history::ActorId>(excerpt.actors.intern(step.client));
    if (actor > setup.clients.size()) setup.clients.push_back(actor);
    const auto index = static_cast<std::uint32_t>(excerpt.events.size());
    excerpt.events.push_back({.at = std::min(step.at - steps[0].at, kLatestTime),
                              .seq = index,
                              .kind = step.kind,
                              .actor = actor,
                              .resource = resource,
                              .grant = step.grant,
                              .note = index + 1});
    excerpt.notes.push_back(step.text);
  }
  explain_excerpt(result.violations.back());
}

void add_verdict(ScenarioResult& result, Check check, bool violated, const std::string& reason) {
  CheckCount count{.check = check, .expected = "holds", .met = !violated};
  if (count.met) count.not_checked_reason = reason;
  (violated ? count.violated : reason.empty() ? count.held : count.not_checked) = 1;
  result.checked |= count.violated | count.held;
  result.checks.push_back(count);
}

std::variant<ScenarioResult, HistoryError> check_history(std::istream& in,
                                                         const LogOptions& options) {
  ScenarioResult result;
  result.met = true;
  LineReader lines{in};
  try {
    if (!lines.next()) throw FormatError("the file is empty, so there is nothing to check");
    if (lines.text.starts_with("\xEF\xBB\xBF")) lines.text.erase(0, 3);  // A byte order mark.

    const bool is_own = lines.text.find("\"holdfast-history\"") != std::string::npos;
    if (!is_own && !is_jepsen_history(lines)) {
      check_lock_log(lines, options, result);
    } else if (options.clock_skew || !options.fields.empty()) {
      throw FormatError("--{} applies only to a lock log in JSON lines; remove it",
                        options.clock_skew ? "clock-skew" : options.fields.begin()->first);
    } else if (!options.more.empty()) {
      throw FormatError("only a lock log can have several files; check this one alone");
    } else {
      is_own ? check_own_history(lines, result) : check_jepsen_history(lines, result);
    }
  } catch (const FormatError& bad) {
    return HistoryError{std::max(lines.number, 1U), bad.what()};
  }

  result.runs = 1;
  result.met &= result.violations.empty();
  result.expectation_text = "no violation";
  if (result.verdict_text.empty() && !result.violations.empty()) {
    result.verdict_text = what_happened(result.violations.front());
  }
  if (result.verdict_text.empty()) {
    result.verdict_text = result.checked == 0 ? "not checked" : "no violation";
  }
  return result;
}

}  // namespace holdfast::report
