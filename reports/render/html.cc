#include "reports/render/html.h"

#include <array>
#include <utility>

#include "reports/check/thresholds.h"
#include "reports/explain/explain.h"
#include "reports/explain/harm.h"
#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/html_parts.h"
#include "reports/render/outcome.h"
#include "reports/render/story.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

// Escapes text and puts a non-breaking space between a number and its time unit.
Html prose(std::string_view text) {
  Html result = text;
  std::string& out = result.markup;
  for (const std::string_view unit : {" s", " ms", " us"}) {
    for (std::size_t at = out.find(unit); at != std::string::npos; at = out.find(unit, at + 1)) {
      const std::size_t end = at + unit.size();
      const bool number = at > 0 && out[at - 1] >= '0' && out[at - 1] <= '9';
      const bool whole = end == out.size() || out[end] < 'a' || out[end] > 'z';
      if (number && whole) out.replace(at, 1, "&#160;");
    }
  }
  return result;
}

Html cause_items(const Explanation& why) {
  Html out;
  int number = 0;
  for (const CausalStep& cause : why.causes) {
    out += html(R"(<li id="cause-{0}"><a class="number" href="#cause-{0}">{0}</a>)"
                "<a class=\"time\" href=\"#e{1}\">{2}</a><span>{3}</span></li>\n",
                ++number, cause.event, step_time(why, cause), prose(cause.text));
  }
  return out;
}

Html fix_items(const std::vector<TestedFix>& fixes) {
  constexpr std::array kTones{"good", "good", "warn", "warn", "plain", "plain"};
  static_assert(kTones.size() == kFixOutcomeNames.size());
  Html out;
  for (const TestedFix& fix : by_usefulness(fixes)) {
    const char* tone = kTones[static_cast<std::size_t>(fix.outcome)];
    out +=
        html("<li>{}<p><b>{}</b> <code>{}</code> <span>{}</span></p>{}</li>\n",
             html_badge(tone, name(fix.outcome)), fix.name, fix.change, prose(fix.detail),
             fix.command.empty() ? Html() : html("<pre class=\"command\">{}</pre>", fix.command));
  }
  return out;
}

// Returns the chosen frame with its source, and the stack.
Html location_items(SourceLocation location) {
  Html out;
  for (const std::string& line : step_lines(std::exchange(location.steps, {}))) {
    out += html("<{0}>{1}</{0}>", line.starts_with('>') ? "mark" : "span", line);
  }
  if (!out.markup.empty()) {
    out = html("<dt>Requests</dt><dd><pre class=\"excerpt\">{}</pre></dd>\n", out);
  }

  for (const auto& [part, text] : location_rows(location)) {
    if (!part.empty()) {
      out += html("<dt>{}</dt><dd><code>{}</code></dd>\n", capitalized(part), text);
      continue;
    }
    Html lines;
    std::uint32_t number = location.first_line;
    for (const std::string& line : location.excerpt) {
      const char* const tag = number == location.stack.front().line ? "mark" : "span";
      lines += html("<{0}>{1:>4}  {2}</{0}>", tag, number++, line);
    }
    out += html("<dt></dt><dd><pre class=\"excerpt\">{}</pre></dd>\n", lines);
  }
  return out;
}

Html verdict_badge(const ViolationRun& run) {
  const check::RunVerdict verdict = run.check_result.verdict;
  if (verdict == check::RunVerdict::violated || run.explanation.blockage) {
    // The page of a harmless cell can have a violation that it is not about.
    const bool is_explained = run.explanation.blockage || explained_finding(run) != nullptr;
    return html_badge(is_explained ? "bad" : "warn", what_happened(run));
  }
  return html_badge(verdict == check::RunVerdict::no_violation ? "good" : "warn", name(verdict));
}

}  // namespace

Html mistake_items(const ViolationRun& run) {
  if (run.labels.empty() || run.labels.front().label == Label::design_limit) return {};
  const check::LabelledCause& cause = run.labels.front();
  Html out = html("<dt>{}</dt><dd><b>{}</b> {}</dd>\n", capitalized(name(cause.label)), cause.name,
                  cause.detail);
  out += location_items(run.location);
  return out;
}

