// Lock is a distributed lock in Redis with the interface of std::timed_mutex.
//
//   holdfast::Lock lock(client, "stock/42");
//   {
//     const std::scoped_lock guard(lock);  // Blocks. Throws LockError if Redis stays down.
//     ...
//   }
//   std::unique_lock guard(lock, 2s);      // Calls try_lock_for().
//   if (!guard) report(lock.last_outcome());
//
// Unlike a mutex, the lock is a lease. It is valid for at most LockOptions::ttl after the last
// confirmed renewal. The client renews it in the background. If renewal fails, the lock is lost
// even though the thread is still in its critical section. Call held() to detect a loss early. To
// be safe against process pauses too, make the protected resource check fencing_token().
//
// Thread safety: threads may share a Lock. They exclude each other as with a mutex and acquire it
// in FIFO order. Any thread may call held(), valid_for(), fencing_token() and lost(), which
// describe the current owner's lease.
//
// Misuse never takes the lock away from its owner:
// - If the calling thread already holds the key through any Lock of the same Client, lock() throws
//   resource_deadlock_would_occur and try_lock*() fail with `taken`. See recursive().
// - If another thread is the owner, unlock(), release() and extend() throw operation_not_permitted.
//   In the destructor of a std::unique_lock, that ends the process. To pass a held lock to another
//   thread, use LockGuard.
// - std::lock() and std::scoped_lock never return if given two Locks for the same key.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/client.h>
#include <holdfast/lock_client.h>
#include <holdfast/observer.h>
#include <holdfast/time.h>

namespace holdfast {

namespace detail {
struct LockState;
}

class Lock {
 public:
  // Creates an unlocked Lock without contacting Redis. Throws LockError (invalid) if the key is
  // empty or longer than 65,535 bytes, or if an option is out of range (see LockOptions).
  Lock(Client& client, std::string key, LockOptions options = {});
  // Creates a Lock that acquires all of `keys` or none, without deadlocking against locks on
  // overlapping sets. On a single instance, one script sets all keys. With Redlock or a proxy, the
  // keys are acquired one by one in byte order (see <holdfast/acquire_all.h>). Duplicates are
  // ignored. The lock is lost as soon as any of its keys is lost. Throws like the constructor.
  //
  //   holdfast::Lock accounts = holdfast::Lock::all_of(client, {"account/ada", "account/bob"});
  static Lock all_of(Client& client, std::vector<std::string> keys, LockOptions options = {});
  // Creates a Lock that its owner may lock again, like std::recursive_timed_mutex. Each lock()
  // needs a matching unlock(). Nested calls do not contact Redis. If the lease has expired, a
  // nested lock() throws too_late and a nested try_lock*() returns false.
  static Lock recursive(Client& client, std::string key, LockOptions options = {});
  // Releases the lock if it is still held, even if another thread acquired it. A LockGuard keeps
  // its lock.
  ~Lock();
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  // Blocks until the calling thread holds the lock. Throws LockError:
  // - immediately if the nodes reject the client permanently, for example for a wrong password;
  // - after LockOptions::wait, if that is greater than zero;
  // - if the nodes stay unavailable for LockOptions::unavailable_timeout. If `wait` is zero, this
  //   timeout defaults to 10 s.
  // Both timeouts include time spent queued behind other threads that share this Lock.
  void lock();
  // Like lock(), but returns false once a stop is requested, within 20 ms plus the attempt in
  // progress. If that attempt succeeds, it returns true and the caller holds the lock.
  [[nodiscard]] bool lock(const std::stop_token& stop);
  // Makes one attempt and returns whether it succeeded. On failure, see last_outcome(). Blocks for
  // at most LockOptions::request_timeout (per key, if they are taken one by one). If this client
  // has just released the lock to waiters, it first yields to them for up to half that timeout.
  bool try_lock();
  // Retry until the lock is acquired or the time is up, with a final attempt at the deadline. They
  // can overrun the deadline by one request timeout. A deadline in the past means one attempt.
  template <class Rep, class Period>
  bool try_lock_for(const std::chrono::duration<Rep, Period>& duration) {
    return try_for(clamped(duration));
  }
  template <class Clock, class Time>
  bool try_lock_until(const std::chrono::time_point<Clock, Time>& time) {
    return try_for(left(time, Clock::now()));
  }

  // Releases the lock. Returns when a majority of the nodes have deleted the key, or after one
  // request timeout. Any remaining keys expire. Does nothing if the Lock is unlocked. Throws
  // LockError (operation_not_permitted) if another thread or a LockGuard holds it.
  void unlock();
  // Like unlock(), but reports whether the lease was still valid. Throws LockError
  // (operation_not_permitted) if the caller is not the owner. After a result of `unknown`, a
  // repeated call sends nothing and returns `unknown` again. A nested release of a recursive() lock
  // sends nothing and returns `released`, or `already_expired` if the lease was lost.
  ReleaseOutcome release();

