#include "reports/render/axis.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using check::Interval;
using history::Nanos;

// Returns the periods without events, longest first.
std::vector<Interval> idle_gaps(Interval shown, const std::vector<Nanos>& interest) {
  std::vector<Interval> gaps;
  Nanos last = shown.begin;
  for (const Nanos at : interest) {
    if (at > last) gaps.push_back({last, at});
    last = std::max(last, at);
  }
  if (shown.end > last) gaps.push_back({last, shown.end});
  std::ranges::sort(gaps, {}, [](Interval gap) { return std::pair(-gap.length(), gap.begin); });
  return gaps;
}

// A choice of axis breaks: the `count` longest gaps are omitted, except for a margin of `kept` at
// both ends.
struct Cuts {
  std::size_t count = 0;
  Nanos kept = 0;
  Nanos visible = 1;
};

// Returns how much of `important` lies outside the `count` longest gaps.
Nanos uncut(Interval important, const std::vector<Interval>& gaps, std::size_t count) {
  Nanos length = important.length();
  for (std::size_t i = 0; i < count; ++i) {
    const Nanos from = std::max(gaps[i].begin, important.begin);
    const Nanos to = std::min(gaps[i].end, important.end);
    if (to > from) length -= to - from;
  }
  return length;
}

// Plans breaks for the `count` longest gaps. Returns false if they would save too little space.
bool cut(Nanos total, const std::vector<Interval>& gaps, Interval important, std::size_t count,
         Cuts& cuts) {
  cuts = {count, 0, std::max<Nanos>(total, 1)};
  if (count == 0) return true;
  Nanos rest = total;
  for (std::size_t i = 0; i < count; ++i) rest -= gaps[i].length();
  const auto sides = static_cast<Nanos>(2 * count);
  // Keep at least 1/25 of the width on each side of a break. Keep more as long as `important` still
  // gets 1/10 of the width.
  const Nanos least = rest / (25 - sides);
  const Nanos room = (10 * uncut(important, gaps, count) - rest) / sides;
  const Nanos most = gaps[count - 1].length() / 6;
  if (most == 0 || least > most) return false;
  cuts.kept = std::clamp(room, least, most);
  cuts.visible = std::max<Nanos>(rest + sides * cuts.kept, 1);
  return true;
}

// Chooses the fewest breaks that make `important` visible and leave no gap wider than 2/3 of the
// axis. If that is impossible, uses all worthwhile breaks.
Cuts choose(Nanos total, const std::vector<Interval>& gaps, Interval important) {
  Cuts best;
  for (std::size_t count = 0; count <= std::min(gaps.size(), Axis::kMaxBreaks); ++count) {
    Cuts cuts;
    if (!cut(total, gaps, important, count, cuts)) break;
    best = cuts;
    const Nanos longest = count < gaps.size() ? gaps[count].length() : 0;
    const bool cut_inside = uncut(important, gaps, count) < important.length();
    const bool seen = important.empty() || cut_inside || important.length() >= cuts.visible / 16;
    if (seen && longest <= cuts.visible / 3 * 2) break;
  }
  return best;
}

}  // namespace

Axis::Axis(Interval shown, const std::vector<Nanos>& interest, Interval important, Tenths left,
           Tenths right) {
  const Nanos total = std::max<Nanos>(shown.length(), 1);
  std::vector<Interval> gaps = idle_gaps(shown, interest);
  const Cuts cuts = choose(total, gaps, important);
  gaps.resize(cuts.count);
  std::ranges::sort(gaps, {}, &Interval::begin);
  visible_ = cuts.visible;
  drawn_ = right - left - kBreakWidth * static_cast<Tenths>(gaps.size());

  // Compute positions from the total duration, so that rounding errors do not accumulate.
  Nanos shown_so_far = 0;
  Tenths breaks = 0;
  Nanos from = shown.begin;
  const auto add_piece = [&](Nanos to) {
    const Tenths x0 = left + breaks + width_of(shown_so_far);
    shown_so_far += to - from;
    pieces_.push_back({from, to, x0, left + breaks + width_of(shown_so_far), false});
    from = to;
  };

  for (const Interval& gap : gaps) {
    add_piece(gap.begin + cuts.kept);
    const Nanos resumes = gap.end - cuts.kept;
    const Tenths x0 = pieces_.back().x1;
    pieces_.push_back({from, resumes, x0, x0 + kBreakWidth, true});
    breaks += kBreakWidth;
    from = resumes;
  }
  add_piece(shown.begin + total);
}

