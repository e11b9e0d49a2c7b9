#include "scenarios/format/requires.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/format/nearest_name.h"

namespace holdfast::scenario {
namespace {

using history::Event;
using history::History;
using history::Kind;

std::optional<std::string> check_subject(const std::string& subject, bool allows_client,
                                         bool allows_server, const Scenario& scenario,
                                         std::string_view what) {
  std::vector<std::string> known = client_names(scenario);
  const bool is_client = std::find(known.begin(), known.end(), subject) != known.end();
  std::vector<std::string> servers = server_names(scenario);
  if (!scenario.guarded.empty()) servers.push_back(scenario.guarded_server.name);
  const bool is_server = std::find(servers.begin(), servers.end(), subject) != servers.end();
  known.insert(known.end(), servers.begin(), servers.end());
  if (!is_client && !is_server) {
    return fmt::format("no client or server is named \"{}\"{}", subject,
                       suggestion(subject, known));
  }
  if (is_client && !is_server && !allows_client) {
    return fmt::format("{} applies only to a server, but \"{}\" is a client", what, subject);
  }
  if (is_server && !is_client && !allows_server) {
    return fmt::format("{} applies only to a client, but \"{}\" is a server", what, subject);
  }
  return std::nullopt;
}

std::string first_word(const std::string& text) {
  const std::size_t begin = std::min(text.find_first_not_of(' '), text.size());
  return text.substr(begin, text.find(' ', begin) - begin);
}

std::optional<std::string> check_pattern(const FactPattern& pattern, const Scenario& scenario) {
  return check_subject(pattern.subject, is_client_event(pattern.event),
                       is_server_event(pattern.event), scenario, "this event");
}

bool has_outcome(const FactPattern& pattern, auto outcome) {
  return pattern.outcomes.empty() ||
         std::find(pattern.outcomes.begin(), pattern.outcomes.end(),
                   static_cast<std::int64_t>(outcome)) != pattern.outcomes.end();
}

// Matches the events of one history against a pattern.
class Matcher {
 public:
  Matcher(const FactPattern& pattern, const History& history)
      : pattern_(pattern),
        actor_(history.actors.find(pattern.subject)),
        node_(history.nodes.find(pattern.subject)) {}

  bool matches(const Event& event) const {
    switch (pattern_.event) {
      case FactEvent::acquired:
        return by_actor(event, Kind::acquire_returned) && event.acquired();
      case FactEvent::failed:
        return by_actor(event, Kind::acquire_returned) && !event.acquired() &&
               has_outcome(pattern_, event.acquire_outcome());
      case FactEvent::renewed:
        return by_actor(event, Kind::renewed);
      case FactEvent::lost:
        return by_actor(event, Kind::loss_notified) &&
               event.loss_reason() != history::LossReason::released;
      case FactEvent::released:
        return by_actor(event, Kind::release_returned) &&
               has_outcome(pattern_, event.release_outcome());
      case FactEvent::left:
        return by_actor(event, Kind::section_left);
      case FactEvent::wrote:
        return accessed(event) && event.is_accepted_write();
      case FactEvent::read:
        return accessed(event) && event.is_accepted() && !event.is_write();
      case FactEvent::was_refused:
        return accessed(event) && !event.is_accepted();
      case FactEvent::executed:
        return at_node(event, Kind::command_executed);
      case FactEvent::deleted:
        return at_node(event, Kind::key_deleted);
      case FactEvent::expired:
        return at_node(event, Kind::key_expired);
      case FactEvent::promoted:
        return at_node(event, Kind::node_promoted);
      case FactEvent::paused:
        return by_actor(event, Kind::process_paused) || at_node(event, Kind::node_paused);
      case FactEvent::crashed:
        return by_actor(event, Kind::process_crashed) || at_node(event, Kind::node_crashed);
      case FactEvent::restarted:
        return (by_actor(event, Kind::process_started) || at_node(event, Kind::node_started)) &&
               event.incarnation() > 1;
    }
    return false;
  }

 private:
  bool by_actor(const Event& event, Kind kind) const {
    return actor_ != 0 && event.kind == kind && event.actor == actor_;
  }
  bool at_node(const Event& event, Kind kind) const {
    return node_ != 0 && event.kind == kind && event.node == node_;
  }
  bool accessed(const Event& event) const { return by_actor(event, Kind::access_executed); }

  const FactPattern& pattern_;
  std::uint32_t actor_;
  std::uint32_t node_;
};

// Replays events to track the condition "while NAME is STATE".
class StateTracker {
 public:
  StateTracker(const Fact& fact, const History& history)
      : state_(fact.state),
        actor_(history.actors.find(fact.other)),
        node_(history.nodes.find(fact.other)) {}

  bool in_state() const { return in_state_ || !paused_scopes_.empty() || !grants_.empty(); }

  void follow(const Event& event) {
    if (actor_ != 0 && event.actor == actor_) follow_client(event);
    if (node_ != 0 && event.node == node_) follow_server(event);
  }

