// Lock: a lock in Redis that a thread takes and gives back like a std::timed_mutex.
//
//   holdfast::Lock lock(client, "stock/42");
//   {
//     const std::scoped_lock guard(lock);             // waits; throws LockError when Redis is down
//     ...
//   }
//   std::unique_lock guard(lock, 2s);                 // try_lock_for
//   if (!guard) report(lock.last_outcome());
//
// A lease, not a mutex: it is certain for LockOptions::ttl from the last confirmed renewal, and no
// longer. The client renews it in the background; when it cannot, the lock is lost although the
// thread is still inside its section: ask held() before what must not happen twice, or have the
// resource compare fencing tokens.
//
// Threads: an object is for one thread at a time. Others may share it: then they exclude each other
// as with a mutex, and have it in the order of their calls. held(), valid_for(), fencing_token()
// and lost() are for any thread, and speak of the one that has the lock.
//
// Mistakes lose nothing: lock() by the thread that has the lock, by this object or by another of
// the same client and key, throws resource_deadlock_would_occur (try_* say taken); unlock() by one
// that has not does nothing (release() and extend() throw operation_not_permitted); the lock stays
// with its owner. std::lock() and std::scoped_lock over two objects of one key go round for ever.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <holdfast/client.h>
#include <holdfast/lock.h>
#include <holdfast/observer.h>
#include <holdfast/time.h>

namespace holdfast {

namespace detail {
struct LockState;
}

class Lock {
 public:
  // Takes nothing yet. `options.wait` bounds lock(), see there. Throws LockError (invalid) when the
  // key is empty or too long, or the options cannot work: ttl outside [10 ms, 365 days], ...
  Lock(Client& client, std::string key, LockOptions options = {});
  // One for several keys, that has all of them or none: for what needs several resources at once,
  // without deadlock whoever takes which of them. A single instance is asked for all by one script,
  // with one WAIT for its replicas; else they are taken one after the other, by the bytes of their
  // keys (lockcore/include/holdfast/acquire_all.h). A key that is named twice is taken once. held()
  // is true while every lease is certain, and the first that is lost loses the lock.
  //   holdfast::Lock accounts = holdfast::Lock::all_of(client, {"account/ada", "account/bob"});
  static Lock all_of(Client& client, std::vector<std::string> keys, LockOptions options = {});
  // One that the thread which has it may take again, like a std::recursive_timed_mutex: by this
  // object, and as often as it gives it back. That sends nothing. When the lease has ended
  // meanwhile, no inner section begins: lock() throws too_late, try_lock*() return false.
  static Lock recursive(Client& client, std::string key, LockOptions options = {});
  // A lock that is still held is released, as by unlock(), whichever thread this is.
  ~Lock();
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  // Waits until this thread has the lock. Throws LockError for anything else: at once when nodes
  // refuse for good (a wrong password, ...), after LockOptions::unavailable_timeout (here: 10 s)
  // when for so long on end they cannot tell who holds it, and with LockOptions::wait above zero
  // after that long, whatever the reason. Both count from the call, also while other threads try by
  // this object.
  void lock();
  // One try: at most a node deadline long, and up to half of one before it when this client has
  // just left the lock to others who wait; several keys on several nodes have a try each. False:
  // see last_outcome().
  bool try_lock();
  // Tries for that long, with a last try at its end, so it returns within it and one node deadline.
  // A duration shorter than a round trip, or a time that has passed, means one try.
  template <class Rep, class Period>
  bool try_lock_for(const std::chrono::duration<Rep, Period>& duration) {
    return try_for(clamped(duration));
  }
  template <class Clock, class Time>
  bool try_lock_until(const std::chrono::time_point<Clock, Time>& time) {
    return try_for(left(time, Clock::now()));
  }

  // Gives the lock back: returns when a majority of the nodes have deleted it, or after one node
  // deadline (then what is left goes with its TTL). Nothing when this thread has not got it.
  void unlock() noexcept;
  // unlock() that says what it found: whether the lock had lasted. Throws LockError
  // (operation_not_permitted). When it is called again after `unknown`, it sends nothing and says
  // `unknown` again: what the nodes had not answered goes with its TTL. That of an inner section of
  // recursive() sends nothing: `released` while the lock is held, `already_expired` once it is
  // lost.
  ReleaseOutcome release();

  // Renews at once, with a whole TTL, also without LockOptions::watchdog. False: not confirmed in
  // time; the lock is held as long as held() says so. Throws LockError (operation_not_permitted).
  bool extend();

  // True while the lease is certain by this machine's clock, counting suspend. Lock-free. Once
  // false it stays so until the next lock().
  bool held() const noexcept;
  // How long it is certain if nothing renews it; zero when it is not held. Lock-free.
  Duration valid_for() const noexcept;
  // Grows with each acquisition (LockOptions::fencing); 0 when not asked for, before lock() and
  // after unlock(). A loss leaves it as it is: the guarded resource refuses it. Lock-free.
  std::int64_t fencing_token() const noexcept;
  // Of all_of(): each key has its own, fencing_token() is that of the first; 0 for another key.
  std::int64_t fencing_token(std::string_view key) const noexcept;
  // Stopped when the lock that is held now is lost; not by unlock(). Of a lock that is not held: a
  // token that nothing stops.
  std::stop_token lost() const;
  // Called once for each loss, not by unlock(); perhaps after the next lock(): lost() tells them
  // apart. Replaces the callback set before; an empty one removes it. When the lock that is held
  // now is lost already, it is called for that. Returns when the callback set before is not running
  // (unless called by itself). Set after the client's end, it is never called: then lost() tells.
  //
  // It and stop callbacks of lost() run on a thread of the client's own, one after the other: one
  // that blocks delays the others, one that throws ends the process (std::terminate). They may ask
  // this lock anything, and must not destroy it.
  void on_lost(std::function<void(LossReason)> callback);

  // What the last lock() or try_lock*() came to (of whichever thread), and in words what the nodes
  // said; after unlock(), too, when it could not give the lock back. Before the first: cancelled.
  // While another thread is trying by this object: what that one was told last; before its first
  // answer `taken`.
  AcquireOutcome last_outcome() const;
  std::string last_text() const;

  const std::string& key() const noexcept;  // of all_of(): the first by its bytes
  const LockOptions& options() const noexcept;

 private:
  Lock(Client& client, std::vector<std::string> keys, const LockOptions& options, bool recursive);
  template <class Rep, class Period>
  static Duration clamped(const std::chrono::duration<Rep, Period>& duration) {
    if (!(duration > duration.zero())) return Duration::zero();  // also a duration that is NaN
    if (in_days(duration) >= kLongest.count()) return kLongest;
    return std::chrono::ceil<Duration>(duration);
  }
  // Between times that may be further apart than a duration can say.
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

}  // namespace holdfast
