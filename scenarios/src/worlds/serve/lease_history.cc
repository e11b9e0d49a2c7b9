#include "scenarios/src/worlds/serve/lease_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "reports/text/plain_text.h"

namespace holdfast::serve {

using history::Event;
using history::Kind;

namespace {

// These limits bound the memory of a server that runs indefinitely.
constexpr std::size_t kMaxNodeEvents = 1024;
constexpr std::size_t kMaxEventsPerValue = 64;
constexpr std::size_t kEventsBetweenPrunes = 8192;
// A client is assumed to allow for clock drift as Redlock does: 1 % of the TTL plus 2 ms.
constexpr Nanos kFixedDrift = 2'000'000;
constexpr Nanos kShownWithoutTtl = 60'000'000'000;  // How long a lease without a TTL is projected.
constexpr history::ResourceId kTheLock = 1;

std::string lock_title(const InferredLease& lease) {
  return (lease.key.empty() ? "\"\"" : lease.key) +
         (lease.database == 0 ? "" : fmt::format(" (database {})", lease.database));
}

}  // namespace

// Builds the history of two holders, in which both keep their leases until the TTL ends.
class LeaseHistory::Builder {
 public:
  Builder(const LeaseHistory& source, Nanos now) : source_(source), now_(now) {}

  // Returns a history in which `first` and then `second` are granted one lock, together with the
  // recorded node events and the key events of both leases.
  history::History build(const InferredLease& first, const InferredLease& second) && {
    history::LockSetup& lock = history_.setup.locks.emplace_back();
    lock.resource = static_cast<history::ResourceId>(history_.resources.intern(lock_title(first)));
    lock.quorum = static_cast<std::uint32_t>(source_.quorum_);
    lock.ttl = first.ttl;
    for (const history::NodeSetup& node : history_.setup.nodes) {
      const bool votes = lock.quorum > 1 ? node.replica_of == 0 : node.node == first.master;
      if (votes) lock.nodes.push_back(node.node);
    }

    // The drift allowance shortens the first lease, so that an overlap within it is not reported.
    entries_.assign(source_.node_events_.begin(), source_.node_events_.end());
    for (const auto& [address, entry] : source_.master_changes_) entries_.push_back(entry);
    const Nanos since = add_lease(first, 1, first.ttl / 100 + kFixedDrift);
    add_keys(first, since);
    const Nanos second_since = add_lease(second, 2, 0);
    if (second.token != first.token) add_keys(second, second_since);

    // Clients may use a replica that was promoted by hand, through its own port.
    const bool same_node = granted_by_[0] != 0 && granted_by_[0] == granted_by_[1];
    if (lock.quorum == 1 && same_node) lock.nodes = {granted_by_[0]};

    std::ranges::sort(entries_, {},
                      [](const Entry& entry) { return std::pair(entry.event.at, entry.order); });
    for (Entry& entry : entries_) {
      entry.event.seq = static_cast<std::uint32_t>(history_.events.size());
      history_.events.push_back(entry.event);
    }
    history_.setup.world = history::World::serve;
    history_.setup.until = history_.events.back().at;
    return std::move(history_);
  }

 private:
  // Returns the actor id of a connection, and adds it to the history's clients on first use.
  history::ActorId actor(ClientNumber client) {
    const auto id = history_.actors.intern(fmt::format("client {}", client));
    auto& clients = history_.setup.clients;
    if (id > clients.size()) clients.push_back(static_cast<history::ActorId>(id));
    return clients[id - 1];
  }

  std::vector<Entry> key_events(const InferredLease& lease) const {
    const auto found = source_.key_events_.find({{lease.database, lease.key}, lease.token});
    return found == source_.key_events_.end() ? std::vector<Entry>() : found->second;
  }

  // Adds the events that the client would have recorded: the call and return of its acquire, and
  // the end of its validity, which is `drift` before the TTL ends. Returns when its key was set.
  Nanos add_lease(const InferredLease& lease, history::GrantId grant, Nanos drift) {
    // The acquire is dated to the client's last write of the key before the grant.
    Nanos set_at = -1;
    for (const Entry& entry : key_events(lease)) {
      const bool acquires = entry.event.is(Kind::key_set) && entry.client == lease.client;
      if (!acquires || entry.event.at > lease.granted_at) continue;
      set_at = entry.event.at;
      granted_by_[grant - 1] = entry.event.node;
    }
    if (set_at <= source_.complete_after_) {
      history_.setup.evidence.add_key_gap("the start of a lease is no longer on record");
      set_at = lease.granted_at;
    }

    // Order 0 sorts the call before the key events of the same instant.
    Event event{.at = set_at, .kind = Kind::acquire_called, .actor = actor(lease.client)};
    event.resource = kTheLock;
    event.grant = grant;
    event.token = history_.tokens.intern(lease.token);
    entries_.push_back({event, 0});

    const auto add = [&](Kind kind, Nanos at) -> Event& {
      event.kind = kind;
      event.at = at;
      return entries_.emplace_back(Entry{event, source_.recorded_ + entries_.size()}).event;
    };
    const Nanos until = lease.until == kNoExpiry ? now_ + kShownWithoutTtl : lease.until - drift;
    add(Kind::acquire_returned, lease.granted_at)
        .set_acquire_outcome(history::AcquireOutcome::acquired);
    add(Kind::valid_until_reached, std::max(until, lease.granted_at)).set_validity_end(until);
    return set_at;
  }

