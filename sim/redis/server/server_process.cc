#include "sim/redis/server/server_process.h"

#include "sim/redis/server/random_id.h"

namespace holdfast::sim::redis {

void ServerProcess::reset(const ServerOptions& options, Duration wall_now) {
  stop();
  options_ = options;
  version_ = &traits_of(options.version);
  starts_ = 0;
  restart(options.persistence, wall_now);
  start_second_ -= std::chrono::floor<std::chrono::seconds>(options.initial_uptime);
}

void ServerProcess::restart(Persistence mode, Duration wall_now) {
  running_ = true;
  options_.persistence = mode;
  started_ = kernel_.now();
  start_second_ = std::chrono::floor<std::chrono::seconds>(wall_now);
  make_random_id(options_.seed, options_.node, ++starts_, run_id_);
}

void ServerProcess::stop() {
  running_ = false;
  conditions_ = 0;
  ++generation_;
}

}  // namespace holdfast::sim::redis
