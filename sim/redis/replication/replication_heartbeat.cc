// Replication heartbeats, repl-timeout and min-replicas-to-write. ACKs that repeat an offset are
// not simulated as events. The time of the last ACK or PING is instead computed on demand, and just
// before a pause, link fault or clock change would make that computation impossible.
#include <algorithm>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

constexpr Duration kCronPeriod = std::chrono::seconds(1);

// Returns the latest time `first` + k * `period` earlier than `before`, or `first` if none is.
SimTime last_tick_before(SimTime first, Duration period, SimTime before) {
  const Duration since = before - first - Duration(1);
  return since < Duration::zero() ? first : first + since / period * period;
}

}  // namespace

std::int64_t Replication::wall_second(SimTime at) const {
  return server_.data().wall().read(at) / kCronPeriod;
}

// Returns the time of the last replicationCron() run up to `at`. It runs once a second.
SimTime Replication::tick_before(SimTime at) const {
  return last_tick_before(process_.started(), kCronPeriod, at + Duration(1));
}

// -- Master side

bool Replication::sends_heartbeats() const {
  return link_ == Link::connected && process_.running() && !process_.paused() && !are_acks_held();
}

void Replication::update_replica_contact(ReplicaState& state, SimTime before) {
  if (!state.online || !state.replica->sends_heartbeats()) return;
  const SimTime last_ack = last_tick_before(state.replica->link_changed_, kCronPeriod, before);
  if (last_ack < state.replica->heartbeats_since_ || last_ack <= state.last_contact.at) return;
  state.last_contact = {last_ack, wall_second(last_ack)};
}

void Replication::count_good(SimTime at) {
  const std::int64_t now = wall_second(at);
  const std::int64_t max_lag = server_.config().number(Setting::min_replicas_max_lag);
  good_ = std::count_if(replicas_.begin(), replicas_.end(), [&](const ReplicaState& state) {
    return state.online && now - state.last_contact.second <= max_lag;
  });
  good_ += std::count_if(configured_.begin(), configured_.end(), [&](const Replication* replica) {
    return replica->initial_contact_ && now - replica->initial_contact_->second <= max_lag;
  });
  good_as_of_ = at;
}

void Replication::refresh_good() {
  const SimTime tick = tick_before(process_.kernel().now());
  if (tick <= good_as_of_) return;
  for (ReplicaState& state : replicas_) update_replica_contact(state, tick);
  count_good(tick);
}

std::int64_t Replication::good() {
  refresh_good();
  return good_;
}

bool Replication::refuses_writes() {
  const Configuration& config = server_.config();
  const std::int64_t wanted = config.number(Setting::min_replicas_to_write);
  const bool on = wanted > 0 && config.number(Setting::min_replicas_max_lag) > 0;
  const bool too_few = on && server_.data().is_master() && good() < wanted;
  report_too_few_replicas(too_few);
  return too_few;
}

// Notifies the observer of a change. Rechecks every second, so recovery is seen without a write.
void Replication::report_too_few_replicas(bool too_few) {
  if (too_few != std::exchange(too_few_replicas_, too_few)) {
    process_.observer().refuses_writes(process_.options().node, too_few);
  }
  if (!too_few) return;
  min_replicas_timer_.arm(tick_before(process_.kernel().now()) + kCronPeriod);
}

void Replication::recount() {
  if (!process_.running()) return;
  const SimTime now = process_.kernel().now();
  for (ReplicaState& state : replicas_) update_replica_contact(state, now);
  count_good(now);
}

void Replication::configure() {
  backlog_.set_capacity(server_.config().number(Setting::repl_backlog_size));
  recount();
  start_due_syncs();
  if (ping_due_.pending()) arm_ping();
}

std::int64_t Replication::lag(std::size_t index) {
  const SimTime now = process_.kernel().now();
  update_replica_contact(replicas_[index], now);
  return wall_second(now) - replicas_[index].last_contact.second;
}

// Records the replica's last ACK and starts the repl-timeout countdown.
void Replication::on_acks_stopped(Replication& replica) {
  refresh_good();
  ReplicaState* state = find(replica);
  if (state == nullptr || !state->online) return;
  update_replica_contact(*state, process_.kernel().now());
  arm_timeout(state->last_contact);
}

void Replication::drop_timed_out_replicas() {
  const SimTime now = process_.kernel().now();
  const std::int64_t timeout = server_.config().number(Setting::repl_timeout);
  std::vector<Replication*> silent;
  for (ReplicaState& state : replicas_) {
    update_replica_contact(state, now);
    if (!state.online) continue;
    if (wall_second(now) - state.last_contact.second > timeout) {
      silent.push_back(state.replica);
    } else if (!state.replica->sends_heartbeats()) {
      arm_timeout(state.last_contact);
    }
  }
  for (Replication* replica : silent) {
    replica->lose_link(true);
    replica->connect();
  }
}

