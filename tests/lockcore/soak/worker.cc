#include "tests/lockcore/soak/worker.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <thread>

#include "sim/os/environment_failure.h"
#include "sim/os/fault_evidence.h"
#include "tests/lockcore/soak/grant_record.h"
#include "tests/lockcore/soak/resource.h"
#include "tests/lockcore/soak/soaked_lock.h"

namespace holdfast::soak {

using nlohmann::json;
using os::host_now;
using namespace std::chrono_literals;

namespace {

WorkerConfig parse_config(const std::string& text) {
  const json from = json::parse(text);
  WorkerConfig config;
  from.at("name").get_to(config.name);
  from.at("nodes").get_to(config.nodes);
  from.at("resource").get_to(config.resource);
  config.ttl = Duration(from.at("ttl").get<std::int64_t>());
  config.broken = static_cast<Defect>(from.at("broken").get<int>());
  from.at("replicas").get_to(config.replicas);
  from.at("seed").get_to(config.seed);
  from.at("records").get_to(config.records);
  config.until = Instant(Duration(from.at("until").get<std::int64_t>()));
  config.overruns_at = Instant(Duration(from.at("overruns_at").get<std::int64_t>()));
  config.overruns_every = Duration(from.at("overruns_every").get<std::int64_t>());
  return config;
}

class Worker {
 public:
  explicit Worker(WorkerConfig config)
      : config_(std::move(config)),
        random_(config_.seed),
        resource_(config_.resource),
        lock_(make_lock(config_)),
        records_(open(config_.records.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)) {
    if (records_ < 0) os::fail_with_errno("cannot write " + config_.records);
  }
  ~Worker() { close(records_); }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  void work() {
    while (os::host_now() < config_.until) {
      GrantRecord record;
      const bool overruns = os::host_now() >= config_.overruns_at;
      if (!lock_->acquire(record, overruns)) {
        std::this_thread::sleep_for(between(2ms, 10ms));
        continue;
      }
      record.name = config_.name + ":" + std::to_string(++grants_);
      record.token = lock_->token();
      if (overruns) config_.overruns_at = record.acquired_at + config_.overruns_every;
      use(record, overruns);
      lock_->release(record);
      append_record(record);
      std::this_thread::sleep_for(between(0ms, 4ms));
    }
  }

 private:
  // Runs one critical section. With `overruns`, the worker sleeps past the end of its lease and
  // then writes to the register anyway, which fencing must handle.
  void use(GrantRecord& record, bool overruns) {
    write_fenced(record);
    const std::int64_t seen = resource_.read_counter();
    const Twins twins = resource_.read_twins();
    // With a broken lock, use long critical sections so that a late DEL is likely to hit another
    // owner.
    const bool broken = config_.broken != Defect::none && config_.broken != Defect::no_wait;
    const Duration longest = broken ? config_.ttl / 4 : Duration(3ms);
    const bool needs_renewals = !broken && random_() % 150 == 0;  // Exercises the watchdog.
    std::this_thread::sleep_for(overruns || needs_renewals ? config_.ttl + config_.ttl / 2
                                                           : between(0ms, longest));
    // Write only with a safety margin, so that the write completes in time even on a busy host.
    if (lock_->valid_for() > config_.ttl / 4) {
      resource_.write_counter(seen + 1, record.name);
      record.wrote_late = lock_->valid_for() == Duration::zero();
    }
    resource_.increment_twins(record.token, twins);
    write_fenced(record);
  }
  void write_fenced(GrantRecord& record) {
    if (resource_.write_fenced(record.token, record.name)) return;
    const bool owns = lock_->valid_for() > Duration::zero();
    ++(owns ? record.owner_refused : record.stale_refused);
  }

  void append_record(const GrantRecord& record) const {
    const std::string line = to_line(record);
    while (::write(records_, line.data(), line.size()) < 0 && errno == EINTR) {
    }
  }

  Duration between(Duration least, Duration most) {
    const auto span = static_cast<std::uint64_t>((most - least).count()) + 1;
    return least + Duration(static_cast<std::int64_t>(random_() % span));
  }

  WorkerConfig config_;
  std::mt19937_64 random_;
  Resource resource_;
  std::unique_ptr<SoakedLock> lock_;
  int records_;
  std::uint64_t grants_ = 0;
};

}  // namespace

std::string to_json(const WorkerConfig& config) {
  return json{{"name", config.name},
              {"nodes", config.nodes},
              {"resource", config.resource},
              {"ttl", config.ttl.count()},
              {"broken", static_cast<int>(config.broken)},
              {"replicas", config.replicas},
              {"seed", config.seed},
              {"records", config.records},
              {"until", config.until.time_since_epoch().count()},
              {"overruns_at", config.overruns_at.time_since_epoch().count()},
              {"overruns_every", config.overruns_every.count()}}
      .dump();
}

int run_worker(const std::string& config) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  try {
    Worker(parse_config(config)).work();
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
  }
}

}  // namespace holdfast::soak
