// Lock is a distributed lock in Redis with the interface of std::timed_mutex.
//
//   holdfast::Lock lock(client, "stock/42");
//   {
//     const std::scoped_lock guard(lock);  // Blocks. Throws LockError if Redis stays down.
//     ...
//   }
//   const holdfast::LockResult result = lock.acquire_for(2s);  // Holds the lock, or says why not.
//   if (!result) report(result.text);
//
// Unlike a mutex, the lock is a lease. It is valid for at most LockOptions::ttl after the last
// confirmed renewal. The client renews it in the background. If renewal fails, the lock is lost
// even though the thread is still in its critical section. Call held() to detect a loss early. To
// be safe against process pauses too, make the protected resource check fencing_token().
//
// The owner of a Lock is either a thread, after lock() or try_lock*(), or a LockGuard.
//
// Thread safety: threads may share a Lock. They exclude each other as with a mutex and acquire it
// in FIFO order. Any thread may call held(), valid_for(), fencing_token() and lost(), which
// describe the current owner's lease.
//
// Misuse throws LockError, and never takes the lock away from its owner:
// - resource_deadlock_would_occur if the calling thread already holds the key through any Lock of
//   the same Client. See recursive().
// - forked if a child process tries to acquire a Lock of its parent.
// - operation_not_permitted if the caller should be the owner, but is not. In the destructor of a
//   std::scoped_lock, that ends the process. To unlock early or on another thread, use LockGuard.
// - `invalid` if the options do not allow the call, or if the Lock was moved from.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <holdfast/client.h>
#include <holdfast/duration.h>
#include <holdfast/lock_error.h>
#include <holdfast/lock_options.h>
#include <holdfast/outcomes.h>

namespace holdfast {

namespace detail {
struct LockState;
}
class Lock;

// The result of extend(). It is true on success.
struct [[nodiscard]] ExtendResult {
  // too_late if the lease is lost. After `unreachable`, the old lease may still be valid.
  std::error_code code = {};
  std::string text = {};  // The reason for a failure.

  explicit operator bool() const noexcept { return !code; }
};

// The result of unlock(). Whatever it is, the caller is no longer the owner.
struct UnlockResult {
  ReleaseOutcome outcome = ReleaseOutcome::unknown;
  std::string text = {};  // The reason, unless the outcome is `released`.
};

// LockGuard holds a Lock in place of a thread. It can be moved to any thread and unlocked there,
// and it may outlive its Lock. Destroying its Client loses the lease. Use one guard on one thread
// at a time.
//
//   holdfast::LockGuard guard(lock);
//   std::jthread worker([guard = std::move(guard)] { work(guard.fencing_token()); });
//
// The Lock's queries and on_lost() describe the guard's lease. A thread that locks the same key
// waits for the guard, even if it created that guard or the lease is lost, so unlock before locking
// again. A Lock::recursive() cannot have a guard.
class [[nodiscard]] LockGuard {
 public:
  LockGuard() noexcept = default;
  // Calls lock.lock(), and throws like it.
  [[nodiscard]] explicit LockGuard(Lock& lock);
  // Takes the lock over from the calling thread, which must be the owner.
  [[nodiscard]] LockGuard(Lock& lock, std::adopt_lock_t);
  LockGuard(LockGuard&& other) noexcept = default;
  // Assignment and destruction unlock the lock that this guard has, if any.
  LockGuard& operator=(LockGuard&& other) noexcept;
  ~LockGuard();

  // Returns false if the guard is empty. A guard whose lease was lost is not empty; see held().
  explicit operator bool() const noexcept { return state_ != nullptr; }
  // Like the methods of Lock. An empty guard returns false and zero.
  [[nodiscard]] bool held() const noexcept;
  [[nodiscard]] Duration valid_for() const noexcept;

  // All of the following throw LockError (operation_not_permitted) if the guard is empty.

