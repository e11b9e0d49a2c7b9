#include "sim/redis/replication/ack_waiters.h"

#include <algorithm>
#include <utility>

#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

void AckWaiters::reset() {
  waiters_.clear();
  needs_getack_ = false;
  cron_.forget();
}

bool AckWaiters::is_met(const Condition& condition) {
  const Replication& replication = server_.replication();
  const std::int64_t confirmed = condition.fsynced ? replication.fsynced(condition.offset)
                                                   : replication.acked(condition.offset);
  return confirmed >= condition.replicas &&
         (!condition.local_fsync || server_.disk().known_synced() >= condition.position);
}

Reply AckWaiters::conclude(const Condition& condition) {
  if (condition.replicas > 0) {
    process_.observer().wait_returned(process_.options().node, condition.client, is_met(condition));
  }

  const Replication& replication = server_.replication();
  if (!condition.fsynced) return Reply::number(replication.acked(condition.offset));
  Disk& disk = server_.disk();
  const bool own = disk.known_synced_offset() >= 0 && disk.known_synced() >= condition.position;
  return Reply::array(
      {Reply::number(own ? 1 : 0), Reply::number(replication.fsynced(condition.offset))});
}

void AckWaiters::add(SessionId session, const Condition& condition, std::int64_t timeout_ms) {
  Waiter waiter{session, condition, blocking_deadline(server_.data().wall_now(), timeout_ms), {}};
  arm(waiter);
  waiters_.push_back(waiter);
  server_.sessions()[session].blocked = true;
  if (condition.local_fsync) arm_cron();
  needs_getack_ = needs_getack_ || condition.replicas > 0;
}

void AckWaiters::request_acks() {
  if (std::exchange(needs_getack_, false)) server_.replication().request_acks();
}

// Schedules a check at the next cron tick, when the server notices completed background fsyncs.
void AckWaiters::arm_cron() { cron_.arm(process_.next_cron_tick(process_.kernel().now())); }

void AckWaiters::on_cron() {
  if (!process_.busy()) check();
  const auto waits = [](const Waiter& waiter) { return waiter.condition.local_fsync; };
  if (std::any_of(waiters_.begin(), waiters_.end(), waits)) arm_cron();
}

void AckWaiters::arm(Waiter& waiter) {
  if (!waiter.until) return;
  Kernel& kernel = process_.kernel();
  kernel.cancel(waiter.timeout);
  const auto end = server_.data().wall().when(*waiter.until, kernel.now());
  if (end) {
    waiter.timeout =
        kernel.at(*end, {&AckWaiters::on_timeout, this, process_.generation(), kWaitEnds});
  }
}

void AckWaiters::on_timeout(void* self, std::uint64_t generation) {
  auto& waiting = *static_cast<AckWaiters*>(self);
  if (generation == waiting.process_.generation() && !waiting.process_.busy()) {
    waiting.server_.dispatcher().end_overdue_waits();
  }
}

void AckWaiters::check() {
  std::vector<Waiter> finished;
  std::erase_if(waiters_, [&](const Waiter& waiter) {
    const bool is_over = is_met(waiter.condition);
    if (is_over) finished.push_back(waiter);
    return is_over;
  });
  for (Waiter& waiter : finished) {
    process_.kernel().cancel(waiter.timeout);
    server_.dispatcher().unblock(waiter.session, conclude(waiter.condition));
  }
}

void AckWaiters::add_overdue(Duration wall, std::vector<OverdueWait>& waits) const {
  for (const Waiter& waiter : waiters_) {
    if (waiter.until && wall >= *waiter.until) waits.push_back({*waiter.until, waiter.session});
  }
}

void AckWaiters::clock_changed() {
  for (Waiter& waiter : waiters_) arm(waiter);
}

void AckWaiters::forget(SessionId session) {
  std::erase_if(waiters_, [&](Waiter& waiter) {
    if (waiter.session != session) return false;
    process_.kernel().cancel(waiter.timeout);
    return true;
  });
}

bool AckWaiters::end(SessionId session, const Reply& instead) {
  for (const Waiter& waiter : waiters_) {
    if (waiter.session != session) continue;
    const Reply now = conclude(waiter.condition);
    forget(session);
    server_.dispatcher().unblock(session, Reply(instead.is_nil() ? now : instead));
    return true;
  }
  return false;
}

void AckWaiters::on_aof_disabled() {
  std::vector<SessionId> sessions;
  for (const Waiter& waiter : waiters_) {
    if (waiter.condition.local_fsync) sessions.push_back(waiter.session);
  }
  for (const SessionId session : sessions) end(session, Reply::error(kWaitaofWithoutAof));
}

void AckWaiters::take_all(std::vector<SessionId>& sessions) {
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    process_.kernel().cancel(waiter.timeout);
    sessions.push_back(waiter.session);
  }
}

}  // namespace holdfast::sim::redis
