// The verdicts and figures of `holdfast compare --alternatives`. Both use only what clients
// observe, so they mean the same for every backend.
#include <fmt/format.h>

#include <algorithm>

#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/commands/compare/matrix.h"

namespace holdfast::compare {

using history::Event;
using history::Kind;
using history::Nanos;

namespace {

// Returns true for an acquisition of `key` or, if the clients take no locks, for an accepted write
// to it.
bool is_progress(const history::History& run, const Event& event, const std::string& key) {
  if (run.resources[event.resource] != key) return false;
  return run.setup.locks.empty() ? event.is(Kind::access_executed) && event.is_accepted_write()
                                 : event.is(Kind::acquire_returned) && event.acquired();
}

// Returns the time from the first `fault` event to the next progress on `key`.
std::optional<Nanos> time_to_progress(const history::History& run, Kind fault,
                                      const std::string& key) {
  const auto from = std::ranges::find(run.events, fault, &Event::kind);
  const auto to = std::find_if(from, run.events.end(),
                               [&](const Event& event) { return is_progress(run, event, key); });
  return to == run.events.end() ? std::nullopt : std::optional(to->at - from->at);
}

// Returns the median time from a client's acquire call to its progress on `key`.
std::optional<Nanos> median_latency(const history::History& run, const std::string& key) {
  std::map<history::ActorId, Nanos> called;
  std::vector<Nanos> latencies;
  for (const Event& event : run.events) {
    if (event.is(Kind::acquire_called)) called[event.actor] = event.at;
    if (is_progress(run, event, key)) latencies.push_back(event.at - called[event.actor]);
  }
  if (latencies.empty()) return std::nullopt;

  std::ranges::sort(latencies);
  return latencies[latencies.size() / 2];
}

// Formats the progress on `key` per second, between its first and last time. Returns "" if no time
// passed between them.
std::string rate_text(const history::History& run, const std::string& key) {
  std::vector<Nanos> times;
  for (const Event& event : run.events) {
    if (is_progress(run, event, key)) times.push_back(event.at);
  }
  const Nanos length = times.empty() ? 0 : times.back() - times.front();
  return length == 0 ? "" : fmt::format("{}/s", (std::ssize(times) - 1) * 1'000'000'000 / length);
}

std::string time_text(std::optional<Nanos> time) {
  if (!time) return "";
  const double ms = static_cast<double>(*time) / 1e6;
  return fmt::format("{:.{}f} ms", ms, ms < 10 ? 2 : 0);
}

// Returns the text of a cell in a column of figures, or "" if the run has nothing to measure.
std::string figure(const StandardFault& column, const history::History& run) {
  HOLDFAST_CHECK(column.measure.has_value());
  if (column.measure == Measure::latency) return time_text(median_latency(run, column.key));
  if (column.measure == Measure::rate) return rate_text(run, column.key);
  const bool is_holder = column.measure == Measure::holder_recovery;
  return time_text(
      time_to_progress(run, is_holder ? Kind::process_crashed : Kind::node_crashed, column.key));
}

}  // namespace

void evaluate_alternative(const Matrix& matrix, LockRow& row, std::size_t column,
                          const report::ScenarioResult& result, const history::History& run) {
  HOLDFAST_CHECK(row.cells.size() == matrix.faults.size());
  const StandardFault& fault = matrix.faults[column];
  Cell& cell = row.cells[column];
  if (!result.met) {
    cell.verdict = Verdict::unexpected;
    cell.detail = report::capitalized(report::full_verdict(result)) + ".";
    return;
  }

  if (result.violations.empty()) {
    // Progress after the holder resumes means that the waiter was blocked until then.
    const bool waited_for_holder =
        time_to_progress(run, Kind::process_resumed, fault.key).has_value();
    cell.verdict = waited_for_holder ? Verdict::stall : Verdict::ok;
  } else {
    const report::ViolationRun& found = result.violations.front();
    const auto writes = found.check_result[check::Check::stale_write].state;
    cell.verdict = writes == check::State::held ? Verdict::fenced : Verdict::limit;
    cell.detail = result.expectation_text + ". " + found.explanation.sentence + ".";
  }

  for (std::size_t i = 0; i < matrix.faults.size(); ++i) {
    if (matrix.faults[i].measured_in == fault.name) {
      row.cells[i].figure = figure(matrix.faults[i], run);
    }
  }
}

}  // namespace holdfast::compare
