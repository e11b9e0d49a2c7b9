#include "tests/conformance/harness/simulated_testbed.h"

#include <map>
#include <stdexcept>
#include <string>

namespace holdfast::conformance {

using sim::SimTime;

Duration SimulatedTestbed::now() { return kernel().now().time_since_epoch(); }

void SimulatedTestbed::sleep(Duration time) {
  const Duration end = now() + time;
  while (now() < end) run_for(end - now());
}

bool SimulatedTestbed::run_for(Duration time) {
  constexpr std::uint64_t kMaxEvents = 100'000'000;
  const SimTime end = kernel().now() + time;
  sim::EventId last = kernel().at(end, {[](void*, std::uint64_t) {}, nullptr, 0, 1});
  const bool stopped = kernel().run(end, kMaxEvents) == sim::Kernel::End::stopped;
  kernel().cancel(last);
  return stopped;
}

void SimulatedTestbed::wait_for_replicas(const Topology& topology) {
  std::map<std::string_view, int> wanted;
  for (const NodePlan& plan : topology.plan()) {
    if (!plan.replica_of.empty()) ++wanted[plan.replica_of];
  }
  for (const auto& [master, count] : wanted) {
    for (int tries = 0; server(master).online_replicas() < count; ++tries) {
      if (tries > 100)
        throw std::runtime_error("timed out waiting for the replicas of " + std::string(master));
      sleep(100ms);
    }
  }
}

void SimulatedTestbed::step_clock(std::string_view node, Duration by) {
  server(node).step_wall(by);
}
void SimulatedTestbed::set_clock_rate(std::string_view node, std::int64_t ppm) {
  server(node).set_wall_rate(ppm);
}
void SimulatedTestbed::pause(std::string_view node, bool paused) {
  if (paused) {
    server(node).pause();
  } else {
    server(node).resume();
  }
}
void SimulatedTestbed::kill(std::string_view node) { server(node).crash(sim::CrashKind::kill); }
void SimulatedTestbed::lose_power(std::string_view node) {
  server(node).crash(sim::CrashKind::power_loss);
}
void SimulatedTestbed::truncate_aof(std::string_view node, std::int64_t bytes) {
  server(node).truncate_aof(bytes);
}
void SimulatedTestbed::fail_saves(std::string_view node) { server(node).fail_saves(true); }
void SimulatedTestbed::restart(std::string_view node, Persistence persistence) {
  server(node).restart(persistence);
}
void SimulatedTestbed::promote(std::string_view node) { server(node).promote(); }
void SimulatedTestbed::follow(std::string_view node, std::string_view master) {
  server(node).replicate_from(server(master));
}
void SimulatedTestbed::hold_stream(std::string_view replica, bool held) {
  server(replica).hold_stream(held);
}
void SimulatedTestbed::break_replication(std::string_view replica, bool cut) {
  server(replica).break_replication(cut);
}
void SimulatedTestbed::slow_fsync(std::string_view node, Duration by) {
  server(node).set_fsync_latency(by);
}
void SimulatedTestbed::isolate(std::string_view node, bool /*isolated*/) {
  throw std::logic_error("isolate() is not supported with Topology::linked; node: " +
                         std::string(node));
}
std::int64_t SimulatedTestbed::offset(std::string_view node) { return server(node).offset(); }

}  // namespace holdfast::conformance
