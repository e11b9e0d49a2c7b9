// Runs one soak test: starts servers and workers, injects faults, and checks the results.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "tests/lockcore/soak/verdict.h"
#include "tests/lockcore/soak/worker.h"

namespace holdfast::soak {

enum class Kind : std::uint8_t { one, five, sentinel, cluster };

struct SoakOptions {
  Kind kind = Kind::one;
  Duration length{};
  int workers = 4;
  int replicas = 0;  // The number of replicas to WAIT for.
  Defect broken = Defect::none;
  std::uint64_t seed = 1;
};

struct SoakResult {
  SoakStats stats;
  Twins lost_increments = {};
  std::uint64_t kills = 0;
  std::uint64_t pauses = 0;
  std::uint64_t failovers = 0;
  bool interrupted = false;
  std::string lock_failure = {};  // Describes a failure of the lock, if there was one.
  std::string inconclusive = {};  // Why the run is inconclusive, if it is.
};

// Runs the test and stops every process that it started, even when interrupted. Throws
// os::EnvironmentFailure if the servers do not start or the resource's logs cannot be read.
SoakResult run_soak(const SoakOptions& options, const std::atomic<bool>& interrupted);

}  // namespace holdfast::soak
