#include "scenarios/live/backends/redis/redis_process.h"
#include "scenarios/live/environment_failure.h"
#include "tests/system/soak/topology.h"

namespace holdfast::soak {

using live::host_now;
using scenario::Persistence;
using namespace std::chrono_literals;

namespace {

// A server's age is told in whole seconds, and it votes when it is older than the longest lease.
constexpr Duration kVotesAfter = 3s;

class FiveServers final : public Topology {
 public:
  explicit FiveServers(const Ground& ground)
      : Topology(ground.seed), ttl_(ground.ttl), writes_(ground.writes) {
    const live::ServerBinary binary = live::find_server_binary();
    for (int i = 1; i <= 5; ++i) {
      live::RedisOptions options;
      options.name = "n" + std::to_string(i);
      options.folder = ground.folder / options.name;
      servers_.push_back(std::make_unique<live::RedisProcess>(binary, options));
    }
    strike_later();
  }

  std::vector<std::string> nodes() const override {
    std::vector<std::string> all;
    for (const auto& server : servers_)
      all.push_back("127.0.0.1:" + std::to_string(server->port()));
    return all;
  }
  void go_on() override {
    do_what_is_due(host_now());
    for (const auto& server : servers_) {
      if (const auto how = server->unexpected_exit()) throw live::EnvironmentFailure(*how);
    }
  }

 private:
  void strike_later() {
    const std::int64_t writes = writes_();
    later(host_now() + kVotesAfter + between(0s, 1s), [this, writes] { strike(writes); });
  }
  // Fencing tokens are in order while no node loses its counter. Those that come back without it
  // have it again from the next grants on: there must have been some.
  void strike(std::int64_t writes_before) {
    if (writes_() < writes_before + 20) {
      later(host_now() + 200ms, [this, writes_before] { strike(writes_before); });
      return;
    }
    const std::size_t first = below(5);
    std::vector<std::size_t> victims{first};
    if (below(2) == 0) victims.push_back((first + 1 + below(4)) % 5);
    for (const std::size_t victim : victims) {
      servers_[victim]->kill_hard();
      ++kills_;
    }
    later(host_now() + ttl_ + ttl_ / 10, [this, victims] {
      for (const std::size_t victim : victims) {
        servers_[victim]->restart(Persistence::none, std::nullopt);
      }
      strike_later();
    });
  }

  Duration ttl_;
  std::function<std::int64_t()> writes_;
  std::vector<std::unique_ptr<live::RedisProcess>> servers_;
};

}  // namespace

std::unique_ptr<Topology> make_five(const Ground& ground) {
  return std::make_unique<FiveServers>(ground);
}

}  // namespace holdfast::soak