 private:
  void follow_client(const Event& event) {
    switch (event.kind) {
      case Kind::process_crashed:
        in_state_ = state_ == Fact::State::crashed;
        paused_scopes_.clear();
        grants_.clear();
        return;
      case Kind::process_started:
        if (state_ == Fact::State::crashed) in_state_ = false;
        return;
      case Kind::process_paused:
        if (state_ == Fact::State::paused) paused_scopes_.push_back(event.pause_scope());
        return;
      case Kind::process_resumed:
        std::erase(paused_scopes_, event.pause_scope());
        return;
      case Kind::acquire_returned:
        if (event.acquired() && (state_ == Fact::State::inside || state_ == Fact::State::holding)) {
          grants_.push_back(event.grant);
        }
        return;
      case Kind::section_left:
        if (state_ == Fact::State::inside) std::erase(grants_, event.grant);
        return;
      case Kind::held_returned:
        if (state_ == Fact::State::holding && !event.held()) std::erase(grants_, event.grant);
        return;
      case Kind::release_called:
      case Kind::loss_notified:
      case Kind::valid_until_reached:
        if (state_ == Fact::State::holding) std::erase(grants_, event.grant);
        return;
      default:
        return;
    }
  }

  void follow_server(const Event& event) {
    const bool crashed = state_ == Fact::State::crashed;
    if (event.kind == Kind::node_crashed) in_state_ = crashed;
    if (event.kind == Kind::node_started && crashed) in_state_ = false;
    if (event.kind == Kind::node_paused && !crashed) in_state_ = true;
    if (event.kind == Kind::node_resumed && !crashed) in_state_ = false;
  }

  Fact::State state_;
  std::uint32_t actor_;
  std::uint32_t node_;
  bool in_state_ = false;
  std::vector<history::PauseScope> paused_scopes_;
  std::vector<history::GrantId> grants_;  // The client's grants that are in the tracked state.
};

// Returns the history index that separates "before" from "after", or nullopt if the reference event
// never occurred.
std::optional<std::size_t> find_boundary(const Fact& fact, const History& history) {
  const std::vector<Event>& events = history.events;
  if (fact.time) {
    const auto scaled =
        static_cast<history::Nanos>(static_cast<double>(fact.time->count()) * history.setup.scale);
    const auto first = std::find_if(events.begin(), events.end(),
                                    [&](const Event& event) { return event.at >= scaled; });
    return static_cast<std::size_t>(first - events.begin());
  }
  const Matcher reference(*fact.reference, history);
  const auto first = std::find_if(events.begin(), events.end(),
                                  [&](const Event& event) { return reference.matches(event); });
  if (first == events.end()) return std::nullopt;
  return static_cast<std::size_t>(first - events.begin());
}

std::uint64_t count_events(const Fact& fact, const History& history) {
  const Matcher matcher(fact.pattern, history);
  std::uint64_t count = 0;
  if (fact.relation == Fact::Relation::during) {
    StateTracker state(fact, history);
    for (const Event& event : history.events) {
      if (state.in_state() && matcher.matches(event)) ++count;
      state.follow(event);
    }
    return count;
  }
  std::size_t begin = 0;
  std::size_t end = history.events.size();
  if (fact.relation != Fact::Relation::none) {
    const std::size_t reference = find_boundary(fact, history).value_or(end);
    (fact.relation == Fact::Relation::before ? end : begin) = reference;
  }
  for (std::size_t i = begin; i < end; ++i) {
    if (matcher.matches(history.events[i])) ++count;
  }
  return count;
}

}  // namespace

std::optional<std::string> validate_fact(const RequiredFact& require, const Scenario& scenario) {
  const auto parsed = parse_fact(require.text);
  if (const auto* error = std::get_if<std::string>(&parsed)) {
    // Report an unknown subject first. In "the client A acquired", the mistake is "the".
    const std::string subject = first_word(require.text);
    const auto unknown =
        subject.empty() ? std::nullopt : check_subject(subject, true, true, scenario, "");
    return unknown ? *unknown : *error;
  }
  const Fact& fact = std::get<Fact>(parsed);
  if (auto error = check_pattern(fact.pattern, scenario)) return error;
  if (fact.reference) return check_pattern(*fact.reference, scenario);
  if (fact.relation == Fact::Relation::during) {
    const bool applies_to_servers =
        fact.state == Fact::State::paused || fact.state == Fact::State::crashed;
    return check_subject(fact.other, true, applies_to_servers, scenario, "this state");
  }
  return std::nullopt;
}

bool occurred(const RequiredFact& require, const history::History& history) {
  const auto parsed = parse_fact(require.text);
  const auto* fact = std::get_if<Fact>(&parsed);
  return fact != nullptr && occurred(*fact, history);
}

bool occurred(const Fact& fact, const history::History& history) {
  // If the reference event never occurred, even a "never" fact is unsatisfied.
  if (fact.reference && !find_boundary(fact, history)) return false;
  const std::uint64_t count = count_events(fact, history);
  return fact.never ? count == 0 : count >= fact.times;
}

}  // namespace holdfast::scenario
