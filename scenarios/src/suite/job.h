// The job with which a table is measured. It belongs to the application, so it must stay the same
// when the lock's settings change.
#pragma once

#include <cstdint>
#include <optional>

#include "scenarios/src/plan/subject.h"

namespace holdfast::suite {

struct Job {
  // Where the length comes from. The first that applies counts.
  enum class Source : std::uint8_t {
    work,      // The lock file's "work".
    clients,   // The longest hold of the file's own clients, up to a release or an extend.
    baseline,  // The job that the baseline was recorded with.
    assumed,   // Half a TTL, or three TTLs with a watchdog.
  };
  Duration length{};  // Jobs take any time up to this. It is positive.
  Source source = Source::assumed;
};

// `recorded` is the job of the subject's baseline, if it has one.
Job job_of(const plan::Subject& subject, std::optional<Duration> recorded);

}  // namespace holdfast::suite
