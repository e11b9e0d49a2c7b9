// Builds the lanes of servers and faults.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>

#include "reports/explain/causes.h"
#include "reports/explain/effects.h"
#include "reports/explain/text.h"
#include "reports/render/picture.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;
using history::NodeId;
using history::ResourceId;

void add_keys(Lane& lane, const Record& record, const std::vector<const StoredKey*>& keys) {
  for (const StoredKey* key : keys) {
    const StoredKey& stored = *key;
    Wedge wedge{
        .from = stored.from, .to = stored.until, .colour = colour_of(record.history, stored.actor)};
    wedge.deadlines = stored.deadlines;
    const std::string client_name =
        stored.actor == 0 ? "?" : actor_name(record.history, stored.actor);
    const bool no_ttl = stored.deadlines.back().deadline == -1;
    wedge.label = no_ttl ? client_name + ", no TTL" : client_name;
    const std::string ended = stored.end == kNoEvent
                                  ? "; still present at the end of the run"
                                  : "; then: " + describe(record.history, record.event(stored.end));
    wedge.tooltip = fmt::format("{} held {} with {}'s token {} from {} to {}{}", lane.title,
                                resource_name(record.history, stored.resource), client_name,
                                token_name(record.history, stored.token), seconds(stored.from),
                                seconds(stored.until), ended);
    wedge.event = stored.set;
    lane.wedges.push_back(std::move(wedge));
  }
}

// Returns true if the client deleted its own key.
bool own_key(const Record& record, const Event& deletion) {
  const auto index = static_cast<EventIndex>(&deletion - record.history.events.data());
  const StoredKey* stored = record.held_at(deletion.node, deletion.resource, index);
  return stored != nullptr && stored->actor == deletion.actor;
}

// Sets `kind` and returns true if the event is shown as a mark on a server's lane.
bool mark_kind(const Record& record, const Event& e, MarkKind& kind) {
  switch (e.kind) {
    case Kind::clock_stepped:
    case Kind::clock_rate:
      kind = MarkKind::clock;
      return true;
    case Kind::node_promoted:
    case Kind::node_demoted:
      kind = MarkKind::promoted;
      return true;
    case Kind::write_lost:
    case Kind::key_dropped:
      kind = MarkKind::lost;
      return true;
    case Kind::key_expired:
      kind = MarkKind::expired;
      return true;
    case Kind::key_deleted:
      kind = MarkKind::removed;
      if (own_key(record, e)) return true;
      kind = MarkKind::deleted;
      return e.actor != 0;
    default:
      return false;
  }
}

std::string mark_label(const Record& record, const Event& e) {
  switch (e.kind) {
    case Kind::clock_stepped:
      return fmt::format("{}{}", e.clock_step() < 0 ? "" : "+", span(e.clock_step()));
    case Kind::clock_rate:
      return rate(e.drift_ppm());
    case Kind::node_promoted:
      return "master";
    case Kind::node_demoted:
      return "replica";
    case Kind::write_lost:
    case Kind::key_dropped:
      return "lost";
    case Kind::key_deleted:
      return own_key(record, e) ? "" : "DEL by " + actor_name(record.history, e.actor);
    default:
      return "";
  }
}

void add_marks(Lane& lane, const Record& record, NodeId node, ResourceId lock,
               check::Interval shown) {
  const EventIndex end = index_after(record, shown.end);
  for (EventIndex i = index_after(record, shown.begin - 1); i < end; ++i) {
    const Event& e = record.event(i);
    if (e.node != node || (e.resource != 0 && lock != 0 && e.resource != lock)) continue;
    MarkKind kind = MarkKind::cause;
    if (!mark_kind(record, e, kind)) continue;
    lane.marks.push_back(
        {.kind = kind,
         .at = e.at,
         .colour = colour_of(record.history, e.actor),
         .label = mark_label(record, e),
         .tooltip = fmt::format("{} at {}", describe(record.history, e), seconds(e.at)),
         .event = i});
  }
}

// A server state that is drawn as a bar, and the events that start and end it.
struct Span {
  Kind begins, ends;
  BarKind bar;
  std::string_view label;
};

