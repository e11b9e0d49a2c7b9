#include "tests/conformance/harness/simulated_testbed.h"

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

sim::ReplicationLink SimulatedTestbed::link_of(std::string_view replica, bool injects) {
  const history::NodeId node = server(replica).options().node;
  if (injects) faulted_masters_[node] = server(replica).master()->options().node;
  return {network(), node, faulted_masters_.at(node)};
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
  if (persistence == Persistence::none) server(node).erase_disk();  // As in the real testbed.
  server(node).restart(persistence);
}
void SimulatedTestbed::promote(std::string_view node) { server(node).promote(); }
void SimulatedTestbed::follow(std::string_view node, std::string_view master) {
  server(node).replicate_from(server(master));
}
void SimulatedTestbed::hold_stream(std::string_view replica, bool held) {
  link_of(replica, held).hold_stream(held);
  run_for({});
}
void SimulatedTestbed::break_replication(std::string_view replica, bool cut) {
  link_of(replica, cut).refuse(cut);
  run_for({});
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