  // Adds the recorded key events of the lease's value from `since` on, each with the client that
  // caused it.
  void add_keys(const InferredLease& lease, Nanos since) {
    for (Entry entry : key_events(lease)) {
      Event& event = entry.event;
      if (event.at < since) continue;

      // A holder has a connection to each node, and all of them appear as one client.
      const bool by_holder = lease.token.size() >= kMinTokenLength && !event.is(Kind::key_deleted);
      event.actor =
          entry.client == 0 ? history::ActorId{0} : actor(by_holder ? lease.client : entry.client);

      event.resource = kTheLock;
      event.token = history_.tokens.intern(lease.token);
      entries_.push_back(entry);
    }
  }

  const LeaseHistory& source_;
  Nanos now_;
  history::History history_ = source_.base_;
  std::vector<Entry> entries_;
  std::array<history::NodeId, 2> granted_by_{};
};

void LeaseHistory::add_node_event(Event event) {
  node_events_.push_back({event, ++recorded_});
  if (node_events_.size() <= kMaxNodeEvents) return;

  const Entry& oldest = node_events_.front();
  if (oldest.event.is(Kind::master_changed)) master_changes_[oldest.event.address()] = oldest;
  complete_after_ = oldest.event.at;
  node_events_.pop_front();
}

void LeaseHistory::add_key_event(const KeyValue& key, Event event) {
  std::vector<Entry>& entries = key_events_[key];
  const auto on_node = [&event](const Entry& entry) { return entry.event.node == event.node; };

  // A replica can store the key of a SETNX before EXPIRE shows that the key is a lock.
  if (event.is(Kind::key_ttl_changed) && std::ranges::none_of(entries, on_node)) {
    event.kind = Kind::key_set;
  }

  if (entries.size() == kMaxEventsPerValue) {  // Prefer to discard an old renewal.
    const auto middle = entries.begin() + kMaxEventsPerValue / 2;
    const auto renewal = std::find_if(entries.begin(), middle, [](const Entry& entry) {
      return entry.event.is(Kind::key_ttl_changed);
    });
    entries.erase(renewal == middle ? entries.begin() : renewal);
  }

  entries.push_back({event, ++recorded_});
}

void LeaseHistory::attribute(const KeyValue& key, history::NodeId node, ClientNumber client) {
  const auto found = key_events_.find(key);
  if (found == key_events_.end()) return;
  for (Entry& entry : found->second) {
    // A nonzero actor marks an event that a client caused and that has no name yet.
    if (entry.event.node == node && std::exchange(entry.event.actor, 0) != 0) entry.client = client;
  }
}

void LeaseHistory::prune(const std::function<bool(const KeyValue&)>& is_needed) {
  // A scan visits every key, so the interval between scans grows with their number.
  if (recorded_ - pruned_at_ < kEventsBetweenPrunes + key_events_.size() / 4) return;

  // Keep the events since the previous scan, because their lease may not have been granted yet.
  std::erase_if(key_events_, [&](const auto& key) {
    return key.second.back().order <= pruned_at_ && !is_needed(key.first);
  });
  pruned_at_ = recorded_;
}

std::size_t LeaseHistory::stored_events() const {
  std::size_t count = node_events_.size();
  for (const auto& [key, entries] : key_events_) count += entries.size();
  return count;
}

std::optional<PossibleOverlap> LeaseHistory::check(const Holders& holders) const {
  for (std::size_t i = 0; i + 1 < holders.size(); ++i) {
    PossibleOverlap overlap{holders[i], holders.back(), {}};
    report::ViolationRun& run = overlap.run;
    run.seed = base_.setup.seed;
    run.history = Builder(*this, overlap.second.granted_at).build(overlap.first, overlap.second);

    run.check_result = check::Checker().check(run.history, {});
    if (run.check_result.verdict != check::RunVerdict::violated) continue;

    run.explanation = report::explain(run.history, run.check_result);
    return overlap;
  }
  return std::nullopt;
}

std::string PossibleOverlap::causes() const {
  std::vector<std::string> texts;
  for (const report::Cause& cause : run.explanation.causes) {
    if (run.history.events[cause.event].grant != 0) continue;
    texts.push_back(fmt::format("at {} {}", report::seconds(cause.at), cause.text));
  }
  return fmt::to_string(fmt::join(texts, "; "));
}

std::string PossibleOverlap::describe() const {
  // Sixteen characters are enough to tell random tokens apart.
  const auto value = [](const InferredLease& lease) {
    return lease.token.size() > 16 ? lease.token.substr(0, 16) + "..." : lease.token;
  };
  const std::string why = causes();
  return fmt::format(
      "possible overlap of {}: client {} acquired it at {} until {} (value {}), and client {} "
      "acquired it at {} (value {}){}",
      lock_title(first), first.client, report::seconds(first.granted_at),
      first.until == kNoExpiry ? "its release" : report::seconds(first.until), value(first),
      second.client, report::seconds(second.granted_at), value(second),
      why.empty() ? "" : "; " + why);
}

}  // namespace holdfast::serve
