#include "scenarios/src/worlds/serve/overlap.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "reports/text/plain_text.h"

namespace holdfast::serve {

using history::Event;
using history::Kind;
using report::seconds;

namespace {

constexpr history::ResourceId kTheLock = 1;

std::string lock_title(const PossibleOverlap& overlap) {
  return (overlap.key.empty() ? "\"\"" : overlap.key) +
         (overlap.database == 0 ? "" : fmt::format(" (database {})", overlap.database));
}

// Returns the actor id of a connection, and adds it to the history's clients on first use.
history::ActorId actor_of(ClientNumber client, history::History& history,
                          std::string_view suffix = "") {
  if (client == 0) return 0;
  const auto id = history.actors.intern(fmt::format("client {}{}", client, suffix));
  auto& clients = history.setup.clients;
  if (id > clients.size()) clients.push_back(static_cast<history::ActorId>(id));
  return clients[id - 1];
}

// Adds the events of the lease's key, and those that its client would have recorded: the call and
// the return of its acquire, and the end of its validity or critical section at `end`.
void add_holder(const InferredLease& lease, history::GrantId grant, Nanos end,
                history::History& history, std::vector<ServerEvent>& events) {
  // Two holders that share a pooled connection must still be different actors.
  const bool is_shared = grant == 2 && actor_of(lease.client, history) == 1;
  Event own{.actor = actor_of(lease.client, history, is_shared ? " (second holder)" : "")};
  own.resource = kTheLock;
  own.grant = grant;
  own.token = history.tokens.intern(history::token_text(lease.token));

  for (ServerEvent change : lease.key_events) {
    change.event.actor =
        change.client == lease.client ? own.actor : actor_of(change.client, history);
    change.event.resource = kTheLock;
    change.event.token = own.token;
    events.push_back(change);
  }

  // The call precedes the servers' events of the same instant, and the others follow them.
  const auto add = [&](Kind kind, Nanos at, std::uint64_t order) -> Event& {
    own.kind = kind;
    own.at = at;
    return events.emplace_back(ServerEvent{own, 0, order}).event;
  };
  add(Kind::acquire_called, lease.set_at, 0);
  add(Kind::acquire_returned, lease.granted_at, UINT64_MAX - 3 + grant)
      .set_acquire_outcome(history::AcquireOutcome::acquired);

  end = std::max(end, lease.granted_at + 1);
  if (history.setup.evidence.handle) {
    add(Kind::valid_until_reached, end, UINT64_MAX).set_validity_end(end);
  } else {
    add(Kind::section_left, end, UINT64_MAX);
  }
}

}  // namespace

void OverlapExplainer::add_node_event(const Event& event) {
  constexpr std::size_t kMaxNodeEvents = 1024;
  node_events_.push_back(stamp(event));
  if (node_events_.size() <= kMaxNodeEvents) return;

  const ServerEvent& oldest = node_events_.front();
  if (oldest.event.is(Kind::master_changed)) master_changes_[oldest.event.address()] = oldest;
  complete_after_ = oldest.event.at;
  node_events_.pop_front();
}

// Two running leases violate lease-exclusion. A late command instead shows how long the first
// holder stayed in its critical section, which violates mutual-exclusion.
void OverlapExplainer::explain(PossibleOverlap& overlap, std::size_t quorum) const {
  constexpr Nanos kShownWithoutTtl = 60'000'000'000;
  const bool shows_leases = overlap.evidence == PossibleOverlap::Evidence::running_lease;
  report::ViolationRun& run = overlap.run;
  history::History& history = run.history = base_;
  history::Setup& setup = history.setup;
  run.seed = setup.seed;
  setup.world = history::World::serve;
  setup.evidence.handle = shows_leases;
  if (overlap.first.set_at <= complete_after_) {
    setup.evidence.add_key_gap("the start of a lease is no longer on record");
  }

  // Clients may use a replica that was promoted by hand, through its own port.
  history::LockSetup& lock = setup.locks.emplace_back();
  lock.resource = static_cast<history::ResourceId>(history.resources.intern(lock_title(overlap)));
  lock.quorum = static_cast<std::uint32_t>(quorum);
  lock.ttl = overlap.first.ttl;
  for (const history::NodeSetup& node : setup.nodes) {
    if (quorum > 1 && node.replica_of == 0) lock.nodes.push_back(node.node);
    if (quorum > 1 || node.node != overlap.first.node) continue;
    const bool is_own_address = node.replica_of == 0 || node.node == overlap.second.node;
    lock.nodes.push_back(is_own_address ? node.node : node.replica_of);
  }

  std::vector<ServerEvent> events(node_events_.begin(), node_events_.end());
  for (const auto& [address, change] : master_changes_) events.push_back(change);
  const auto end_of = [&](const InferredLease& lease) {
    if (!shows_leases) return std::min(lease.ended_at, overlap.at + 1);
    return lease.until == kNoExpiry ? overlap.at + kShownWithoutTtl : lease.valid_until();
  };
  add_holder(overlap.first, 1, end_of(overlap.first), history, events);
  add_holder(overlap.second, 2, end_of(overlap.second), history, events);

  std::ranges::sort(events, {}, [](const auto& one) { return std::pair(one.event.at, one.order); });
  for (ServerEvent& one : events) {
    one.event.seq = static_cast<std::uint32_t>(history.events.size());
    history.events.push_back(one.event);
  }
  setup.until = history.events.back().at;

  run.check_result = check::Checker().check(history, {});
  run.explanation = report::explain(history, run.check_result);
  run.explanation.blame_text = "possible overlap, inferred from server traffic: ";
  run.explanation.blame_text += overlap.evidence_text();
}

std::string PossibleOverlap::evidence_text() const {
  if (evidence == Evidence::running_lease) {
    return fmt::format("client {}'s lease was still running", first.client);
  }
  if (evidence == Evidence::late_command) {
    return fmt::format("client {} released or renewed it only at {}", first.client, seconds(at));
  }
  return fmt::format(
      "at {} a DEL without a token removed client {}'s key, and client {}, which had not released, "
      "may have sent it",
      seconds(at), second.client, first.client);
}

std::string PossibleOverlap::causes() const {
  std::vector<std::string> texts;
  for (const report::CausalStep& cause : run.explanation.causes) {
    if (run.history.events[cause.event].grant != 0) continue;
    texts.push_back(fmt::format("at {} {}", seconds(cause.at), cause.text));
  }
  return fmt::to_string(fmt::join(texts, "; "));
}

std::string PossibleOverlap::describe() const {
  // Sixteen characters are enough to tell random tokens apart.
  const auto value = [](const InferredLease& lease) {
    const std::string text = history::token_text(lease.token);
    return text.size() > 16 ? text.substr(0, 16) + "..." : text;
  };
  const std::string why = causes();
  return fmt::format(
      "possible overlap of {}: client {} acquired it at {} until {} (value {}), and client {} "
      "acquired it at {} (value {}); evidence: {}{}",
      lock_title(*this), first.client, seconds(first.granted_at),
      first.until == kNoExpiry ? "its release" : seconds(first.until), value(first), second.client,
      seconds(second.granted_at), value(second), evidence_text(), why.empty() ? "" : "; " + why);
}

}  // namespace holdfast::serve
