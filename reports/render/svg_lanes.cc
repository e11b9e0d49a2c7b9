// Draws the bars, wedges and marks of one lane.
#include <fmt/format.h>

#include <algorithm>

#include "reports/render/escape.h"
#include "reports/render/svg.h"
#include "reports/render/wrap.h"

namespace holdfast::report {
namespace {

using history::Nanos;
using Anchor = SvgCanvas::Anchor;

struct Strip {
  Tenths y = 0, height = 0;
};

// The three rows of a client's lane.
constexpr Strip kSection{80, 220};
constexpr Strip kWindow{350, 130};
constexpr Strip kBacked{540, 90};
constexpr Strip kKey{60, 320};  // The row of a server's lane.
constexpr Tenths kLetter = 66;  // A generous estimate of the average character width.

class LanePainter {
 public:
  LanePainter(SvgCanvas& canvas, SvgCanvas& labels, const Layout& layout, const Picture& picture,
              std::size_t index)
      : canvas_(canvas),
        labels_(labels),
        layout_(layout),
        picture_(picture),
        lane_(picture.lanes[index]),
        y_(layout.lane_y[index]),
        height_(layout.lane_height[index]) {}

  void paint() {
    canvas_.line({0, y_ + height_}, {Layout::kWidth, y_ + height_}, "lane");
    paint_title();
    for (const Wedge& wedge : lane_.wedges) paint_wedge(wedge);
    // Draw pauses and crashes last, so that they cover the other bars.
    for (const Bar& bar : lane_.bars) {
      if (!state(bar.kind)) paint_bar(bar);
    }
    for (const Bar& bar : lane_.bars) {
      if (state(bar.kind)) paint_state(bar);
    }
    Tenths last = -10'000;
    bool raised = false;
    for (const Mark& mark : lane_.marks) {
      const Tenths x = layout_.axis.x(mark.at);
      raised = x - last < 190 && !raised;
      last = x;
      paint_mark(mark, raised);
    }
  }

 private:
  static bool state(BarKind kind) { return kind == BarKind::paused || kind == BarKind::down; }

  void paint_title() {
    const Tenths middle = y_ + (lane_.kind == LaneKind::client ? 250 : height_ / 2 + 45);
    const bool sub = !lane_.subtitle.empty();
    if (lane_.colour != 0) {
      canvas_.rect({40, middle - 110, 120, 120}, colour_class(lane_.colour) + " swatch");
    }
    const Tenths x = lane_.colour != 0 ? 210 : 40;
    canvas_.text({x, sub ? middle - 60 : middle}, shortened(lane_.title, lane_.colour ? 8 : 18),
                 "lane-title");
    if (sub) canvas_.text({40, middle + 90}, shortened(lane_.subtitle, 22), "lane-note");
    if (lane_.kind != LaneKind::client) return;
    const auto row = [&](Strip at, std::string_view labels) {
      canvas_.text({Layout::kPlotLeft - 60, y_ + at.y + at.height / 2 + 35}, labels, "row-note",
                   Anchor::end);
    };
    row(kSection, "critical section");
    row(kWindow, "lease valid");
    row(kBacked, "key on quorum");
  }

  // Returns the box for a time range. A minimum width keeps short ranges visible.
  Box box(Nanos from, Nanos to, Strip row) const {
    const Tenths x0 = layout_.axis.x(from);
    return {x0, y_ + row.y, std::max<Tenths>(layout_.axis.x(to) - x0, 12), row.height};
  }

  // Puts a label in the first part of the box that is wide enough and has no axis break. Omits the
  // label if there is no such part.
  void label(const Box& in, std::string_view text, std::string_view css) {
    const auto wanted = static_cast<Tenths>(width(text)) * kLetter + 80;
    for (const Axis::Piece& piece : layout_.axis.pieces()) {
      const Tenths from = std::max(in.x, piece.x0);
      if (piece.is_break || std::min(in.x + in.width, piece.x1) - from < wanted) continue;
      labels_.text({from + 50, in.y + in.height / 2 + 42}, text, css);
      return;
    }
  }

