#include "reports/render/picture.h"

#include <fmt/format.h>

#include <algorithm>

#include "reports/explain/explain.h"
#include "reports/explain/invariants.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::Nanos;

int lane_of_client(const Picture& picture, const Record& record, history::ActorId actor) {
  const int colour = colour_of(record.history, actor);
  for (std::size_t i = 0; i < picture.lanes.size(); ++i) {
    const Lane& lane = picture.lanes[i];
    if (colour != 0 && lane.kind == LaneKind::client && lane.colour == colour) {
      return static_cast<int>(i);
    }
  }
  return -1;
}

Highlight highlight(const Picture& picture, const Record& record, const check::Witness& witness,
                    check::Invariant invariant) {
  Highlight light{.from = witness.overlap.begin, .to = witness.overlap.end};
  const Explainer entry = explainer(invariant);
  light.label = entry.label.empty() ? check::name(invariant) : entry.label;
  if (light.to > light.from) light.label += " " + span(light.to - light.from);
  const auto add_client = [&](history::ActorId actor) {
    const int lane = lane_of_client(picture, record, actor);
    if (lane >= 0) light.lanes.push_back(lane);
  };
  if (entry.lanes.first) add_client(witness.first_actor);
  if (entry.lanes.second) add_client(witness.second_actor);
  const std::string node = node_name(record.history, witness.node);
  const std::string resource = resource_name(record.history, witness.resource);
  for (std::size_t i = 0; i < picture.lanes.size(); ++i) {
    const Lane& lane = picture.lanes[i];
    const bool server = entry.lanes.node && lane.kind == LaneKind::server && lane.title == node;
    const bool guarded =
        entry.lanes.resource && lane.kind == LaneKind::resource && lane.title == resource;
    if (server || guarded) light.lanes.push_back(static_cast<int>(i));
  }
  std::sort(light.lanes.begin(), light.lanes.end());
  return light;
}

// Returns the time range that covers the violation and its causes, plus a margin.
check::Interval shown(const Record& record, const Explanation& explanation,
                      const check::Witness& witness) {
  Nanos from = std::min(witness.first.begin, witness.overlap.begin);
  Nanos to = std::max(witness.overlap.end, witness.overlap.begin);
  for (const Cause& cause : explanation.causes) {
    from = std::min(from, cause.at);
    to = std::max(to, cause.at);
  }
  // Include the ends of both intervals, unless that would double the range.
  for (const Nanos end : {witness.first.end, witness.second.end}) {
    if (end > to && end - from < 2 * (to - from)) to = end;
  }
  const Nanos margin = std::max<Nanos>((to - from) / 20, 1'000'000);
  check::Interval window{std::max<Nanos>(0, from - margin), to + margin};
  if (window.begin < 2 * margin) window.begin = 0;
  window.end = std::max(std::min(window.end, record.end), to);
  if (window.end <= window.begin) window.end = window.begin + 1'000'000;
  return window;
}

// Narrows a time range around `focus` until few enough shapes remain to be told apart.
check::Interval narrowed(const Record& record, check::Interval range, Nanos focus) {
  constexpr std::ptrdiff_t kMaxEventsPerSide = 400;
  using enum history::Kind;
  std::vector<Nanos> drawn;
  for (const history::Event& e : record.history.events) {
    const bool has_shape =
        e.is(acquire_returned, access_executed, key_set, key_ttl_changed, fault_fired);
    if (has_shape && e.at >= range.begin && e.at <= range.end) drawn.push_back(e.at);
  }
  const auto middle = std::ranges::lower_bound(drawn, focus);
  if (middle - drawn.begin() > kMaxEventsPerSide) range.begin = *(middle - kMaxEventsPerSide);
  if (drawn.end() - middle > kMaxEventsPerSide) range.end = *(middle + kMaxEventsPerSide);
  return range;
}

std::vector<Nanos> interest(const Picture& picture) {
  std::vector<Nanos> at;
  at.reserve(picture.causes.size() + 2 * picture.highlights.size());
  for (const Mark& cause : picture.causes) at.push_back(cause.at);
  for (const Highlight& light : picture.highlights) {
    at.push_back(light.from);
    at.push_back(light.to);
  }
  for (const Lane& lane : picture.lanes) {
    for (const Bar& bar : lane.bars) {
      at.push_back(bar.from);
      at.push_back(bar.to);
    }
    for (const Wedge& wedge : lane.wedges) {
      at.push_back(wedge.from);
      at.push_back(wedge.to);
    }
    for (const Mark& mark : lane.marks) at.push_back(mark.at);
  }
  std::sort(at.begin(), at.end());
  at.erase(std::unique(at.begin(), at.end()), at.end());
  std::erase_if(at,
                [&picture](Nanos t) { return t < picture.shown.begin || t > picture.shown.end; });
  return at;
}

// Removes or trims everything outside the displayed time range.
void clip(Picture& picture) {
  const check::Interval& window = picture.shown;
  const auto outside = [&window](const auto& thing) {
    return thing.to < window.begin || thing.from > window.end;
  };
  const auto hidden = [&window](const Mark& mark) {
    return mark.at < window.begin || mark.at > window.end;
  };
  for (Lane& lane : picture.lanes) {
    std::erase_if(lane.bars, outside);
    std::erase_if(lane.wedges, outside);
    std::erase_if(lane.marks, hidden);
    for (Bar& bar : lane.bars) {
      bar.from = std::max(bar.from, window.begin);
      bar.to = std::min(bar.to, window.end);
    }
    for (Wedge& wedge : lane.wedges) {
      wedge.from = std::max(wedge.from, window.begin);
      wedge.to = std::min(wedge.to, window.end);
    }
  }
  std::erase_if(picture.causes, hidden);
  for (Highlight& light : picture.highlights) {
    light.from = std::clamp(light.from, window.begin, window.end);
    light.to = std::clamp(light.to, window.begin, window.end);
  }
}

}  // namespace

Picture make_picture(const Record& record, const check::CheckResult& check_result,
                     const Explanation& explanation) {
  Picture picture;
  picture.run_end = record.end;
  picture.shown = {0, std::max<Nanos>(record.end, 1)};
  const check::Witness* witness = nullptr;
  if (!check_result[explanation.invariant].witnesses.empty()) {
    witness = &primary_witness(check_result, explanation.invariant);
    picture.shown = narrowed(record, shown(record, explanation, *witness), witness->overlap.begin);
  }
  picture.lanes.push_back(fault_lane(record));
  const std::vector<Lane> clients = client_lanes(record, picture.shown);
  picture.lanes.insert(picture.lanes.end(), clients.begin(), clients.end());
  for (Lane& lane : resource_lanes(record, picture.shown, picture.lanes))
    picture.lanes.push_back(std::move(lane));
  for (Lane& lane : server_lanes(record, picture.shown)) picture.lanes.push_back(std::move(lane));
  if (witness != nullptr) {
    picture.highlights.push_back(highlight(picture, record, *witness, explanation.invariant));
  }
  int number = 0;
  for (const Cause& cause : explanation.causes) {
    picture.causes.push_back({.kind = MarkKind::cause,
                              .at = cause.at,
                              .label = fmt::format("{}", ++number),
                              .tooltip = cause.text,
                              .event = cause.event});
  }
  clip(picture);
  picture.interest = interest(picture);
  return picture;
}

}  // namespace holdfast::report