  // Like Lock::unlock(), and empties the guard. With wait_for_replica, it always waits for the
  // replicas, so `released` also means that no failover brings the key back.
  UnlockResult unlock();
  // Like the methods of Lock.
  ExtendResult extend();
  [[nodiscard]] std::int64_t fencing_token() const;
  [[nodiscard]] std::int64_t fencing_token(std::string_view key) const;
  [[nodiscard]] std::stop_token lost() const;

  // Passes the lock to another process, which gives the returned ticket to Lock::take_over(). The
  // guard is then empty, and nothing renews the key: the receiver has about valid_for() to use the
  // ticket. Throws LockError:
  // - `invalid` for an all_of() lock or after mark_done(). The guard keeps the lock;
  // - too_late if the lease was lost. The guard is then empty too.
  [[nodiscard]] std::string hand_over();
  // Declares that the job of the ticket is done. The unlock then marks the ticket as `used`, unless
  // the lease or its key was lost. Without this call, the ticket is `expired` for every later
  // receiver, who then runs the job again. Throws LockError
  // (invalid) if the guard is not from take_over().
  void mark_done();

 private:
  friend class Lock;
  const std::shared_ptr<detail::LockState>& state() const;

  std::shared_ptr<detail::LockState> state_;
};

namespace detail {

// The base of a result. Its `guard` is a reference, so that `LockGuard guard = acquire().guard`,
// which would skip the check of the result, does not compile.
class GuardOwner {
  LockGuard owned_;

 public:
  GuardOwner() noexcept = default;
  GuardOwner(GuardOwner&& other) noexcept : owned_(std::move(other.owned_)) {}
  GuardOwner& operator=(GuardOwner&& other) noexcept {
    owned_ = std::move(other.owned_);
    return *this;
  }
  ~GuardOwner() = default;

  LockGuard& guard = owned_;  // Empty after a failure. Use std::move() to take it.
};

// A value that can be read from a result in a variable, but not from a temporary one.
template <class T>
class StoredOnly {
 public:
  StoredOnly(T value) noexcept : value_(value) {}
  operator T() const& noexcept { return value_; }
  operator T() const&& = delete;  // The temporary would unlock before the work.

 private:
  T value_;
};

}  // namespace detail

// The result of acquire() or acquire_for(). On success, its member `guard` holds the lock.
struct [[nodiscard, gnu::warn_unused]] LockResult : detail::GuardOwner {
  std::error_code code = {};  // A LockErrc. Unset on success.
  // The reason for a failure, with the node replies. On success, it lists nodes that deny INFO.
  std::string text = {};

  // Returns guard.held(), which is false again after an unlock, a move or a loss.
  explicit operator bool() const& noexcept { return guard.held(); }
  // `if (lock.acquire()) work();` would unlock before the work. Store the result in a variable.
  explicit operator bool() const&& = delete;
};

// The result of take_over(). Its member `guard` holds the lock if the outcome is `acquired`, so
// keep it in a variable until the job has ended.
struct [[nodiscard, gnu::warn_unused]] TakeOverResult : detail::GuardOwner {
  detail::StoredOnly<TakeOverOutcome> outcome = TakeOverOutcome::try_later;
  std::string text = {};  // The reason for any other outcome.
};

class Lock {
 public:
  // Creates an unlocked Lock without contacting Redis. Throws LockError (invalid) if the key is
  // empty or longer than 65,535 bytes, or if an option is out of range or would have no effect.
  [[nodiscard]] Lock(Client& client, std::string key, LockOptions options = {});
  // Creates a Lock that acquires all of `keys` or none, without deadlocking against locks on
  // overlapping sets. On a single instance, one script sets all keys. With Redlock or a proxy, the
  // keys are acquired one by one in byte order (see <holdfast/acquire_all.h>). Duplicates are
  // ignored. The lock is lost as soon as any of its keys is lost. Throws like the constructor.
  //
  //   holdfast::Lock accounts = holdfast::Lock::all_of(client, {"account/ada", "account/bob"});
  [[nodiscard]] static Lock all_of(Client& client, std::vector<std::string> keys,
                                   LockOptions options = {});
  // Creates a Lock that its owner may lock again, like std::recursive_timed_mutex. Each lock()
  // needs a matching unlock(). Nested calls do not contact Redis. If the lease has expired, a
  // nested lock() throws too_late and a nested try_lock*() returns false.
  [[nodiscard]] static Lock recursive(Client& client, std::string key, LockOptions options = {});
  // Destruction and assignment release the lock if a thread holds it, even another thread. A
  // LockGuard keeps its lock. No other call on either Lock may be running.
  ~Lock();
  Lock(Lock&& other) noexcept = default;
  Lock& operator=(Lock&& other) noexcept;