  void paint_bar(const Bar& bar) {
    const std::string colour = colour_class(bar.colour);
    canvas_.open_event_link(bar.event);
    switch (bar.kind) {
      case BarKind::waiting: {
        Box at = box(bar.from, bar.to, {kSection.y + 60, kSection.height - 120});
        canvas_.rect(at, colour + " waiting", bar.tooltip);
        label(at, bar.label, "waiting-label");
        break;
      }
      case BarKind::section: {
        const Box at = box(bar.from, bar.to, kSection);
        canvas_.rect(at, colour + " section", bar.tooltip);
        label(at, bar.label, colour + " bar-label");
        break;
      }
      case BarKind::window:
        canvas_.rect(box(bar.from, bar.to, kWindow), colour + " window", bar.tooltip);
        break;
      case BarKind::backed:
        canvas_.rect(box(bar.from, bar.to, kBacked), "backed", bar.tooltip);
        break;
      case BarKind::link: {
        const Box at = box(bar.from, bar.to, {390, 50});
        canvas_.rect(at, "partition", bar.tooltip);
        const Tenths x =
            std::max(at.x, partition_label_end_);  // Do not overlap the previous label.
        label({x, at.y - 110, at.x + at.width - x, 120}, bar.label, "lane-note");
        partition_label_end_ = x + static_cast<Tenths>(width(bar.label)) * kLetter + 60;
        break;
      }
      case BarKind::fault:
        canvas_.rect(box(bar.from, bar.to, {190, 60}), "fault-bar", bar.tooltip);
        break;
      case BarKind::paused:
      case BarKind::down:
        break;
    }
    canvas_.close();
  }

  void paint_state(const Bar& bar) {
    const Box at = box(bar.from, bar.to, {30, height_ - 60});
    canvas_.open_event_link(bar.event);
    canvas_.rect(at, bar.kind == BarKind::down ? "down" : "paused", bar.tooltip);
    // On a server's lane, keep clear of the key's label.
    const Tenths y = lane_.kind == LaneKind::server ? y_ + 190 : at.y + at.height - 160;
    label({at.x, y, at.width, 140}, bar.label, "state-label");
    canvas_.close();
  }

  // Returns the wedge's height at `at`, in proportion to the remaining TTL. A key without a TTL has
  // full height.
  Tenths key_height(const StoredKey::Deadline& deadline, Nanos at, Nanos full) const {
    if (deadline.deadline < 0 || full <= 0) return kKey.height;
    const Nanos left = std::clamp<Nanos>(deadline.deadline - at, 0, full);
    const Nanos unit = std::max<Nanos>(full / 1'000'000, 1);
    return std::max<Tenths>(left / unit * kKey.height / std::max<Nanos>(full / unit, 1), 10);
  }

  // Draws the part of a wedge that has one deadline. Splits it at axis breaks to preserve the
  // slope.
  void paint_stretch(const StoredKey::Deadline& deadline, Nanos from, Nanos to, Nanos full,
                     const Wedge& wedge) {
    const Tenths base = y_ + kKey.y + kKey.height;
    for (const Axis::Piece& piece : layout_.axis.pieces()) {
      const Nanos a = std::max(from, piece.from);
      const Nanos b = std::min(to, piece.to);
      if (piece.is_break || a > b || (a == b && from != to)) continue;
      const Tenths x0 = layout_.axis.x(a);
      const Tenths x1 = std::max(layout_.axis.x(b), x0 + 12);
      canvas_.polygon({{x0, base},
                       {x0, base - key_height(deadline, a, full)},
                       {x1, base - key_height(deadline, b, full)},
                       {x1, base}},
                      colour_class(wedge.colour) + " key", wedge.tooltip);
    }
  }

  void paint_wedge(const Wedge& wedge) {
    Nanos full = 0;
    for (const StoredKey::Deadline& d : wedge.deadlines) full = std::max(full, d.deadline - d.at);
    canvas_.open_event_link(wedge.event);
    for (std::size_t i = 0; i < wedge.deadlines.size(); ++i) {
      const bool last = i + 1 == wedge.deadlines.size();
      const Nanos from = std::max(wedge.deadlines[i].at, wedge.from);
      const Nanos to = last ? wedge.to : std::min(wedge.deadlines[i + 1].at, wedge.to);
      if (from <= to) paint_stretch(wedge.deadlines[i], from, to, full, wedge);
    }
    const Box at = box(wedge.from, wedge.to, kKey);
    label({at.x, at.y + at.height - 160, at.width, 150}, wedge.label, "key-label");
    canvas_.close();
  }

