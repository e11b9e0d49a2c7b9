#include "tests/system/soak/soaked_lock.h"

#include <algorithm>
#include <atomic>

#include <holdfast/blocking_lock.h>

#include "scenarios/live/backends/redis/command_connection.h"
#include "scenarios/live/proof.h"
#include "tests/system/soak/worker.h"

namespace holdfast::soak {

using live::host_now;
using namespace std::chrono_literals;

namespace {

LockOptions options_of(const WorkerOrders& orders, bool watchdog) {
  LockOptions options;
  options.ttl = orders.ttl;
  options.watchdog = watchdog;
  options.retry = 5ms;
  options.fencing = true;
  options.replicas = orders.replicas;
  return options;
}

ClientOptions client_options(const WorkerOrders& orders) {
  ClientOptions options;
  options.nodes = orders.nodes;
  return options;
}

class LibraryLock final : public SoakedLock {
 public:
  explicit LibraryLock(const WorkerOrders& orders)
      : client_(client_options(orders)),
        renewed_(client_, kSoakedKey, options_of(orders, true)),
        unrenewed_(client_, kSoakedKey, options_of(orders, false)) {
    for (Lock* lock : {&renewed_, &unrenewed_}) {
      lock->on_lost([this](LossReason) { told_ = true; });
    }
  }

  bool take(GrantRecord& record, bool no_renewal) override {
    lock_ = no_renewal ? &unrenewed_ : &renewed_;
    told_ = false;
    record.asked = host_now();
    if (!lock_->try_lock_for(200ms)) return false;
    record.had = host_now();
    certain_to_ = record.had + lock_->valid_for();
    return true;
  }
  // `now` comes before the question: what is promised at the answer was promised at `now`.
  Duration promised_for() override {
    const Instant now = host_now();
    const Duration left = lock_->valid_for();
    if (left > Duration::zero()) certain_to_ = now + left;
    return left;
  }
  std::int64_t token() override { return lock_->fencing_token(); }
  void give_back(GrantRecord& record) override {
    const Instant now = host_now();
    // Held to the last: promised all the time. Else as long as it was certain when last asked.
    record.promised_to = lock_->held() ? now : std::min(certain_to_, now);
    lock_->unlock();
    record.told_lost = told_;
  }

 private:
  Client client_;
  Lock renewed_;
  Lock unrenewed_;
  Lock* lock_ = nullptr;
  Instant certain_to_{};
  std::atomic<bool> told_{false};
};

// What many write by hand: the lease is there, but the key does not say whose it is.
class TokenlessLock final : public SoakedLock {
 public:
  explicit TokenlessLock(const WorkerOrders& orders)
      : ttl_(orders.ttl), server_("127.0.0.1", port_of(orders.nodes.front())) {}

  bool take(GrantRecord& record, bool) override {
    record.asked = host_now();
    const auto ms = std::chrono::floor<std::chrono::milliseconds>(ttl_).count();
    const auto reply =
        server_.try_call({"SET", kSoakedKey, "1", "NX", "PX", std::to_string(ms)}, 1s);
    if (!reply || !reply->is_ok()) return false;
    until_ = record.asked + ttl_ - ttl_ / 100;
    record.had = host_now();
    token_ = server_.try_call({"INCR", "soak:fence"}, 1s).value_or(Reply{}).integer;
    return true;
  }
  Duration promised_for() override { return std::max(until_ - host_now(), Duration::zero()); }
  std::int64_t token() override { return token_; }
  void give_back(GrantRecord& record) override {
    record.promised_to = std::min(host_now(), until_);
    server_.try_call({"DEL", kSoakedKey}, 1s);
  }

 private:
  static std::uint16_t port_of(const std::string& node) {
    return static_cast<std::uint16_t>(std::stoi(node.substr(node.rfind(':') + 1)));
  }

  Duration ttl_;
  live::CommandConnection server_;
  Instant until_{};
  std::int64_t token_ = 0;
};

// A good lock in the hands of one who never asks whether it lasts.
class EndlessLock final : public SoakedLock {
 public:
  explicit EndlessLock(const WorkerOrders& orders) : lock_(orders), ttl_(orders.ttl) {}

  bool take(GrantRecord& record, bool no_renewal) override {
    return lock_.take(record, no_renewal);
  }
  Duration promised_for() override { return ttl_; }
  std::int64_t token() override { return lock_.token(); }
  void give_back(GrantRecord& record) override {
    const Instant now = host_now();
    lock_.give_back(record);
    record.promised_to = now;
  }

 private:
  LibraryLock lock_;
  Duration ttl_;
};

}  // namespace

std::unique_ptr<SoakedLock> make_lock(const WorkerOrders& orders) {
  switch (orders.broken) {
    case Broken::no_token:
      return std::make_unique<TokenlessLock>(orders);
    case Broken::no_lease_end:
      return std::make_unique<EndlessLock>(orders);
    case Broken::no_wait:
    case Broken::not_at_all:
      break;
  }
  return std::make_unique<LibraryLock>(orders);
}

}  // namespace holdfast::soak
