// Maps time to x coordinates at a uniform scale. Long idle periods are replaced by axis breaks of a
// fixed width.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/check/checker.h"

namespace holdfast::report {

// About a tenth of a pixel. Integer coordinates make the output identical with every compiler.
using Tenths = std::int64_t;

class Axis {
 public:
  // A time range and its position. A break stands for an omitted range.
  struct Piece {
    history::Nanos from = 0, to = 0;
    Tenths x0 = 0, x1 = 0;
    bool is_break = false;
    bool is_magnified = false;
  };

  static constexpr Tenths kBreakWidth = 300;
  static constexpr std::size_t kMaxBreaks = 8;

  // `interest` is a sorted list of times that must stay visible. The axis adds breaks where that
  // makes `important` wide enough to see. `important` may be empty.
  Axis(check::Interval shown, const std::vector<history::Nanos>& interest,
       check::Interval important, Tenths left, Tenths right);

  // Widens the gap between each two of these sorted times that would look like one instant. The
  // rest of the axis shrinks evenly.
  void separate(const std::vector<history::Nanos>& times);

  // Returns the position of a time, clamped to the axis.
  Tenths x(history::Nanos at) const;
  const std::vector<Piece>& pieces() const { return pieces_; }
  // Returns the shortest round duration that is drawn at least `width` wide.
  history::Nanos round_length(Tenths width) const;
  Tenths width_of(history::Nanos length) const;
  // Returns round times to label. Each piece gets at least one if it is wide enough.
  std::vector<history::Nanos> ticks() const;

 private:
  std::vector<Piece> pieces_;
  Tenths drawn_ = 0;            // The width without breaks.
  history::Nanos visible_ = 1;  // The duration without breaks.
};

}  // namespace holdfast::report
