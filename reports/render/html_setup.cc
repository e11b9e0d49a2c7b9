// Renders the tables of invariants and of the run's configuration.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "reports/explain/explain.h"
#include "reports/explain/text.h"
#include "reports/render/escape.h"
#include "reports/render/html_parts.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;

// The error that jumps and drift have accumulated in a clock.
struct ClockError {
  Nanos offset = 0;
  std::int64_t ppm = 0;
  bool touched = false;
};

ClockError clock_of(const Record& record, history::NodeId node, Nanos at) {
  ClockError error;
  Nanos last = 0;
  const auto run_to = [&](Nanos now) {
    // Divide before multiplying to avoid overflow. The result is precise enough for display.
    error.offset += (now - last) / 1000 * error.ppm / 1000;
    last = now;
  };
  for (const Event& e : record.history.events) {
    if (e.at > at) break;
    if (e.node != node || (e.kind != Kind::clock_stepped && e.kind != Kind::clock_rate)) continue;
    run_to(e.at);
    error.touched = true;
    if (e.kind == Kind::clock_stepped) error.offset += e.clock_step();
    if (e.kind == Kind::clock_rate) error.ppm = e.drift_ppm();
  }
  run_to(at);
  return error;
}

std::string clock_text(const ClockError& error) {
  if (!error.touched) return "none";
  std::string text = fmt::format("{}{}", error.offset < 0 ? "" : "+", span(error.offset));
  if (error.ppm != 0) text += fmt::format(", drift {}", rate(error.ppm));
  return text;
}

std::string servers(const Record& record, Nanos at) {
  std::string out = fmt::format(
      "<table><thead><tr><th>server</th><th>initial role</th><th>clock offset at the violation "
      "({})</th></tr></thead><tbody>\n",
      seconds(at));
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    std::string role = node.guarded ? "guarded resource" : "master";
    if (node.replica_of != 0) role = "replica of " + node_name(record.history, node.replica_of);
    out += fmt::format("<tr><td>{}</td><td>{}</td><td>{}</td></tr>\n",
                       escape_markup(node_name(record.history, node.node)), escape_markup(role),
                       escape_markup(clock_text(clock_of(record, node.node, at))));
  }
  return out + "</tbody></table>\n";
}

std::string lock_row(const Record& record, const history::LockSetup& lock) {
  std::vector<std::string> nodes;
  nodes.reserve(lock.nodes.size());
  for (const history::NodeId node : lock.nodes) nodes.push_back(node_name(record.history, node));
  std::vector<std::string> guards;
  guards.reserve(lock.guards.size());
  for (const history::ResourceId guard : lock.guards) {
    guards.push_back(resource_name(record.history, guard));
  }
  const std::string options =
      record.history.setup.world == "serve"
          ? "<td colspan=\"4\">unknown</td>"
          : fmt::format("<td>{}</td><td>{}</td><td>{}</td><td>{}</td>",
                        lock.watchdog ? "on" : "off", span(lock.request_timeout), lock.replicas,
                        guards.empty() ? "none" : escape_markup(listed(guards)));
  return fmt::format("<tr><td>{}</td><td>{}</td><td>{}</td><td>{}</td>{}</tr>\n",
                     escape_markup(resource_name(record.history, lock.resource)),
                     escape_markup(listed(nodes)), lock.quorum, span(lock.ttl), options);
}

std::string faults(const Record& record, const Explanation& explanation) {
  constexpr std::size_t kMaxRows = 100;  // Beyond this, only causes are listed.
  if (record.history.fault_text.size() <= 1) return "";
  std::string out =
      "<table><thead><tr><th>fault</th><th>description</th><th>injected "
      "at</th></tr></thead><tbody>\n";
  std::map<std::size_t, std::vector<Nanos>> injections;
  for (const Event& e : record.history.events) {
    if (e.is(Kind::fault_fired))
      injections[static_cast<std::size_t>(e.fault_number())].push_back(e.at);
  }
  for (std::size_t i = 1; i < record.history.fault_text.size(); ++i) {
    if (i > kMaxRows && std::ranges::count(explanation.causes, i, &Cause::fault) == 0) continue;
    const std::vector<Nanos>& times = injections[i];
    std::string fired = times.empty() ? "" : seconds(times.front());
    if (times.size() > 1)
      fired += fmt::format(" to {}, {} times", seconds(times.back()), grouped(times.size()));
    out += fmt::format("<tr><td>F{}</td><td>{}</td><td>{}</td></tr>\n", i,
                       escape_markup(record.history.fault_text[i]),
                       fired.empty() ? "<span class=\"quiet\">not in this run</span>" : fired);
  }
  return out + "</tbody></table>\n";
}

}  // namespace

Nanos violation_at(const ViolationRun& run) {
  const check::Finding& finding = run.check_result[run.explanation.invariant];
  if (!finding.witnesses.empty())
    return primary_witness(run.check_result, run.explanation.invariant).overlap.begin;
  return run.history.events.empty() ? 0 : run.history.events.back().at;
}

std::string html_findings(const check::CheckResult& check_result) {
  std::string out =
      "<details open><summary>Invariants</summary>\n"
      "<div class=\"table\"><table>\n"
      "<thead><tr><th>invariant</th><th>state</th><th>definition</th></tr></thead><tbody>\n";
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const auto invariant = static_cast<check::Invariant>(i);
    const check::Finding& finding = check_result.findings[i];
    if (finding.why == check::kNotDeclared) continue;
    std::string state = "held";
    if (finding.state == check::State::violated) {
      state = finding.witnesses.size() > 1
                  ? fmt::format("<span class=\"bad\">violated, {} times</span>",
                                finding.witnesses.size())
                  : "<span class=\"bad\">violated</span>";
    } else if (finding.state == check::State::not_checked) {
      state = fmt::format("<span class=\"quiet\">not checked{}{}</span>",
                          finding.why.empty() ? "" : ": ", escape_markup(finding.why));
    }
    out += fmt::format("<tr><td>{}</td><td>{}</td><td>{}</td></tr>\n",
                       escape_markup(check::name(invariant)), state,
                       escape_markup(check::definition(invariant)));
  }
  return out + "</tbody></table></div></details>\n";
}

std::string html_setup(const Record& record, const ViolationRun& run) {
  const history::Setup& setup = record.history.setup;
  std::string out = "<details open><summary>Configuration</summary>\n<div class=\"table\">\n";
  out +=
      "<table><thead><tr><th>lock</th><th>servers</th><th>quorum</th><th>TTL</th><th>watchdog</"
      "th><th>request timeout</th><th>WAIT replicas</th><th>guards</th></tr></thead><tbody>\n";
  for (const history::LockSetup& lock : setup.locks) out += lock_row(record, lock);
  out +=
      "</tbody></table>\n" + servers(record, violation_at(run)) + faults(record, run.explanation);
  std::vector<std::string> clients;
  clients.reserve(setup.clients.size());
  for (const history::ActorId actor : setup.clients) {
    clients.push_back(actor_name(record.history, actor));
    if (const auto* driver = setup.driver_of(actor))
      clients.back() += " (" + driver->description + ")";
  }
  out += fmt::format(
      "<p>Clients: {}. World: {}. Seed: {}. Time limit: {}{}.</p>\n",
      escape_markup(listed(clients)), escape_markup(setup.world), setup.seed, span(setup.until),
      setup.scale == 1.0 ? "" : fmt::format(", durations scaled by {}", setup.scale));
  return out + "</div></details>\n";
}

}  // namespace holdfast::report
