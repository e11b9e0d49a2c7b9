// Builds the lanes of clients, guarded resources, servers and faults.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include "reports/check/record/effects.h"
#include "reports/explain/failover.h"
#include "reports/explain/text.h"
#include "reports/render/picture.h"
#include "reports/render/wrap.h"

namespace holdfast::report {
namespace {

Shape& add_bar(Lane& lane, std::string_view kind, check::Interval time, const std::string& label,
               EventIndex event) {
  time.end = std::max(time.begin, time.end);
  const std::string tooltip =
      fmt::format("{}: {}\n{} to {} ({})", lane.title, label, seconds(time.begin),
                  seconds(time.end), span(time.length()));
  return lane.shapes.emplace_back(Shape{kind, time, label, tooltip, event});
}

// Returns the time between two events. kNoEvent stands for the end of the run.
check::Interval time_between(const Record& record, EventIndex first, EventIndex last) {
  const Nanos end = last == kNoEvent ? record.end : record.event(last).at;
  return {first == kNoEvent ? end : record.event(first).at, end};
}

struct MarkStyle {
  std::string_view kind, variant;  // See Shape.
  std::string label;
};

// Returns the style of the mark that shows an event. The kind is empty if there is none.
MarkStyle mark_style(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  switch (e.kind) {
    case Kind::clock_stepped:
      return {"mark", "clock", (e.clock_step() < 0 ? "clock " : "clock +") + span(e.clock_step())};
    case Kind::clock_rate:
      return {"mark", "clock", "clock " + rate(e.drift_ppm())};
    case Kind::loss_notified:
      return {"mark", "notified", "loss notified"};
    case Kind::job_started:
      return {"access", "", record.history.tokens[e.token]};
    case Kind::check_returned:
      return {"access", e.check_outcome() == history::CheckOutcome::passed ? "" : "refused",
              "check"};
    case Kind::write_lost:
      return {"mark", "loss", "write lost"};
    case Kind::key_dropped: {
      const StoredKey* key = record.changed_by(index);
      if (key == nullptr || record.returns_after_drop(*key)) return {};
      return {"mark", "loss", record.key_of(record.grants[key->grant], key->setter) + " lost"};
    }
    case Kind::key_expired:
      return {"mark", "ended", ""};
    case Kind::key_deleted: {
      const StoredKey* key = record.changed_by(index);
      if (e.actor == 0 || (key != nullptr && key->setter == e.actor)) return {"mark", "ended", ""};
      return {"mark", "loss", "freed by " + record.actor(e.actor)};
    }
    case Kind::access_executed:
      if (!e.is_write()) return {"access", e.is_accepted() ? "read" : "refused", "read"};
      return {"access", e.is_accepted() ? "" : "refused", std::to_string(e.value())};
    default:
      return {};
  }
}

bool belongs_to(const Lane& lane, const Event& e) {
  if ((lane.kind == "resource") != e.is(Kind::access_executed)) return false;
  if (lane.kind == "resource") return e.resource == lane.resource;
  if (lane.kind == "client") return e.actor == lane.client && e.node == 0;
  return e.node == lane.node &&
         (e.resource == 0 || lane.resource == 0 || e.resource == lane.resource);
}

// Adds the lane's marks. A server has one lane for each Event::entry() of a lock.
void add_marks(Lane& lane, const Record& record, check::Interval shown, int entry = 0) {
  const EventIndex end = index_after(record, shown.end);
  for (EventIndex i = index_after(record, shown.begin - 1); i < end; ++i) {
    const Event& e = record.event(i);
    if (!belongs_to(lane, e) || (e.changes_key() && e.entry() != entry)) continue;
    const auto [kind, variant, label] = mark_style(record, i);
    if (kind.empty()) continue;
    const std::string text = describe(record, e);
    Shape mark{kind, {e.at, e.at}, label, text + "\n" + seconds(e.at), i, e.actor, !label.empty()};
    mark.variant = variant;
    mark.description = text;
    lane.shapes.push_back(std::move(mark));
  }
}

// Adds a bar for each period in which a client or server was paused, down or not replicating.
void add_states(Lane& lane, const Record& record) {
  struct State {
    std::string_view kind;
    const char* label;
    Kind begins, ends, also_ends = Kind::none, or_ends = Kind::none;
    EventIndex since = kNoEvent;
  };
  State states[] = {
      {"paused", "paused", Kind::process_paused, Kind::process_resumed, Kind::process_crashed},
      {"down", "crashed", Kind::process_crashed, Kind::process_started},
      {"paused", "paused", Kind::node_paused, Kind::node_resumed, Kind::node_crashed},
      {"down", "down", Kind::node_crashed, Kind::node_started},
      {"partition", "replication stalled", Kind::replication_held, Kind::replication_resumed,
       Kind::node_promoted, Kind::node_demoted}};
  const auto close = [&](State& state, EventIndex end) {
    const EventIndex since = std::exchange(state.since, kNoEvent);
    if (since == kNoEvent) return;
    add_bar(lane, state.kind, time_between(record, since, end), state.label, since).floats = true;
  };
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    // A link has a bar at both ends. separate_sides() draws a split.
    const bool is_own_link = e.is(Kind::link_down) && lane.client != 0 && e.actor == lane.client &&
                             record.stores_locks(e.node);
    if ((!belongs_to(lane, e) && !is_own_link) || split_behind(record, i) != 0) continue;
    for (State& state : states) {
      if (e.is(state.begins) && state.since == kNoEvent) state.since = i;
      if (e.is(state.ends, state.also_ends, state.or_ends)) close(state, i);
    }
    if (!e.is(Kind::link_down)) continue;
    const EventIndex end =
        std::min(end_of_effect(record, i), record.next({e.kind, e.actor, e.node}, i));
    const std::string client = e.actor == 0 ? "all clients" : record.actor(e.actor);
    const std::string label = "cut off from " + (is_own_link ? record.node(e.node) : client);
    add_bar(lane, "partition", time_between(record, i, end), label, i).floats = true;
  }
  for (State& state : states) close(state, kNoEvent);
}

// Adds a bar for each period in which the server was up as a master, or as a replica of one master.
void add_roles(Lane& lane, const Record& record, NodeId master) {
  EventIndex since = kNoEvent;
  bool is_up = true;
  const auto close = [&](Nanos at) {
    const Nanos begin = since == kNoEvent ? 0 : record.event(since).at;
    if (!is_up || begin == at) return;
    const std::string label = master == 0 ? "master" : "replica of " + record.node(master);
    add_bar(lane, "role-bar", {begin, at}, label, since).variant = master == 0 ? "master" : "";
  };
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool is_back = e.is(Kind::node_started) && !is_up;
    const bool changes_role = e.is(Kind::node_promoted, Kind::node_demoted);
    if (e.node != lane.node || !(changes_role || is_back || e.is(Kind::node_crashed))) continue;
    close(e.at);
    since = i;
    if (changes_role) master = e.is(Kind::node_demoted) ? e.master() : NodeId{0};
    if (!changes_role) is_up = is_back;
  }
  close(record.end);
}

