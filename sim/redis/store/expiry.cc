// Key expiry, which uses two timers. The expiry timer notifies the observer at the exact time an
// observed key expires. The cycle timer runs active expiry, but only while an ExpiryConsumer
// exists. Without one, cycles run lazily, which saves simulation events.
#include <algorithm>
#include <limits>
#include <optional>

#include "sim/redis/store/dataset.h"

namespace holdfast::sim::redis {

std::optional<SimTime> Dataset::expiry_time(std::int64_t deadline_ms) const {
  constexpr std::int64_t kNanosPerMs = 1'000'000;
  // A later deadline would overflow 64-bit nanoseconds. Such a key outlives every run.
  constexpr std::int64_t kMaxDeadlineMs =
      std::numeric_limits<std::int64_t>::max() / kNanosPerMs / 2;
  if (deadline_ms >= kMaxDeadlineMs) return std::nullopt;
  const Duration end((deadline_ms + 1) * kNanosPerMs);
  // Avoid a division in the common case of a clock without drift.
  if (wall_.rate_ppm() == 0 && !wall_.frozen()) {
    return kernel_.now() + std::max(end - wall_now(), Duration::zero());
  }
  return wall_.when(end, kernel_.now());
}

// Arms the timers for a key's new deadline.
void Dataset::schedule_expiry(Entry& entry) {
  if (entry.next_deadline_ms() == kNoDeadline || !entry.present()) return;
  if (is_observed(entry) && !entry.expiry_reported && entry.end_ms() != kNoDeadline) {
    if (is_expired_now(entry)) {
      report_expired(entry);
    } else if (const auto end = expiry_time(entry.end_ms())) {
      expiry_timer_.arm(*end);
    }
  }
  schedule_cycle(entry.next_deadline_ms());
}

SimTime Dataset::next_cycle(SimTime after) const {
  const Duration passed = std::max(after - cycles_from_, Duration::zero());
  return cycles_from_ + (passed + cycle_ - Duration(1)) / cycle_ * cycle_;
}

void Dataset::schedule_cycle(std::int64_t deadline_ms) {
  if (!runs_expiry_cycles() || expiry_consumers_ == 0) return;
  const auto end = expiry_time(deadline_ms);
  if (!end) return;
  const SimTime cycle = std::max(next_cycle(*end), next_cycle(last_cycle_ + Duration(1)));
  cycle_timer_.arm(cycle);
}

void Dataset::reschedule_expiry_timer() {
  std::optional<std::int64_t> first;
  databases_.each([&](const Entry& entry) {
    if (entry.end_ms() == kNoDeadline || !is_observed(entry) || entry.expiry_reported) return;
    first = std::min(first.value_or(entry.end_ms()), entry.end_ms());
  });
  if (!first) return;
  if (const auto end = expiry_time(*first)) {
    expiry_timer_.arm(*end);
  }
}

void Dataset::reschedule_cycle() {
  std::optional<std::int64_t> first;
  databases_.each([&](const Entry& entry) {
    const std::int64_t deadline_ms = entry.next_deadline_ms();
    if (deadline_ms != kNoDeadline) first = std::min(first.value_or(deadline_ms), deadline_ms);
  });
  if (first) schedule_cycle(*first);
}

void Dataset::on_expiry_timer() {
  begin();
  databases_.each([this](Entry& entry) {
    if (is_expired(entry)) report_expired(entry);
  });
  reschedule_expiry_timer();
}

void Dataset::on_cycle_timer() {
  begin();
  flush_due_expiries();
  reschedule_cycle();
  after_cycle_.run(after_cycle_.self, after_cycle_.argument);
}

void Dataset::run_due_expiry_cycles() {
  if (!runs_expiry_cycles()) return;
  const SimTime last = cycles_from_ + (kernel_.now() - cycles_from_) / cycle_ * cycle_;
  if (last <= last_cycle_) return;
  const auto cycles =
      static_cast<std::size_t>((last - last_cycle_ + cycle_ - Duration(1)) / cycle_);
  last_cycle_ = last;
  const std::int64_t then_ms = whole_ms(wall_.read(last));
  volatile_keys_ = 0;
  expired_candidates_.clear();
  databases_.each([&](Entry& entry) {
    if (entry.next_deadline_ms() == kNoDeadline) return;
    if (entry.end_ms() != kNoDeadline && then_ms > entry.end_ms()) {
      expired_candidates_.push_back({&entry, volatile_keys_});
    } else {
      delete_expired_fields(entry, then_ms);
    }
    ++volatile_keys_;
  });
  if (!expired_candidates_.empty()) delete_sampled(cycles);
}

// Models activeExpireCycle: each cycle samples the next 20 keys that have a TTL, and continues
// while more than 10% of such keys are expired (conformance case E8).
void Dataset::delete_sampled(std::size_t cycles) {
  constexpr std::size_t kKeysPerLoop = 20;
  const std::size_t sampled = std::min(cycles, volatile_keys_ / kKeysPerLoop + 1) * kKeysPerLoop;
  const std::size_t from = expiry_cursor_ % volatile_keys_;
  const auto distance = [&](const ExpiredKey& expired) {
    return (expired.number + volatile_keys_ - from) % volatile_keys_;
  };
  if (sampled < volatile_keys_) {
    std::sort(expired_candidates_.begin(), expired_candidates_.end(),
              [&](const ExpiredKey& left, const ExpiredKey& right) {
                return distance(left) < distance(right);
              });
  }
  std::size_t left = expired_candidates_.size();
  for (const ExpiredKey& expired : expired_candidates_) {
    if (sampled < volatile_keys_ && distance(expired) >= sampled && left * 10 <= volatile_keys_) {
      break;
    }
    report_expired(*expired.entry);
    delete_expired(*expired.entry);
    --left;
  }
  expiry_cursor_ = from + sampled;
}

void Dataset::flush_due_expiries() {
  run_due_expiry_cycles();
  propagation_.flush(false);
}

std::size_t Dataset::count_keys() {
  Propagation::PendingEffects changes = propagation_.suspend();  // A script may be running.
  flush_due_expiries();
  propagation_.resume(std::move(changes));
  return databases_.present();
}

void Dataset::expire_if_needed(int database, std::string_view key) {
  begin();
  select(database);
  find_no_touch(key);
  propagation_.flush(true);
}

void Dataset::set_expiry_consumer(ExpiryConsumer consumer, bool enabled) {
  const auto bit = static_cast<std::uint8_t>(consumer);
  const auto now =
      static_cast<std::uint8_t>(enabled ? expiry_consumers_ | bit : expiry_consumers_ & ~bit);
  const bool same = (now == 0) == (expiry_consumers_ == 0);
  expiry_consumers_ = now;
  if (same) return;
  if (now == 0) return cycle_timer_.stop();
  flush_due_expiries();
  reschedule_cycle();
}

void Dataset::pause_expiry(bool paused) {
  flush_due_expiries();
  expiry_paused_ = paused;
  last_cycle_ = kernel_.now();
  paused ? cycle_timer_.stop() : reschedule_cycle();
}

void Dataset::set_active_expiry(bool active) {
  flush_due_expiries();
  active_expiry_ = active;
  last_cycle_ = kernel_.now();
  active ? reschedule_cycle() : cycle_timer_.stop();
}

void Dataset::stop_expiry_cycles() {
  flush_due_expiries();
  cycles_running_ = false;
  cycle_timer_.stop();
}

void Dataset::start_expiry_cycles() {
  cycles_running_ = true;
  cycles_from_ = kernel_.now();
  last_cycle_ = kernel_.now() - Duration(1);  // Makes an overdue cycle run immediately.
  reschedule_cycle();
}

void Dataset::set_master(bool master) {
  if (master == master_) return;
  if (!master) flush_due_expiries();
  master_ = master;
  if (!master) return cycle_timer_.stop();
  last_cycle_ = kernel_.now();
  reschedule_cycle();
}

void Dataset::step_wall(Duration by) {
  flush_due_expiries();
  wall_.step(kernel_.now(), by);
  clock_changed();
}

void Dataset::set_wall_rate(std::int64_t ppm) {
  flush_due_expiries();
  wall_.set_rate(kernel_.now(), ppm);
  clock_changed();
}

void Dataset::freeze_wall(bool frozen) {
  flush_due_expiries();
  frozen ? wall_.freeze(kernel_.now()) : wall_.unfreeze(kernel_.now());
  clock_changed();
}

// Reports keys that a clock fault has expired or revived, and reschedules the timers.
void Dataset::clock_changed() {
  begin();
  databases_.each([this](Entry& entry) {
    if (entry.end_ms() == kNoDeadline || !is_observed(entry)) return;
    if (is_expired(entry)) return report_expired(entry);
    const ServerObserver::Key key = describe(entry);
    if (entry.expiry_reported) {
      entry.expiry_reported = false;
      observer_.key_revived(key);
    } else {
      observer_.key_ttl_changed(key);
    }
  });
  expiry_timer_.stop();
  cycle_timer_.stop();
  reschedule_expiry_timer();
  reschedule_cycle();
}

}  // namespace holdfast::sim::redis
