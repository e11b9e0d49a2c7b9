// Writes SVG elements. The canvas escapes all labels and tooltips. CSS classes determine the
// appearance.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reports/explain/record.h"
#include "reports/render/axis.h"

namespace holdfast::report {

struct Box {
  Tenths x = 0, y = 0, width = 0, height = 0;
};
struct Point {
  Tenths x = 0, y = 0;
};

class SvgCanvas {
 public:
  enum class Anchor : std::uint8_t { start, middle, end };

  // Draws a rectangle. `attributes` is inserted without escaping.
  void rect(Box box, std::string_view css, std::string_view tooltip = {},
            std::string_view attributes = {});
  void line(Point from, Point to, std::string_view css);
  void polygon(const std::vector<Point>& points, std::string_view css,
               std::string_view tooltip = {});
  void circle(Point centre, Tenths radius, std::string_view css, std::string_view tooltip = {});
  void text(Point at, std::string_view words, std::string_view css, Anchor anchor = Anchor::start);
  // These open a link or group that contains all elements up to the matching close().
  void open_event_link(EventIndex event);
  void open_link(std::string_view fragment);
  void open_group(std::string_view css);
  void close();
  // Draws the contents of another canvas on top of this one.
  void append(SvgCanvas other);

  // Closes all open elements and returns the complete <svg> element.
  std::string finish(Tenths width, Tenths height, std::string_view title,
                     std::string_view description);

 private:
  void finish_element(std::string_view tag, std::string_view tooltip);

  std::string out_;
  std::vector<std::string_view> open_;
};

// Returns the CSS class of a colour index, such as "c3". Colours repeat after six clients.
std::string colour_class(int colour);

}  // namespace holdfast::report