void Axis::separate(const std::vector<Nanos>& times) {
  // Lines that are under 2 pixels apart merge. The number of a step needs 20 pixels.
  constexpr Tenths kMerged = 20, kApart = 200;
  const Tenths left = pieces_.front().x0, width = pieces_.back().x1 - left;
  for (std::size_t i = 1; i < times.size(); ++i) {
    const Nanos from = times[i - 1], to = times[i];
    auto piece = std::ranges::find_if(pieces_, [&](const Piece& one) {
      return !one.is_break && one.from <= from && to <= one.to;
    });
    if (from >= to || piece == pieces_.end() || x(to) - x(from) >= kMerged) continue;

    const Piece before{piece->from, from, piece->x0, x(from)};
    const Piece gap{from, to, x(from), x(to) + kApart, false, true};
    *piece = {to, piece->to, x(to), piece->x1};
    for (auto later = piece; later != pieces_.end(); ++later) {
      later->x0 += kApart;
      later->x1 += kApart;
    }
    pieces_.insert(piece, {before, gap});
  }

  const Tenths widened = pieces_.back().x1 - left;
  if (widened == width) return;
  std::erase_if(pieces_, [](const Piece& one) { return one.from == one.to; });
  for (Piece& piece : pieces_) {
    for (Tenths* end : {&piece.x0, &piece.x1}) *end = left + (*end - left) * width / widened;
  }
  drawn_ = drawn_ * width / widened;
}

Tenths Axis::width_of(Nanos length) const {
  // Scale down before multiplying, to avoid 64-bit overflow for long runs.
  const Nanos whole = length / visible_;
  const Nanos rest = length % visible_;
  const Nanos step = std::max<Nanos>(visible_ / 1'000'000'000, 1);
  return whole * drawn_ + (rest / step) * drawn_ / std::max<Nanos>(visible_ / step, 1);
}

Tenths Axis::x(Nanos at) const {
  for (const Piece& piece : pieces_) {
    if (at > piece.to) continue;
    if (at <= piece.from) return piece.x0;
    const Nanos step = std::max<Nanos>((piece.to - piece.from) / 1'000'000'000, 1);
    return piece.x0 + (at - piece.from) / step * (piece.x1 - piece.x0) /
                          std::max<Nanos>((piece.to - piece.from) / step, 1);
  }
  return pieces_.back().x1;
}

Nanos Axis::round_length(Tenths width) const {
  for (Nanos decade = 1'000; decade < 10'000'000'000'000'000; decade *= 10) {
    for (const Nanos factor : {1, 2, 5}) {
      if (width_of(decade * factor) >= width) return decade * factor;
    }
  }
  return visible_;
}

std::vector<Nanos> Axis::ticks() const {
  constexpr Tenths kApart = 800;
  constexpr Tenths kOwnLabel = 450;
  const Nanos step = round_length(kApart);
  std::vector<Nanos> ticks;
  for (const Piece& piece : pieces_) {
    if (piece.is_break || piece.is_magnified) continue;
    bool any = false;
    for (Nanos at = (piece.from + step - 1) / step * step; at <= piece.to; at += step) {
      ticks.push_back(at);
      any = true;
    }
    // If no regular tick falls into this piece, label a round time near its middle.
    for (Nanos finer = step / 10; !any && finer >= 1'000 && piece.x1 - piece.x0 > kOwnLabel;
         finer /= 10) {
      const Nanos middle = (piece.from + piece.to) / 2 / finer * finer;
      if (middle < piece.from) continue;
      ticks.push_back(middle);
      any = true;
    }
  }
  return ticks;
}

}  // namespace holdfast::report
