#pragma once

#include "reports/history/event.h"

namespace holdfast::check {

// A half-open interval of true time.
struct Interval {
  history::Nanos begin = 0;
  history::Nanos end = 0;
  history::Nanos length() const { return end - begin; }
  bool empty() const { return begin >= end; }
};

}  // namespace holdfast::check