  // Blocks until the calling thread holds the lock. Throws LockError:
  // - immediately if the nodes reject the client permanently, for example for a wrong password;
  // - after LockOptions::wait;
  // - if the nodes stay unavailable for LockOptions::unavailable_timeout, by default 10 s.
  // Both timeouts include time spent queued behind other threads that share this Lock.
  void lock();
  // Like lock(), but returns false once a stop is requested, within 20 ms plus the attempt in
  // progress. If that attempt succeeds, it returns true and the caller holds the lock.
  [[nodiscard]] bool lock(const std::stop_token& stop);
  // Makes one attempt and returns whether it succeeded. The result is also false if Redis is down;
  // acquire_for() gives the reason. Throws LockError if the nodes reject the client permanently,
  // for example for a wrong password. Blocks for at most
  // LockOptions::request_timeout (per key, if they are taken one by one). If this client has just
  // released the lock to waiters, it first yields to them for up to half that timeout.
  [[nodiscard]] bool try_lock();
  // Retry until the lock is acquired or the time is up, with a final attempt at the deadline. They
  // can overrun the deadline by one request timeout. A deadline in the past means one attempt.
  // They throw like try_lock().
  template <class Rep, class Period>
  [[nodiscard]] bool try_lock_for(const std::chrono::duration<Rep, Period>& duration) {
    return try_for(clamped(duration));
  }
  template <class Clock, class Time>
  [[nodiscard]] bool try_lock_until(const std::chrono::time_point<Clock, Time>& time) {
    return try_for(left(time, Clock::now()));
  }

  // Wait like lock(stop) and try_lock_for(), but return either a guard or the reason for the
  // failure. They throw only for misuse.
  LockResult acquire(const std::stop_token& stop = {});
  template <class Rep, class Period>
  LockResult acquire_for(const std::chrono::duration<Rep, Period>& duration,
                         const std::stop_token& stop = {}) {
    return acquire_within(clamped(duration), stop);
  }

  // Gets the lock that a ticket from LockGuard::hand_over() stands for, with a full TTL and, with
  // LockOptions::fencing, the sender's fencing token. Goes ahead of the threads that wait for this
  // Lock. While Redis is unavailable, it retries for LockOptions::wait or unavailable_timeout,
  // whichever is shorter. Throws LockError (invalid) for an all_of() or a recursive() lock, and for
  // the ticket of another key.
  //
  // - A ticket gives the lock to at most one receiver. With Redlock, two receivers can split the
  //   servers, and both must then try later and lock afresh.
  // - A failover that loses the take-over makes the ticket work again. Both receivers then have the
  //   same fencing token.
  // - Anyone who can read the key and its fencing counter can forge a ticket. With Redlock, a
  //   ticket whose token was lowered is refused, but frees the lock.
  // - The ticket of a fenced lock is `expired` once its counter is gone: after an eviction, or if
  //   the lock has been held for over a day.
  TakeOverResult take_over(std::string_view ticket);

