#include "tests/system/soak/soak.h"

#include <fmt/format.h>

#include <fstream>
#include <memory>
#include <vector>

#include "scenarios/live/backends/redis/redis_process.h"
#include "scenarios/live/environment_failure.h"
#include "scenarios/live/process/child_process.h"
#include "scenarios/live/process/temporary_folder.h"
#include "tests/system/soak/topology.h"

namespace holdfast::soak {

using live::host_now;
using namespace std::chrono_literals;

namespace {

constexpr Duration kTtl = 1s;
constexpr Duration kBetweenDawdlers = 3s;
constexpr Duration kLastSection = 5s;  // the longest that a worker is on after its time is up

class Soak {
 public:
  explicit Soak(const SoakOptions& options)
      : options_(options), guard_(live::find_server_binary(), guard_options()) {
    const Ground ground{folder_.path(), kTtl, options.replicas, options.seed,
                        [this] { return resource_.writes_so_far(); }};
    topology_ = options.kind == Kind::one    ? make_one(ground)
                : options.kind == Kind::five ? make_five(ground)
                                             : make_watched(ground);
    begun_ = host_now();
    for (int i = 1; i <= options.workers; ++i) start_worker(i);
  }

  SoakResult run(const std::atomic<bool>& interrupted) {
    SoakResult result;
    // What was seen until then is judged all the same.
    try {
      strike_while_they_work(interrupted);
      if (!interrupted) expect_good_ends();
    } catch (const live::EnvironmentFailure& failure) {
      result.proves_nothing = failure.what();
    }
    result.interrupted = interrupted;
    result.complaint = crash();
    workers_.clear();
    result.kills = topology_->kills();
    result.pauses = topology_->pauses();
    result.failovers = topology_->failovers();
    result.figures = judge({begun_, records(), resource_.counter_writes(),
                            resource_.fenced_writes(), topology_->upheavals(), kTtl});
    if (result.complaint.empty() && result.figures.unexplained > 0) {
      result.complaint =
          fmt::format("{} violations that nothing explains", result.figures.unexplained);
    }
    if (!interrupted && result.proves_nothing.empty()) {
      result.proves_nothing = proves_nothing(result);
    }
    return result;
  }

 private:
  live::RedisOptions guard_options() const {
    live::RedisOptions options;
    options.name = "guarded";
    options.folder = folder_.path() / "guarded";
    return options;
  }

  void start_worker(int number) {
    WorkerOrders orders;
    orders.name = "w" + std::to_string(number);
    orders.nodes = topology_->nodes();
    orders.resource = guard_.port();
    orders.ttl = kTtl;
    // Who does not wait has a good lock otherwise.
    const bool waits = options_.broken != Broken::no_wait;
    orders.replicas = waits ? options_.replicas : 0;
    orders.broken = waits ? options_.broken : Broken::not_at_all;
    orders.seed = options_.seed * 1000 + static_cast<std::uint64_t>(number);
    orders.records = (folder_.path() / (orders.name + ".records")).string();
    orders.until = begun_ + options_.length;
    orders.dawdles_at = begun_ + kBetweenDawdlers * (number - 1) + 300ms;
    orders.dawdles_every = kBetweenDawdlers * options_.workers;
    live::SpawnOptions plan{"/proc/self/exe", {"holdfast_soak", "worker", to_json(orders)}, {}};
    plan.output = folder_.path() / (orders.name + ".log");
    workers_.push_back({orders, std::make_unique<live::ChildProcess>(plan)});
  }

  void strike_while_they_work(const std::atomic<bool>& interrupted) {
    const Instant last = begun_ + options_.length + kLastSection;
    while (!interrupted && any_works()) {
      topology_->go_on();
      if (host_now() > last) throw live::EnvironmentFailure("a worker does not come to its end");
      const timespec nap{0, 5'000'000};
      nanosleep(&nap, nullptr);
    }
  }

  bool any_works() {
    bool any = false;
    for (Worker& worker : workers_) any = worker.process->running() || any;
    return any;
  }

  void expect_good_ends() {
    for (Worker& worker : workers_) {
      if (worker.process->exit_code() == 0) continue;
      std::ifstream log(folder_.path() / (worker.orders.name + ".log"));
      const std::string said{std::istreambuf_iterator<char>(log), {}};
      throw live::EnvironmentFailure("worker " + worker.orders.name +
                                     " ended: " + worker.process->exit_description() + " " + said);
    }
  }

  // A worker that a signal ended, unless it was one that only others send: the library's fault.
  std::string crash() {
    for (Worker& worker : workers_) {
      const std::string how = worker.process->exit_description();
      const bool ended_itself = how.rfind("signal ", 0) == 0 && how != "signal 9" &&
                                how != "signal 2" && how != "signal 15";
      if (ended_itself) return "worker " + worker.orders.name + " crashed: " + how;
    }
    return {};
  }

  std::vector<GrantRecord> records() const {
    std::vector<GrantRecord> all;
    for (int i = 1; i <= options_.workers; ++i) {
      std::ifstream in(folder_.path() / ("w" + std::to_string(i) + ".records"));
      for (std::string line; std::getline(in, line);) {
        if (auto record = parse_grant_record(line)) all.push_back(*std::move(record));
      }
    }
    return all;
  }

  static std::string proves_nothing(const SoakResult& result) {
    if (result.figures.acquisitions == 0) return "nobody ever had the lock";
    if (result.kills + result.pauses == 0) return "nothing was struck: it was too short";
    if (result.figures.stood_still > 0) return "a worker stood still inside its write";
    return {};
  }

  struct Worker {
    WorkerOrders orders;
    std::unique_ptr<live::ChildProcess> process;
  };
  SoakOptions options_;
  live::TemporaryFolder folder_;
  live::RedisProcess guard_;
  Resource resource_{guard_.port()};
  std::unique_ptr<Topology> topology_;
  std::vector<Worker> workers_;
  Instant begun_{};
};

}  // namespace

SoakResult run_soak(const SoakOptions& options, const std::atomic<bool>& interrupted) {
  return Soak(options).run(interrupted);
}

}  // namespace holdfast::soak
