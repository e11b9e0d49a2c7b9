#include "reports/render/story.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

#include "reports/check/record/effects.h"
#include "reports/explain/explain.h"
#include "reports/explain/text.h"
#include "reports/render/escape.h"
#include "reports/render/outcome.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

// Says which access of these holders a resource has rejected first, or returns "".
std::string refusal_clause(const Record& record, const std::vector<const Grant*>& holders) {
  for (const EventIndex index : record.accesses) {
    const Event& access = record.event(index);
    if (access.is_accepted() || !contains(holders, record.grant(access.grant))) continue;

    const std::string client = record.actor(access.actor);
    if (access.protection() != history::Protection::none) {
      return fmt::format(", but {} stopped a write of {}", noun_of(access.protection()), client);
    }
    const bool is_outdated = access.grant != holders.back()->id;
    return fmt::format(", {} {} rejected a {} of {}, the {} holder", is_outdated ? "but" : "and",
                       record.resource(access.resource), access.is_write() ? "write" : "read",
                       client, is_outdated ? "earlier" : "later");
  }
  return "";
}

std::string harm_sentence(const Record& record, const ViolationRun& run) {
  constexpr auto kOverlap = check::Check::mutual_exclusion;
  const check::Finding& explained = run.explanation.finding;
  const auto& overlaps = run.check_result[kOverlap].findings;
  std::vector<const Grant*> holders;
  if (explained.check == kOverlap) holders = holders_of(record, explained);
  if (is_damage(explained.check) && !overlaps.empty()) {
    holders = holders_of(record, worst_finding(run.check_result, kOverlap));
  }
  if (holders.size() < 2 || holders.front()->lock != holders.back()->lock) {
    return run.explanation.summary.headline + ".";
  }

  std::vector<std::string> names, damage;
  names.reserve(holders.size());
  for (const Grant* holder : holders) names.push_back(record.actor(holder->actor));
  for (const check::CheckInfo& one : check::all_checks()) {
    if (is_damage(one.id) && !run.check_result[one.id].findings.empty()) {
      damage.emplace_back(one.harm);
    }
  }

  const std::string effect = damage.empty() ? refusal_clause(record, holders)
                                            : ", which damaged the data: " + listed(damage);
  return fmt::format(R"(Clients {} held the lock "{}" at the same time{}.)", listed(names),
                     record.resource(holders.front()->resource), effect);
}

// Says which servers the first holder lost in a split.
std::string split_clause(const Record& record, const Event& fired, history::ActorId holder) {
  std::vector<std::string> lost;
  for (const Event& e : record.history.events) {
    const bool is_cut = e.is(Kind::hosts_separated) && e.fault_number() == fired.fault_number();
    if (is_cut && holder != 0 && e.actor == holder && record.stores_locks(e.node) &&
        !contains(lost, record.node(e.node))) {
      lost.push_back(record.node(e.node));
    }
  }
  if (lost.empty()) return "the network split";
  return fmt::format("a network split cut {} off from {}", record.actor(holder), listed(lost));
}

// Describes a fault_fired event in the past tense.
std::string fault_clause(const Record& record, EventIndex index, history::ActorId holder) {
  const Event& e = record.event(index);
  if (record.is_split(e.fault_number())) return split_clause(record, e, holder);

  const std::string target = e.actor != 0 ? record.actor(e.actor) : record.node(e.node);
  const NodeId peer = e.actor != 0 ? e.node : e.peer();
  const std::string link = peer == 0 ? "a link of " + target
                                     : "the link between " + target + " and " + record.node(peer);
  const EventIndex end = end_of_effect(record, index);
  const std::string length = end == kNoEvent ? "" : " for " + span(record.event(end).at - e.at);
  switch (e.symptom()) {
    case history::Symptom::paused:
      return target + " was paused" + length;
    case history::Symptom::crashed:
      return target + " crashed";
    case history::Symptom::started:
      return target + " restarted";
    case history::Symptom::clock_changed:
      return "the clock of " + target + " went wrong";
    case history::Symptom::partitioned:
      return link + " was cut";
    case history::Symptom::disconnected:
      return link + " was reset";
    case history::Symptom::slow_replies:
      return (peer == 0 ? target : link) + " became slow";
    default:
      return "the test injected " + fault_name(record.history, e.fault_number());
  }
}

