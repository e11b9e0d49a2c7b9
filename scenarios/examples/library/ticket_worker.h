// A worker that gets a lock along with its job. The sender calls LockGuard::hand_over(), and puts
// the ticket into the job. Both use a Lock for the same key.
//
// Nothing renews the key while the ticket is under way, so others may get the lock before the
// worker. A worker that dies, loses its lease or has locked afresh does not mark the ticket. So no
// job is lost, but a job can run twice. If that does harm, record in the resource that the job is
// done. The resource cannot tell the sender from the worker, because both have the same fencing
// token, so finish the sender's writes before the hand-over.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include <holdfast/lock.h>

// Returns false if the job queue must deliver the job again later.
inline bool handle(holdfast::Lock& lock, const std::string& ticket,
                   const std::function<bool()>& job) {
  using enum holdfast::TakeOverOutcome;
  holdfast::TakeOverResult result = lock.take_over(ticket);
  if (result.outcome == used) return true;        // Another worker has finished the job.
  if (result.outcome == try_later) return false;  // Another worker is running it, or Redis is down.
  // A ticket that has expired or is invalid gives no lock, so lock afresh.
  if (result.outcome != acquired) {
    holdfast::LockResult fresh = lock.acquire_for(std::chrono::seconds(10));
    if (!fresh) return false;
    result.guard = std::move(fresh.guard);
  }

  if (!job()) return false;
  if (result.outcome == acquired) result.guard.mark_done();
  return result.guard.unlock().outcome == holdfast::ReleaseOutcome::released;  // Or it was lost.
}