// Adds a bar for each period in which a quorum of masters held the grant's token. As in the
// checker, a crashed server counts until it restarts without the key or is replaced.
void add_backed(Lane& lane, const Record& record, const Grant& grant) {
  const bool has_one_server =
      std::ranges::count(record.history.setup.nodes, false, &history::NodeSetup::guarded) == 1;
  if (!record.history.setup.evidence.server_keys || has_one_server) return;

  const history::LockSetup& setup = *grant.setup;
  check::CellKeys visible;
  visible.reset(record.cells());
  EventIndex since = kNoEvent;
  const auto ends = [&](Nanos at) {
    const check::Interval time{record.event(since).at, at};
    if (!time.empty()) add_bar(lane, "backed", time, "backed by a quorum of servers", since);
    since = kNoEvent;
  };
  const auto first =
      std::ranges::lower_bound(record.changes, std::min(grant.called.event, grant.returned.event),
                               {}, &check::CellChange::event);
  for (const check::CellChange& change : std::span(first, record.changes.end())) {
    if (since == kNoEvent && change.at > std::max(grant.section.end, grant.window.end)) break;
    if (record.lock_of_cell(change.cell) != grant.lock) continue;
    visible.apply(change);
    const std::uint32_t count = record.votes(visible, grant.index);
    if (count >= setup.quorum && since == kNoEvent) since = change.event;
    if (count < setup.quorum && since != kNoEvent) ends(change.at);
  }
  if (since != kNoEvent) ends(record.end);
}

