#include "reports/render/picture.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "reports/explain/explain.h"
#include "reports/explain/explainers.h"
#include "reports/explain/failover.h"
#include "reports/render/escape.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

// Marks the violation on the lanes that it involves, and returns a lane that names it.
Lane mark_violation(Picture& picture, const Record& record, const check::Finding& finding,
                    check::Check check) {
  const Explainer entry = explainer(check);
  const check::Interval time = picture.violation = finding.overlap;
  std::string label(entry.label.empty() ? check::info(check).harm : entry.label);
  if (!time.empty()) label += " " + span(time.length());
  std::vector<history::ActorId> clients;
  if (entry.lanes.first) clients.push_back(finding.first_actor);
  if (entry.lanes.second) clients.push_back(finding.second_actor);
  if (entry.is_overlap) {
    for (const Grant* holder : holders_of(record, finding)) clients.push_back(holder->actor);
  }
  for (Lane& lane : picture.lanes) {
    const bool is_client = lane.kind == "client" && contains(clients, lane.client);
    const bool is_server = entry.lanes.node && lane.kind == "server" && lane.node == finding.node;
    const bool is_resource =
        entry.lanes.resource && lane.kind == "resource" && lane.resource == finding.resource;
    if (is_client || is_server || is_resource) lane.shapes.push_back({"involved", time});
  }
  Shape shape{.kind = "overlap", .time = time, .label = label, .floats = true};
  shape.tooltip = fmt::format("{}: {} to {}", label, seconds(time.begin), seconds(time.end));
  return {.kind = "violation", .title = "violation", .shapes = {shape}};
}

Lane cause_lane(const Explanation& explanation) {
  Lane lane{.kind = "steps", .title = "steps"};
  for (const CausalStep& cause : explanation.causes) {
    const std::string number = std::to_string(lane.shapes.size() + 1);
    lane.shapes.push_back({"cause", {cause.at, cause.at}, number, cause.text, cause.event});
    lane.shapes.back().floats = true;
  }
  return lane;
}

