#include "scenarios/src/clients/lock_driver.h"

#include <cstdint>
#include <map>
#include <stop_token>
#include <utility>

#include <holdfast/reentrant_lock.h>

#include "scenarios/src/clients/protocol_driver.h"

namespace holdfast::clients {
namespace {

// Drives Holdfast's own lock library.
class LockCoreDriver final : public LockDriver {
 public:
  LockCoreDriver(Env& env, const model::LockSpec& spec, const std::vector<Endpoint>& nodes,
                 Observer& observer)
      : spec_(spec), client_(env, nodes, observer) {}

  Task<AcquireResult> acquire(std::string key, LockOptions options) override {
    if (!spec_.reentrant) return client_.acquire(std::move(key), options, std::stop_token());
    return acquire_outermost(std::make_shared<ReentrantLock>(client_, std::move(key), options));
  }
  Task<ReleaseOutcome> release(Lease& lease) override {
    return reentrancy_depth(lease) == 0 ? lease.release() : release_level(lease.acquisition());
  }
  bool has_watchdog() const override { return spec_.options.watchdog; }

  int reentrancy_depth(const Lease& lease) const override {
    const auto found = reentrant_.find(lease.acquisition());
    return found == reentrant_.end() ? 0 : found->second->depth();
  }
  Task<AcquireResult> reenter(std::shared_ptr<Lease> lease, LockOptions /*options*/) override {
    return reentrant_.at(lease->acquisition())->acquire(std::stop_token());
  }
  Task<AcquireAllResult> acquire_all(const std::vector<std::string>& keys,
                                     const LockOptions& options) override {
    return holdfast::acquire_all(client_, keys, options, std::stop_token());
  }

 private:
  Task<AcquireResult> acquire_outermost(std::shared_ptr<ReentrantLock> lock) {
    AcquireResult result = co_await lock->acquire(std::stop_token());
    if (result.lease) reentrant_.emplace(result.lease->acquisition(), std::move(lock));
    co_return result;
  }
  Task<ReleaseOutcome> release_level(std::uint64_t acquisition) {
    const std::shared_ptr<ReentrantLock> lock = reentrant_.at(acquisition);
    if (lock->depth() == 1) reentrant_.erase(acquisition);
    co_return co_await lock->release();
  }

  const model::LockSpec& spec_;
  LockClient client_;
  std::map<std::uint64_t, std::shared_ptr<ReentrantLock>> reentrant_;  // Keyed by acquisition.
};

}  // namespace

std::unique_ptr<LockDriver> make_lock_driver(Env& env, const model::LockSpec& lock,
                                             const std::vector<Endpoint>& nodes,
                                             const model::ClientSpec& client, Observer& observer) {
  if (lock.protocol()) {
    std::vector<Endpoint> endpoints = nodes;
    for (Endpoint& node : endpoints) node.replace_stalled = lock.protocol()->reconnect;
    return std::make_unique<ProtocolDriver>(env, std::move(endpoints), lock, client, observer);
  }
  return std::make_unique<LockCoreDriver>(env, lock, nodes, observer);
}

}  // namespace holdfast::clients