void add_grant(Lane& lane, const Record& record, const Grant& grant, check::Interval shown) {
  const EventIndex crash = record.next({Kind::process_crashed, grant.actor}, grant.called.event);
  const auto [from, to] =
      time_between(record, grant.called.event, std::min(grant.returned.event, crash));
  // The key may outlast the critical section by one TTL.
  if (from > shown.end || std::max(to, grant.section.end) + grant.lease < shown.begin) return;
  std::string lock = record.resource(grant.resource);
  if (grant.setup->has_readers) lock += grant.reads ? " (read)" : " (write)";
  if (grant.called.happened()) {
    add_bar(lane, "waiting", {from, to}, "waiting for " + lock, grant.called.event);
  }
  if (!grant.acquired || grant.outer != grant.index) return;
  add_bar(lane, "section", grant.section,
          grant.fencing_token == 0
              ? fmt::format("holding {}", lock)
              : fmt::format("holding {}, token {}", lock, record.fencing_text(grant.fencing_token)),
          grant.returned.event);
  if (grant.claim != history::Claim::none && !grant.window.empty()) {
    add_bar(lane, "window", grant.window, "valid lease on " + lock, grant.returned.event);
  }
  add_backed(lane, record, grant);
}

// Adds one shape for each deadline that the key had.
void add_key(Lane& lane, const Record& record, const StoredKey& key) {
  const std::string owner = key.setter == 0 ? "?" : record.actor(key.setter);
  const std::string text = fmt::format(
      "{} has {}'s token {}", record.resource(record.history.setup.locks[key.lock].resource), owner,
      token_name(record.history, key.token));
  const std::vector<KeySpan> deadlines = record.deadlines(key);
  Nanos ttl = 1;
  for (const KeySpan& set : deadlines) ttl = std::max(ttl, set.deadline - set.from);
  for (std::size_t i = 0; i < deadlines.size(); ++i) {
    const KeySpan& set = deadlines[i];
    const Nanos end = i + 1 < deadlines.size() ? deadlines[i + 1].from : key.removed.at;
    Shape& shape =
        add_bar(lane, "key", {set.from, std::min(end, key.removed.at)}, text, set.opened);
    shape.label = set.deadline == history::kNoTtl ? owner + ", no TTL" : owner;
    shape.client = key.setter;
    shape.expiry = set.deadline;
    shape.ttl = ttl;
  }
}

// Returns the fault's number and a word or two, such as "F1: pause".
std::string fault_label(const Record& record, const Event& fired) {
  if (record.is_split(fired.fault_number())) {
    return fmt::format("F{}: network split", fired.fault_number());
  }

  using enum history::Symptom;
  static const std::map<history::Symptom, std::string_view> words{
      {paused, "pause"},       {crashed, "crash"},       {started, "restart"},
      {promoted, "failover"},  {clock_changed, "clock"}, {partitioned, "partition"},
      {disconnected, "reset"}, {slow_replies, "delay"}};
  const auto word = words.find(fired.symptom());
  if (word != words.end()) return fmt::format("F{}: {}", fired.fault_number(), word->second);

  // Each remaining symptom belongs to several kinds of fault, so use the start of the fault's
  // description instead.
  constexpr std::size_t kColumns = 22;
  return shortened(fault_name(record.history, fired.fault_number()), kColumns);
}

}  // namespace

