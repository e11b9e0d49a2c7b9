// Renders a Picture as a grid of lanes. Each shape has its position in percent, so that it needs no
// script, and its times, from which assets/timeline.js positions it again after a zoom.
#include <algorithm>

#include "reports/render/axis.h"
#include "reports/render/html_parts.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

constexpr Tenths kPlotWidth = 10'000;

double percent_of_plot(Tenths x) { return static_cast<double>(x) * 100 / kPlotWidth; }

Axis axis_of(const Picture& picture) {
  std::vector<Nanos> interest, steps;
  const auto add = [&](const Shape& shape) {
    if (shape.kind == "cause") steps.push_back(shape.time.begin);
    for (const Nanos at : {shape.time.begin, shape.time.end}) {
      interest.push_back(std::clamp(at, picture.shown.begin, picture.shown.end));
    }
  };
  for (const Lane& lane : picture.lanes) std::ranges::for_each(lane.shapes, add);
  for (const Arrow& arrow : picture.arrows) {
    if (arrow.shape.kind == "delayed") add(arrow.shape);
  }
  std::ranges::sort(interest);
  Axis axis(picture.shown, interest, picture.violation, 0, kPlotWidth);
  axis.separate(steps);
  return axis;
}

// Returns the class of a client's colour. Colours repeat after six clients.
std::string colour_class(int colour) {
  return colour == 0 ? "" : fmt::format(" c{}", (colour - 1) % 6 + 1);
}

Html shape_element(const Axis& axis, const Shape& shape, const std::string& style = "",
                   const Html& link = {}, Html content = {}) {
  if (!shape.label.empty()) {
    content += html("<{0}>{1}</{0}>", shape.floats ? "b" : "i", shape.label);
  }
  return html(R"(<a class="{}{}" data-ns="{} {}" style="--a:{};--b:{}{}" title="{}"{}>{}</a>)"
              "\n",
              shape.classes(), colour_class(shape.colour), shape.time.begin, shape.time.end,
              percent_of_plot(axis.x(shape.time.begin)), percent_of_plot(axis.x(shape.time.end)),
              style, shape.tooltip, link, content);
}

// Draws a key as a wedge whose height is the remaining TTL. Its slope changes at each axis break.
Html key_elements(const Axis& axis, const Shape& key, const Html& link) {
  const auto height = [&](Nanos at) {
    return std::max(static_cast<double>(key.expiry - at) / static_cast<double>(key.ttl), 0.0);
  };
  const auto widest = std::ranges::max_element(axis.pieces(), {}, [&](const Axis::Piece& piece) {
    return std::min(axis.x(key.time.end), piece.x1) - std::max(axis.x(key.time.begin), piece.x0);
  });
  Html out;
  for (const Axis::Piece& piece : axis.pieces()) {
    Shape part = key;
    part.time = {std::max(key.time.begin, piece.from), std::min(key.time.end, piece.to)};
    if (part.time.begin > part.time.end) continue;
    if (&piece != &*widest) part.label.clear();
    const std::string style =
        fmt::format(";--ha:{:.3f};--hb:{:.3f}", height(part.time.begin), height(part.time.end));
    out += shape_element(axis, part, style, link);
  }
  return out;
}

Html lane_elements(const Axis& axis, const Lane& lane, const Excerpt& rows) {
  constexpr Tenths kLetter = 65, kPadding = 130;  // Estimates. The script measures the labels.
  Html out;
  Tenths mark_label_end = 0, bar_label_end = 0;
  for (const Shape& shape : lane.shapes) {
    Html link = rows.contains(shape.event) ? html(R"( href="#e{}")", shape.event) : Html();
    if (shape.kind == "cause") link = html(R"( href="#cause-{}")", shape.label);
    std::string style;
    if (shape.floats) {
      Tenths& label_end = shape.kind == "mark" ? mark_label_end : bar_label_end;
      const Tenths x = axis.x(shape.time.begin);
      if (label_end > x) style = fmt::format(";--shift:{}px", (label_end - x) / 10);
      label_end = std::max(label_end, x) + kPadding;
      label_end += kLetter * static_cast<Tenths>(width(shape.label));
    }
    out += shape.expiry < 0 ? shape_element(axis, shape, style, link)
                            : key_elements(axis, shape, link);
  }
  return out;
}

Html ruler_elements(const Axis& axis) {
  Html out;
  for (const Nanos at : axis.ticks()) {
    const std::string label = fmt::format("{} s", static_cast<double>(at) / 1e9);
    out += shape_element(axis, {"tick", {at, at}, label});
  }
  for (const Axis::Piece& piece : axis.pieces()) {
    if (piece.is_magnified) {
      out += shape_element(
          axis,
          {"stretch", {piece.from, piece.to}, "", span(piece.to - piece.from) + ", magnified"});
    }
    if (!piece.is_break) continue;
    const std::string tooltip = span(piece.to - piece.from) + " of idle time, compressed";
    out += shape_element(axis, {"break", {piece.from, piece.to}, "", tooltip});
  }
  return out;
}

}  // namespace

Html html_timeline(const Picture& picture, const Excerpt& rows) {
  const Axis axis = axis_of(picture);
  Html scale = html("[{},0]", picture.shown.begin);
  for (const Axis::Piece& piece : axis.pieces()) {
    scale += html(",[{},{}]", piece.to, percent_of_plot(piece.x1));
  }

  Html heights, lanes, arrows;
  for (std::size_t i = 0; i < picture.lanes.size(); ++i) {
    const Lane& lane = picture.lanes[i];
    heights += html(" var(--{}-rows)", lane.kind);
    lanes +=
        html_template("lane.html", {{"kind", html("{}{}", lane.kind, colour_class(lane.colour))},
                                    {"index", std::to_string(i)},
                                    {"title", lane.title},
                                    {"subtitle", lane.subtitle},
                                    {"shapes", lane_elements(axis, lane, rows)}});
  }

  for (const Arrow& arrow : picture.arrows) {
    const Html line = arrow.from < arrow.to
                          ? html(R"(<svg><line x2="100%" y2="100%"/></svg>)")
                          : html(R"(<svg class="up"><line x2="100%" y1="100%"/></svg>)");
    const std::string style = fmt::format(";--from:{};--to:{}", arrow.from, arrow.to);
    arrows += shape_element(axis, arrow.shape, style, {}, line);
  }

  return html_template("timeline.html", {{"scale", scale},
                                         {"heights", heights},
                                         {"ruler", ruler_elements(axis)},
                                         {"lanes", lanes},
                                         {"arrows", arrows},
                                         {"caption", picture.caption}});
}

}  // namespace holdfast::report
