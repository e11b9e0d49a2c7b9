// One soak: servers, workers, upheaval for a while; then what came of it.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "tests/system/soak/verdict.h"
#include "tests/system/soak/worker.h"

namespace holdfast::soak {

enum class Kind : std::uint8_t { one, five, sentinel };

struct SoakOptions {
  Kind kind = Kind::one;
  Duration length{};
  int workers = 4;
  int replicas = 0;  // to WAIT for
  Broken broken = Broken::not_at_all;
  std::uint64_t seed = 1;
};

struct SoakResult {
  Figures figures;
  std::uint64_t kills = 0;
  std::uint64_t pauses = 0;
  std::uint64_t failovers = 0;
  bool interrupted = false;
  std::string complaint = {};       // what is wrong with the locks; empty: nothing
  std::string proves_nothing = {};  // why it does not; empty: it does
};

// Ends everything that it started, also when it is interrupted or throws live::EnvironmentFailure,
// as it does when the servers do not start or the resource cannot say what was written.
SoakResult run_soak(const SoakOptions& options, const std::atomic<bool>& interrupted);

}  // namespace holdfast::soak
