#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "sim/os/environment_failure.h"
#include "tests/lockcore/soak/topology.h"

namespace holdfast::soak {

using model::Persistence;
using os::host_now;
using namespace std::chrono_literals;

namespace {

class OneServer final : public Topology {
 public:
  explicit OneServer(const TopologyOptions& setup)
      : Topology(setup.seed), server_(live::find_server_binary(), options(setup)) {
    schedule_fault();
  }

  std::vector<std::string> nodes() const override {
    return {"127.0.0.1:" + std::to_string(server_.port())};
  }
  void poll() override {
    run_due(os::host_now());
    if (const auto how = server_.unexpected_exit()) throw os::EnvironmentFailure(*how);
  }

 private:
  static live::RedisOptions options(const TopologyOptions& setup) {
    live::RedisOptions options;
    options.name = "n1";
    options.folder = setup.folder / "n1";
    options.persistence = Persistence::aof_always;
    return options;
  }

  void schedule_fault() {
    later(os::host_now() + between(1s, 3s), [this] { inject_fault(); });
  }
  void inject_fault() {
    if (below(2) == 0) {
      server_.stop();
      ++pauses_;
      later(os::host_now() + between(200ms, 1500ms), [this] {
        server_.cont();
        schedule_fault();
      });
      return;
    }
    server_.kill_hard();
    ++kills_;
    later(os::host_now() + between(100ms, 800ms), [this] {
      server_.restart(Persistence::aof_always, std::nullopt);
      schedule_fault();
    });
  }

  live::RedisProcess server_;
};

}  // namespace

std::unique_ptr<Topology> make_one(const TopologyOptions& setup) {
  return std::make_unique<OneServer>(setup);
}

}  // namespace holdfast::soak
