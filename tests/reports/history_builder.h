// Builds histories by hand. Times are in milliseconds, and names are interned on first use. The
// parameters `a` and `b` are an event's fields as a history file stores them (see event.h).
//
//   HistoryBuilder h;                     // Lock "L" on node n1 guards the resource "stock".
//   h.at(0).acquires("A", "t1", 10'000);  // Adds the call, the attempt, the keys and the return.
//   h.at(5'000).writes("A");
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "reports/check/checker.h"
#include "reports/history/history.h"

namespace holdfast::check {

using history::Event;
using history::Kind;

inline constexpr std::int64_t kMs = 1'000'000;

class HistoryBuilder {
 public:
  explicit HistoryBuilder(std::vector<std::string> nodes = {"n1"}) {
    setup().world = history::World::sim;
    add_lock("L", nodes);
    setup().guarded.push_back(resource("stock"));
    setup().locks[0].guards.push_back(resource("stock"));
    for (const auto& name : nodes) setup().nodes.push_back({node(name), 0, false});
  }

  history::History history;
  history::Setup& setup() { return history.setup; }
  history::LockSetup& lock(std::size_t index = 0) { return setup().locks[index]; }

  void add_lock(const std::string& name, const std::vector<std::string>& nodes) {
    history::LockSetup one;
    one.resource = resource(name);
    for (const auto& each : nodes) one.nodes.push_back(node(each));
    one.quorum = static_cast<std::uint32_t>(nodes.size() / 2 + 1);
    one.ttl = 10'000 * kMs;
    one.request_timeout = 250 * kMs;
    one.poll = 1'000 * kMs;
    setup().locks.push_back(one);
  }
  // Selects the lock for the following events.
  HistoryBuilder& on(const std::string& name) {
    lock_ = name;
    return *this;
  }

  history::ActorId actor(const std::string& name) {
    const auto known = history.actors.find(name);
    const auto id = static_cast<history::ActorId>(history.actors.intern(name));
    if (known == 0 && name != "operator") setup().clients.push_back(id);
    return id;
  }
  history::NodeId node(const std::string& name) {
    return static_cast<history::NodeId>(history.nodes.intern(name));
  }
  history::ResourceId resource(const std::string& name) {
    return static_cast<history::ResourceId>(history.resources.intern(name));
  }
  history::TokenId token(const std::string& name) { return history.tokens.intern(name); }
  history::GrantId grant(const std::string& client) { return current_[client]; }
  // Attributes the client's following events to one of its earlier grants.
  HistoryBuilder& about(const std::string& client, history::GrantId grant) {
    current_[client] = grant;
    return *this;
  }

  HistoryBuilder& at(std::int64_t ms) { return at_ns(ms * kMs); }
  HistoryBuilder& at_ns(std::int64_t ns) {
    now_ = ns;
    return *this;
  }
  HistoryBuilder& add(Event event) {
    event.at = now_;
    event.seq = static_cast<std::uint32_t>(history.events.size());
    history.events.push_back(event);
    return *this;
  }

