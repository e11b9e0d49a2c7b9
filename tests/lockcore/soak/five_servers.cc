#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "sim/os/environment_failure.h"
#include "tests/lockcore/soak/topology.h"

namespace holdfast::soak {

using model::Persistence;
using os::host_now;
using namespace std::chrono_literals;

namespace {

// A restarted server votes again once its uptime, in whole seconds, exceeds the longest lease.
constexpr Duration kVotesAfter = 3s;

class FiveServers final : public Topology {
 public:
  explicit FiveServers(const TopologyOptions& setup)
      : Topology(setup.seed), ttl_(setup.ttl), writes_(setup.writes) {
    const live::ServerBinary binary = live::find_server_binary();
    for (int i = 1; i <= 5; ++i) {
      live::RedisOptions options;
      options.name = "n" + std::to_string(i);
      options.folder = setup.folder / options.name;
      servers_.push_back(std::make_unique<live::RedisProcess>(binary, options));
    }
    schedule_fault();
  }

  std::vector<std::string> nodes() const override {
    std::vector<std::string> all;
    for (const auto& server : servers_)
      all.push_back("127.0.0.1:" + std::to_string(server->port()));
    return all;
  }
  void poll() override {
    run_due(os::host_now());
    for (const auto& server : servers_) {
      if (const auto how = server->unexpected_exit()) throw os::EnvironmentFailure(*how);
    }
  }

 private:
  void schedule_fault() {
    const std::int64_t writes = writes_();
    later(os::host_now() + kVotesAfter + between(0s, 1s), [this, writes] { inject_fault(writes); });
  }
  // A restarted node has lost its fencing counter and relearns it from later grants. Wait for some
  // grants before killing more nodes, or the tokens could legitimately go backwards.
  void inject_fault(std::int64_t writes_before) {
    if (writes_() < writes_before + 20) {
      later(os::host_now() + 200ms, [this, writes_before] { inject_fault(writes_before); });
      return;
    }
    const std::size_t first = below(5);
    std::vector<std::size_t> victims{first};
    if (below(2) == 0) victims.push_back((first + 1 + below(4)) % 5);
    for (const std::size_t victim : victims) {
      servers_[victim]->kill_hard();
      ++kills_;
    }
    later(os::host_now() + ttl_ + ttl_ / 10, [this, victims] {
      for (const std::size_t victim : victims) {
        servers_[victim]->restart(Persistence::none, std::nullopt);
      }
      schedule_fault();
    });
  }

  Duration ttl_;
  std::function<std::int64_t()> writes_;
  std::vector<std::unique_ptr<live::RedisProcess>> servers_;
};

}  // namespace

std::unique_ptr<Topology> make_five(const TopologyOptions& setup) {
  return std::make_unique<FiveServers>(setup);
}

}  // namespace holdfast::soak
