// The worker process of the soak: takes one lock again and again by the blocking library, uses what
// it guards, and writes down each grant.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::soak {

// In which way the worker's lock is broken, to see that the soak notices.
enum class Broken : std::uint8_t {
  not_at_all,
  no_token,      // SET NX without a token, and a release that deletes whatever is there
  no_lease_end,  // takes itself for the owner until it releases, however long that is
  no_wait,       // does not wait for the replicas that are to confirm
};

struct WorkerOrders {
  std::string name;                // "w2"
  std::vector<std::string> nodes;  // "127.0.0.1:7001", one or five
  std::uint16_t resource = 0;      // its port
  Duration ttl{};
  int replicas = 0;  // to WAIT for
  Broken broken = Broken::not_at_all;
  std::uint64_t seed = 1;
  std::string records;  // the file to append to
  Instant until{};
  // When this worker outlives its lease for the first time, and how long after that again.
  Instant dawdles_at{};
  Duration dawdles_every{};
};
std::string to_json(const WorkerOrders& orders);

// Works until orders.until; the exit code of the process. `orders` as by to_json().
int run_worker(const std::string& orders);

}  // namespace holdfast::soak