// Returns the time range that covers the violation and its causes, plus a margin.
check::Interval relevant_range(const Record& record, const ViolationRun& run,
                               const check::Finding& finding) {
  Nanos from = std::min(finding.first.begin, finding.overlap.begin);
  Nanos to = std::max(finding.overlap.end, finding.overlap.begin);
  for (const CausalStep& cause : run.explanation.causes) {
    from = std::min(from, cause.at);
    to = std::max(to, cause.at);
  }
  for (const history::Message* command : faulty_call(record, run)) {
    from = std::min(from, command->sent);
    to = std::max(to, command->sent);
  }
  // Include the ends of both intervals, unless that would double the range.
  for (const Nanos end : {finding.first.end, finding.second.end}) {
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
  using enum Kind;
  std::vector<Nanos> drawn;
  for (const Event& e : record.history.events) {
    const bool has_shape =
        e.is(acquire_returned, access_executed, key_set, key_ttl_changed, fault_fired);
    if (has_shape && e.at >= range.begin && e.at <= range.end) drawn.push_back(e.at);
  }
  const auto middle = std::ranges::lower_bound(drawn, focus);
  if (middle - drawn.begin() > kMaxEventsPerSide) range.begin = *(middle - kMaxEventsPerSide);
  if (drawn.end() - middle > kMaxEventsPerSide) range.end = *(middle + kMaxEventsPerSide);
  return range;
}

// Returns true if a fault on a Sentinel, or on one of its links, is among the causes. A trace shows
// every such fault.
bool involves_sentinels(const Record& record, const ViolationRun& run) {
  const auto is_on_sentinel = [&](const Event& e) {
    return e.node != 0 && is_sentinel(record, e.node);
  };
  const std::vector<CausalStep>& causes = run.explanation.causes;
  const auto is_cause = [&](const Event& e) {
    if (!e.is(Kind::fault_fired) || !is_on_sentinel(e)) return false;
    return run.is_trace || std::ranges::count(causes, static_cast<std::uint32_t>(e.fault_number()),
                                              &CausalStep::fault) > 0;
  };
  return std::ranges::any_of(record.history.events, is_cause) ||
         std::ranges::any_of(causes, [&](const CausalStep& cause) {
           return cause.event < record.history.events.size() &&
                  is_on_sentinel(record.event(cause.event));
         });
}

// Restyles the accepted writes that are findings of stale-write.
void mark_stale_writes(Picture& picture, const ViolationRun& run) {
  for (const check::Finding& finding : run.check_result[check::Check::stale_write].findings) {
    for (Lane& lane : picture.lanes) {
      for (Shape& shape : lane.shapes) {
        // The other events of the finding come before the write.
        if (shape.kind != "access" || shape.event != finding.events.back()) continue;
        shape.variant = "stale";
        shape.label += " stale";
      }
    }
  }
}

// Adds a mark for each instant at which a client printed something, or else for each step of a
// collision.
void mark_output(Picture& picture, const Record& record, const ViolationRun& run) {
  constexpr std::size_t kLabelWidth = 24;
  const bool has_labels = record.history.setup.is_application();  // A driver prints mostly stacks.
  std::vector<OutputLine> lines = run.output;
  for (OutputLine& line : lines) line.text = without_local_paths(line.text);
  if (!run.location.steps.empty() && !run.is_trace) lines.clear();
  for (const RequestStep& step : run.location.steps) {
    lines.push_back({step.at, step.client, step.text});
  }

  for (Lane& lane : picture.lanes) {
    for (const OutputLine& line : lines) {
      if (lane.client == 0 || record.history.actors[lane.client] != line.client) continue;
      Shape* const last = lane.shapes.empty() ? nullptr : &lane.shapes.back();
      if (last != nullptr && last->variant == "printed" && last->time.begin == line.at) {
        last->tooltip += "\n" + line.text;
        continue;
      }
      lane.shapes.push_back({.kind = "mark",
                             .time = {line.at, line.at},
                             .label = has_labels ? shortened(line.text, kLabelWidth) : "",
                             .tooltip = line.text,
                             .floats = has_labels,
                             .variant = "printed"});
    }
  }
}

// Builds all lanes, without the shapes outside `shown`.
Picture picture_of_lanes(const Record& record, const ViolationRun& run, check::Interval shown) {
  Picture picture{.shown = shown, .lanes = {cause_lane(run.explanation)}};
  std::ranges::move(fault_lanes(record), std::back_inserter(picture.lanes));
  const auto violation_lane = std::ssize(picture.lanes);
  for (const auto build : {client_lanes, resource_lanes, server_lanes}) {
    std::ranges::move(build(record, shown), std::back_inserter(picture.lanes));
  }
  picture.lanes.push_back(sentinel_decisions(record));
  if (involves_sentinels(record, run)) {
    std::ranges::move(sentinel_lanes(record, shown), std::back_inserter(picture.lanes));
  }

  mark_stale_writes(picture, run);
  mark_output(picture, record, run);
  if (const check::Finding* finding = explained_finding(run)) {
    Lane lane = mark_violation(picture, record, *finding, run.explanation.finding.check);
    picture.lanes.insert(picture.lanes.begin() + violation_lane, std::move(lane));
  }
  for (Lane& lane : picture.lanes) {
    std::erase_if(lane.shapes, [&](const Shape& shape) {
      return shape.time.end < shown.begin || shape.time.begin > shown.end;
    });
    // Simultaneous causes and faults appear in the order of their numbers.
    std::ranges::sort(lane.shapes, {}, [](const Shape& shape) {
      return std::tuple(shape.time.begin, shape.label.size(), shape.label, shape.event);
    });
  }
  std::erase_if(picture.lanes, [](const Lane& lane) {
    return lane.shapes.empty() && lane.client == 0 && lane.node == 0;
  });
  return picture;
}

// Removes each lane without a shape or an arrow. Routine messages count only in a trace.
void remove_empty_lanes(Picture& picture, const Record& record, const ViolationRun& run) {
  std::vector<bool> has_arrow(picture.lanes.size());
  for (const Arrow& arrow : message_arrows(record, picture, run)) {
    if (arrow.shape.kind == "routine" && !run.is_trace) continue;
    has_arrow[arrow.from] = has_arrow[arrow.to] = true;
  }
  std::vector<Lane> all = std::exchange(picture.lanes, {});
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (has_arrow[i] || !all[i].shapes.empty()) picture.lanes.push_back(std::move(all[i]));
  }
}

