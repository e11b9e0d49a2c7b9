#include "reports/render/json.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "reports/explain/explain.h"
#include "reports/explain/text.h"
#include "reports/history/kind_names.h"
#include "reports/metrics_timeline.h"
#include "reports/render/escape.h"
#include "reports/render/excerpt.h"
#include "reports/render/outcome.h"

namespace holdfast::report {
namespace {

using OrderedJson = nlohmann::ordered_json;
using history::History;

OrderedJson interval(const check::Interval& interval) {
  return OrderedJson::array({interval.begin, interval.end});
}

template <typename Id>
OrderedJson name_or_null(const history::Names& names, Id id) {
  if (id == 0 || id >= names.size()) return nullptr;
  return valid_utf8(names[id]);
}

OrderedJson witness_json(const History& h, const check::Witness& w) {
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

std::string_view state_name(check::State state) {
  switch (state) {
    case check::State::held:
      return "held";
    case check::State::violated:
      return "violated";
    case check::State::not_checked:
      return "not checked";
  }
  return "?";
}

OrderedJson check_result_json(const History& h, const check::CheckResult& check_result) {
  OrderedJson json;
  json["verdict"] = check::name(check_result.verdict);
  json["grants"] = check_result.grants;
  json["contended_grants"] = check_result.contended_grants;
  OrderedJson findings = OrderedJson::object();
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const check::Finding& finding = check_result.findings[i];
    if (!finding.applies) continue;
    OrderedJson one;
    one["state"] = state_name(finding.state);
    if (!finding.why.empty()) one["why"] = valid_utf8(finding.why);
    OrderedJson witnesses = OrderedJson::array();
    for (const check::Witness& w : finding.witnesses) witnesses.push_back(witness_json(h, w));
    if (!witnesses.empty()) one["witnesses"] = std::move(witnesses);
    findings[std::string(check::name(static_cast<check::Invariant>(i)))] = std::move(one);
  }
  json["findings"] = std::move(findings);
  return json;
}

OrderedJson event_json(const History& h, EventIndex index) {
  const history::Event& e = h.events[index];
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
  json["text"] = valid_utf8(describe(h, e));
  return json;
}

OrderedJson cause_json(const CausalStep& cause) {
  OrderedJson json;
  json["at_ns"] = cause.at;
  json["text"] = valid_utf8(cause.text);
  json["event"] = cause.event;
  if (cause.fault != 0) json["fault"] = cause.fault;
  return json;
}

OrderedJson explanation_json(const Explanation& why) {
  OrderedJson json;
  json["sentence"] = valid_utf8(why.sentence);
  json["invariant"] = check::name(why.invariant);
  json["definition"] = check::definition(why.invariant);
  json["blame"] = valid_utf8(why.blame_text);
  json["cause"] = info(why.diagnosis.topic()).name;
  json["call"] = name(why.diagnosis.call);
  json["causes"] = OrderedJson::array();
  for (const CausalStep& cause : why.causes) json["causes"].push_back(cause_json(cause));
  if (!why.other_faults.empty()) json["other_faults"] = why.other_faults;
  if (!why.command.id.empty()) json["command"]["id"] = valid_utf8(why.command.id);
  for (const auto& [part, text] : why.command.rows()) {
    json["command"]["rows"].push_back({{"part", part}, {"text", valid_utf8(text)}});
  }
  json["also"] = OrderedJson::array();
  for (const Explanation::Also& also : why.also) {
    json["also"].push_back({{"invariant", check::name(also.invariant)},
                            {"sentence", valid_utf8(also.sentence)},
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
  OrderedJson json = {{"chosen", location.chosen},
                      {"is_users", location.is_users},
                      {"is_wait", location.is_wait},
                      {"first_line", location.first_line}};
  for (const std::string& line : location.excerpt) json["excerpt"].push_back(valid_utf8(line));
  for (const auto& [file, line, function] : location.stack) {
    json["stack"].push_back(
        {{"file", valid_utf8(file)}, {"line", line}, {"function", valid_utf8(function)}});
  }
  return json;
}

OrderedJson violation_json(const ViolationRun& run) {
  OrderedJson json;
  json["seed"] = run.seed;
  json["fingerprint"] = fmt::format("{:016x}", run.history.fingerprint);
  json["reproduce"] = valid_utf8(run.reproduce);
  json["rerun_identical"] = run.rerun_identical;
  json["page"] = valid_utf8(run.html_path);
  json["history"] = valid_utf8(history_file(run));
  if (run.is_trace) json["chrome_trace"] = trace_file(run);

  if (run.redundant_faults) {
    json["redundant_faults"] = run.redundant_faults->faults;
    json["redundant_clocks"] = run.redundant_faults->clocks;
  }
  for (const TestedFix& fix : run.fixes) {
    json["fixes"].push_back({{"name", fix.name},
                             {"change", fix.change},
                             {"outcome", name(fix.outcome)},
                             {"detail", valid_utf8(fix.detail)}});
  }

  for (const LabelledCause& cause : run.labels) {
    json["labels"].push_back({{"label", name(cause.label)},
                              {"name", valid_utf8(cause.name)},
                              {"reason", valid_utf8(cause.reason)},
                              {"remedy", valid_utf8(cause.remedy)}});
  }

  if (!run.location.stack.empty()) json["location"] = location_json(run.location);
  for (const RequestStep& step : run.location.steps) {
    json["requests"].push_back({{"at_ns", step.at},
                                {"client", valid_utf8(step.client)},
                                {"request", step.request},
                                {"text", valid_utf8(step.text)},
                                {"line", valid_utf8(step.line)},
                                {"is_faulty", step.is_faulty}});
  }
  for (const auto& [at, client, text] : run.output) {
    json["output"].push_back(
        {{"at_ns", at}, {"client", valid_utf8(client)}, {"text", valid_utf8(text)}});
  }

  json["explanation"] = explanation_json(run.explanation);
  json["check_result"] = check_result_json(run.history, run.check_result);
  OrderedJson faults = OrderedJson::array();
  for (std::size_t i = 1; i < run.history.fault_text.size(); ++i) {
    faults.push_back(valid_utf8(run.history.fault_text[i]));
  }
  json["faults"] = std::move(faults);

  json["metrics"] = OrderedJson::array();
  for (const MetricsBucket& bucket : metrics_timeline(Record(run.history))) {
    if (!bucket.empty()) json["metrics"].push_back(metrics_json(bucket));
  }

  OrderedJson events = OrderedJson::array();
  for (const EventIndex index : excerpt(run)) events.push_back(event_json(run.history, index));
  json["event_count"] = run.history.events.size();
  json["events"] = std::move(events);
  return json;
}

OrderedJson scenario_json(const ScenarioResult& s) {
  OrderedJson json;
  json["name"] = valid_utf8(s.name);
  json["world"] = world_name(s.world);
  if (!s.server.empty()) json["server"] = valid_utf8(s.server);
  json["description"] = valid_utf8(s.description);
  json["file"] = valid_utf8(s.file);
  json["source"] = OrderedJson::array();
  for (const std::string& source : s.source) json["source"].push_back(valid_utf8(source));

  json["met"] = s.met;
  if (s.starved) json["starved"] = true;
  json["interrupted"] = s.interrupted;
  json["expectation"] = valid_utf8(s.expectation_text);
  json["verdict"] = valid_utf8(s.verdict_text);
  json["not_met_reason"] = valid_utf8(s.not_met_reason);
  json["vacuous_reason"] = valid_utf8(s.vacuous_reason);
  json["environment_failure"] = valid_utf8(s.environment_failure);
  json["retry_reason"] = valid_utf8(s.retry_reason);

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
  json["text"] = valid_utf8(s.text);

  json["invariants"] = OrderedJson::array();
  for (const InvariantCount& count : s.invariants) {
    OrderedJson one;
    one["invariant"] = check::name(count.invariant);
    one["expected"] = valid_utf8(count.expected);
    one["met"] = count.met;
    one["held"] = count.held;
    one["violated"] = count.violated;
    one["not_checked"] = count.not_checked;
    if (!count.not_checked_reason.empty()) {
      one["not_checked_reason"] = valid_utf8(count.not_checked_reason);
    }
    if (count.first_violated_seed) one["first_violated_seed"] = *count.first_violated_seed;
    json["invariants"].push_back(std::move(one));
  }

  json["kinds"] = OrderedJson::array();
  for (const KindCount& kind : s.kinds) {
    json["kinds"].push_back({{"kind", blame_label(kind.blame)},
                             {"description", blame_text(kind.blame)},
                             {"runs", kind.runs},
                             {"first_seed", kind.first_seed}});
  }

  json["violations"] = OrderedJson::array();
  for (const ViolationRun& run : s.violations) json["violations"].push_back(violation_json(run));
  for (const ViolationRun& run : s.traces) json["traces"].push_back(violation_json(run));
  return json;
}

}  // namespace

std::string render_json(const Report& report) {
  OrderedJson json;
  json["holdfast_report"] = 1;
  json["program_version"] = valid_utf8(report.program_version);
  json["interrupted"] = report.interrupted;
  json["requested"] = report.requested;
  json["scenarios"] = OrderedJson::array();
  for (const ScenarioResult& scenario : report.scenarios) {
    json["scenarios"].push_back(scenario_json(scenario));
  }
  return json.dump(1) + "\n";
}

}  // namespace holdfast::report
