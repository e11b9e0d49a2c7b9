// A testbed of real redis-server processes, with fault injection for clocks, disks and links.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "scenarios/src/worlds/live/backends/redis/server_clock.h"
#include "scenarios/src/worlds/live/network/network.h"
#include "scenarios/src/worlds/live/network/reserved_port.h"
#include "scenarios/src/worlds/live/process/host_shim.h"
#include "scenarios/src/worlds/live/process/temporary_folder.h"
#include "tests/conformance/harness/real_connection.h"
#include "tests/conformance/harness/testbed.h"

namespace holdfast::conformance {

// Freezes the clock at the given Unix time.
void freeze_at(live::ServerClock& clock, Duration wall);

class RealTestbed final : public Testbed {
 public:
  // Starts the servers and waits for replication and discovery to finish. Throws
  // os::EnvironmentFailure if that fails.
  explicit RealTestbed(const Topology& topology);

  bool exact() const override { return false; }
  Duration now() override;
  void sleep(Duration time) override;

  void send(const Connection& connection, std::span<const Command> commands) override;
  void send_partial(const Connection& connection, const Command& command) override;
  Response receive(const Connection& connection, Duration timeout) override;
  void close(const Connection& connection, bool reset) override;
  bool connects(const Connection& connection) override;
  void hold_link(const Connection& connection, LinkDirection way, bool held) override;
  void drop_next_reply(const Connection& connection) override;

  void step_clock(std::string_view node, Duration by) override;
  void set_clock_rate(std::string_view node, std::int64_t ppm) override;
  void pause(std::string_view node, bool paused) override;
  void kill(std::string_view node) override;
  void mark_synced(std::string_view node) override;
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
  std::uint16_t port(std::string_view node) override;

 private:
  struct Node {
    std::unique_ptr<live::ServerClock> clock;
    std::unique_ptr<live::HostShim> host;
    std::uint16_t port = 0;
    std::uint16_t bus_port = 0;
    std::string master = {};  // Empty unless the node is a replica.
    std::unique_ptr<live::RedisProcess> redis;
    std::map<std::filesystem::path, std::uintmax_t> synced;  // Durable size of each AOF file.
  };
  std::uint16_t reserve_port();
  void prepare(std::string_view name, const Topology& topology);
  void start(const NodePlan& plan, const Topology& topology);
  void start_sentinels(const Topology& topology);
  void form_cluster(const Topology& topology);
  live::RedisOptions options(std::string_view name);
  Node& node(std::string_view name);
  live::ProxyLink& stream(std::string_view replica);
  RealConnection& at(const Connection& connection);
  live::ProxyLink& link(const Connection& connection);

  live::TemporaryFolder folder_;
  std::vector<std::unique_ptr<live::ReservedPort>> ports_;
  live::Proxy proxy_;
  live::Network network_{proxy_};
  bool linked_;
  bool meshed_;  // Every pair of nodes is connected through the proxy.
  std::map<std::string, Node, std::less<>> nodes_;
  std::map<std::string, live::ProxyLink*, std::less<>> links_;  // Indexed by connection name.
  std::map<std::string, std::unique_ptr<RealConnection>, std::less<>> connections_;
};

}  // namespace holdfast::conformance
