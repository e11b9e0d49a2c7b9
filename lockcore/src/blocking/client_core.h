// The implementation of the blocking API. ClientCore is shared by a Client and its Locks, and runs
// their operations on the event loop. LockState is shared by the threads that use one Lock.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <holdfast/async_client.h>
#include <holdfast/client.h>
#include <holdfast/find_holder.h>
#include <holdfast/lock.h>

#include "lockcore/src/blocking/executor.h"
#include "lockcore/src/lock/full_lock_options.h"

namespace holdfast::detail {

class ClientCore;

// Returns a nonzero ID for the calling thread. Unlike std::thread::id, it is never reused.
std::uint64_t this_thread() noexcept;

// Gives the calling thread another ID for a while. The simulator runs loss callbacks this way.
class AsAnotherThread {
 public:
  AsAnotherThread() noexcept;
  AsAnotherThread(const AsAnotherThread&) = delete;
  AsAnotherThread& operator=(const AsAnotherThread&) = delete;
  ~AsAnotherThread();

 private:
  const std::uint64_t own_id_;
};

// The owner of a Lock that a LockGuard holds. No thread has this ID.
inline constexpr std::uint64_t kGuardOwner = ~std::uint64_t{0};

// Formats "lock 'KEY': TEXT". Truncates long keys and replaces control characters, because what()
// would end at a NUL byte.
std::string describe_error(const std::vector<std::string>& keys, std::string_view text);

// The last failed attempt on a Lock. It is kept for as long as threads are queued.
struct FailedAttempt {
  AcquireOutcome outcome = AcquireOutcome::unreachable;
  std::string text = {};
  std::optional<Instant> unavailable_since = {};  // Start of the current outage, if there is one.
};

struct LockState {
  // `sorted_keys` must be sorted and unique.
  LockState(std::shared_ptr<ClientCore> of, std::vector<std::string> sorted_keys,
            const LockOptions& lock_options, bool is_recursive)
      : core(std::move(of)),
        keys(std::move(sorted_keys)),
        options(lock_options),
        recursive(is_recursive),
        fencing_tokens(keys.size()) {}

  // Special values of `valid_until`.
  static constexpr Duration::rep kExpired = Duration::min().count();
  static constexpr Duration::rep kReleased = kExpired + 1;
  // Returns the remaining validity. Thread-safe.
  Duration left() noexcept;
  // Updates `valid_until` after a renewal. Returns false if the lease was already reported as
  // expired, which is final.
  bool set_valid_until(Instant valid_until) noexcept;

  const std::shared_ptr<ClientCore> core;
  const std::vector<std::string> keys;
  const LockOptions options;
  const bool recursive;
  std::atomic<Duration::rep> valid_until = kReleased;  // An Instant or a special value.
  std::vector<std::atomic<std::int64_t>> fencing_tokens;

  std::vector<std::shared_ptr<Lease>> leases;  // One per key while held. Used only on the loop.
  std::string failure = {};  // Why the latest renewal or release failed. Used only on the loop.
  // Set by acquire() if the calling thread already holds a key through another Lock.
  bool self_deadlock = false;
  // Set by acquire() if it gave the key back, because the calling thread had been displaced.
  bool must_queue_again = false;

  std::optional<std::string> ticket = {};  // Set in the temporary state of a take_over().
  bool has_ticket = false;                 // The lease is from take_over(). Used only by the owner.
  bool is_job_done = false;                // See LockGuard::mark_done(). Used only by the owner.
  int nesting = 0;                         // Number of nested lock() calls. Used only by the owner.