std::string promotion_clause(const Record& record, EventIndex index) {
  const NodeId node = record.event(index).node;
  const auto& servers = record.history.setup.nodes;
  const auto setup = std::ranges::find(servers, node, &history::NodeSetup::node);
  const NodeId old = setup == servers.end() ? NodeId{0} : setup->replica_of;
  const bool has_left = old == 0 || std::ranges::any_of(record.history.events, [&](const Event& e) {
                          return e.at <= record.event(index).at && e.node == old &&
                                 e.is(Kind::node_crashed, Kind::node_demoted);
                        });
  return record.node(node) + (has_left ? " became the new master"
                                       : " became a second master beside " + record.node(old));
}

// Lists the faults and promotions before the harm, without those that a replay did not need.
std::vector<std::string> trigger_clauses(const Record& record, const ViolationRun& run) {
  const check::Finding& finding = run.explanation.finding;
  std::map<history::Symptom, std::vector<std::pair<EventIndex, std::string>>> kinds;
  for (EventIndex i = 0, end = index_after(record, finding.harmed_at()); i < end; ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::node_promoted)) {
      kinds[history::Symptom::promoted].emplace_back(i, promotion_clause(record, i));
    }
    if (!e.is(Kind::fault_fired) || e.symptom() == history::Symptom::promoted) continue;
    if (run.redundant_faults &&
        std::ranges::count(run.redundant_faults->faults, e.fault_number()) > 0) {
      continue;
    }
    kinds[e.symptom()].emplace_back(i, fault_clause(record, i, finding.first_actor));
  }

  // The sentence has room for two faults of each kind. If there are more, keep only those that are
  // steps of the explanation.
  std::map<EventIndex, std::string> in_order;
  for (auto& [symptom, faults] : kinds) {
    if (faults.size() > 2 && symptom == history::Symptom::partitioned) {
      faults = {{faults.front().first, "several network links were cut"}};
    } else if (faults.size() > 2) {
      std::erase_if(faults, [&](const auto& one) {
        return std::ranges::count(run.explanation.causes, record.event(one.first).at,
                                  &CausalStep::at) == 0;
      });
    }
    in_order.insert(faults.begin(), faults.end());
  }
  const auto clauses = std::views::values(in_order);
  return {clauses.begin(), clauses.end()};
}

std::string trigger_sentence(const Record& record, const ViolationRun& run) {
  if (run.labels.empty()) return "";
  const auto as_clause = [](const check::LabelledCause& cause) {
    std::string text = cause.meaning;
    if (text.ends_with('.')) text.pop_back();
    if (!text.empty()) {
      text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
    }
    return text;
  };

  const check::LabelledCause& first = run.labels.front();
  const std::vector<std::string> faults = trigger_clauses(record, run);
  std::string text = faults.empty()
                         ? "It happened"
                         : fmt::format("It happened after {}", fmt::join(faults, ", and "));
  if (first.label != Label::design_limit) {
    text += fmt::format("{} a {}", faults.empty() ? " because of" : ", which exposed",
                        name(first.label));
    if (!run.explanation.finding.is(Cause::none)) text += ": " + as_clause(first);
  } else if (faults.empty()) {
    text = "It happens when " + as_clause(first);
  }

  const Grant* const holder = record.grant(run.explanation.finding.first_grant);
  if (holder != nullptr && holder->lease > 0 && run.explanation.finding.is_end_of_ttl()) {
    text += fmt::format(" (the TTL is {})", span(holder->lease));
  }
  for (const check::LabelledCause& other : run.labels) {
    if (&other != &first && other.label == Label::design_limit) {
      text += "; it also happens when " + as_clause(other);
    }
  }
  return text + ".";
}

// Escapes text for Mermaid, and breaks it into lines that keep a diagram narrow.
std::string mermaid_text(std::string_view text) {
  constexpr std::size_t kColumns = 40;
  std::string out;
  for (const std::string& line : wrap(text, kColumns)) {
    if (!out.empty()) out += "<br/>";
    for (const char c : line) {
      const auto byte = static_cast<unsigned char>(c);
      const bool is_plain = byte >= 0x80 || std::isalnum(byte) != 0 ||
                            std::string_view(" .,'()/_-").find(c) != std::string_view::npos;
      out += is_plain ? std::string(1, c) : fmt::format("#{};", int{byte});
    }
  }
  return out;
}

