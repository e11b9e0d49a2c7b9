// Builds the lanes of clients and guarded resources.
#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>

#include "reports/explain/causes.h"
#include "reports/explain/key_loss.h"
#include "reports/explain/text.h"
#include "reports/render/picture.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;

std::string from_to(Nanos from, Nanos to) {
  return fmt::format("{} to {} ({})", seconds(from), seconds(to), span(to - from));
}

void add_bar(Lane& lane, BarKind kind, check::Interval time, std::string label, EventIndex event) {
  if (time.end < time.begin) return;
  Bar bar{.kind = kind, .from = time.begin, .to = time.end, .colour = lane.colour};
  bar.tooltip = fmt::format("{} {}: {}", lane.title, label, from_to(time.begin, time.end));
  bar.label = std::move(label);
  bar.event = event;
  lane.bars.push_back(std::move(bar));
}

// Adds a bar for each period in which a quorum of masters held the grant's token. As in the
// checker, a crashed server counts until it restarts without the key or is replaced.
void add_backed(Lane& lane, const Record& record, const Grant& grant) {
  const check::Timeline& timeline = record.timeline;
  const check::GrantIndex index = timeline.find(grant.actor, grant.id);
  if (index == 0 || !record.history.setup.evidence.server_keys) return;
  const check::LockIndex lock = timeline.grants[index].lock;
  const history::LockSetup& setup = record.history.setup.locks[lock];
  std::vector<bool> votes(setup.nodes.size());
  EventIndex since = kNoEvent;
  const auto ends = [&](Nanos at) {
    const check::Interval time{record.event(since).at, at};
    if (!time.empty()) {
      add_bar(lane, BarKind::backed, time, "backed by a quorum of servers", since);
    }
    since = kNoEvent;
  };
  const auto first = std::ranges::lower_bound(
      timeline.changes, std::min(grant.called, grant.returned), {}, &check::CellChange::event);
  for (const check::CellChange& change : std::span(first, timeline.changes.end())) {
    if (since == kNoEvent && change.at > std::max(grant.section.end, grant.window.end)) break;
    if (timeline.lock_of_cell(change.cell) != lock) continue;
    votes[change.cell - timeline.first_cell(lock)] =
        change.span != 0 && timeline.backs(timeline.key_spans[change.span], index);
    const auto count = static_cast<std::uint32_t>(std::count(votes.begin(), votes.end(), true));
    if (count >= setup.quorum && since == kNoEvent) since = change.event;
    if (count < setup.quorum && since != kNoEvent) ends(change.at);
  }
  if (since != kNoEvent) ends(record.end);
}

void add_grant(Lane& lane, const Record& record, const Grant& grant, check::Interval shown) {
  const EventIndex crash = record.next({Kind::process_crashed, grant.actor}, grant.called);
  const EventIndex returned = std::min(grant.returned, crash);
  const Nanos to = returned == kNoEvent ? record.end : record.event(returned).at;
  const Nanos from = grant.called == kNoEvent ? to : record.event(grant.called).at;
  // The key may outlast the critical section by one TTL.
  if (from > shown.end || std::max(to, grant.section.end) + ttl_of(record, grant) < shown.begin)
    return;
  const std::string lock = resource_name(record.history, grant.resource);
  if (grant.called != kNoEvent)
    add_bar(lane, BarKind::waiting, {from, to}, "waiting for " + lock, grant.called);
  if (!grant.acquired || grant.nested) return;
  add_bar(lane, BarKind::section, grant.section,
          grant.fencing == 0 ? fmt::format("holding {}", lock)
                             : fmt::format("holding {}, token {}", lock, grant.fencing),
          grant.returned);
  add_bar(lane, BarKind::window, grant.window, "valid lease on " + lock, grant.returned);
  add_backed(lane, record, grant);
}

