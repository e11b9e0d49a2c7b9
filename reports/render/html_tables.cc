// Renders the rows of the tables in assets/tables.html.
#include <algorithm>
#include <map>

#include "reports/explain/commands.h"
#include "reports/explain/text.h"
#include "reports/history/kind_names.h"
#include "reports/metrics_timeline.h"
#include "reports/render/html_parts.h"
#include "reports/render/outcome.h"

namespace holdfast::report {
namespace {

using history::History;

Html check_rows(const check::CheckResult& result) {
  Html out;
  for (const check::State state :
       {check::State::violated, check::State::held, check::State::not_checked}) {
    for (const check::CheckInfo& check : check::all_checks()) {
      const check::Status& status = result[check.id];
      if (status.state != state || !status.applies) continue;
      Html text = html_badge("good", "ok");
      if (state == check::State::violated) text = html_badge("bad", "violated");
      if (status.violations > 1) text += html(" {} times", grouped(status.violations));
      if (state == check::State::not_checked) text = "not checked: " + status.why;
      out += html_row(check.name, text, check::info(check.id).meaning);
    }
  }
  return out;
}

// Lists the clients and servers for the event filter. The values match the tags of event_rows().
Html filter_options(const History& history) {
  Html out;
  for (const history::ActorId actor : history.setup.clients) {
    out += html(R"(<option value="a{}">{}</option>)", actor, actor_name(history, actor));
  }
  for (const history::NodeSetup& node : history.setup.nodes) {
    out += html(R"(<option value="n{}">{}</option>)", node.node, node_name(history, node.node));
  }
  return out;
}

// Describes an event. For a command, gives its words and its reply if they were recorded.
std::string event_text(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  const history::Message* const command =
      e.is(Kind::command_executed) ? command_behind(record, index) : nullptr;
  if (command == nullptr) return describe(record.history, e);
  return fmt::format("{} ran {}{}{}", record.node(e.node), command->text,
                     command->reply.empty() ? "" : " and replied ", command->reply);
}

Html event_rows(const Record& record, const ViolationRun& run, const Excerpt& rows) {
  Html out;
  for (const EventIndex index : rows) {
    const Event& e = run.history.events[index];
    const bool is_cause = std::ranges::count(run.explanation.causes, index, &CausalStep::event) > 0;
    out += html(R"(<tr id="e{0}" data-tags="a{1} n{2}{3}"><td>{0}</td>)"
                "<td>{4}</td><td>{5}</td><td>{6}</td><td>{7}</td><td>{8}</td></tr>\n",
                index, e.actor, e.node, is_cause ? " cause" : "", exact_seconds(e.at),
                e.actor == 0 ? "" : actor_name(run.history, e.actor),
                e.node == 0 ? "" : node_name(run.history, e.node), history::kind_name(e.kind),
                event_text(record, index));
  }
  return out;
}

std::string ending(const Record& record, const StoredKey& stored) {
  if (!stored.removed.happened()) return "still present at the end of the run";
  const Event& e = record.event(stored.removed.event);
  switch (e.kind) {
    case Kind::key_expired:
      return "expired";
    case Kind::key_deleted:
      return e.actor == 0 ? "deleted" : "deleted by " + record.actor(e.actor);
    case Kind::key_dropped:
      return fmt::format("lost due to {}", drop_cause_name(e.drop_cause()));
    default:
      return "replaced";
  }
}

Html key_rows(const Record& record, const Excerpt& rows) {
  const History& history = record.history;
  Html out;
  for (const StoredKey& key : record.keys) {
    if (!rows.contains(key.set.event)) continue;
    std::string acquired, fencing;
    if (const Grant* grant = record.grant_at(key.grant); grant && grant->returned.happened()) {
      const Event& result = record.event(grant->returned.event);
      acquired = grant->acquired
                     ? seconds(result.at)
                     : fmt::format("no: {}", acquire_outcome_name(result.acquire_outcome()));
      if (grant->fencing_token != 0) fencing = token_number(grant->fencing_token);
    }
    out += html_row(resource_name(history, history.setup.locks[key.lock].resource),
                    key.token < history.tokens.size() ? history.tokens[key.token] : "?",
                    key.setter == 0 ? "?" : actor_name(history, key.setter), acquired, fencing,
                    node_name(history, key.node),
                    html(R"(<a href="#e{}">{}</a>)", key.set.event, exact_seconds(key.set.at)),
                    exact_seconds(key.removed.at), record.deadlines(key).size() - 1,
                    ending(record, key));
  }
  return out;
}

Html metric_rows(const Record& record, Nanos violation) {
  const std::vector<MetricsBucket> buckets = metrics_timeline(record);
  if (buckets.size() < 2) return {};
  Html out;
  for (const MetricsBucket& bucket : buckets) {
    const bool is_violated = bucket.begin <= violation && violation < bucket.end;
    if (bucket.empty() && !is_violated) continue;
    const std::uint64_t calls = bucket.acquired + bucket.failed;
    const double hold = static_cast<double>(bucket.longest_hold) / 1000;
    out += html_row(seconds(bucket.begin) + " to " + seconds(bucket.end), calls,
                    calls == 0 ? "" : fmt::format("{} %", bucket.failed_percent()),
                    calls == 0 ? "" : span(bucket.longest_wait),
                    hold < 0 ? "" : fmt::format("{:.2f}", hold), bucket.renewals,
                    bucket.failed_renewals, bucket.losses,
                    is_violated ? html_badge("bad", "violated") : Html());
  }
  return out;
}

// Describes the error that jumps and drift have accumulated in a server's clock by the time `at`.
std::string clock_error(const History& history, NodeId node, Nanos at) {
  Nanos offset = 0;
  std::int64_t ppm = 0;
  for (const Event& e : history.events) {
    if (e.at > at || e.node != node) continue;
    if (e.is(Kind::clock_stepped)) offset += e.clock_step();
    if (!e.is(Kind::clock_rate)) continue;
    // Divide before multiplying to avoid overflow. The result is precise enough for display.
    offset += (at - e.at) / 1000 * (e.drift_ppm() - ppm) / 1000;
    ppm = e.drift_ppm();
  }
  if (offset == 0 && ppm == 0) return "none";
  return (offset < 0 ? "" : "+") + span(offset) + (ppm == 0 ? "" : ", drift " + rate(ppm));
}

Html server_rows(const History& history, Nanos at) {
  Html out;
  for (const history::NodeSetup& node : history.setup.nodes) {
    std::string role = node.guarded ? "guarded resource" : "master";
    if (node.replica_of != 0) role = "replica of " + node_name(history, node.replica_of);
    out += html_row(node_name(history, node.node), role, clock_error(history, node.node, at));
  }
  return out;
}

// Lists the names of clients, servers or resources.
std::string listed_names(const History& history, const std::vector<std::uint16_t>& ids,
                         std::string (*name_of)(const History&, std::uint16_t)) {
  std::vector<std::string> names(ids.size());
  std::ranges::transform(ids, names.begin(), [&](auto id) { return name_of(history, id); });
  return names.empty() ? "none" : listed(names);
}

std::string client_with_driver(const History& history, history::ActorId client) {
  const history::DriverSetup* driver = history.setup.driver_of(client);
  return actor_name(history, client) + (driver == nullptr ? "" : " (" + driver->description + ")");
}

constexpr std::size_t kMaxSettingRows = 100;

Html lock_rows(const History& history) {
  const auto option = [&](const std::string& value) {
    return history.setup.world == history::World::sim || history.setup.world == history::World::live
               ? value
               : "unknown";
  };
  Html out;
  std::size_t count = 0;
  for (const history::LockSetup& lock : history.setup.locks) {
    if (lock.nodes.empty() || ++count > kMaxSettingRows) continue;
    out += html_row(resource_name(history, lock.resource),
                    listed_names(history, lock.nodes, node_name), lock.quorum, span(lock.ttl),
                    option(lock.watchdog ? "on" : "off"), option(span(lock.request_timeout)),
                    option(std::to_string(lock.replicas)),
                    option(listed_names(history, lock.guards, resource_name)));
  }
  return out;
}

Html fault_rows(const ViolationRun& run) {
  std::map<std::size_t, std::vector<Nanos>> injections;
  for (const Event& e : run.history.events) {
    if (e.is(Kind::fault_fired)) {
      injections[static_cast<std::size_t>(e.fault_number())].push_back(e.at);
    }
  }
  Html out;
  for (std::size_t i = 1; i < run.history.fault_text.size(); ++i) {
    if (i > kMaxSettingRows &&
        std::ranges::count(run.explanation.causes, i, &CausalStep::fault) == 0) {
      continue;
    }
    const std::vector<Nanos>& times = injections[i];
    std::string fired = times.empty() ? "not in this run" : seconds(times.front());
    if (times.size() > 1) {
      fired += fmt::format(" to {}, {} times", seconds(times.back()), grouped(times.size()));
    }
    out += html_row(html("F{}", i), run.history.fault_text[i], fired);
  }
  return out;
}

}  // namespace

Html html_tables(const Record& record, const ViolationRun& run, const Excerpt& rows) {
  const History& history = run.history;
  const check::Finding* finding = explained_finding(run);
  const Nanos at = finding == nullptr ? record.end : finding->overlap.begin;
  return html_template(
      "tables.html",
      {{"invariants", check_rows(run.check_result)},
       {"filter_options", filter_options(history)},
       {"events", event_rows(record, run, rows)},
       {"all_events", rows.size() < history.events.size() ? grouped(history.events.size()) : ""},
       {"history", history_file(run)},
       {"keys", key_rows(record, rows)},
       {"metrics", metric_rows(record, finding == nullptr ? -1 : at)},
       {"locks", lock_rows(history)},
       {"servers", server_rows(history, at)},
       {"clock_time", seconds(at)},
       {"faults", fault_rows(run)},
       {"clients", listed_names(history, history.setup.clients, client_with_driver)},
       {"time_limit", history.setup.until == 0 ? "" : span(history.setup.until)},
       {"scale", history.setup.scale == 1.0 ? Html() : html("{}", history.setup.scale)}});
}

}  // namespace holdfast::report
