#include "scenarios/src/model/requires.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::model {
namespace {

using history::Event;
using history::History;
using history::Kind;

constexpr EnumNames<FactEvent> kEventNames{
    "acquired", "failed",   "renewed", "lost",    "released", "left",    "wrote",     "was refused",
    "read",     "executed", "deleted", "expired", "paused",   "crashed", "restarted", "promoted"};
constexpr EnumNames<Fact::State> kStateNames{"paused", "crashed", "inside", "holding"};

// A recursive-descent parser that throws std::invalid_argument at the first error.
class FactParser {
 public:
  explicit FactParser(const std::string& text) : rest_(text) { take(); }

  // Parses "SUBJECT [never] EVENT [at least N times] [while ... | before ... | after ...]".
  Fact parse() {
    Fact fact;
    fact.text = rest_.str();
    if (next_.empty()) fail("a \"requires\" entry must not be empty");
    fact.pattern.subject = take();
    fact.never = take_if("never");
    parse_event(fact.pattern);
    if (take_if("at")) parse_times(fact);

    if (take_if("while")) {
      parse_state(fact);
    } else if (next_ == "before" || next_ == "after") {
      parse_order(fact);
    }

    if (next_.empty()) return fact;
    fail(
        fmt::format("unexpected word \"{}\"; expected \"at least N times\", \"while\", "
                    "\"before\", \"after\" or the end",
                    next_));
  }

 private:
  [[noreturn]] static void fail(const std::string& message) {
    throw std::invalid_argument(message);
  }
  std::string take() {
    std::string word = std::exchange(next_, {});
    rest_ >> next_;
    return word;
  }
  bool take_if(std::string_view word) { return next_ == word && take() == word; }
  template <typename Enum>
  Enum take_one_of(const EnumNames<Enum>& names, std::string_view kind,
                   std::string_view context = "") {
    const std::string word = take_if("was") ? "was " + take() : take();
    if (const auto value = names.find(word)) return *value;
    fail(
        fmt::format("unknown {} \"{}\"{}{}", kind, word, context, suggestion(word, names.words())));
  }

  void parse_event(FactPattern& pattern) {
    pattern.event = take_one_of(kEventNames, "event", " for \"" + pattern.subject + '"');
    if (pattern.event == FactEvent::failed) parse_outcomes(pattern, kAcquireOutcomeNames);
    if (pattern.event == FactEvent::released) parse_outcomes(pattern, kReleaseOutcomeNames);
  }

  void parse_outcomes(FactPattern& pattern, const auto& names) {
    for (const std::string_view end : {"", "at", "while", "before", "after"}) {
      if (next_ == end) return;
    }
    do {
      pattern.outcomes.push_back(static_cast<std::int64_t>(take_one_of(names, "outcome")));
    } while (take_if("or"));
  }

  void parse_times(Fact& fact) {
    fact.times = take_if("least") ? parse_number<std::uint64_t>(take()).value_or(0) : 0;
    const bool has_unit = take_if("times") || (fact.times == 1 && take_if("time"));
    if (fact.times == 0 || !has_unit) {
      fail("expected \"at least N times\", where N is a positive integer");
    }
    if (fact.never) fail("\"never\" cannot be combined with \"at least\"");
  }

  void parse_order(Fact& fact) {
    fact.relation = take() == "before" ? Fact::Relation::before : Fact::Relation::after;
    const std::string word = take();
    if (word.empty()) fail("\"before\" and \"after\" need a duration (10s) or an event (B wrote)");
    fact.time = parse_duration(word);
    if (fact.time) return;
    if (next_.empty()) fail('"' + word + "\" is not a duration (10s) or an event (B wrote)");
    parse_event(fact.reference.emplace(FactPattern{word}));
  }

  void parse_state(Fact& fact) {
    fact.relation = Fact::Relation::during;
    fact.other = take();
    if (!take_if("is")) fail("expected \"while NAME is STATE\"");
    fact.state = take_one_of(kStateNames, "state");
  }