  std::mutex mutex;                                   // Guards the fields below.
  std::deque<std::condition_variable*> waiters = {};  // Queued threads, in FIFO order.
  std::uint64_t owner = 0;                            // this_thread(), kGuardOwner or 0.
  bool acquired = false;                              // False while the owner is still acquiring.
  std::string holder_id = {};                         // Of the first key. Valid while `acquired`.
  // The owner that was still acquiring when a take_over() went ahead of it, or 0. Its call goes on,
  // and it becomes the owner again at the unlock.
  std::uint64_t displaced = 0;
  std::uint64_t unlocks = 0;  // The number of critical sections that have ended.
  std::optional<FailedAttempt> last_failure = {};
  std::stop_source lost{std::nostopstate};  // Created on demand by Lock::lost().
  std::optional<LossReason> loss = {};      // Set if the current lease was lost.
  std::shared_ptr<const LossCallback> on_lost = nullptr;
};

// When an unlock waits until the replicas have the deletion too.
enum class Confirmation : std::uint8_t { in_failover, always };

class ClientCore final : public Observer {
 public:
  // `observer` may be null.
  ClientCore(std::shared_ptr<Executor> executor, std::vector<Endpoint> nodes, Observer* observer,
             const DeploymentOptions& deployment, WarningHandler on_warning);
  static Client to_client(std::shared_ptr<ClientCore> core) {
    return {std::in_place, std::move(core)};
  }
  static ClientCore& of(const Client& client) noexcept { return *client.core_; }

  // Starts holdfast::meet_server() on the loop.
  void meet_server();
  // Implements ClientOptions::load_every.
  void poll_load(Duration every);

  // These block until the operation has run on the loop. They return false if the client is closed.
  bool acquire(const std::shared_ptr<LockState>& state, const LockOptions& options,
               const std::stop_token& stop, AttemptListener& listener, AcquireResult& result);
  bool find_holder(const std::string& key, Duration timeout, HolderResult& result);
  bool release(const std::shared_ptr<LockState>& state, bool is_job_done, Confirmation confirmation,
               UnlockResult& result);
  bool hand_over(const std::shared_ptr<LockState>& state, std::string& ticket);
  bool move(const std::shared_ptr<LockState>& from, const std::shared_ptr<LockState>& to);
  bool extend(const std::shared_ptr<LockState>& state, ExtendResult& result);
  // Returns true if `thread` holds any of `keys`.
  bool has_any(const std::vector<std::string>& keys, std::uint64_t thread);

  void on_event(const LockEvent& event) override;
  void on_node_load(const NodeLoad& load) override;
  void on_warning(std::string_view text) override;
  // These two implement ~Client. close() does nothing the second time.
  void release_all();
  void close();

  Executor& executor() const noexcept { return *executor_; }
  Instant now() const noexcept { return executor_->now(); }
  bool forked() const noexcept { return executor_->forked(); }
  bool closed() const noexcept { return executor_->closed(); }
  std::size_t node_count() const noexcept { return node_count_; }
  const DeploymentOptions& deployment() const noexcept { return deployment_; }
  std::vector<std::string> warnings() const;

 private:
  Task<void> acquire_leases(std::shared_ptr<LockState> state, std::uint64_t thread,
                            LockOptions options, std::stop_token stop, AttemptListener& listener,
                            AcquireResult& result);
  void register_leases(const std::shared_ptr<LockState>& state,
                       std::vector<std::shared_ptr<Lease>> leases);
  Task<void> release_leases(std::shared_ptr<LockState> state, UnlockResult& result);
  Task<void> release_held_leases();
  Task<void> hand_over_lease(std::shared_ptr<LockState> state, std::string& ticket);
  Task<void> move_leases(std::shared_ptr<LockState> from, std::shared_ptr<LockState> to);
  void unregister_leases(LockState& state);
  Task<void> extend_leases(std::shared_ptr<LockState> state, ExtendResult& result);
  using Held = std::unordered_multimap<std::string_view, std::shared_ptr<LockState>>;
  Held::iterator find(std::string_view key, std::uint64_t acquisition);
  Task<void> check_held(const std::vector<std::string>& keys, std::uint64_t thread, bool& found);
  bool is_held_by(std::uint64_t thread, const std::vector<std::string>& keys);
  bool mark_lost(LockState& state, LossReason reason);  // Returns false if it was already lost.
  void report(std::string text);  // Passes it to the WarningHandler, outside the loop.

  Observer* const observer_;
  const std::size_t node_count_;
  const DeploymentOptions deployment_;
  const std::shared_ptr<const WarningHandler> on_warning_;
  mutable std::mutex warnings_mutex_;
  std::vector<std::string> warnings_;
  const std::shared_ptr<Executor> executor_;
  std::unique_ptr<AsyncClient> locks_;  // This and held_ are used only on the loop.
  Held held_;
  std::atomic<bool> holds_any_ = false;  // Shows other threads whether held_ has an entry.
};

}  // namespace holdfast::detail
