// One run of an application, and the jobs that it did.
#pragma once

#include <algorithm>

#include "reports/history/history.h"
#include "scenarios/src/traffic/traffic.h"

namespace holdfast::traffic {

struct TappedRun {
  const history::History& history;
  const Traffic& traffic;
};

inline bool is_job(const history::Event& event) {
  return event.is(history::Kind::job_started, history::Kind::section_printed);
}

inline bool works_after(const TappedRun& run, Nanos at) {
  return std::ranges::any_of(run.history.events, [&](const history::Event& event) {
    return is_job(event) && event.at > at;
  });
}

}  // namespace holdfast::traffic