  // Passes the lock to another process, which gives the returned ticket to take_over(). This Lock
  // is then unlocked, and nothing renews the key: the receiver has about valid_for() to use the
  // ticket. Throws LockError:
  // - operation_not_permitted if the caller is not the owner;
  // - `invalid` for an all_of() or a recursive() lock, which stays held;
  // - too_late if the lease was lost. The Lock is then unlocked too.
  [[nodiscard]] std::string hand_over();
  // Gets the lock that the ticket stands for, with a full TTL and, with LockOptions::fencing, the
  // sender's fencing token. After any result but `acquired`, last_text() gives the reason. Goes
  // ahead of the threads that wait for this Lock. While Redis is unavailable, it retries for
  // LockOptions::wait, or for 10 s if that is zero. The unlock marks the ticket as `used`, unless
  // the lease or its key was lost, or an exception is unwinding the stack or being handled. Throws
  // LockError (invalid) for an all_of() or a recursive() lock.
  [[nodiscard]] TakeOverOutcome take_over(std::string_view ticket);

  // Renews the lease now for a full TTL, with or without LockOptions::watchdog. Returns false if
  // the renewal was not confirmed in time; the old lease may still be valid, so check held().
  // Throws LockError (operation_not_permitted) if the caller is not the owner.
  bool extend();

  // Returns true while the lease is valid by the local clock, which includes time in suspend. Once
  // false, it stays false until the lock is acquired again. Lock-free, and performs no I/O.
  bool held() const noexcept;
  // Returns how long the lease stays valid without a renewal, or zero if it is not held. Lock-free.
  Duration valid_for() const noexcept;
  // Returns a number that increases with each acquisition of the key. Returns 0 if the Lock is
  // unlocked or LockOptions::fencing is off. A lost lock keeps its token until unlock(). Lock-free.
  std::int64_t fencing_token() const noexcept;
  // Returns the token for one key of an all_of() lock, or 0 if `key` is not among them. The
  // overload above returns the token for key().
  std::int64_t fencing_token(std::string_view key) const noexcept;
  // Returns the Holder::id that Client::holder() reports for key() during the current lease, or ""
  // if the Lock is unlocked.
  std::string holder_id() const;
  // Returns a token that is stopped when the current lease is lost. unlock() does not stop it. If
  // the Lock is unlocked, the token is never stopped.
  std::stop_token lost() const;
  // Sets the function to call once for each lost lease. unlock() does not call it. An empty
  // function removes the callback. If the current lease is already lost, the new callback is called
  // for it. Waits for a running previous callback to finish, unless called from that callback. A
  // callback set after the Client was destroyed is never called.
  //
  // Callbacks, including stop callbacks of lost(), run one at a time on a background thread. They
  // may query this Lock but must not destroy it. Blocking delays other callbacks, and throwing
  // calls std::terminate. A callback can arrive after the next lock(); use lost() to track one
  // lease.
  void on_lost(std::function<void(LossReason)> callback);

  // Return the outcome of the last lock() or try_lock*() by any thread, and a human-readable
  // summary of the node replies. A failed unlock() also sets the text. The initial outcome is
  // `cancelled`. A call that timed out while queued behind another thread reports that thread's
  // last failed attempt, or `taken` if there was none.
  AcquireOutcome last_outcome() const;
  std::string last_text() const;

  const std::string& key() const noexcept;  // For all_of(), the first key in byte order.
  const LockOptions& options() const noexcept;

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

  std::shared_ptr<detail::LockState> state_;
};

// LockGuard holds a Lock in place of a thread. It can be moved to any thread and released there,
// and it may outlive its Lock and its Client. Use one guard on one thread at a time.
//
//   holdfast::LockGuard guard(lock);
//   std::jthread worker([guard = std::move(guard)] { work(guard.fencing_token()); });
//
// The Lock's queries and on_lost() describe the guard's lease. A thread that locks the same key
// waits for the guard, even if it created that guard or the lease is lost, so call release() before
// locking again. The constructors throw LockError (invalid) for a Lock::recursive().
class LockGuard {
 public:
  LockGuard() noexcept = default;
  // Calls lock.lock(stop). The guard is empty if that returns false.
  explicit LockGuard(Lock& lock, const std::stop_token& stop = {});
  // Takes the lock over from the calling thread, for example after try_lock(). Throws LockError
  // (operation_not_permitted) if that thread is not the owner.
  LockGuard(Lock& lock, std::adopt_lock_t);
  LockGuard(LockGuard&& other) noexcept = default;
  // Assignment and destruction release the lock that this guard has, if any.
  LockGuard& operator=(LockGuard&& other) noexcept;
  ~LockGuard();

  // Returns false if the guard is empty. A guard whose lease was lost is not empty; see held().
  explicit operator bool() const noexcept { return state_ != nullptr; }
  // Releases the lock like Lock::release() and empties the guard. Throws LockError
  // (operation_not_permitted) if it is already empty.
  ReleaseOutcome release();
  // Calls Lock::hand_over() and empties the guard. Throws like both that and release().
  [[nodiscard]] std::string hand_over();

  // Like the methods of Lock. An empty guard returns false, 0 or a token that is never stopped.
  bool extend();
  bool held() const noexcept;
  std::int64_t fencing_token() const noexcept;
  std::int64_t fencing_token(std::string_view key) const noexcept;
  std::stop_token lost() const;

 private:
  std::shared_ptr<detail::LockState> state_;
};

}  // namespace holdfast