  // Draws an access as a capsule with its value, and connects it to the point where the client sent
  // it.
  void paint_access(const Mark& mark) {
    constexpr Tenths kHalf = 90;
    const std::string value = shortened(mark.label, 8);
    const Tenths half = std::max(kHalf, static_cast<Tenths>(width(value)) * kLetter / 2 + 50);
    Point at{layout_.axis.x(mark.at), y_ + height_ / 2 + 60};
    if (at.x - half < access_end_ && access_y_ == at.y) at.y -= 170;
    access_end_ = at.x + half;
    access_y_ = at.y;
    const std::string colour = colour_class(mark.colour);
    if (mark.sent >= picture_.shown.begin && mark.sender >= 0) {
      const Tenths lane = layout_.lane_y[static_cast<std::size_t>(mark.sender)];
      canvas_.line({layout_.axis.x(mark.sent), lane + kSection.y + kSection.height},
                   {at.x, at.y - kHalf}, colour + " request");
    }
    const bool accepted =
        mark.kind == MarkKind::write_accepted || mark.kind == MarkKind::read_accepted;
    const bool read = mark.kind == MarkKind::read_accepted || mark.kind == MarkKind::read_refused;
    const std::string css =
        fmt::format("{} {}{}", colour, accepted ? "access" : "access-refused", read ? " read" : "");
    canvas_.rect({at.x - half, at.y - kHalf, 2 * half, 2 * kHalf}, css, mark.tooltip, "rx=\"9\"");
    labels_.text({at.x, at.y + 42}, value,
                 colour + (accepted && !read ? " access-label" : " access-note"), Anchor::middle);
    if (!accepted) {
      labels_.line({at.x - half, at.y + kHalf}, {at.x + half, at.y - kHalf}, "refusal");
    }
  }

  void paint_symbol(const Mark& mark, Point at) {
    constexpr Tenths r = 65;
    std::string_view css = "sign";
    switch (mark.kind) {
      case MarkKind::clock:
        canvas_.polygon({{at.x, at.y - r}, {at.x + r, at.y}, {at.x, at.y + r}, {at.x - r, at.y}},
                        "sign", mark.tooltip);
        break;
      case MarkKind::promoted:
        canvas_.polygon({{at.x - r, at.y + r}, {at.x, at.y - r}, {at.x + r, at.y + r}}, "sign",
                        mark.tooltip);
        break;
      case MarkKind::fault:
        canvas_.polygon(
            {{at.x, at.y + 90}, {at.x, at.y - 90}, {at.x + 90, at.y - 40}, {at.x, at.y}}, "flag",
            mark.tooltip);
        css = "flag";
        break;
      case MarkKind::expired:
      case MarkKind::removed:
        canvas_.circle(at, 30, "sign", mark.tooltip);
        break;
      case MarkKind::notified:
        canvas_.polygon({{at.x - r, at.y - r}, {at.x, at.y + r}, {at.x + r, at.y - r}}, "sign",
                        mark.tooltip);
        break;
      default:
        canvas_.polygon({{at.x - r, at.y - r}, {at.x + r, at.y + r}}, "cross", mark.tooltip);
        canvas_.line({at.x - r, at.y + r}, {at.x + r, at.y - r}, "cross");
        css = "cross";
    }
    if (mark.label.empty()) return;
    // Place the label to the right of the symbol and of the previous label. Use the left side if it
    // does not fit.
    const auto length = static_cast<Tenths>(width(mark.label)) * kLetter;
    const Tenths x = std::max(at.x + 110, at.y == label_y_ ? label_end_ + 60 : 0);
    const bool fits = x + length < Layout::kWidth;
    labels_.text({fits ? x : at.x - 110, at.y + 40}, mark.label, fmt::format("{}-label", css),
                 fits ? Anchor::start : Anchor::end);
    if (fits) label_end_ = x + length;
    label_y_ = at.y;
  }

  void paint_mark(const Mark& mark, bool raised) {
    Point at{layout_.axis.x(mark.at), y_};
    canvas_.open_event_link(mark.event);
    switch (lane_.kind) {
      case LaneKind::resource:
        paint_access(mark);
        break;
      case LaneKind::faults:
        at.y += 130;
        paint_symbol(mark, at);
        break;
      case LaneKind::client:
        at.y += height_ - 110;
        paint_symbol(mark, at);
        break;
      case LaneKind::server:
        at.y += mark.kind == MarkKind::expired || mark.kind == MarkKind::removed
                    ? kKey.y + kKey.height
                    : 110 + (raised ? 110 : 0);
        paint_symbol(mark, at);
        break;
    }
    canvas_.close();
  }

  SvgCanvas& canvas_;
  SvgCanvas& labels_;
  const Layout& layout_;
  const Picture& picture_;
  const Lane& lane_;
  Tenths y_;
  Tenths height_;
  Tenths label_y_ = -1, label_end_ = 0;    // Where the previous label ends.
  Tenths access_y_ = -1, access_end_ = 0;  // Where the previous access ends.
  Tenths partition_label_end_ = 0;
};

}  // namespace

void draw_lane(SvgCanvas& canvas, SvgCanvas& labels, const Layout& layout, const Picture& picture,
               std::size_t index) {
  LanePainter(canvas, labels, layout, picture, index).paint();
}

}  // namespace holdfast::report
