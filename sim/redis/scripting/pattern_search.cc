#include "sim/redis/scripting/pattern_search.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim::redis {

PatternSearch::PatternSearch(std::string_view subject, std::string_view pattern, bool anchors,
                             std::function<void()> on_steps)
    : subject_(subject), on_steps_(std::move(on_steps)) {
  pattern = pattern.substr(0, pattern.find('\0'));  // Lua 5.1 patterns end at a NUL.
  anchored_ = anchors && pattern.starts_with('^');
  parts_ = read_pattern(pattern.substr(anchored_ ? 1 : 0));
}

bool PatternSearch::may_exceed(std::string_view subject, std::string_view pattern, double steps) {
  const auto length = static_cast<double>(subject.size() + 1);
  double limit = length * static_cast<double>(pattern.size() + 1);
  for (std::size_t i = 0; i < pattern.size() && limit <= steps; ++i) {
    if (std::string_view("*+-?%").find(pattern[i]) != std::string_view::npos) limit *= length;
  }
  return limit > steps;
}

std::size_t PatternSearch::find(std::size_t from) {
  for (std::size_t at = from; at <= subject_.size(); ++at) {
    if (matches(at, 0)) return at;
    if (anchored_ || failed_) break;
  }
  return kNotFound;
}

std::size_t PatternSearch::find_all(std::size_t limit) {
  std::size_t count = 0;
  for (std::size_t at = 0; count < limit && at <= subject_.size(); ++count) {
    at = find(at);
    if (at == kNotFound) break;
    at = std::max(at + 1, end_);  // Advance by one character after an empty match.
    if (anchored_) return count + 1;
  }
  return count;
}

bool PatternSearch::matches(std::size_t at, std::size_t part) {
  for (; part < parts_.size(); ++part) {
    step();
    if (parts_[part].repeat != 0) return match_repeated(at, part);
    if (!match_once(parts_[part], at)) return false;
  }
  end_ = at;
  return true;
}

bool PatternSearch::match_repeated(std::size_t at, std::size_t part) {
  const PatternPart& one = parts_[part];
  const auto fits = [&](std::size_t position) {
    step();
    return position < subject_.size() && one.has(subject_[position]);
  };
  if (one.repeat == '-') {  // Match as few characters as possible.
    for (; !matches(at, part + 1); ++at) {
      if (failed_ || !fits(at)) return false;
    }
    return true;
  }
  const std::size_t minimum = at + (one.repeat == '+' ? 1 : 0);
  const std::size_t limit = one.repeat == '?' ? at + 1 : subject_.size();
  while (at < limit && fits(at)) ++at;
  for (std::size_t end = at + 1; end > minimum; --end) {
    if (matches(end - 1, part + 1)) return true;
    if (failed_) return false;
  }
  return false;
}

bool PatternSearch::match_once(const PatternPart& part, std::size_t& at) {
  using Kind = PatternPart::Kind;
  Capture& capture = captures_[part.number];
  switch (part.kind) {
    case Kind::character:
      if (at == subject_.size()) return false;
      return part.has(subject_[at++]);
    case Kind::open:
      capture.begin = at;
      return true;
    case Kind::position_capture:
      capture.length = kNotFound;  // A back reference to a position never matches.
      return true;
    case Kind::close:
      capture.length = at - capture.begin;
      return true;
    case Kind::back_reference: {
      if (capture.length > subject_.size() - at) return false;
      const std::string_view before = subject_.substr(capture.begin, capture.length);
      at += before.size();
      return subject_.substr(at - before.size(), before.size()) == before;
    }
    case Kind::balanced:
      return match_balanced(part, at);
    case Kind::frontier:
      return !part.has(at == 0 ? '\0' : subject_[at - 1]) &&
             part.has(at == subject_.size() ? '\0' : subject_[at]);
    case Kind::end_anchor:
      return at == subject_.size();
    case Kind::invalid:
      break;
  }
  failed_ = true;
  return false;
}

bool PatternSearch::match_balanced(const PatternPart& part, std::size_t& at) {
  if (at >= subject_.size() || subject_[at] != part.from) return false;
  for (int depth = 1; ++at < subject_.size();) {
    step();
    if (subject_[at] == part.to) {
      if (--depth == 0) return ++at, true;
    } else if (subject_[at] == part.from) {
      ++depth;
    }
  }
  return false;
}

}  // namespace holdfast::sim::redis