  // Client events.
  HistoryBuilder& does(Kind kind, const std::string& client, std::int64_t a = 0, std::int64_t b = 0,
                       const std::string& token_name = "") {
    Event event;
    event.kind = kind;
    event.actor = actor(client);
    event.grant = current_[client];
    event.resource = resource(lock_);
    event.token = token(token_name);
    event.raw_a = a;
    event.raw_b = b;
    return add(event);
  }
  HistoryBuilder& calls(const std::string& client, std::int64_t bound_ms = 0) {
    current_[client] = (history::GrantId{actor(client)} << 24) + ++counts_[client];
    return does(Kind::acquire_called, client, bound_ms * kMs);
  }
  HistoryBuilder& sends(const std::string& client, const std::string& name) {
    tokens_[client] = name;
    return does(Kind::attempt_sent, client, 1, 0, name);
  }
  HistoryBuilder& returns(const std::string& client, std::int64_t outcome = 0) {
    return does(Kind::acquire_returned, client, outcome, 0, outcome == 0 ? tokens_[client] : "");
  }
  HistoryBuilder& returns_token(const std::string& client, std::int64_t fencing_token) {
    return does(Kind::acquire_returned, client, 0, fencing_token, tokens_[client]);
  }
  // Adds all events of a successful acquire. An empty `nodes` sets the key on all nodes.
  HistoryBuilder& acquires(const std::string& client, const std::string& name, std::int64_t ttl_ms,
                           std::vector<std::string> nodes = {}) {
    calls(client).sends(client, name);
    sets(client, name, ttl_ms, nodes);
    return returns(client);
  }
  HistoryBuilder& sets(const std::string& client, const std::string& name, std::int64_t ttl_ms,
                       std::vector<std::string> nodes = {}) {
    if (nodes.empty()) {
      for (const auto id : lock_setup().nodes) nodes.push_back(history.nodes[id]);
    }
    for (const auto& one : nodes) {
      key(Kind::key_set, one, client, name, ttl_ms < 0 ? -1 : now_ + ttl_ms * kMs);
    }
    return *this;
  }
  HistoryBuilder& releases(const std::string& client) {
    does(Kind::section_left, client);
    does(Kind::release_called, client, 500 * kMs);
    return does(Kind::release_sent, client, 0, 0, tokens_[client]);
  }
  HistoryBuilder& released(const std::string& client, std::int64_t outcome = 0) {
    return does(Kind::release_returned, client, outcome);
  }
  HistoryBuilder& writes(const std::string& client, bool accepted = true) {
    return accesses(client, "stock", accepted ? 3 : 1, 0);
  }
  HistoryBuilder& reads(const std::string& client, bool accepted = true) {
    return accesses(client, "stock", accepted ? 2 : 0, 0);
  }
  // Bit 0 of `flag` marks a write, and bit 1 an accepted access.
  HistoryBuilder& accesses(const std::string& client, const std::string& what, std::uint8_t flag,
                           std::int64_t value) {
    Event event;
    event.kind = Kind::access_executed;
    event.actor = actor(client);
    event.grant = current_[client];
    event.resource = resource(what);
    event.node = node("guarded");
    event.raw_flag = flag;
    event.raw_a = value;
    return add(event);
  }

  // Server events.
  HistoryBuilder& key(Kind kind, const std::string& where, const std::string& client,
                      const std::string& name, std::int64_t a = 0) {
    Event event;
    event.kind = kind;
    event.node = node(where);
    event.actor = client.empty() ? history::ActorId{0} : actor(client);
    event.resource = resource(lock_);
    event.token = token(name);
    event.raw_a = a;
    return add(event);
  }
  HistoryBuilder& at_node(Kind kind, const std::string& where, std::int64_t a = 0,
                          std::int64_t b = 0) {
    Event event;
    event.kind = kind;
    event.node = node(where);
    event.raw_a = a;
    event.raw_b = b;
    return add(event);
  }
  HistoryBuilder& link(Kind kind, const std::string& client, const std::string& where,
                       std::int64_t b = 0) {
    Event event;
    event.kind = kind;
    event.actor = actor(client);
    event.node = node(where);
    event.raw_b = b;
    return add(event);
  }
  HistoryBuilder& happens(Kind kind, std::int64_t a = 0) {
    Event event;
    event.kind = kind;
    event.raw_a = a;
    return add(event);
  }
  HistoryBuilder& ends(std::int64_t ms) { return at(ms).happens(Kind::run_ended, 1); }

  // Puts the events in chronological order, which the checker requires.
  HistoryBuilder& sorted() {
    std::ranges::sort(history.events, {}, [](const Event& e) { return std::pair(e.at, e.seq); });
    return *this;
  }

  CheckResult check(std::string_view unmet = "") {
    Checker checker;
    return checker.check(history, unmet);
  }

 private:
  history::LockSetup& lock_setup() {
    for (auto& one : setup().locks) {
      if (one.resource == resource(lock_)) return one;
    }
    return setup().locks[0];
  }

  std::string lock_ = "L";
  std::int64_t now_ = 0;
  std::map<std::string, history::GrantId> current_;
  std::map<std::string, std::string> tokens_;
  std::map<std::string, std::uint32_t> counts_;
};

inline std::string state(const CheckResult& check_result, Check check) {
  switch (check_result[check].state) {
    case State::held:
      return "held";
    case State::violated:
      return "violated";
    default:
      return "not checked: " + std::string(check_result[check].why);
  }
}

// Returns true if some two holders overlapped while both had a valid lease.
inline bool holders_had_leases(const CheckResult& result) {
  return std::ranges::any_of(result[Check::mutual_exclusion].findings, &Finding::leases_overlap);
}

// Returns the names of all violated checks, separated by spaces.
inline std::string violated(const CheckResult& check_result) {
  std::string names;
  for (std::size_t i = 0; i < kChecks; ++i) {
    if (check_result.statuses[i].state != State::violated) continue;
    if (!names.empty()) names += ' ';
    names += name(static_cast<Check>(i));
  }
  return names;
}

}  // namespace holdfast::check
