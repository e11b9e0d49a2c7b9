// A soak worker process. It repeatedly acquires the lock, updates the resource and logs the grant.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::soak {

// Deliberate lock defects, used to show that the soak test detects them.
enum class Defect : std::uint8_t {
  none,
  no_token,      // SET NX without an owner token, released with a plain DEL.
  no_lease_end,  // Ignores the expiry of the lease.
  no_wait,       // Does not WAIT for replicas.
};

struct WorkerConfig {
  std::string name;                // For example "w2".
  std::vector<std::string> nodes;  // See ClientOptions::nodes.
  std::uint16_t resource = 0;      // The port of the resource's server.
  Duration ttl{};
  int replicas = 0;  // The number of replicas to WAIT for.
  Defect broken = Defect::none;
  std::uint64_t seed = 1;
  std::string records;  // The file to which grant records are appended.
  Instant until{};
  // When the worker first overruns its lease on purpose, and the interval between overruns.
  Instant overruns_at{};
  Duration overruns_every{};
};
std::string to_json(const WorkerConfig& config);

// Runs a worker until its end time and returns the exit code. The argument comes from to_json().
int run_worker(const std::string& config);

}  // namespace holdfast::soak