std::vector<Lane> client_lanes(const Record& record, check::Interval shown) {
  std::vector<Lane> lanes;
  for (const history::ActorId actor : record.history.setup.clients) {
    Lane& lane = lanes.emplace_back(Lane{"client", record.actor(actor), "", actor});
    for (const Grant& grant : record.all_grants()) {
      if (grant.actor == actor) add_grant(lane, record, grant, shown);
    }
    add_states(lane, record);
    add_marks(lane, record, shown);
  }
  return lanes;
}

std::vector<Lane> resource_lanes(const Record& record, check::Interval shown) {
  std::vector<Lane> lanes;
  const history::Setup& setup = record.history.setup;
  const auto server = std::ranges::find(setup.nodes, true, &history::NodeSetup::guarded);
  for (const history::ResourceId id : setup.guarded) {
    Lane& lane = lanes.emplace_back(Lane{"resource", record.resource(id), "resource"});
    lane.resource = id;
    // A message names only its server, so it can point to a resource only if that is the only one.
    if (server != setup.nodes.end() && setup.guarded.size() == 1) lane.node = server->node;
    add_marks(lane, record, shown);
  }
  return lanes;
}

std::vector<Lane> server_lanes(const Record& record, check::Interval shown) {
  std::vector<Lane> lanes;
  const bool has_replicas =
      std::ranges::any_of(record.history.setup.nodes,
                          [](const history::NodeSetup& one) { return one.replica_of != 0; });
  for (const history::NodeSetup& setup : record.history.setup.nodes) {
    if (setup.guarded) continue;
    Lane server{.kind = "server", .title = record.node(setup.node), .node = setup.node};
    if (has_replicas) add_roles(server, record, setup.replica_of);
    add_states(server, record);
    std::map<std::pair<history::ResourceId, int>, Lane> locks;  // By lock and entry.
    for (const StoredKey& key : record.keys) {
      if (key.node != setup.node || key.removed.at < shown.begin || key.set.at > shown.end) {
        continue;
      }
      const history::ResourceId lock = record.history.setup.locks[key.lock].resource;
      add_key(locks.try_emplace({lock, key.entry}, server).first->second, record, key);
    }
    if (locks.empty()) locks[{}] = server;
    for (auto& [place, lane] : locks) {
      const auto [lock, entry] = place;
      lane.resource = lock;
      if (locks.size() > 1) lane.subtitle = record.resource(lock);
      if (entry > 0) lane.subtitle += fmt::format(", key {}", entry + 1);
      add_marks(lane, record, shown, entry);
      lanes.push_back(std::move(lane));
    }
  }
  return lanes;
}

std::vector<Lane> sentinel_lanes(const Record& record, check::Interval shown) {
  std::vector<Lane> lanes;
  for (std::uint32_t id = 1; id < record.history.nodes.size(); ++id) {
    const auto node = static_cast<NodeId>(id);
    if (!is_sentinel(record, node)) continue;
    Lane lane{.kind = "server", .title = record.node(node), .subtitle = "Sentinel", .node = node};
    add_states(lane, record);
    add_marks(lane, record, shown);

    // Only the fault itself records that a Sentinel's link to another node is down or slow.
    for (EventIndex i = 0; i < record.history.events.size(); ++i) {
      const Event& e = record.event(i);
      if (!e.is(Kind::fault_fired) || e.node != node || e.peer() == 0) continue;
      const bool is_cut = e.symptom() == history::Symptom::partitioned;
      if (!is_cut && e.symptom() != history::Symptom::slow_replies) continue;
      const std::string label =
          (is_cut ? "cut off from " : "slow link to ") + record.node(e.peer());
      add_bar(lane, "partition", time_between(record, i, end_of_effect(record, i)), label, i)
          .floats = true;
    }
    lanes.push_back(std::move(lane));
  }
  return lanes;
}

