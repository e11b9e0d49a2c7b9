// Tests the HTML source. browser/pages_test.js tests the pages in a browser.
#include "reports/render/html.h"

#include <gtest/gtest.h>

#include "reports/render/markup.h"
#include "tests/reports/golden_file.h"
#include "tests/reports/markup_check.h"
#include "tests/reports/sample_histories.h"

namespace holdfast::report {
namespace {

std::string page_of(const ScenarioResult& result) {
  return render_html(result, result.violations.front(), result.text);
}

// Returns the page without its style sheet and script.
std::string body_of(const std::string& page) {
  const std::size_t begin = page.find("<main>");
  const std::size_t end = page.find("</main>");
  return page.substr(begin, end + 8 - begin);
}

std::string without(std::string text, const std::string& begin, const std::string& end) {
  for (std::size_t from = text.find(begin); from != std::string::npos; from = text.find(begin))
    text.erase(from, text.find(end, from) + end.size() - from);
  return text;
}

// Converts a page to XML by closing void elements and removing HTML-only syntax.
std::string as_xml(std::string page) {
  for (const char* tag : {"<input", "<meta", "<link"}) {
    for (std::size_t at = page.find(tag); at != std::string::npos; at = page.find(tag, at + 1)) {
      page.insert(page.find('>', at), "/");
    }
  }
  for (std::size_t at = 0; (at = page.find(" hidden>", at)) != std::string::npos;) {
    page.erase(at, 7);
  }
  page = without(page, "<!DOCTYPE html>", "\n");
  page = without(page, "<style>", "</style>");
  page = without(page, "<script>", "</script>");
  return page;
}

TEST(HtmlPage, MatchesGoldenFile) {
  HistoryBuilder h = sample_history({"n1"}, "two-holders");
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).acquires("B", "b1", 10'000).ends(2'000);
  expect_golden("page_body.html", body_of(page_of(result_of(std::move(h), "Two at once"))));
}

TEST(HtmlPage, PartsAppearInOrder) {
  const std::string page = page_of(result_of(gc_pause(), "description"));
  const char* kOrder[] = {
      ">two holders and a stale write<",
      "<h1>Clients A and B held the lock &quot;jobs/42&quot; at the same time",
      "What to do:",
      "On real Redis: not tried",
      "id=\"timeline\"",
      "class=\"overlap\"",
      "id=\"cause-1\"",
      "id=\"cause-7\"",
      "holdfast test --explain",
      "At 10.900&#160;s two clients held jobs/42",
      "holdfast run scenarios/catalogue/gc-pause.json --seed 7",
      "with the fingerprint 123456789abcdef0",
      "<summary>Checks",
      "id=\"events\"",
      "Lock keys",
      "Configuration",
      "Scenario file",
  };
  std::size_t last = 0;
  for (const char* what : kOrder) {
    const std::size_t at = page.find(what, last);
    ASSERT_NE(at, std::string::npos) << what;
    last = at;
  }
}

TEST(HtmlPage, EveryCauseLinksToItsRowInTheEventTable) {
  const ScenarioResult result = result_of(bare_del(), "description");
  const std::string page = page_of(result);
  for (const CausalStep& cause : result.violations.front().explanation.causes) {
    const std::string row = "id=\"e" + std::to_string(cause.event) + "\"";
    EXPECT_NE(page.find("href=\"#e" + std::to_string(cause.event) + "\""), std::string::npos);
    EXPECT_NE(tag_with(page, row).find(" cause\""), std::string::npos);
  }
  // Every internal link must have a target.
  for (std::size_t at = page.find("href=\"#"); at != std::string::npos;
       at = page.find("href=\"#", at + 1)) {
    const std::string target = page.substr(at + 7, page.find('"', at + 7) - at - 7);
    EXPECT_NE(page.find("id=\"" + target + "\""), std::string::npos) << target;
  }
}

TEST(HtmlPage, IsWellFormed) {
  for (const HistoryBuilder& builder : {gc_pause(), clock_step(), bare_del(), failover()}) {
    EXPECT_EQ(malformed(as_xml(page_of(result_of(builder, "description")))), "");
  }
  EXPECT_NE(malformed(as_xml(page_of(result_of(gc_pause(), "description")) + "<b>")), "");
}

TEST(HtmlPage, LoadsNothingFromAnywhere) {
  const std::string page = page_of(result_of(gc_pause(), "description"));
  for (const char* what : {"http://", "https://", "url(//", "@import", " src="}) {
    // d3 has URLs in comments and as XML namespaces.
    EXPECT_EQ(without(page, "<script>", "</script>").find(what), std::string::npos) << what;
  }
  EXPECT_NE(page.find("default-src 'none'"), std::string::npos);
}

TEST(HtmlPage, NoNameCanBecomeMarkup) {
  constexpr const char* kEvil =
      "</script><script>alert(1)</script><img src=x onerror=alert(2)>\"'&";
  HistoryBuilder h = gc_pause();
  for (history::Names* names :
       {&h.history.actors, &h.history.nodes, &h.history.resources, &h.history.tokens}) {
    history::Names fresh;
    for (std::uint32_t i = 1; i < names->size(); ++i) fresh.intern((*names)[i] + kEvil);
    *names = fresh;
  }
  h.history.fault_text[1] = kEvil;
  h.history.notes.push_back(kEvil);
  h.history.events[3].note = 1;
  h.history.messages = {
      {.sent = 2'000 * kMs, .client = 1, .node = 1, .overdue = true, .text = kEvil}};
  ScenarioResult result = result_of(std::move(h), kEvil);
  result.name = result.file = result.verdict_text = kEvil;
  result.violations.front().reproduce = kEvil;
  result.violations.front().fixes = {{kEvil, kEvil, FixOutcome::prevents, kEvil}};
  result.violations.front().html_path = kEvil;
  EXPECT_EQ(render_index({kEvil, {result}}).find("<img"), std::string::npos);
  const std::string page = render_html(result, result.violations.front(), kEvil);
  EXPECT_EQ(malformed(as_xml(page)), "");
  EXPECT_EQ(page.find("<img"), std::string::npos);
  std::size_t scripts = 0;
  for (std::size_t at = page.find("<script"); at != std::string::npos;
       at = page.find("<script", at + 1)) {
    ++scripts;
  }
  EXPECT_EQ(scripts, 3u) << "its own";
}

TEST(HtmlPage, ShowsItsScenarioOnlyWhenThereIsOne) {
  const ScenarioResult result = result_of(gc_pause(), "description");
  EXPECT_EQ(render_html(result, result.violations.front(), "").find("Scenario file"),
            std::string::npos);
  EXPECT_NE(
      render_html(result, result.violations.front(), "{ \"a\": 1 }").find("{ &quot;a&quot;: 1 }"),
      std::string::npos);
}

TEST(HtmlPage, ShowsClockOffsetsAtViolation) {
  const std::string page = page_of(result_of(clock_step(), "description"));
  EXPECT_NE(page.find("<td>n3</td><td>master</td><td>+10.1 s</td>"), std::string::npos);
  EXPECT_NE(page.find("<td>n1</td><td>master</td><td>none</td>"), std::string::npos);
}

TEST(HtmlPage, CarriesTheLicenceOfD3) {
  const std::string page = page_of(result_of(gc_pause(), "description"));
  EXPECT_NE(page.find("Mike Bostock"), std::string::npos);
  EXPECT_NE(page.find("Redistribution and use"), std::string::npos);
}

TEST(Markup, EscapesTextOnceAndNeverExpandsIt) {
  EXPECT_EQ(html("<p>{} {:.1f}</p>", html("<b>{}</b>", "<{}>"), 2.0).markup,
            "<p><b>&lt;{}&gt;</b> 2.0</p>");
  const Html page =
      html_template("page.html", {{"title", "{{body}}"}, {"body", ""}, {"timeline", ""}});
  EXPECT_NE(page.markup.find("<title>{{body}}</title>"), std::string::npos);
}

TEST(HtmlIndex, ListsAllScenariosAndLinksToTheirPages) {
  Report report;
  report.program_version = "0.1.0";
  report.scenarios.push_back(result_of(gc_pause(), "shows & tells"));
  report.scenarios.push_back(result_of(failover(), "not met"));
  report.scenarios[0].violations[0].html_path = "some/where/gc-pause-sim-seed-7.html";
  report.scenarios[0].checks.push_back({check::Check::stale_write, "violated", 0, 1});
  report.scenarios[1].met = false;
  report.scenarios[1].not_met_reason = "held <3> times";
  report.scenarios[1].checks = {
      {check::Check::key_left_behind, "holds", 7, 3, 2, false, "no <key>", 17}};
  const std::string page = render_index(report);
  EXPECT_NE(
      page.find(
          "<li class=\"bad\">key-left-behind: held in 7, violated in 3 (seed 17), not checked in "
          "2 (no &lt;key&gt;)</li>"),
      std::string::npos);
  EXPECT_NE(page.find("1 of 2 expectations met"), std::string::npos);
  EXPECT_NE(page.find("<a href=\"gc-pause-sim-seed-7.html\""), std::string::npos);
  EXPECT_NE(page.find("shows &amp; tells"), std::string::npos);
  EXPECT_NE(page.find("held &lt;3&gt; times"), std::string::npos);
  EXPECT_NE(page.find(">data damaged</span> <span>as expected<"), std::string::npos);
  EXPECT_EQ(page.find("some/where"), std::string::npos) << "links are relative";
  EXPECT_LT(page.find("held &lt;3&gt; times"), page.find("shows &amp; tells"))
      << "failures must come first";
  EXPECT_EQ(malformed(as_xml(page)), "");
}

}  // namespace
}  // namespace holdfast::report