  std::istringstream rest_;
  std::string next_;  // The next word, or empty at the end.
};

// The history events of a client and of a server that can match.
struct FactKinds {
  FactEvent event;
  Kind client = Kind::none, server = Kind::none;
};
constexpr FactKinds kFactKinds[] = {
    {FactEvent::acquired, Kind::acquire_returned},
    {FactEvent::failed, Kind::acquire_returned},
    {FactEvent::renewed, Kind::renewed},
    {FactEvent::lost, Kind::loss_notified},
    {FactEvent::released, Kind::release_returned},
    {FactEvent::left, Kind::section_left},
    {FactEvent::wrote, Kind::access_executed},
    {FactEvent::was_refused, Kind::access_executed},
    {FactEvent::read, Kind::access_executed},
    {FactEvent::executed, Kind::none, Kind::command_executed},
    {FactEvent::deleted, Kind::none, Kind::key_deleted},
    {FactEvent::expired, Kind::none, Kind::key_expired},
    {FactEvent::paused, Kind::process_paused, Kind::node_paused},
    {FactEvent::crashed, Kind::process_crashed, Kind::node_crashed},
    {FactEvent::restarted, Kind::process_started, Kind::node_started},
    {FactEvent::promoted, Kind::none, Kind::node_promoted},
};

// Returns an error unless `subject` is a process of an allowed type. `what` names what needs it.
std::optional<std::string> check_subject(const std::string& subject, bool allows_client,
                                         bool allows_server, const Scenario& scenario,
                                         std::string_view what) {
  const bool client = is_client(scenario, subject);
  const bool server = find_server(scenario, subject) != nullptr;
  if ((client && allows_client) || (server && allows_server)) return std::nullopt;

  if (client) {
    return fmt::format("{} applies only to a server, but \"{}\" is a client", what, subject);
  }
  if (server) {
    return fmt::format("{} applies only to a client, but \"{}\" is a server", what, subject);
  }

  std::vector<std::string> known = client_names(scenario);
  for (const ServerSpec& one : scenario.servers) known.push_back(one.name);
  if (!scenario.guarded.empty()) known.push_back(scenario.guarded_server.name);
  return fmt::format("no client or server is named \"{}\"{}", subject, suggestion(subject, known));
}

std::string first_word(const std::string& text) {
  const std::size_t begin = std::min(text.find_first_not_of(' '), text.size());
  return text.substr(begin, text.find(' ', begin) - begin);
}

std::optional<std::string> check_pattern(const FactPattern& pattern, const Scenario& scenario) {
  const bool about_keys = pattern.event == FactEvent::executed ||
                          pattern.event == FactEvent::deleted ||
                          pattern.event == FactEvent::expired;
  if (about_keys && !scenario.is_redis()) return "this event is observed only on Redis; remove it";
  const auto [event, client, server] =
      *std::ranges::find(kFactKinds, pattern.event, &FactKinds::event);
  return check_subject(pattern.subject, client != Kind::none, server != Kind::none, scenario,
                       "this event");
}

bool has_outcome(const FactPattern& pattern, auto outcome) {
  return pattern.outcomes.empty() ||
         std::ranges::count(pattern.outcomes, static_cast<std::int64_t>(outcome)) > 0;
}

// Checks the details of an event whose kind and subject match the pattern.
bool has_details(const FactPattern& pattern, const Event& event) {
  using enum FactEvent;
  const FactEvent wanted = pattern.event;
  if (wanted == acquired) return event.acquired();
  if (wanted == failed) return !event.acquired() && has_outcome(pattern, event.acquire_outcome());
  if (wanted == lost) return event.loss_reason() != history::LossReason::released;
  if (wanted == released) return has_outcome(pattern, event.release_outcome());
  if (wanted == wrote) return event.is_accepted_write();
  if (wanted == read) return event.is_accepted() && !event.is_write();
  if (wanted == was_refused) return !event.is_accepted();
  return wanted != restarted || event.incarnation() > 1;
}

// Returns a predicate that selects the pattern's events in this history.
auto matcher(const FactPattern& pattern, const History& history) {
  const FactKinds kinds = *std::ranges::find(kFactKinds, pattern.event, &FactKinds::event);
  const std::uint32_t actor = history.actors.find(pattern.subject);
  const std::uint32_t node = history.nodes.find(pattern.subject);
  return [=, &pattern](const Event& event) {
    const bool by_client = event.is(kinds.client) && actor != 0 && event.actor == actor;
    const bool at_server = event.is(kinds.server) && node != 0 && event.node == node;
    return (by_client || at_server) && has_details(pattern, event);
  };
}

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
  // Updates the client's crash, pauses or open grants, whichever the fact's state is about.
  void follow_client(const Event& event) {
    if (event.is(Kind::process_crashed)) {
      in_state_ = state_ == Fact::State::crashed;
      paused_scopes_.clear();
      grants_.clear();
    } else if (state_ == Fact::State::crashed) {
      if (event.is(Kind::process_started)) in_state_ = false;
    } else if (state_ == Fact::State::paused) {
      if (event.is(Kind::process_paused)) paused_scopes_.push_back(event.pause_scope());
      if (event.is(Kind::process_resumed)) std::erase(paused_scopes_, event.pause_scope());
    } else if (event.is(Kind::acquire_returned) && event.acquired()) {
      grants_.push_back(event.grant);
    } else if (state_ == Fact::State::inside ? event.is(Kind::section_left) : ends_lease(event)) {
      std::erase(grants_, event.grant);
    }
  }

  static bool ends_lease(const Event& event) {
    if (event.is(Kind::held_returned)) return !event.held();
    return event.is(Kind::release_called, Kind::loss_notified, Kind::valid_until_reached);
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

}  // namespace

std::variant<Fact, std::string> parse_fact(std::string_view text) {
  try {
    return FactParser(std::string(text)).parse();
  } catch (const std::invalid_argument& error) {
    return std::string(error.what());
  }
}

std::optional<std::string> validate_fact(const std::string& text, const Scenario& scenario) {
  const auto parsed = parse_fact(text);
  if (const auto* error = std::get_if<std::string>(&parsed)) {
    // Report an unknown subject first. In "the client A acquired", the mistake is "the".
    const std::string subject = first_word(text);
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

bool occurred(const Fact& fact, const history::History& history) {
  // Narrow the events to those before or after the fact's time or reference event.
  auto begin = history.events.begin();
  auto end = history.events.end();
  auto& boundary = fact.relation == Fact::Relation::before ? end : begin;
  if (fact.time) {
    const auto scaled =
        static_cast<history::Nanos>(static_cast<double>(fact.time->count()) * history.setup.scale);
    boundary = std::find_if(begin, end, [&](const Event& event) { return event.at >= scaled; });
  } else if (fact.reference) {
    boundary = std::find_if(begin, end, matcher(*fact.reference, history));
    // If the reference event never occurred, even a "never" fact is unsatisfied.
    if (boundary == history.events.end()) return false;
  }

  const auto matches = matcher(fact.pattern, history);
  const bool needs_state = fact.relation == Fact::Relation::during;
  StateTracker state(fact, history);
  std::uint64_t count = 0;
  for (auto event = begin; event != end; ++event) {
    if (matches(*event) && (!needs_state || state.in_state())) ++count;
    if (needs_state) state.follow(*event);
  }
  return fact.never ? count == 0 : count >= fact.times;
}

}  // namespace holdfast::model
