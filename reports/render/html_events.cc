// Renders the event table and the table of lock keys.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "reports/explain/text.h"
#include "reports/history/kind_names.h"
#include "reports/render/escape.h"
#include "reports/render/html_parts.h"
#include "reports/render/outcome.h"

namespace holdfast::report {
namespace {

using history::Event;

// Returns the event's position (from 1) in the list of causes, or 0.
std::size_t cause_number(const Explanation& explanation, EventIndex index) {
  for (std::size_t i = 0; i < explanation.causes.size(); ++i) {
    if (explanation.causes[i].event == index) return i + 1;
  }
  return 0;
}

// Returns the event's client and server ids for the filter in assets/report.js, such as "a1 n2".
std::string filter_ids(const Event& e) {
  std::string who;
  if (e.actor != 0) who += fmt::format("a{}", e.actor);
  if (e.node != 0) who += fmt::format("{}n{}", who.empty() ? "" : " ", e.node);
  return who;
}

std::string filter_form(const Record& record) {
  std::string out =
      "<form id=\"filter\" hidden>\n"
      "<label>Search <input type=\"search\" id=\"filter-words\"></label>\n"
      "<label>Client or server <select id=\"filter-who\"><option value=\"\">all</option>\n";
  for (const history::ActorId actor : record.history.setup.clients) {
    out += fmt::format("<option value=\"a{}\">{}</option>\n", actor,
                       escape_markup(actor_name(record.history, actor)));
  }
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    out += fmt::format("<option value=\"n{}\">{}</option>\n", node.node,
                       escape_markup(node_name(record.history, node.node)));
  }
  return out +
         "</select></label>\n"
         "<label><input type=\"checkbox\" id=\"filter-causes\"> causes only</label>\n"
         "<span id=\"filter-count\" class=\"quiet\"></span>\n</form>\n";
}

std::string event_row(const Record& record, const Explanation& explanation, EventIndex index) {
  const Event& e = record.event(index);
  const std::size_t cause = cause_number(explanation, index);
  const std::string number =
      cause == 0 ? std::string() : fmt::format("<a href=\"#cause-{0}\">cause {0}</a>", cause);
  return fmt::format(
      "<tr id=\"e{0}\" data-who=\"{1}\"{2}><td class=\"number quiet\">{0}</td><td "
      "class=\"when\">{3}</td><td>{4}</td><td>{5}</td><td class=\"quiet\">{6}</td><td>{7}</td>"
      "<td>{8}</td></tr>\n",
      index, filter_ids(e), cause == 0 ? "" : " class=\"is-cause\"", exact_seconds(e.at),
      e.actor == 0 ? "" : escape_markup(actor_name(record.history, e.actor)),
      e.node == 0 ? "" : escape_markup(node_name(record.history, e.node)),
      history::kind_name(e.kind), escape_markup(describe(record.history, e)), number);
}

std::string ending(const Record& record, const StoredKey& stored) {
  if (stored.end == kNoEvent) return "still present at the end of the run";
  const Event& e = record.event(stored.end);
  switch (e.kind) {
    case history::Kind::key_expired:
      return "expired";
    case history::Kind::key_deleted:
      return e.actor == 0 ? "deleted" : "deleted by " + actor_name(record.history, e.actor);
    case history::Kind::key_dropped:
      return fmt::format("lost due to {}", drop_cause_name(e.drop_cause()));
    default:
      return "replaced";
  }
}

std::string key_row(const Record& record, const StoredKey& stored, bool first) {
  const Grant* grant = record.grant(stored.grant);
  const std::string who = stored.actor == 0 ? "?" : actor_name(record.history, stored.actor);
  std::string acquired;
  if (grant != nullptr && grant->acquired) acquired = seconds(record.event(grant->returned).at);
  if (grant != nullptr && !grant->acquired && grant->returned != kNoEvent) {
    acquired =
        "no: " + std::string(acquire_outcome_name(record.event(grant->returned).acquire_outcome()));
  }
  const std::string fencing =
      grant == nullptr || grant->fencing == 0 ? "" : fmt::format("{}", grant->fencing);
  const std::size_t renewals = stored.deadlines.size() - 1;
  return fmt::format(
      "<tr><td>{}</td><td><code>{}</code></td><td>{}</td><td>{}</td><td class=\"number\">{}</td>"
      "<td>{}</td><td class=\"when\"><a href=\"#e{}\">{}</a></td><td class=\"when\">{}</td><td "
      "class=\"number\">{}</td><td>{}</td></tr>\n",
      first ? escape_markup(resource_name(record.history, stored.resource)) : "",
      first ? escape_markup(stored.token < record.history.tokens.size()
                                ? record.history.tokens[stored.token]
                                : "?")
            : "",
      first ? escape_markup(who) : "", first ? escape_markup(acquired) : "", first ? fencing : "",
      escape_markup(node_name(record.history, stored.node)), stored.set, exact_seconds(stored.from),
      exact_seconds(stored.until), renewals, escape_markup(ending(record, stored)));
}

}  // namespace

std::string html_events(const Record& record, const ViolationRun& run, const Excerpt& rows) {
  std::string out = "<h2>Events</h2>\n";
  if (rows.size() < record.history.events.size()) {
    out += fmt::format(
        "<p>This page lists the {} events around the violation and its causes. The <a "
        "href=\"{}\">full history</a> has {}.</p>\n",
        grouped(rows.size()), escape_markup(history_file(run)),
        grouped(record.history.events.size()));
  }
  out += filter_form(record);
  out +=
      "<div class=\"table\"><table id=\"events\">\n"
      "<thead><tr><th class=\"number\">#</th><th class=\"number\">time "
      "(s)</th><th>client</th><th>server</th><th>kind</th><th>description</th><th></th></tr></"
      "thead>\n<tbody>\n";
  for (const EventIndex i : rows) out += event_row(record, run.explanation, i);
  return out + "</tbody></table></div>\n";
}

std::string html_lock_history(const Record& record, const Excerpt& rows) {
  if (record.keys.empty()) return "";
  std::string out =
      "<details open><summary>Lock keys</summary>\n"
      "<div class=\"table\"><table>\n"
      "<thead><tr><th>lock</th><th>token</th><th>client</th><th>acquired</th><th "
      "class=\"number\">fencing token</th><th>server</th><th class=\"number\">from</th><th "
      "class=\"number\">until</th><th "
      "class=\"number\">renewals</th><th>outcome</th></tr></thead>\n<tbody>\n";
  std::vector<const StoredKey*> rest;
  for (const StoredKey& stored : record.keys) {
    if (rows.contains(stored.set)) rest.push_back(&stored);
  }
  while (!rest.empty()) {
    const StoredKey& head = *rest.front();
    bool first = true;
    std::erase_if(rest, [&](const StoredKey* stored) {
      const bool same = stored->token == head.token && stored->resource == head.resource &&
                        stored->grant == head.grant;
      if (same) out += key_row(record, *stored, first);
      first = first && !same;
      return same;
    });
  }
  return out + "</tbody></table></div></details>\n";
}

}  // namespace holdfast::report
