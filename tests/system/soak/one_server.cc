#include "scenarios/live/backends/redis/redis_process.h"
#include "scenarios/live/environment_failure.h"
#include "tests/system/soak/topology.h"

namespace holdfast::soak {

using live::host_now;
using scenario::Persistence;
using namespace std::chrono_literals;

namespace {

class OneServer final : public Topology {
 public:
  explicit OneServer(const Ground& ground)
      : Topology(ground.seed), server_(live::find_server_binary(), options(ground)) {
    strike_later();
  }

  std::vector<std::string> nodes() const override {
    return {"127.0.0.1:" + std::to_string(server_.port())};
  }
  void go_on() override {
    do_what_is_due(host_now());
    if (const auto how = server_.unexpected_exit()) throw live::EnvironmentFailure(*how);
  }

 private:
  static live::RedisOptions options(const Ground& ground) {
    live::RedisOptions options;
    options.name = "n1";
    options.folder = ground.folder / "n1";
    options.persistence = Persistence::aof_always;
    return options;
  }

  void strike_later() {
    later(host_now() + between(1s, 3s), [this] { strike(); });
  }
  void strike() {
    if (below(2) == 0) {
      server_.stop();
      ++pauses_;
      later(host_now() + between(200ms, 1500ms), [this] {
        server_.cont();
        strike_later();
      });
      return;
    }
    server_.kill_hard();
    ++kills_;
    later(host_now() + between(100ms, 800ms), [this] {
      server_.restart(Persistence::aof_always, std::nullopt);
      strike_later();
    });
  }

  live::RedisProcess server_;
};

}  // namespace

std::unique_ptr<Topology> make_one(const Ground& ground) {
  return std::make_unique<OneServer>(ground);
}

}  // namespace holdfast::soak