Duration Replication::ping_period() const {
  return kCronPeriod *
         std::max<std::int64_t>(1, server_.config().number(Setting::repl_ping_replica_period));
}

SimTime Replication::ping_before(SimTime at) const {
  return last_tick_before(process_.started(), ping_period(), at);
}

// Schedules the next PING to the replicas. Like any command, it advances the replication offset.
void Replication::arm_ping() {
  const SimTime next = ping_before(process_.kernel().now() + Duration(1)) + ping_period();
  ping_due_.arm(next);
}

void Replication::on_ping_due() {
  if (replicas_.empty()) return;
  ping();
  arm_ping();
}

// Sends a PING, except during a manual failover, when the offset must not move.
void Replication::ping() {
  const bool manual_failover_active =
      server_.manual_failover().on() ||
      (server_.cluster() != nullptr && server_.cluster()->manual_failover_active());
  if (master_ != nullptr || process_.busy() || manual_failover_active) return;
  const Effect ping{Command{"ping"}, kAnyDatabase};
  feed({&ping, 1});
}

// -- Replica side

bool Replication::is_pinged() const {
  return link_ == Link::connected && master_->process_.running() && !master_->process_.paused() &&
         !is_held();
}

void Replication::update_master_contact() {
  if (!is_pinged()) return;
  const SimTime ping = master_->ping_before(process_.kernel().now());
  if (ping < pinged_since_ || ping <= master_contact_.at) return;
  master_contact_ = {ping, wall_second(ping)};
}

SimTime Replication::last_master_contact() {
  update_master_contact();
  return master_contact_.at;
}

void Replication::on_pings_stopped() {
  if (!is_pinged()) return;
  update_master_contact();
  arm_timeout(master_contact_);
}

void Replication::drop_timed_out_master() {
  if (link_ != Link::connected) return;
  update_master_contact();
  const std::int64_t timeout = server_.config().number(Setting::repl_timeout);
  if (wall_second(process_.kernel().now()) - master_contact_.second > timeout) {
    lose_link(false);
    connect();
  } else if (!is_pinged()) {
    arm_timeout(master_contact_);
  }
}

// -- Both roles

// Freezes the count of good replicas, so commands queued during the pause see the stale count.
void Replication::before_pause() {
  refresh_good();
  good_as_of_ = SimTime::max();
  if (master_ != nullptr && sends_heartbeats()) master_->on_acks_stopped(*this);
  for (const ReplicaState& state : replicas_) state.replica->on_pings_stopped();
}

// Counts buffered heartbeats before checking for timeouts, and reconnects if the link was lost.
void Replication::after_resume() {
  const SimTime now = process_.kernel().now();
  heartbeats_since_ = now;
  for (const ReplicaState& state : replicas_) state.replica->pinged_since_ = now;
  if (is_pinged()) master_contact_ = {now, wall_second(now)};
  for (ReplicaState& state : replicas_) {
    if (state.replica->sends_heartbeats()) state.last_contact = {now, wall_second(now)};
  }
  recount();
  start_due_syncs();
  if (master_ != nullptr && link_ == Link::down) connect();
  schedule_timeout_check();
}

void Replication::hold_acks(bool held, const Replication* master) {
  const bool were_held = are_acks_held();
  if (held) {
    const Replication* const target = master != nullptr ? master : master_;
    const bool is_current = target == master_ && master_ != nullptr;
    if (is_current && !were_held && sends_heartbeats()) master_->on_acks_stopped(*this);
    return acks_held_.inject(target);
  }
  acks_held_.heal(master);
  if (!were_held || are_acks_held()) return;
  heartbeats_since_ = process_.kernel().now();
  deliver_acks();
  if (!is_held() && handshake_held_) connect();
}

void Replication::before_clock_change() {
  if (!process_.running()) return;
  refresh_good();
  update_master_contact();
  for (ReplicaState& state : replicas_) update_replica_contact(state, process_.kernel().now());
}

// Checks repl-timeout at the next cron tick, because a pause or clock jump may have exceeded it.
void Replication::schedule_timeout_check() {
  if (!process_.running() || (master_ == nullptr && replicas_.empty())) return;
  timeout_timer_.arm(tick_before(process_.kernel().now()) + kCronPeriod);
}

// Schedules a check for the first cron tick at which repl-timeout has passed since `since`.
void Replication::arm_timeout(const LastContact& since) {
  const std::int64_t timeout = server_.config().number(Setting::repl_timeout);
  const Duration end = std::chrono::seconds(since.second + timeout + 1);
  const auto over = server_.data().wall().when(end, process_.kernel().now());
  if (!over) return;
  timeout_timer_.arm(tick_before(*over - Duration(1)) + kCronPeriod);
}

void Replication::on_timeout_check() {
  if (process_.paused()) return;  // after_resume() schedules another check.
  refresh_good();
  drop_timed_out_master();
  drop_timed_out_replicas();
  start_due_syncs();
}

}  // namespace holdfast::sim::redis
