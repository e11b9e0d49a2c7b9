// The lifecycle of an Instance: start, pause, fsync stalls, crash and restart.
#include <algorithm>
#include <memory>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/sentinel/sentinel.h"
#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/server/random_id.h"

namespace holdfast::sim::redis {

Instance::Instance(Kernel& kernel, ServerHost& host, ServerObserver& observer, RedisServer& facade)
    : kernel_(kernel),
      host_(host),
      observer_(observer),
      facade_(facade),
      data_(kernel, observer, propagation_),
      disk_(*this),
      replication_(*this),
      ack_waiters_(*this),
      scripts_(*this),
      pubsub_(*this),
      keyspace_events_(pubsub_),
      watches_(*this),
      tracking_(*this),
      blocked_clients_(*this),
      key_notifier_(*this),
      monitors_(*this),
      pause_(*this),
      memory_(*this),
      manual_failover_(*this),
      idle_(*this),
      shutdown_(*this) {}

Instance::~Instance() { abandon_script(); }

void Instance::reset(const ServerOptions& options, Clock wall) {
  abandon_script();
  options_ = options;
  version_ = &traits_of(options.version);
  ++generation_;
  starts_ = 0;
  running_ = true;
  paused_ = false;
  stalled_ = sleeping_ = loading_ = false;
  started_ = kernel_.now();
  make_random_id(options.seed, options.node, ++starts_, run_id_);
  propagation_.reset();
  data_.reset(options.node, wall, options.hz);
  start_second_ = wall_second() - std::chrono::floor<std::chrono::seconds>(options.initial_uptime);
  data_.freeze_command_time(version_->frozen_time);
  config_.reset(options);
  reset_client_state();
  sessions_.reset();
  injected_errors_.reset();
  memory_.reset();
  scripts_.reset();
  ack_waiters_.reset();
  replication_.reset();
  unreachable_master_.reset();
  disk_.reset(options.persistence);
  observed_key_count_ = 0;
  reset_cluster();
  apply_configuration();
  if (options.sentinel.monitors.empty()) return sentinel_.reset();
  if (!sentinel_) sentinel_ = std::make_unique<Sentinel>(*this);
  sentinel_->reset(options.sentinel);
}

void Instance::reset_cluster() {
  if (options_.cluster == nullptr) return cluster_.reset();
  if (!cluster_) cluster_ = std::make_unique<Cluster>(*this);
  cluster_->reset(*options_.cluster);
}

void Instance::reset_client_state() {
  pubsub_.reset();
  watches_.reset();
  tracking_.reset();
  blocked_clients_.reset();
  monitors_.reset();
  pause_.reset();
  manual_failover_.reset();
  idle_.reset();
  shutdown_.reset();
  withholding_replies_ = false;
  pending_replies_.clear();
  pending_sleep_ = {};
  running_session_ = 0;
  running_command_ = nullptr;
  script_reads_ = scripts_may_sleep_ = false;
  unblocked_.clear();
}

void Instance::apply_configuration() {
  keyspace_events_.configure(config_.text(Setting::notify_keyspace_events));
  memory_.set_limit(config_.number(Setting::maxmemory));
  const auto size = [this](Setting setting) {
    return static_cast<std::size_t>(config_.number(setting));
  };
  const std::string& unread = config_.text(Setting::client_output_buffer_limit);
  limits_ = {.max_bulk_length = config_.number(Setting::proto_max_bulk_len),
             .max_query_buffer = config_.number(Setting::client_query_buffer_limit),
             .normal_output = parse_output_limit(unread, "normal"),
             .pubsub_output = parse_output_limit(unread, "pubsub")};
  unauthenticated_limits_ = limits_;
  unauthenticated_limits_.unauthenticated = true;
  data_.limits() = {size(Setting::hash_max_listpack_entries),
                    size(Setting::hash_max_listpack_value), size(Setting::set_max_intset_entries),
                    size(Setting::zset_max_listpack_entries),
                    size(Setting::zset_max_listpack_value)};
  key_notifier_.update_subscriptions();
  disk_.configure();
  replication_.configure();
  idle_.schedule_check();
  if (tracking_.any()) tracking_.enforce_key_limit(running_session_);
  update_slow_path();
}

void Instance::replicate_from_unreachable(const NodeAddress& address) {
  ServerOptions options;
  options.name = options.host = address.host;
  options.port = address.port;
  options.node = options_.node;
  auto placeholder = std::make_unique<RedisServer>(kernel_, host_, observer_);
  placeholder->reset(options, data_.wall());
  placeholder->crash(CrashKind::kill);
  facade_.replicate_from(*placeholder);
  unreachable_master_ = std::move(placeholder);
}

void Instance::update_slow_path() {
  slow_path_ = !config_.text(Setting::requirepass).empty() || !data_.is_master() ||
               injected_errors_.any() || memory_.limited() || memory_.exhausted() ||
               config_.number(Setting::min_replicas_to_write) > 0 ||
               pause_.kind() != ClientPause::Kind::none || key_notifier_.is_active() || loading_ ||
               disk_.saves_may_fail() || cluster_ != nullptr || busy_with_script();
}

void Instance::pause() {
  if (!running_ || paused_) return;
  data_.stop_expiry_cycles();
  replication_.before_pause();
  paused_ = true;
}

void Instance::resume() {
  if (!running_ || !paused_) return;
  paused_ = false;
  finish_stall();
  if (slow_.overdue) step_script();
  drain();
  replication_.after_resume();
  resume_active_expiry();
}

// Processes the input that arrived while the server was busy, starting with client commands.
void Instance::drain() {
  while (accepts_commands() && sessions_.has_arrivals()) {
    const Arrival arrival = sessions_.take_arrival();
    dispatch(arrival.session, arrival.command);
  }
  if (!busy()) replication_.catch_up();
  if (!busy()) end_overdue_waits();
  if (!busy()) pause_.check();
  if (!busy() && cluster_) cluster_->catch_up();
  if (!busy() && sentinel_) sentinel_->catch_up();
}

void Instance::wait_for_disk() {
  const Duration busy = disk_.take_fsync_time();
  if (busy > Duration::zero() && !stalled_) stall(busy);
}

void Instance::stall(Duration duration) {
  data_.stop_expiry_cycles();
  stalled_ = true;
  kernel_.after(duration, {&Instance::on_stall_over, this, generation_, kFsyncDone});
}

void Instance::on_stall_over(void* self, std::uint64_t generation) {
  auto& instance = *static_cast<Instance*>(self);
  if (generation != instance.generation_ || !instance.stalled_) return;
  instance.stalled_ = false;
  instance.disk_.fsync_finished();
  if (instance.paused_) return;  // resume() does the remaining work.
  instance.finish_stall();
  instance.drain();
  instance.resume_active_expiry();
}

void Instance::resume_active_expiry() {
  if (!paused_ && !stalled_ && !slow_.suspended) data_.start_expiry_cycles();
}

// Sends the buffered replies and serves blocked clients after an fsync stall or DEBUG SLEEP.
void Instance::finish_stall() {
  if (stalled_ || withholding_replies_) return;
  flush_pending_replies();
  if (!std::exchange(sleeping_, false)) return;
  serve_blocked_clients();
  process_unblocked_clients();
}

void Instance::unblock(SessionId session, Reply&& result) {
  kernel_.mix(static_cast<std::uint64_t>(result.integer));
  reply(session, std::move(result));
  release(session);
}

void Instance::release(SessionId session) {
  sessions_[session].blocked = false;
  unblocked_.push_back(session);
  if (running_session_ == 0) process_unblocked_clients();
}

void Instance::force_unblocked(SessionId session) {
  reply(session, Reply::error("UNBLOCKED force unblock from blocking operation, instance state "
                              "changed (master -> replica?)"));
  disconnect(session);
}

bool Instance::end_wait(SessionId session, const Reply& result) {
  return sessions_[session].blocked &&
         (blocked_clients_.end(session, result) || ack_waiters_.end(session, result));
}

// Times out blocked clients in deadline order. Their queued commands run after all have a reply.
void Instance::end_overdue_waits() {
  std::vector<OverdueWait> waits;
  ack_waiters_.add_overdue(data_.wall_now(), waits);
  blocked_clients_.add_overdue(data_.wall_now(), waits);
  std::sort(waits.begin(), waits.end());
  processing_unblocked_ = true;
  for (const OverdueWait& wait : waits) end_wait(wait.session, {});
  processing_unblocked_ = false;
  process_unblocked_clients();
}

void Instance::process_session_queue(SessionId session) {
  for (Command& command : std::exchange(sessions_[session].queued_commands, {})) {
    if (!accepts_commands()) {
      sessions_.queue(session, std::move(command));
    } else {
      dispatch(session, command);
    }
  }
}

void Instance::disconnect(SessionId session) {
  if (!sessions_[session].open) return;
  end_session(session);
  sessions_.drop_arrivals_of(session);  // The server no longer reads this socket.
  host_.close_session(session);
}

void Instance::before_clock_change() {
  disk_.before_clock_change();
  replication_.before_clock_change();
}

void Instance::clock_changed() {
  replication_.clock_changed();
  idle_.schedule_check();
  ack_waiters_.clock_changed();
  blocked_clients_.clock_changed();
  pause_.clock_changed();
}

void Instance::expire_if_needed(int database, std::string_view key) {
  data_.begin(0);
  data_.select(database);
  data_.find_no_touch(key);
  propagation_.flush(true);
}

void Instance::evict(std::string_view key, int database) {
  if (!running_) return;
  data_.begin(0);
  data_.select(database);
  disk_.before_change();
  Entry* entry = data_.find(key);
  if (entry == nullptr) return propagation_.flush(true);
  if (propagation_.wanted()) propagation_.add().add("DEL").add(key);
  data_.drop(*entry, history::DropCause::evict);
  data_.signal_modified(*entry, EventClass::evicted, "evicted");
  propagation_.flush(true);
}

void Instance::flush() {
  if (!running_) return;
  const auto removed = static_cast<std::int64_t>(keys());
  data_.begin(0);
  disk_.before_change();
  if (propagation_.wanted()) propagation_.add().add("FLUSHALL");
  disk_.changed(removed);
  data_.drop_all(kAllDatabases, history::DropCause::flush);
  disk_.emptied();
  propagation_.flush(true);
}

std::size_t Instance::keys() {
  Propagation::PendingEffects changes = propagation_.suspend();  // A script may be running.
  data_.run_due_expiry_cycles();
  propagation_.flush(false);
  propagation_.resume(std::move(changes));
  return data_.databases().present();
}

void Instance::copy_to(Snapshot& snapshot) {
  snapshot.keys.copy_from(data_.databases());
  snapshot.libraries = scripts_.libraries();
}

void Instance::load(const Snapshot& snapshot) {
  data_.load(snapshot.keys);
  scripts_.add_libraries(snapshot.libraries);
}

void Instance::begin_loading(Duration time) {
  if (time < std::chrono::milliseconds(1)) return;
  loading_ = true;
  update_slow_path();
  kernel_.after(time, {&Instance::on_loaded, this, generation_, kLoaded});
}

void Instance::on_loaded(void* self, std::uint64_t generation) {
  auto& instance = *static_cast<Instance*>(self);
  if (generation != instance.generation_ || !instance.loading_) return;
  instance.loading_ = false;
  instance.update_slow_path();
  instance.replication_.loaded();
}

void Instance::shut_down() {
  kernel_.after(Duration::zero(), {&Instance::on_shutdown, this, generation_, kShutdown});
}

void Instance::on_shutdown(void* self, std::uint64_t generation) {
  auto& instance = *static_cast<Instance*>(self);
  if (generation == instance.generation_) instance.crash(CrashKind::kill);
}

std::chrono::seconds Instance::uptime() const { return wall_second() - start_second_; }

std::chrono::seconds Instance::wall_second() const {
  return std::chrono::floor<std::chrono::seconds>(data_.wall_now());
}

void Instance::crash(CrashKind kind) {
  if (!running_) return;
  abandon_script();
  disk_.crash(kind);
  running_ = false;
  paused_ = false;
  stalled_ = sleeping_ = loading_ = false;
  ++generation_;
  propagation_.reset();
  data_.stop_expiry_cycles();
  data_.lose_all(history::DropCause::restart);
  ack_waiters_.reset();
  replication_.crash();
  sessions_.clear_arrivals();
  sessions_.each([this](const Session& session) { disconnect(session.id); });
  reset_client_state();
  if (cluster_) cluster_->crash();
  if (sentinel_) sentinel_->crash();
}

void Instance::reset_statistics() {
  sessions_.reset_received();
  replication_.reset_syncs();
  memory_.reset_evicted();
  data_.reset_statistics();
}

void Instance::restart(Persistence mode) {
  if (running_) crash(CrashKind::kill);
  running_ = true;
  started_ = kernel_.now();
  start_second_ = wall_second();
  options_.persistence = mode;
  reset_statistics();
  make_random_id(options_.seed, options_.node, ++starts_, run_id_);
  scripts_.reset();
  config_.reset(options_);
  data_.set_silent(true);
  running_ = disk_.restart(mode);
  data_.set_silent(false);
  if (!running_) return;
  data_.report_loaded_keys();
  data_.start_expiry_cycles();
  begin_loading(loading_time(data_.databases()));
  apply_configuration();
  if (cluster_) cluster_->restart();
  if (sentinel_) sentinel_->restart();
  if (!loading_) replication_.loaded();
}

}  // namespace holdfast::sim::redis