void add_states(Lane& lane, const Record& record, NodeId node) {
  constexpr Span kSpans[] = {
      {Kind::node_paused, Kind::node_resumed, BarKind::paused, "paused"},
      {Kind::node_crashed, Kind::node_started, BarKind::down, "down"},
      {Kind::replication_held, Kind::replication_resumed, BarKind::link, "replication stalled"}};
  for (const Span& span_of : kSpans) {
    EventIndex since = kNoEvent;
    const auto close = [&](Nanos to) {
      Bar bar{.kind = span_of.bar, .from = record.event(since).at, .to = to};
      bar.label = std::string(span_of.label);
      bar.tooltip =
          fmt::format("{} {}: {} to {}", lane.title, bar.label, seconds(bar.from), seconds(to));
      bar.event = since;
      lane.bars.push_back(std::move(bar));
      since = kNoEvent;
    };
    for (EventIndex i = 0; i < record.history.events.size(); ++i) {
      const Event& e = record.event(i);
      if (e.node != node) continue;
      if (e.kind == span_of.begins && since == kNoEvent) since = i;
      if (e.kind == span_of.ends && since != kNoEvent) close(e.at);
    }
    if (since != kNoEvent) close(record.end);
  }
}

// Adds a bar for each partition between a client and the server.
void add_partitions(Lane& lane, const Record& record, NodeId node) {
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& cut = record.event(i);
    if (cut.kind != Kind::link_down || cut.node != node) continue;
    Bar bar{.kind = BarKind::link, .from = cut.at, .to = record.end};
    const EventIndex end =
        std::min(end_of_effect(record, i), record.next({cut.kind, cut.actor, node}, i));
    if (end != kNoEvent) bar.to = record.event(end).at;
    bar.label = actor_name(record.history, cut.actor) + " partitioned";
    bar.tooltip = fmt::format("{}: {} to {}", describe(record.history, cut), seconds(bar.from),
                              seconds(bar.to));
    bar.event = i;
    lane.bars.push_back(std::move(bar));
  }
}

}  // namespace

std::vector<Lane> server_lanes(const Record& record, check::Interval shown) {
  std::vector<Lane> lanes;
  for (const history::NodeSetup& setup : record.history.setup.nodes) {
    if (setup.guarded) continue;
    Lane server{.kind = LaneKind::server, .title = node_name(record.history, setup.node)};
    if (setup.replica_of != 0)
      server.subtitle = "replica of " + node_name(record.history, setup.replica_of);
    add_states(server, record, setup.node);
    add_partitions(server, record, setup.node);
    std::map<ResourceId, std::vector<const StoredKey*>> locks;
    for (const StoredKey& stored : record.keys) {
      if (stored.node != setup.node || stored.until < shown.begin || stored.from > shown.end)
        continue;
      locks[stored.resource].push_back(&stored);
    }
    if (locks.empty()) locks.emplace();
    for (const auto& [lock, keys] : locks) {
      Lane lane = server;
      if (locks.size() > 1) lane.subtitle = resource_name(record.history, lock);
      add_keys(lane, record, keys);
      add_marks(lane, record, setup.node, lock, shown);
      lanes.push_back(std::move(lane));
    }
  }
  return lanes;
}

Lane fault_lane(const Record& record) {
  Lane lane{.kind = LaneKind::faults, .title = "faults"};
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::fault_fired) continue;
    const std::string label = fmt::format("F{}", e.fault_number());
    const std::string tooltip =
        fmt::format("{} at {}", fault_name(record.history, e.fault_number()), seconds(e.at));
    lane.marks.push_back(
        {.kind = MarkKind::fault, .at = e.at, .label = label, .tooltip = tooltip, .event = i});
    if (const EventIndex ended = end_of_effect(record, i); ended != kNoEvent) {
      const Event& end = record.event(ended);
      Bar bar{.kind = BarKind::fault, .from = e.at, .to = end.at};
      bar.label = label;
      bar.tooltip = fmt::format("{}, until {}", tooltip, seconds(end.at));
      bar.event = i;
      lane.bars.push_back(std::move(bar));
    }
  }
  // The order of simultaneous faults depends on the seed, so sort them by number.
  std::sort(lane.marks.begin(), lane.marks.end(), [](const Mark& a, const Mark& b) {
    return std::tuple(a.at, a.label.size(), a.label) < std::tuple(b.at, b.label.size(), b.label);
  });
  return lane;
}

}  // namespace holdfast::report