Html transcript_items(const Explanation& why) {
  if (why.transcript.rows.empty()) return {};
  Html rows = why.transcript.note.empty() ? Html() : html("<p>{}</p>\n", why.transcript.note);
  for (const Transcript::Row& row : why.transcript.rows) {
    constexpr std::array kKinds{"call", "command", "event"};
    rows += html(R"(<p class="of-{}{}"><time>{}</time><span>{} <small>{}</small></span></p>)"
                 "\n",
                 kKinds[static_cast<std::size_t>(row.kind)], row.is_faulty ? " is-faulty" : "",
                 seconds(row.at), row.text, row.line);
  }
  Html out = html("<dt>Run</dt><dd class=\"transcript\">{}</dd>\n", rows);
  if (!why.command.failed_script.empty()) {
    out += html("<dt>Script</dt><dd><code>{}</code></dd>\n", why.command.failed_script);
  }
  return out;
}

std::string render_html(const ScenarioResult& scenario, const ViolationRun& run,
                        std::string_view scenario_text) {
  const Record record(run.history);
  const Excerpt rows = excerpt(run);
  const Explanation& why = run.explanation;
  const bool is_simulated = scenario.world == history::World::sim;
  const bool is_violated = !why.finding.events.empty();
  const bool is_blocked = run.check_result.measured.blocked > check::kTransit;
  Html also;
  for (const Explanation::Also& other : why.also) {
    also += html("<p><b>{}</b>: {}</p>\n", check::name(other.check), other.sentence);
  }
  const Story story = story_of(run);
  const Html mistake = mistake_items(run);
  Html labels, output;
  for (const OutputLine& line : run.output) {
    output += html("{}\n", without_local_paths(output_text(line)));
  }
  for (const check::LabelledCause& cause : run.labels) {
    if (&cause == run.labels.data() && !mistake.markup.empty()) continue;
    labels += html("      <p>{}</p>\n", capitalized(cause.heading()));
  }
  const auto [rerun_label, rerun_note] = rerun_hint(scenario, run);
  const std::string_view subject = run.is_trace ? "trace" : check::name(why.finding.check);
  return html_page(
      fmt::format("{}: {}", scenario.name, subject), "run.html",
      {{"name", scenario.name},
       {"world", is_simulated ? fmt::format("simulated, seed {}", run.seed) : world_text(scenario)},
       {"badge", verdict_badge(run)},
       {"harm", prose(story.harm)},
       {"trigger", prose(story.trigger)},
       {"action", prose(story.action)},
       {"result", prose(is_violated ? why.sentence : "")},
       {"blocked",
        prose(is_blocked ? blocked_sentence(run.history, run.check_result.measured) : "")},
       {"provenance", provenance(scenario, run)},
       {"markdown", is_violated ? render_markdown(scenario, run) : ""},
       {"diagnosis",
        capitalized(is_violated || why.blockage ? std::string() : run.check_result.vacuous_reason)},
       {"mistake", mistake},
       {"output", output},
       {"timeline", html_timeline(make_picture(record, run), rows)},
       {"causes", cause_items(why)},
       {"other_faults", prose(why.other_faults)},
       {"fixes", fix_items(run.fixes)},
       {"untested",
        is_simulated && is_violated && run.fixes.empty() && !run.history.setup.is_application()
            ? "yes"
            : ""},
       {"transcript", transcript_items(why)},
       {"labels", labels},
       {"also", also},
       {"rerun", run.reproduce},
       {"rerun_label", capitalized(rerun_label)},
       {"rerun_note", capitalized(rerun_note)},
       {"fingerprint", run.rerun_identical ? html("{:016x}", run.history.fingerprint) : Html()},
       {"description", scenario.description},
       {"verdict", scenario.verdict_text},
       {"unexpected", scenario.met ? "" : "not as expected"},
       {"chrome_trace", trace_file(run)},
       {"tables", html_tables(record, run, rows)},
       {"file", without_local_paths(scenario.file)},
       {"source", scenario_text}});
}

}  // namespace holdfast::report