  // Releases the lock, which the calling thread must own, and reports whether the lease was still
  // valid. Returns when a majority of the nodes have deleted the key, or after one request timeout.
  // The client then goes on trying in the background. It waits for the replicas only while a
  // Sentinel reports a failover; see LockGuard::unlock(). A nested unlock of a recursive() lock
  // sends nothing and gives `released`, or `already_expired` if the lease was lost.
  UnlockResult unlock();
  // Renews the lease now for a full TTL, with or without LockOptions::watchdog. The calling thread
  // must be the owner.
  ExtendResult extend();

  // Returns true while the lease is valid by the local clock, which includes time in suspend. Once
  // false, it stays false until the lock is acquired again. Lock-free, and performs no I/O. If
  // threads share the Lock, the lease may be that of another thread.
  [[nodiscard]] bool held() const noexcept;
  // Returns true if held() is, and the calling thread is the owner.
  [[nodiscard]] bool held_by_this_thread() const;
  // Returns how long the lease stays valid without a renewal, or zero if it is not held. Lock-free.
  [[nodiscard]] Duration valid_for() const noexcept;
  // Returns a positive number that increases with each acquisition of the key. A lost lock keeps
  // its token until it is unlocked. Throws LockError: `invalid` without LockOptions::fencing or if
  // the Lock has several keys, and operation_not_permitted if it is unlocked.
  [[nodiscard]] std::int64_t fencing_token() const;
  // Returns the token for one key of an all_of() lock. Also throws `invalid` for any other key.
  [[nodiscard]] std::int64_t fencing_token(std::string_view key) const;
  // Returns the Holder::id that Client::holder() reports for key() during the current lease, or ""
  // if the Lock is unlocked.
  [[nodiscard]] std::string holder_id() const;
  // Returns a token that is stopped when the current lease is lost. unlock() does not stop it.
  // Throws LockError (operation_not_permitted) if the Lock is unlocked.
  [[nodiscard]] std::stop_token lost() const;
  // Sets the function to call once for each lost lease. unlock() does not call it. An empty
  // function removes the callback. If the current lease is already lost, the new callback is called
  // for it. Waits for a running previous callback to finish, unless called from that callback. A
  // callback set after the Client was destroyed is never called. ~Lock removes the callback, so a
  // LockGuard that outlives its Lock needs lost(). A loss that no callback receives, such as one
  // that only the unlock reveals, goes to ClientOptions::on_warning.
  //
  // Callbacks, including stop callbacks of lost(), run one at a time on a background thread. They
  // may query this Lock but must not destroy it. Blocking delays other callbacks, and throwing
  // calls std::terminate. A callback can arrive after the next lock(); use lost() to track one
  // lease.
  void on_lost(std::function<void(LossReason)> callback);

  const std::string& key() const;  // For all_of(), the first key in byte order.
  const LockOptions& options() const;

 private:
  friend class LockGuard;
  Lock(Client& client, std::vector<std::string> keys, const LockOptions& options, bool recursive);
  template <class Rep, class Period>
  static Duration clamped(const std::chrono::duration<Rep, Period>& duration) {
    if (!(duration > duration.zero())) return Duration::zero();  // Also handles NaN.
    if (in_days(duration) >= kLongest.count()) return kLongest;
    return std::chrono::ceil<Duration>(duration);
  }
  // Computes clamped(time - now) even if the subtraction would overflow.
  template <class Time, class Now>
  static Duration left(const Time& time, const Now& now) {
    const double days = in_days(time.time_since_epoch()) - in_days(now.time_since_epoch());
    if (!(days > -1)) return Duration::zero();
    if (days >= kLongest.count()) return kLongest;
    return clamped(time - now);
  }
  template <class Rep, class Period>
  static double in_days(const std::chrono::duration<Rep, Period>& duration) {
    return std::chrono::duration<double, std::chrono::days::period>(duration).count();
  }
  static constexpr std::chrono::days kLongest{365};
  bool try_for(Duration wait);
  LockResult acquire_within(Duration wait, const std::stop_token& stop);
  const std::shared_ptr<detail::LockState>& state() const;

  std::shared_ptr<detail::LockState> state_;
};

}  // namespace holdfast
