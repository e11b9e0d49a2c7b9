// ServerClock controls the wall clock of one real server through a preloaded library.
//
//   ServerClock clock(folder / "n1.clock", find_clock_shim());
//   options.environment = clock.environment();      // Before the server starts.
//   clock.step(std::chrono::seconds(10), *redis);   // Verified with TIME.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/time.h>

#include "scenarios/src/worlds/live/backends/redis/clock_timeline.h"
#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "sim/os/fault_evidence.h"

struct holdfast_clock_page;

namespace holdfast::live {

// Returns the path of the library to preload. Throws EnvironmentFailure if it is missing.
std::filesystem::path find_clock_shim();

// Returns true if a fault changes the clock of this server or Sentinel.
bool has_clock_fault(const model::Scenario& scenario, const std::string& node);

class ServerClock {
 public:
  // Creates the shared page in `file`. The clock initially matches the host's wall clock.
  ServerClock(const std::filesystem::path& file, std::filesystem::path shim);
  ~ServerClock();
  ServerClock(const ServerClock&) = delete;
  ServerClock& operator=(const ServerClock&) = delete;

  // Returns the environment variables that the server process needs.
  std::vector<std::pair<std::string, std::string>> environment() const;

  // Makes the clock jump by `by`, which may be negative.
  os::FaultEvidence step(Duration by, RedisProcess& server);
  // Makes the clock run (1 + ppm / 10^6) times as fast as the host's. A rate of -10^6 freezes it.
  os::FaultEvidence set_rate(std::int64_t ppm, RedisProcess& server);
  // Steps the clock and sets its rate without verification, for example before the server starts.
  void adjust(Duration by, std::int64_t ppm);

  // Reads the server's time and throws EnvironmentFailure if it differs from now(). A server
  // that is down or paused is not asked.
  os::FaultEvidence verify(RedisProcess& server) const;

  WallInstant now() const;
  // Returns the latest change of the clock.
  ClockSetting setting() const;
  // Returns how far this clock is ahead of the host's wall clock.
  Duration offset() const;
  std::int64_t rate_ppm() const;

 private:
  std::filesystem::path file_;
  std::filesystem::path shim_;
  holdfast_clock_page* page_ = nullptr;  // Shared with the server, which only reads it.
};

}  // namespace holdfast::live
