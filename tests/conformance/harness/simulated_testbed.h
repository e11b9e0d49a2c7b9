// The server and time operations that both simulated testbeds share.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "sim/core/kernel.h"
#include "sim/redis/server.h"
#include "sim/redis/server_observer.h"
#include "tests/conformance/harness/testbed.h"
#include "tests/support/replication_link.h"

namespace holdfast::conformance {

class SimulatedTestbed : public Testbed {
 public:
  bool exact() const override { return true; }
  Duration now() override;
  void sleep(Duration time) override;

  void step_clock(std::string_view node, Duration by) override;
  void set_clock_rate(std::string_view node, std::int64_t ppm) override;
  void pause(std::string_view node, bool paused) override;
  void kill(std::string_view node) override;
  void mark_synced(std::string_view) override {}
  void lose_power(std::string_view node) override;
  void truncate_aof(std::string_view node, std::int64_t bytes) override;
  void fail_saves(std::string_view node) override;
  void restart(std::string_view node, Persistence persistence) override;
  void promote(std::string_view node) override;
  void follow(std::string_view node, std::string_view master) override;
  void hold_stream(std::string_view replica, bool held) override;
  void break_replication(std::string_view replica, bool cut) override;
  std::int64_t offset(std::string_view node) override;
  void slow_fsync(std::string_view node, Duration by) override;
  void isolate(std::string_view node, bool isolated) override;
  std::uint16_t port(std::string_view) override { return 0; }

 protected:
  virtual sim::Kernel& kernel() = 0;
  virtual sim::Network& network() = 0;
  virtual sim::RedisServer& server(std::string_view node) = 0;
  // Runs the simulation for up to `time`. Returns true if kernel().stop() ended it early.
  bool run_for(Duration time);

 private:
  // Returns the link to the replica's master, or when healing, the link that was last faulted.
  sim::ReplicationLink link_of(std::string_view replica, bool injects);

  std::map<history::NodeId, history::NodeId> faulted_masters_;  // By replica.
};

}  // namespace holdfast::conformance
