#include "tests/system/soak/worker.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>

#include "scenarios/live/environment_failure.h"
#include "scenarios/live/proof.h"
#include "tests/system/soak/grant_record.h"
#include "tests/system/soak/resource.h"
#include "tests/system/soak/soaked_lock.h"

namespace holdfast::soak {

using live::host_now;
using nlohmann::json;
using namespace std::chrono_literals;

namespace {

WorkerOrders parse_orders(const std::string& text) {
  const json from = json::parse(text);
  WorkerOrders orders;
  from.at("name").get_to(orders.name);
  from.at("nodes").get_to(orders.nodes);
  from.at("resource").get_to(orders.resource);
  orders.ttl = Duration(from.at("ttl").get<std::int64_t>());
  orders.broken = static_cast<Broken>(from.at("broken").get<int>());
  from.at("replicas").get_to(orders.replicas);
  from.at("seed").get_to(orders.seed);
  from.at("records").get_to(orders.records);
  orders.until = Instant(Duration(from.at("until").get<std::int64_t>()));
  orders.dawdles_at = Instant(Duration(from.at("dawdles_at").get<std::int64_t>()));
  orders.dawdles_every = Duration(from.at("dawdles_every").get<std::int64_t>());
  return orders;
}

void nap(Duration time) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const timespec length{seconds.count(), (time - seconds).count()};
  nanosleep(&length, nullptr);
}

class Worker {
 public:
  explicit Worker(WorkerOrders orders)
      : orders_(std::move(orders)),
        random_(orders_.seed),
        resource_(orders_.resource),
        lock_(make_lock(orders_)),
        records_(open(orders_.records.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)) {
    if (records_ < 0) live::fail_with_errno("cannot write " + orders_.records);
  }
  ~Worker() { close(records_); }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  void work() {
    while (host_now() < orders_.until) {
      GrantRecord record;
      const bool dawdles = host_now() >= orders_.dawdles_at;
      if (!lock_->take(record, dawdles)) {
        nap(between(2ms, 10ms));
        continue;
      }
      record.name = orders_.name + ":" + std::to_string(++grants_);
      record.token = lock_->token();
      if (dawdles) orders_.dawdles_at = record.had + orders_.dawdles_every;
      use(record, dawdles);
      lock_->give_back(record);
      write_down(record);
      nap(between(0ms, 4ms));
    }
  }

 private:
  // The section of one grant. Who dawdles outlives its lease, and writes to the register as if it
  // had not noticed: that is what the token is for.
  void use(GrantRecord& record, bool dawdles) {
    write_fenced(record);
    const std::int64_t seen = resource_.read_counter();
    // A broken lock's harm is to be met soon: another is inside when a late DEL strikes.
    const bool broken = orders_.broken != Broken::not_at_all;
    const Duration longest = broken ? orders_.ttl / 4 : Duration(3ms);
    const bool needs_renewals = !broken && random_() % 150 == 0;  // and gets them by the watchdog
    nap(dawdles || needs_renewals ? orders_.ttl + orders_.ttl / 2 : between(0ms, longest));
    // With less than this left a write could be answered too late, even on a busy machine.
    if (lock_->promised_for() > orders_.ttl / 4) {
      resource_.write_counter(seen + 1, record.name);
      record.wrote_late = lock_->promised_for() == Duration::zero();
    }
    write_fenced(record);
  }
  void write_fenced(GrantRecord& record) {
    if (resource_.write_fenced(record.token, record.name)) return;
    const bool owns = lock_->promised_for() > Duration::zero();
    ++(owns ? record.owner_refused : record.stale_refused);
  }

  void write_down(const GrantRecord& record) const {
    const std::string line = to_line(record);
    while (::write(records_, line.data(), line.size()) < 0 && errno == EINTR) {
    }
  }

  Duration between(Duration least, Duration most) {
    const auto span = static_cast<std::uint64_t>((most - least).count()) + 1;
    return least + Duration(static_cast<std::int64_t>(random_() % span));
  }

  WorkerOrders orders_;
  std::mt19937_64 random_;
  Resource resource_;
  std::unique_ptr<SoakedLock> lock_;
  int records_;
  std::uint64_t grants_ = 0;
};

}  // namespace

std::string to_json(const WorkerOrders& orders) {
  return json{{"name", orders.name},
              {"nodes", orders.nodes},
              {"resource", orders.resource},
              {"ttl", orders.ttl.count()},
              {"broken", static_cast<int>(orders.broken)},
              {"replicas", orders.replicas},
              {"seed", orders.seed},
              {"records", orders.records},
              {"until", orders.until.time_since_epoch().count()},
              {"dawdles_at", orders.dawdles_at.time_since_epoch().count()},
              {"dawdles_every", orders.dawdles_every.count()}}
      .dump();
}

int run_worker(const std::string& orders) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  try {
    Worker(parse_orders(orders)).work();
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
  }
}

}  // namespace holdfast::soak
