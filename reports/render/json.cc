#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "reports/explain/explain.h"
#include "reports/explain/harm.h"
#include "reports/explain/text.h"
#include "reports/history/kind_names.h"
#include "reports/metrics_timeline.h"
#include "reports/render/formats.h"
#include "reports/render/masked_json.h"
#include "reports/render/outcome.h"

namespace holdfast::report {
namespace {

using OrderedJson = nlohmann::ordered_json;
using history::History;

OrderedJson interval(const check::Interval& interval) {
  return OrderedJson::array({interval.begin, interval.end});
}

OrderedJson name_or_null(const history::Names& names, std::uint32_t id) {
  if (id == 0 || id >= names.size()) return nullptr;
  return names[id];
}

OrderedJson finding_json(const History& h, const check::Finding& w) {
  OrderedJson json;
  json["resource"] = name_or_null(h.resources, w.resource);
  json["node"] = name_or_null(h.nodes, w.node);
  json["first"] = {{"client", name_or_null(h.actors, w.first_actor)},
                   {"grant", w.first_grant},
                   {"interval_ns", interval(w.first)}};
  json["second"] = {{"client", name_or_null(h.actors, w.second_actor)},
                    {"grant", w.second_grant},
                    {"interval_ns", interval(w.second)}};
  json["overlap_ns"] = interval(w.overlap);
  json["events"] = w.events;
  return json;
}

constexpr std::array kStateNames = {"held", "violated", "not checked"};  // By check::State.

OrderedJson check_result_json(const History& h, const check::CheckResult& check_result) {
  OrderedJson json;
  json["verdict"] = check::name(check_result.verdict);
  json["grants"] = check_result.grants;
  json["contended_grants"] = check_result.contended_grants;
  const check::Measurement& measured = check_result.measured;
  json["measured"] = {
      {"two_holders", measured.two_holders},
      {"data", name(measured.data)},
      {"blocked_ns",
       measured.blocked == check::kForEver ? OrderedJson() : OrderedJson(measured.blocked)}};
  json["findings"] = OrderedJson::object();
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    const check::Status& status = check_result.statuses[i];
    if (!status.applies) continue;
    OrderedJson& one = json["findings"][std::string(check::name(static_cast<check::Check>(i)))];
    one["state"] = kStateNames[static_cast<std::size_t>(status.state)];
    if (!status.why.empty()) one["why"] = status.why;
    for (const auto& w : status.findings) one["witnesses"].push_back(finding_json(h, w));
  }
  return json;
}

OrderedJson event_json(const History& h, EventIndex index) {
  const Event& e = h.events[index];
  OrderedJson json;
  json["index"] = index;
  json["at_ns"] = e.at;
  json["kind"] = history::kind_name(e.kind);
  if (e.actor != 0) json["client"] = name_or_null(h.actors, e.actor);
  if (e.node != 0) json["node"] = name_or_null(h.nodes, e.node);
  if (e.resource != 0) json["resource"] = name_or_null(h.resources, e.resource);
  if (e.token != 0) json["token"] = name_or_null(h.tokens, e.token);
  if (e.grant != 0) json["grant"] = e.grant;
  if (e.raw_a != 0) json["a"] = e.raw_a;
  if (e.raw_b != 0) json["b"] = e.raw_b;
  if (e.raw_flag != 0) json["flag"] = e.raw_flag;
  json["text"] = describe(h, e);
  return json;
}

OrderedJson cause_json(const CausalStep& cause) {
  OrderedJson json;
  json["at_ns"] = cause.at;
  json["text"] = cause.text;
  json["event"] = cause.event;
  if (cause.fault != 0) json["fault"] = cause.fault;
  return json;
}

OrderedJson explanation_json(const Explanation& why) {
  OrderedJson json;
  json["sentence"] = why.sentence;
  json["check"] = check::name(why.finding.check);
  json["definition"] = check::info(why.finding.check).meaning;
  json["cause"] = why.finding.entry().name;
  json["call"] = name(why.finding.call);
  json["steps"] = OrderedJson::array();
  for (const CausalStep& cause : why.causes) json["steps"].push_back(cause_json(cause));
  if (!why.other_faults.empty()) json["other_faults"] = why.other_faults;
  if (!why.command.id.empty()) json["command"]["id"] = why.command.id;
  if (!why.command.failed_script.empty()) json["command"]["script"] = why.command.failed_script;
  if (!why.transcript.note.empty()) json["run"]["note"] = why.transcript.note;
  for (const Transcript::Row& row : why.transcript.rows) {
    constexpr std::array kKinds{"call", "command", "event"};
    OrderedJson one = {{"at_ns", row.at},
                       {"kind", kKinds[static_cast<std::size_t>(row.kind)]},
                       {"text", row.text}};
    if (!row.line.empty()) one["line"] = row.line;
    if (row.is_faulty) one["is_faulty"] = true;
    json["run"]["rows"].push_back(std::move(one));
  }
  json["also"] = OrderedJson::array();
  for (const Explanation::Also& also : why.also) {
    json["also"].push_back({{"check", check::name(also.check)},
                            {"sentence", also.sentence},
                            {"cause", cause_json(also.cause)}});
  }
  return json;
}

OrderedJson metrics_json(const MetricsBucket& bucket) {
  OrderedJson json;
  json["interval_ns"] = OrderedJson::array({bucket.begin, bucket.end});
  json["acquired"] = bucket.acquired;
  json["failed"] = bucket.failed;
  json["longest_wait_ns"] = bucket.longest_wait;
  json["longest_hold_to_ttl"] = nullptr;
  if (bucket.longest_hold >= 0) {
    json["longest_hold_to_ttl"] = static_cast<double>(bucket.longest_hold) / 1000;
  }
  json["renewals"] = bucket.renewals;
  json["failed_renewals"] = bucket.failed_renewals;
  json["losses"] = bucket.losses;
  return json;
}

OrderedJson location_json(const SourceLocation& location) {
  OrderedJson json = {{"is_users", location.is_users},
                      {"is_wait", location.is_wait},
                      {"first_line", location.first_line}};
  for (const std::string& line : location.excerpt) json["excerpt"].push_back(line);
  for (const auto& [file, line, function] : location.stack) {
    json["stack"].push_back({{"file", file}, {"line", line}, {"function", function}});
  }
  return json;
}

void add_fixes(const ViolationRun& run, OrderedJson& json) {
  for (const TestedFix& fix : run.fixes) {
    json["fixes"].push_back({{"name", fix.name},
                             {"change", fix.change},
                             {"outcome", name(fix.outcome)},
                             {"detail", fix.detail}});
    if (fix.command.empty()) continue;
    json["fixes"].back()["command"] = fix.command;
    json["fixes"].back()["passes"] = !fix.violates_another;
  }
}

OrderedJson violation_json(const ViolationRun& run) {
  OrderedJson json;
  json["seed"] = run.seed;
  json["fingerprint"] = fmt::format("{:016x}", run.history.fingerprint);
  json["replay"] = run.reproduce;
  json["rerun_identical"] = run.rerun_identical;
  if (!run.versions.empty()) json["versions"] = run.versions;
  if (!run.on_real_redis.empty()) json["on_real_redis"] = run.on_real_redis;
  json["page"] = run.html_path;
  json["history"] = history_file(run);
  if (run.is_trace) json["chrome_trace"] = trace_file(run);

  if (run.redundant_faults) {
    json["redundant_faults"] = run.redundant_faults->faults;
    json["redundant_clocks"] = run.redundant_faults->clocks;
  }
  add_fixes(run, json);

  for (const check::LabelledCause& cause : run.labels) {
    json["labels"].push_back({{"label", name(cause.label)},
                              {"name", cause.name},
                              {"reason", cause.reason()},
                              {"remedy", cause.remedy}});
  }

  if (!run.location.stack.empty()) json["location"] = location_json(run.location);
  for (const RequestStep& step : run.location.steps) {
    json["requests"].push_back({{"at_ns", step.at},
                                {"client", step.client},
                                {"request", step.request},
                                {"text", step.text},
                                {"line", step.line},
                                {"is_faulty", step.is_faulty}});
  }
  for (const auto& [at, client, text] : run.output) {
    json["output"].push_back({{"at_ns", at}, {"client", client}, {"text", text}});
  }

  json["explanation"] = explanation_json(run.explanation);
  json["check_result"] = check_result_json(run.history, run.check_result);
  json["faults"] = OrderedJson::array();
  for (std::size_t i = 1; i < run.history.fault_text.size(); ++i) {
    json["faults"].push_back(run.history.fault_text[i]);
  }

  json["metrics"] = OrderedJson::array();
  for (const MetricsBucket& bucket : metrics_timeline(Record(run.history))) {
    if (!bucket.empty()) json["metrics"].push_back(metrics_json(bucket));
  }

  json["event_count"] = run.history.events.size();
  json["events"] = OrderedJson::array();
  for (const EventIndex i : excerpt(run)) json["events"].push_back(event_json(run.history, i));
  return json;
}

OrderedJson scenario_json(const ScenarioResult& s) {
  OrderedJson json;
  json["name"] = s.name;
  json["world"] = world_name(s.world);
  if (!s.server.empty()) json["server"] = s.server;
  if (!s.libraries.empty()) json["libraries"] = s.libraries;
  json["description"] = s.description;
  json["file"] = s.file;
  json["source"] = s.source;

  json["met"] = s.met;
  if (s.is_fenced) json["fenced"] = true;
  if (!s.protections.empty()) json["protected_by"] = s.protections;
  if (s.starved) json["starved"] = true;
  if (const ViolationRun* const run = s.blocked_run()) {
    json["blocked_by"] = run->explanation.blockage->reason;
    json["remedy"] = run->explanation.blockage->remedy;
    add_fixes(*run, json);
  }
  json["interrupted"] = s.interrupted;
  json["expectation"] = s.expectation_text;
  json["verdict"] = s.verdict_text;
  if (!s.warnings.empty()) json["warnings"] = s.warnings;
  json["not_met_reason"] = s.not_met_reason;
  json["vacuous_reason"] = s.vacuous_reason;
  json["environment_failure"] = s.environment_failure;
  json["retry_reason"] = s.retry_reason;
  if (s.lateness > 0) json["late_ms"] = s.lateness / 1'000'000;

  json["first_seed"] = s.first_seed;
  json["runs"] = s.runs;
  json["checked"] = s.checked;
  json["vacuous"] = s.vacuous;
  json["out_of_budget"] = s.out_of_budget;
  json["environment_failures"] = s.environment_failures;
  if (s.missed_facts > 0) json["missed_facts"] = s.missed_facts;
  json["grants"] = s.grants;
  json["contended_grants"] = s.contended_grants;
  json["kernel_events"] = s.kernel_events;
  json["seconds"] = s.seconds;
  json["text"] = s.text;

  json["checks"] = OrderedJson::array();
  for (const CheckCount& count : s.checks) {
    OrderedJson& one = json["checks"].emplace_back();
    one["check"] = check::name(count.check);
    one["expected"] = count.expected;
    one["met"] = count.met;
    one["held"] = count.held;
    one["violated"] = count.violated;
    one["not_checked"] = count.not_checked;
    if (!count.not_checked_reason.empty()) {
      one["not_checked_reason"] = count.not_checked_reason;
    }
    if (count.first_violated_seed) one["first_violated_seed"] = *count.first_violated_seed;
  }

  json["violations"] = OrderedJson::array();
  for (const ViolationRun& run : s.violations) json["violations"].push_back(violation_json(run));
  for (const ViolationRun& run : s.traces) json["traces"].push_back(violation_json(run));
  return json;
}

}  // namespace

std::string render_json(const Report& report) {
  OrderedJson json;
  json["holdfast_report"] = 2;
  json["program_version"] = report.program_version;
  json["interrupted"] = report.interrupted;
  json["requested"] = report.requested;
  json["scenarios"] = OrderedJson::array();
  for (const ScenarioResult& scenario : report.scenarios) {
    json["scenarios"].push_back(scenario_json(scenario));
  }
  for (const SkippedScenario& one : report.skipped) {
    json["skipped"].push_back({{"name", one.name},
                               {"file", one.file},
                               {"world", world_name(one.world)},
                               {"reason", one.reason}});
  }
  return report_text(json, 1) + "\n";
}

}  // namespace holdfast::report
