// The verdicts and figures of `holdfast compare --alternatives`. Both use only what clients
// observe, so they mean the same for every backend.
#include <fmt/format.h>

#include <algorithm>

#include "reports/render/outcome.h"
#include "scenarios/src/commands/compare/matrix.h"

namespace holdfast::compare {

using history::Event;
using history::Kind;
using history::Nanos;

namespace {

// Returns true for an acquisition or, if the clients take no locks, for an accepted write.
bool is_progress(const history::History& run, const Event& event) {
  return run.setup.locks.empty() ? event.is(Kind::access_executed) && event.is_accepted_write()
                                 : event.is(Kind::acquire_returned) && event.acquired();
}

// Returns the time from the first `fault` event to the next progress on `key`.
std::optional<Nanos> time_to_progress(const history::History& run, Kind fault, const char* key) {
  const auto from = std::ranges::find(run.events, fault, &Event::kind);
  const auto to = std::find_if(from, run.events.end(), [&](const Event& event) {
    return is_progress(run, event) && run.resources[event.resource] == key;
  });
  return to == run.events.end() ? std::nullopt : std::optional(to->at - from->at);
}

}  // namespace

void evaluate_alternative(Cell& cell, const report::ScenarioResult& result,
                          const history::History& run) {
  if (!result.met) {
    cell.verdict = Verdict::unexpected;
    cell.detail = report::capitalized(report::full_verdict(result)) + ".";
  } else if (result.violations.empty()) {
    cell.verdict =
        time_to_progress(run, Kind::process_resumed, "job") ? Verdict::stall : Verdict::ok;
  } else {
    const report::ViolationRun& found = result.violations.front();
    const auto writes = found.check_result[check::Invariant::stale_write].state;
    cell.verdict = writes == check::State::held ? Verdict::fenced : Verdict::limit;
    cell.detail = result.expectation_text + ". " + found.explanation.sentence + ".";
  }
}

void add_figures(const history::History& run, std::span<Cell, kFigures> cells) {
  const auto set_time = [](Cell& cell, std::optional<Nanos> time) {
    if (!time) return;
    const double ms = static_cast<double>(*time) / 1e6;
    cell.figure = fmt::format("{:.{}f} ms", ms, ms < 10 ? 2 : 0);
  };
  std::map<history::ActorId, Nanos> called;
  std::vector<Nanos> latencies, contended;
  for (const Event& event : run.events) {
    if (event.is(Kind::acquire_called)) called[event.actor] = event.at;
    if (!is_progress(run, event)) continue;
    const std::string& key = run.resources[event.resource];
    if (key == "uncontended") latencies.push_back(event.at - called[event.actor]);
    if (key == "contended") contended.push_back(event.at);
  }
  std::ranges::sort(latencies);
  if (!latencies.empty()) set_time(cells[0], latencies[latencies.size() / 2]);
  if (const Nanos length = contended.empty() ? 0 : contended.back() - contended.front())
    cells[1].figure = fmt::format("{}/s", (std::ssize(contended) - 1) * 1'000'000'000 / length);
  set_time(cells[2], time_to_progress(run, Kind::process_crashed, "job"));
  if (run.setup.scenario.ends_with(".failover"))
    set_time(cells[3], time_to_progress(run, Kind::node_crashed, "probe"));
}

}  // namespace holdfast::compare