Lane sentinel_decisions(const Record& record) {
  Lane lane{.kind = "server", .title = "Sentinels"};
  if (sentinel_lanes(record, {}).empty()) return lane;

  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::master_changed)) continue;
    // A promote fault redirects the clients by itself, at the instant at which it fires.
    const auto is_its_fault = [&](const Event& other) {
      return other.is(Kind::fault_fired) && other.node == e.node && other.at == e.at;
    };
    if (std::ranges::any_of(record.history.events, is_its_fault)) continue;

    const std::string text = "announce " + record.node(e.node) + " as master";
    Shape& mark = add_bar(lane, "mark", {e.at, e.at}, text, i);
    mark.floats = true;
    mark.variant = "role";
  }
  return lane;
}

std::vector<Lane> fault_lanes(const Record& record) {
  std::map<std::int64_t, Lane> lanes;
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::fault_fired) continue;
    const EventIndex end = end_of_effect(record, i);
    const bool is_band = end != kNoEvent || record.is_split(e.fault_number());
    Shape fault{"fault", time_between(record, i, is_band ? end : i), fault_label(record, e),
                fault_name(record.history, e.fault_number()) + "\n" + seconds(e.at), i};
    if (end != kNoEvent) fault.tooltip += " to " + seconds(fault.time.end);
    fault.floats = true;
    lanes.try_emplace(e.fault_number(), Lane{"faults", "fault"})
        .first->second.shapes.push_back(std::move(fault));
  }
  const auto in_order = std::views::values(lanes);
  return {in_order.begin(), in_order.end()};
}

void separate_sides(Picture& picture, const Record& record) {
  EventIndex split = kNoEvent;
  for (EventIndex i = 0; i < index_after(record, picture.shown.end); ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::fault_fired) && record.is_split(e.fault_number()) &&
        time_between(record, i, end_of_effect(record, i)).end >= picture.shown.begin) {
      split = i;
    }
  }
  if (split == kNoEvent) return;

  std::set<std::set<std::string>> cut_links;
  std::set<std::string> hosts;
  for (const Event& e : record.history.events) {
    if (!e.is(Kind::hosts_separated) || e.fault_number() != record.event(split).fault_number()) {
      continue;
    }
    const std::set<std::string> ends{record.node(e.node),
                                     e.actor != 0 ? record.actor(e.actor) : record.node(e.peer())};
    cut_links.insert(ends);
    hosts.insert(ends.begin(), ends.end());
  }

  // A side begins with a server, and gets each host that still reaches it. Other lanes stay on top.
  std::vector<std::vector<Lane>> sides(1);
  std::vector<Lane> lanes = std::exchange(picture.lanes, {});
  const auto host_of = [&](const Lane& lane) {
    return lane.client != 0 ? record.actor(record.history.setup.process_of(lane.client))
                            : record.node(lane.node);
  };
  std::ranges::stable_partition(lanes, [](const Lane& lane) { return lane.client == 0; });
  for (Lane& lane : lanes) {
    if (!hosts.contains(host_of(lane))) {
      sides.front().push_back(std::move(lane));
      continue;
    }
    auto side = std::find_if(sides.begin() + 1, sides.end(), [&](const std::vector<Lane>& one) {
      return !cut_links.contains({host_of(one.front()), host_of(lane)});
    });
    if (side == sides.end()) side = sides.emplace(side);
    side->push_back(std::move(lane));
  }

  const check::Interval time = time_between(record, split, end_of_effect(record, split));
  picture.lanes = std::move(sides.front());
  for (std::size_t i = 1; i < sides.size(); ++i) {
    Lane& border = picture.lanes.emplace_back(Lane{"side", fmt::format("side {}", i)});
    add_bar(border, "split", time, "cut off from the rest", split).floats = true;
    std::ranges::stable_partition(sides[i], [](const Lane& lane) { return lane.client != 0; });
    for (Lane& lane : sides[i]) {
      add_bar(lane, "in-side", time, "", kNoEvent).tooltip.clear();
      picture.lanes.push_back(std::move(lane));
    }
  }
}

}  // namespace holdfast::report
