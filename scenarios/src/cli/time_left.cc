#include "scenarios/src/cli/time_left.h"

#include <fmt/format.h>

#include <cmath>

#include "reports/text/plain_text.h"
#include "scenarios/src/engine/runner.h"
#include "scenarios/src/util/work.h"

namespace holdfast::cli {
namespace {

std::uint64_t driver_steps() { return util::total_work.steps; }

}  // namespace

std::string time_left_text(double seconds) {
  if (seconds <= 0) return "";
  if (seconds < 100) return fmt::format("; about {:.0f} s left", std::ceil(seconds));
  if (seconds < 100 * 60) return fmt::format("; about {:.0f} min left", seconds / 60);
  return fmt::format("; about {:.0f} h left", seconds / 3600);
}

TimeLeft::TimeLeft(std::uint64_t effort, unsigned warm_up)
    : expected_(static_cast<double>(effort)), warm_up_(warm_up), earlier_steps_(driver_steps()) {}

void TimeLeft::count(double effort) {
  ++finished_;
  const bool was_warm = done_ >= warm_up_;
  done_ += effort;
  if (!was_warm && done_ >= warm_up_ && driver_steps() > earlier_steps_) {
    untimed_ = done_;
    start_ = std::chrono::steady_clock::now();
  }
}

void TimeLeft::count_run(Progress& progress, const std::string& before, const std::string& after) {
  count(1);

  // A wait of a minute is long enough for a user to decide against it.
  const double left = seconds();
  const auto text = [&] {
    return before + "run " + report::grouped(finished_) + after + time_left_text(left);
  };
  left >= 60 ? progress.show_early(text) : progress.show(text);
}

double TimeLeft::seconds() const {
  const double timed = done_ - untimed_;
  if (timed < warm_up_ || done_ >= expected_) return 0;
  return engine::seconds_since(start_) * (expected_ - done_) / timed;
}

}  // namespace holdfast::cli