void add_process_states(Lane& lane, const Record& record, history::ActorId actor) {
  EventIndex paused = kNoEvent;
  EventIndex dead = kNoEvent;
  const auto close = [&](EventIndex& since, BarKind kind, std::string label, Nanos to) {
    if (since != kNoEvent) {
      add_bar(lane, kind, {record.event(since).at, to}, std::move(label), since);
    }
    since = kNoEvent;
  };
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.actor != actor) continue;
    if (e.kind == Kind::process_paused && paused == kNoEvent) paused = i;
    if (e.kind == Kind::process_resumed) close(paused, BarKind::paused, "paused", e.at);
    if (e.kind == Kind::process_crashed) {
      close(paused, BarKind::paused, "paused", e.at);
      dead = i;
    }
    if (e.kind == Kind::process_started) close(dead, BarKind::down, "crashed", e.at);
    if (e.kind == Kind::loss_notified) {
      lane.marks.push_back(
          {.kind = MarkKind::notified,
           .at = e.at,
           .colour = lane.colour,
           .label = "loss notified",
           .tooltip = fmt::format("{} at {}", describe(record.history, e), seconds(e.at)),
           .event = i});
    }
    if (e.kind == Kind::clock_stepped || e.kind == Kind::clock_rate) {
      lane.marks.push_back(
          {.kind = MarkKind::clock,
           .at = e.at,
           .label = e.kind == Kind::clock_rate
                        ? rate(e.drift_ppm())
                        : fmt::format("{}{}", e.clock_step() < 0 ? "" : "+", span(e.clock_step())),
           .tooltip = fmt::format("{} at {}", describe(record.history, e), seconds(e.at)),
           .event = i});
    }
  }
  close(paused, BarKind::paused, "paused", record.end);
  close(dead, BarKind::down, "crashed", record.end);
}

// Returns the request event that matches an access_executed event, or kNoEvent.
EventIndex request_of(const Record& record, EventIndex executed) {
  const Event& done = record.event(executed);
  const Kind wanted = done.is_write() ? Kind::write_sent : Kind::read_sent;
  for (EventIndex i = executed; i-- > 0;) {
    const Event& e = record.event(i);
    if (e.kind == wanted && e.actor == done.actor && e.resource == done.resource &&
        (wanted == Kind::read_sent || e.value() == done.value())) {
      return i;
    }
  }
  return kNoEvent;
}

Mark access_mark(const Record& record, EventIndex index, const std::vector<Lane>& clients) {
  const Event& e = record.event(index);
  const bool write = e.is_write();
  const bool accepted = e.is_accepted();
  Mark mark{.kind = write ? (accepted ? MarkKind::write_accepted : MarkKind::write_refused)
                          : (accepted ? MarkKind::read_accepted : MarkKind::read_refused),
            .at = e.at,
            .colour = colour_of(record.history, e.actor)};
  mark.label = write ? fmt::format("{}", e.value()) : "r";
  mark.tooltip = fmt::format("{} at {}", describe(record.history, e), seconds(e.at));
  mark.event = index;
  const EventIndex request = request_of(record, index);
  if (request != kNoEvent) mark.sent = record.event(request).at;
  const std::string client_name = actor_name(record.history, e.actor);
  for (std::size_t i = 0; i < clients.size(); ++i) {
    if (clients[i].title == client_name) mark.sender = static_cast<int>(i);
  }
  return mark;
}

}  // namespace

int colour_of(const history::History& history, history::ActorId actor) {
  const auto& clients = history.setup.clients;
  const auto it = std::find(clients.begin(), clients.end(), actor);
  if (actor == 0 || it == clients.end()) return 0;
  return static_cast<int>(it - clients.begin()) + 1;
}

std::vector<Lane> client_lanes(const Record& record, check::Interval shown) {
  std::vector<Lane> lanes;
  for (const history::ActorId actor : record.history.setup.clients) {
    Lane lane{.kind = LaneKind::client, .title = actor_name(record.history, actor)};
    lane.colour = colour_of(record.history, actor);
    for (const Grant& grant : record.grants) {
      if (grant.id != 0 && grant.actor == actor) add_grant(lane, record, grant, shown);
    }
    add_process_states(lane, record, actor);
    lanes.push_back(std::move(lane));
  }
  return lanes;
}

std::vector<Lane> resource_lanes(const Record& record, check::Interval shown,
                                 const std::vector<Lane>& clients) {
  std::vector<Lane> lanes;
  for (const history::ResourceId resource : record.history.setup.guarded) {
    Lane lane{.kind = LaneKind::resource, .title = resource_name(record.history, resource)};
    lane.subtitle = "guarded resource";
    const EventIndex end = index_after(record, shown.end);
    for (EventIndex i = index_after(record, shown.begin - 1); i < end; ++i) {
      const Event& e = record.event(i);
      if (e.kind != Kind::access_executed || e.resource != resource) continue;
      lane.marks.push_back(access_mark(record, i, clients));
    }
    lanes.push_back(std::move(lane));
  }
  return lanes;
}

}  // namespace holdfast::report
