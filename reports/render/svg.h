// Draws a Picture as an SVG element. The enclosing page must include assets/report.css.
#pragma once

#include <string>
#include <vector>

#include "reports/render/axis.h"
#include "reports/render/picture.h"
#include "reports/render/svg_canvas.h"

namespace holdfast::report {

std::string draw_svg(const Picture& picture);

// The positions of the picture's parts.
struct Layout {
  static constexpr Tenths kWidth = 12'000;
  static constexpr Tenths kPlotLeft = 1'650;
  static constexpr Tenths kPlotRight = 11'850;
  static constexpr Tenths kAxisY = 520;
  static constexpr Tenths kPillHeight = 200;  // The height of the violation's label.
  static constexpr Tenths kFoot = 420;        // The space for the scale bar and caption.

  explicit Layout(const Picture& picture);

  Axis axis;
  std::vector<Tenths> lane_y;  // The top of each lane.
  std::vector<Tenths> lane_height;
  Tenths pill_y = 0;  // The top of the violation's label.
  Tenths bottom = 0;  // The bottom of the last lane.
  Tenths height = 0;
};

// Draws one lane. Text goes to `labels`, which the caller places on top of all shapes.
void draw_lane(SvgCanvas& canvas, SvgCanvas& labels, const Layout& layout, const Picture& picture,
               std::size_t index);

}  // namespace holdfast::report