bool is_involved(const Lane& lane, const Explanation& explanation) {
  return std::ranges::any_of(lane.shapes, [&](const Shape& shape) {
    return shape.kind == "involved" ||
           std::ranges::count(explanation.causes, shape.event, &CausalStep::event) > 0;
  });
}

// Removes lanes that the explanation does not involve, while there are too many of their kind.
void limit_lanes(Picture& picture, const ViolationRun& run) {
  std::map<std::string_view, int> count;
  for (const Lane& lane : picture.lanes) ++count[lane.kind];
  const std::size_t all = picture.lanes.size();
  const int max_others = all > 12 ? 2 : 4;
  for (auto lane = picture.lanes.end(); lane != picture.lanes.begin();) {
    --lane;
    const int first_screen = lane->kind == "server" || lane->kind == "faults" ? 10 : max_others;
    if (count[lane->kind] <= (run.is_trace ? 50 : first_screen)) continue;
    if (is_involved(*lane, run.explanation)) continue;
    --count[lane->kind];
    lane = picture.lanes.erase(lane);
  }
  if (picture.lanes.size() < all) {
    picture.caption += fmt::format(" Lanes omitted: {}.", all - picture.lanes.size());
  }
}

// Numbers the clients that have a lane. The keys and writes of other clients stay grey.
void assign_colours(Picture& picture) {
  std::map<history::ActorId, int> colours;
  int last = 0;
  for (Lane& lane : picture.lanes) {
    if (lane.client != 0) lane.colour = colours[lane.client] = ++last;
  }
  for (Lane& lane : picture.lanes) {
    for (Shape& shape : lane.shapes) shape.colour = colours[shape.client];
  }
  for (Arrow& arrow : picture.arrows) arrow.shape.colour = colours[arrow.shape.client];
}

// Limits the number of arrows. Drops routine messages first, and those far from the violation.
void limit_arrows(Picture& picture) {
  constexpr std::size_t kMaxArrows = 1'000;
  if (picture.arrows.size() <= kMaxArrows) return;
  std::ranges::sort(picture.arrows, {}, [&](const Arrow& arrow) {
    return std::tuple(arrow.shape.kind == "routine", !arrow.shape.floats,
                      std::abs(arrow.shape.time.begin - picture.violation.begin));
  });
  picture.caption += fmt::format(" Only {} messages are drawn.", grouped(kMaxArrows));
  picture.arrows.resize(kMaxArrows);
}

}  // namespace

const check::Finding* explained_finding(const ViolationRun& run) {
  return run.explanation.finding.events.empty() ? nullptr : &run.explanation.finding;
}

Picture make_picture(const Record& record, const ViolationRun& run) {
  const check::Finding* finding = explained_finding(run);
  check::Interval shown{0, std::max<Nanos>(record.end, 1)};
  if (finding != nullptr && !run.is_trace) {
    shown = relevant_range(record, run, *finding);
  }
  if (const auto& steps = run.location.steps; !steps.empty() && !run.is_trace) {
    const auto [first, last] = std::ranges::minmax(steps, {}, &RequestStep::at);
    const Nanos margin = (last.at - first.at) / 10 + 1'000'000;
    shown = {std::max<Nanos>(0, first.at - margin), last.at + margin};
  }
  shown = narrowed(record, shown, finding == nullptr ? 0 : finding->overlap.begin);
  Picture picture = picture_of_lanes(record, run, shown);
  picture.caption = fmt::format("{} to {} of a {} run.", seconds(shown.begin), seconds(shown.end),
                                seconds(record.end));
  const auto has_arrived = [](const history::Message& message) { return message.arrived >= 0; };
  if (std::ranges::none_of(record.history.messages, has_arrived)) {
    picture.caption += record.history.messages.empty() ? " Lock messages were not recorded."
                                                       : " Replies were not recorded.";
  }
  remove_empty_lanes(picture, record, run);
  limit_lanes(picture, run);
  separate_sides(picture, record);
  picture.arrows = message_arrows(record, picture, run);
  limit_arrows(picture);
  assign_colours(picture);
  return picture;
}

Picture make_full_picture(const Record& record, const ViolationRun& run) {
  Picture picture = picture_of_lanes(record, run, {0, record.end});
  picture.arrows = message_arrows(record, picture, run);
  return picture;
}

}  // namespace holdfast::report
