#include "scenarios/src/worlds/live/live_history.h"

#include <algorithm>
#include <tuple>

#include "scenarios/src/clients/recorder.h"
#include "sim/core/message_log.h"

namespace holdfast::live {

using history::Event;
using history::Kind;

LiveHistory::LiveHistory(history::History& history, Instant start)
    : history_(history), start_(start) {}

void LiveHistory::put(std::int64_t at, Event event) {
  entries_.push_back({at, entries_.size(), event});
}

void LiveHistory::add(Instant at, Event event) { put((at - start_).count(), event); }

void LiveHistory::add(Instant at, Event event, const std::string& note) {
  history_.notes.push_back(note);
  event.note = static_cast<std::uint32_t>(history_.notes.size() - 1);
  add(at, event);
}

void LiveHistory::add(history::ActorId actor, const ClientLine& line) {
  Event event = line.event();
  event.actor = clients::caller_of(event, actor);
  event.resource = static_cast<history::ResourceId>(history_.resources.find(line.resource));
  event.token = line.token.empty() ? 0 : history_.tokens.intern(line.token);

  // Clients report times as CLOCK_BOOTTIME. Make them relative to the start of the run.
  const std::int64_t start = start_.time_since_epoch().count();
  if (event.is(Kind::validity_checked, Kind::valid_until, Kind::valid_until_reached) &&
      event.validity_end() != kCancelWatch) {
    event.set_validity_end(event.validity_end() - start);
  }
  if (event.kind == Kind::held_returned) event.set_called_at(event.called_at() - start);

  if (!line.note.empty()) return add(Instant(Duration(line.at)), event, line.note);
  put(line.at - start, event);
}

void LiveHistory::add(history::Message command) {
  auto& all = history_.messages;
  if (command.sent < 0 || all.size() == sim::MessageLog::kCapacity) return;
  all.insert(std::ranges::upper_bound(all, command.sent, {}, &history::Message::sent),
             std::move(command));
}

// Replaces the clients' watch requests (see kCancelWatch) with a valid_until_reached event at the
// end of each validity window. A later request for the same grant, or a crash of the client,
// cancels the pending event. The entries must be sorted, and need sorting again afterwards.
void LiveHistory::emit_validity_ends() {
  std::vector<Entry> kept;
  std::vector<Watch> watches;  // The validity windows that have not ended yet.
  const auto reached = [&](std::size_t index) {
    Event event;
    event.kind = Kind::valid_until_reached;
    event.actor = watches[index].actor;
    event.grant = watches[index].grant;
    event.resource = watches[index].resource;
    kept.push_back({watches[index].at, kept.size(), event});
    watches.erase(watches.begin() + static_cast<std::ptrdiff_t>(index));
  };
  const auto fire_until = [&](std::int64_t now) {
    for (std::size_t i = 0; i < watches.size();) {
      if (watches[i].at <= now) {
        reached(i);
      } else {
        ++i;
      }
    }
  };

  for (const Entry& entry : entries_) {
    fire_until(entry.at);
    const Event& event = entry.event;
    const bool is_request = event.kind == Kind::valid_until_reached;
    if (!is_request) kept.push_back({entry.at, kept.size(), event});

    if (is_request || event.kind == Kind::process_crashed) {
      std::erase_if(watches, [&](const Watch& watch) {
        if (!is_request) return history_.setup.process_of(watch.actor) == event.actor;
        return watch.actor == event.actor && watch.grant == event.grant;
      });
    }
    if (is_request && event.validity_end() != kCancelWatch) {
      watches.push_back(
          {event.actor, event.grant, event.resource, std::max(event.validity_end(), entry.at)});
    }
  }

  // A window that outlasts the run gets no event.
  fire_until(entries_.empty() ? 0 : entries_.back().at);
  entries_ = std::move(kept);
}

void LiveHistory::finish(Instant end, history::RunEnd how) {
  Event last;
  last.kind = Kind::run_ended;
  last.set_run_end(how);
  const auto in_order = [](const Entry& a, const Entry& b) {
    return std::tie(a.at, a.order) < std::tie(b.at, b.order);
  };

  if (how == history::RunEnd::time_limit) {
    // The clients were killed in mid-operation, so the record after the limit is incomplete.
    std::erase_if(entries_, [&](const Entry& entry) { return start_ + Duration(entry.at) > end; });
  }
  put((end - start_).count(), last);

  std::sort(entries_.begin(), entries_.end(), in_order);
  emit_validity_ends();
  std::sort(entries_.begin(), entries_.end(), in_order);

  history_.events.clear();
  for (const Entry& entry : entries_) {
    Event event = entry.event;
    event.at = entry.at;
    event.seq = static_cast<std::uint32_t>(history_.events.size());
    history_.events.push_back(event);
  }
}

}  // namespace holdfast::live
