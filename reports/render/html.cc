#include "reports/render/html.h"

#include <fmt/format.h>

#include "reports/explain/explain.h"
#include "reports/explain/text.h"
#include "reports/render/escape.h"
#include "reports/render/html_parts.h"
#include "reports/render/outcome.h"
#include "reports/render/picture.h"
#include "reports/render/svg.h"

namespace holdfast::report {
namespace {

// Escapes text and puts a non-breaking space between a number and its time unit.
std::string prose(std::string_view text) {
  std::string out = escape_markup(text);
  for (const std::string_view unit : {" s", " ms", " us"}) {
    for (std::size_t at = out.find(unit); at != std::string::npos; at = out.find(unit, at + 1)) {
      const std::size_t end = at + unit.size();
      const bool number = at > 0 && out[at - 1] >= '0' && out[at - 1] <= '9';
      const bool whole = end == out.size() || out[end] < 'a' || out[end] > 'z';
      if (number && whole) out.replace(at, 1, "&#160;");
    }
  }
  return out;
}

// Wraps each option and its value in a <span>, so that the browser keeps them on one line.
std::string command(const std::string& line) {
  std::string out;
  std::size_t from = 0;
  for (std::size_t next = line.find(" --"); next != std::string::npos;) {
    out += escape_markup(line.substr(from, next - from));
    out += from == 0 ? " <span>" : "</span> <span>";
    from = next + 1;
    next = line.find(" --", from);
  }
  return out + escape_markup(line.substr(from)) + (from == 0 ? "" : "</span>");
}

std::string facts(const ScenarioResult& scenario, const ViolationRun& run) {
  const Explanation& why = run.explanation;
  std::string out = "<dl class=\"facts\">\n";
  out += fmt::format("<dt>Violated</dt><dd><b>{}</b>: {}</dd>\n",
                     escape_markup(check::name(why.invariant)),
                     escape_markup(check::definition(why.invariant)));
  if (!why.blame_text.empty()) {
    out += fmt::format("<dt>Diagnosis</dt><dd class=\"blame\">{}</dd>\n",
                       escape_markup(why.blame_text));
  }
  for (const Explanation::Also& also : why.also) {
    out += fmt::format("<dt>Also violated</dt><dd><b>{}</b>: {}</dd>\n",
                       escape_markup(check::name(also.invariant)),
                       escape_markup(also_text(why, also)));
  }
  if (!run.reproduce.empty()) {
    const auto [label, note] = rerun_hint(scenario, run);
    out +=
        fmt::format("<dt>{}</dt><dd><code class=\"command\">{}</code>{}{}</dd>\n",
                    capitalized(label), command(run.reproduce), capitalized(note),
                    run.rerun_identical ? fmt::format(", {:016x}", run.history.fingerprint) : "");
  }
  out += fmt::format("<dt>Scenario</dt><dd>{}", escape_markup(scenario.description));
  if (!scenario.verdict_text.empty()) {
    out += fmt::format(" ({}, {})", escape_markup(scenario.verdict_text),
                       scenario.met ? "as expected" : "<span class=\"bad\">not as expected</span>");
  }
  out += "</dd>\n";
  return out + "</dl>\n";
}

std::string chain(const Explanation& why) {
  std::string out = "<section><h2>Causes</h2>\n<ol class=\"causes\">\n";
  for (std::size_t i = 0; i < why.causes.size(); ++i) {
    const Cause& cause = why.causes[i];
    out += fmt::format(
        "<li id=\"cause-{0}\"{1}><span class=\"number\">{0}</span><a class=\"time\" "
        "href=\"#e{2}\">{3}</a><span>{4}</span></li>\n",
        i + 1, i + 1 == why.causes.size() ? " class=\"last\"" : "", cause.event, seconds(cause.at),
        prose(cause.text));
  }
  out += "</ol>";
  if (!why.other_faults.empty()) out += fmt::format("<p>{}</p>", prose(why.other_faults));
  return out + "</section>\n";
}

std::string fixes_table(const std::vector<TestedFix>& fixes) {
  if (fixes.empty()) return "";
  std::string out =
      "<h2>Tested fixes</h2>\n<div class=\"table\"><table>\n"
      "<thead><tr><th>fix</th><th>change</th><th>outcome</th><th>details</th></tr></"
      "thead><tbody>\n";
  for (const TestedFix& fix : fixes) {
    out += fmt::format("<tr><td>{}</td><td><code>{}</code></td><td>{}</td><td>{}</td></tr>\n",
                       escape_markup(fix.name), escape_markup(fix.change), name(fix.outcome),
                       escape_markup(fix.detail));
  }
  return out + "</tbody></table></div>\n";
}

// Removes the picture's links to events that the page does not list.
void unlink_omitted_events(Picture& picture, const Excerpt& rows) {
  const auto unlink = [&rows](auto& shapes) {
    for (auto& shape : shapes) {
      if (!rows.contains(shape.event)) shape.event = kNoEvent;
    }
  };
  for (Lane& lane : picture.lanes) {
    unlink(lane.bars);
    unlink(lane.wedges);
    unlink(lane.marks);
  }
}

std::string legend() {
  const auto entry = [](std::string_view drawing, std::string_view words) {
    return fmt::format("<span><svg viewBox=\"0 0 34 12\" aria-hidden=\"true\">{}</svg>{}</span>\n",
                       drawing, words);
  };
  std::string out = "<div class=\"legend\">\n";
  out += entry("<rect class=\"c1 section\" width=\"34\" height=\"12\"/>", "critical section");
  out += entry("<rect class=\"c1 window\" x=\".5\" y=\"2\" width=\"33\" height=\"8\"/>",
               "validity window");
  out += entry("<rect class=\"backed\" y=\"3\" width=\"34\" height=\"6\"/>",
               "key on a quorum (a crashed server counts until it restarts or is replaced)");
  out +=
      entry("<rect class=\"c1 waiting\" x=\".5\" y=\"2\" width=\"33\" height=\"8\"/>", "waiting");
  out += entry("<rect class=\"paused\" x=\".5\" y=\".5\" width=\"33\" height=\"11\"/>", "paused");
  out += entry("<rect class=\"down\" x=\".5\" y=\".5\" width=\"33\" height=\"11\"/>", "crashed");
  out += entry("<polygon class=\"c1 key\" points=\"0,12 0,0 34,10 34,12\"/>",
               "key on a server (height: remaining TTL)");
  out += entry("<rect class=\"overlap\" x=\"1\" y=\"1\" width=\"32\" height=\"10\"/>", "violation");
  out += entry("<rect class=\"c1 access\" x=\"6\" width=\"22\" height=\"12\" rx=\"6\"/>",
               "accepted write");
  out += entry(
      "<rect class=\"c1 access-refused\" x=\"7\" y=\"1\" width=\"20\" height=\"10\" rx=\"5\"/>"
      "<line class=\"refusal\" x1=\"8\" y1=\"11\" x2=\"26\" y2=\"1\"/>",
      "refused write");
  return out + "</div>\n";
}

}  // namespace

std::string render_html(const ScenarioResult& scenario, const ViolationRun& run,
                        std::string_view scenario_text) {
  const Record record(run.history);
  const Excerpt rows = excerpt(run);
  Picture picture = make_picture(record, run.check_result, run.explanation);
  unlink_omitted_events(picture, rows);
  std::string body = fmt::format(
      "<main>\n<p class=\"over\"><b>{}</b> &#160; {} &#160;&#183;&#160; {} "
      "&#160;&#183;&#160; seed {} &#160;&#183;&#160; <a href=\"index.html\">all "
      "scenarios</a></p>\n",
      scenario.world == "serve" ? "POSSIBLE OVERLAP" : "VIOLATED", escape_markup(scenario.name),
      scenario.world == "sim" ? "simulated" : escape_markup(world_text(scenario)), run.seed);
  body += fmt::format("<h1>{}</h1>\n", prose(run.explanation.sentence));
  body += fmt::format("<div class=\"first\">\n{}{}</div>\n", facts(scenario, run),
                      chain(run.explanation));
  body += fmt::format("<figure>\n{}</figure>\n{}", draw_svg(picture), legend());
  body += fixes_table(run.fixes);
  body += html_events(record, run, rows);
  body += html_lock_history(record, rows);
  body += html_metrics(record, violation_at(run));
  body += html_findings(run.check_result);
  body += html_setup(record, run);
  if (!scenario_text.empty()) {
    body += fmt::format("<details><summary>Scenario file{}</summary>\n<pre>{}</pre></details>\n",
                        scenario.file.empty() ? "" : ": " + escape_markup(scenario.file),
                        escape_markup(scenario_text));
  }
  body += "</main>\n";
  return html_page(fmt::format("{}: {}", scenario.name, check::name(run.explanation.invariant)),
                   body, true);
}

}  // namespace holdfast::report