// Returns the only server on which an acquire stored its key, or 0.
NodeId granting_server(const history::History& history, EventIndex returned) {
  std::set<NodeId> servers;
  for (EventIndex i = 0; i < returned; ++i) {
    const Event& e = history.events[i];
    if (e.is(Kind::key_set) && e.actor != 0 && e.grant == history.events[returned].grant) {
      servers.insert(e.node);
    }
  }
  return servers.size() == 1 ? *servers.begin() : NodeId{0};
}

}  // namespace

Story story_of(const ViolationRun& run) {
  if (const std::optional<Blockage>& blockage = run.explanation.blockage) {
    return {run.explanation.summary.headline, blockage->reason, blockage->remedy};
  }
  if (run.explanation.finding.events.empty()) return {run.explanation.summary.headline};
  const Record record(run.history);
  Story story{harm_sentence(record, run), trigger_sentence(record, run)};
  for (const check::LabelledCause& cause : run.labels) {
    if (!cause.remedy.empty()) story.action += (story.action.empty() ? "" : " ") + cause.remedy;
  }
  if (story.action.empty()) {
    story.action = "No remedy is proven. Compare the steps of this run with the lock's code.";
  }
  return story;
}

std::string provenance(const ScenarioResult& scenario, const ViolationRun& run) {
  std::vector<std::string> parts;
  if (!run.versions.empty()) parts.push_back(run.versions);
  for (const history::DriverSetup& driver : run.history.setup.drivers) {
    if (!contains(parts, driver.description)) parts.push_back(driver.description);
  }
  if (scenario.world == history::World::sim && !run.explanation.finding.events.empty()) {
    parts.push_back("On real Redis: " +
                    (run.on_real_redis.empty() ? "not tried" : run.on_real_redis));
  }
  return without_local_paths(fmt::to_string(fmt::join(parts, " · ")));
}

std::string step_time(const Explanation& why, const CausalStep& step) {
  const bool is_ambiguous = std::ranges::any_of(why.causes, [&](const CausalStep& other) {
    return other.at != step.at && seconds(other.at) == seconds(step.at);
  });
  return is_ambiguous ? exact_seconds(step.at) + " s" : seconds(step.at);
}

std::string sequence_diagram(const ViolationRun& run) {
  const history::History& history = run.history;
  std::map<std::string, std::string> names;  // By id. The clients sort first.
  const auto add = [&](char kind, unsigned id, const std::string& name) {
    return id == 0 ? "" : names.emplace(fmt::format("{}{}", kind, id), name).first->first;
  };

  // Each row has an arrow or the place of a note, and a text. A split has no place.
  std::vector<std::pair<std::string, std::string>> rows;
  for (const CausalStep& step : run.explanation.causes) {
    const Event e = step.event < history.events.size() ? history.events[step.event] : Event();
    const NodeId node =
        e.is(Kind::acquire_returned) ? granting_server(history, step.event) : e.node;
    const std::string client = add('c', e.actor, actor_name(history, e.actor));
    const std::string server = e.is(Kind::access_executed)
                                   ? add('r', e.resource, resource_name(history, e.resource))
                                   : add('n', node, node_name(history, node));

    std::string& place =
        rows.emplace_back("", fmt::format("({}) {}", step_time(run.explanation, step), step.text))
            .first;
    if (client.empty() && server.empty()) continue;
    if (client.empty() || server.empty()) {
      place = fmt::format("Note over {}{}", client, server);
    } else if (e.is(Kind::acquire_returned)) {
      place = fmt::format("{}-->>{}", server, client);
    } else if (e.is_command() || e.is(Kind::access_executed)) {
      place = fmt::format("{}->>{}", client, server);
    } else {
      place = fmt::format("Note over {},{}", client, server);
    }
  }
  if (names.empty()) return "";

  std::string out = "sequenceDiagram\n";
  for (const auto& [id, name] : names) {
    out += fmt::format("  participant {} as {}\n", id, mermaid_text(name));
  }
  const std::string over_all =
      fmt::format("Note over {},{}", names.begin()->first, names.rbegin()->first);
  for (const auto& [place, text] : rows) {
    out += fmt::format("  {}: {}\n", place.empty() ? over_all : place, mermaid_text(text));
  }
  return out;
}

}  // namespace holdfast::report
