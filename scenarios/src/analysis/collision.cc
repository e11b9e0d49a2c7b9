#include "scenarios/src/analysis/collision.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>

#include "reports/explain/diagnosis/applications.h"
#include "reports/explain/explain.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/traffic/conclusions.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::analysis {
namespace {

std::string step_text(const traffic::Call& call) {
  if (const traffic::Span* const lock = call.acquired) {
    return "locks " + lock->key +
           (lock->ttl > 0 ? " for " + report::span(lock->ttl) : " without a TTL");
  }
  if (call.refused != nullptr) return "fails to lock " + call.refused->key;
  if (call.released != nullptr) return "unlocks " + call.released->key;

  // An ORM lists all columns. The widths keep a step within two lines of a terminal.
  static const RE2 columns("(?i)^(select) .{30,}? (from) ");
  constexpr std::size_t kTextWidth = 90, kResultWidth = 24;
  std::string text = call.text;
  RE2::Replace(&text, columns, R"(\1 ... \2 )");
  text = report::shortened(text, kTextWidth);
  if (call.kind == traffic::Call::Kind::line) return "prints: " + text;
  if (call.done == traffic::kNever) return text + ", no reply";
  if (call.kind == traffic::Call::Kind::redis && call.commit != &call) return text;  // In a MULTI.
  if (!call.reads.empty()) {
    return text + " -> " +
           (call.result.empty() ? "nothing" : report::shortened(call.result, kResultWidth));
  }
  if (call.commit != &call) return text;
  return fmt::format("{}, done at {:.4f}", text, static_cast<double>(call.done) / 1e9);
}

// Postpones a crash that this call triggers, because a dead process has no stack.
model::Scenario spared_at(model::Scenario scenario, const report::ViolationRun& run,
                          const traffic::Call& call) {
  for (const history::Event& event : run.history.events) {
    if (!event.is(history::Kind::fault_fired) || event.at != call.sent) continue;
    model::FaultSpec& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    if (fault.is<model::Crash>()) fault.when = delayed(fault.when, std::chrono::milliseconds(1));
  }
  return scenario;
}

}  // namespace

void show_collision(const model::Scenario& scenario, report::ViolationRun& run,
                    CallLocator& locate_call) {
  const history::Event* const event = report::pattern_event(
      run.history, report::primary_witness(run.check_result, run.explanation.invariant));
  if (event == nullptr) return;
  simulated::SimRun replay(scenario);
  replay.run(run.seed);

  std::vector<report::RequestStep> steps;
  for (const auto& [kind, misuse] : conclude(scenario, replay.history(), replay.traffic())) {
    if (kind != event->kind || misuse.pattern != event->pattern()) continue;
    const std::vector<const traffic::Call*> calls = calls_of(misuse);
    for (const traffic::Call* const call : calls) {
      report::RequestStep step{call->sent, run.history.actors[call->request->actor],
                               static_cast<std::uint32_t>(call->request->number), step_text(*call)};
      const traffic::Span* const lock = call->acquired;
      if (lock != nullptr && lock->has_expired && lock->end <= calls.back()->done) {
        steps.push_back({lock->end, step.client, step.request, "(its key expires)"});
      }

      step.is_faulty =
          call == misuse.culprit && !run.explanation.diagnosis.is(report::Cause::breaks_after);
      if (call->thread != 0 && (step.is_faulty || run.labels.front().label == report::Label::bug)) {
        const report::SourceLocation place =
            locate_call(spared_at(scenario, run, *call), run.seed, *call);
        for (const report::Frame& frame : place.stack)
          step.line = frame.text().substr(frame.file.rfind('/') + 1);

        // A framework may commit by itself, as for @Transactional. The unlock then stands in.
        const bool stands_in =
            misuse.pattern == history::Pattern::after_unlock && call->released != nullptr &&
            call->request == misuse.culprit->request && run.location.stack.empty();
        if ((step.is_faulty || stands_in) && !place.stack.empty()) run.location = place;
      }
      steps.push_back(step);
    }
  }
  std::ranges::stable_sort(steps, {}, &report::RequestStep::at);
  run.location.steps = steps;
}

}  // namespace holdfast::analysis
