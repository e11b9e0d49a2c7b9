// The lifecycle of an Instance: start, configuration, pause, crash, restart and other faults.
#include <memory>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/sentinel/sentinel.h"
#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

Instance::Instance(Kernel& kernel, ServerHost& host, ServerObserver& observer)
    : process_(kernel, host, observer),
      data_(kernel, observer, {&Dispatcher::on_expiry_cycle, &dispatcher_}),
      blocked_clients_(kernel, data_) {}

Instance::~Instance() { abandon_script(); }

void Instance::reset(const ServerOptions& options, Clock wall) {
  abandon_script();
  process_.reset(options, wall.read(process_.kernel().now()));
  data_.reset(options.node, wall, options.hz, process_.timer_origin());
  data_.freeze_command_time(process_.version().frozen_time);
  config_.reset(options);

  reset_client_state();
  sessions_.reset();
  admission_.injected_errors().reset();
  memory_.reset();
  scripts_.reset();
  replication_.reset();
  disk_.reset(options.persistence);

  if (options.cluster == nullptr) {
    cluster_.reset();
  } else {
    if (!cluster_) cluster_ = std::make_unique<Cluster>(*this, process_);
    cluster_->reset(*options.cluster);
  }
  apply_configuration();

  if (options.sentinel.monitors.empty()) return sentinel_.reset();
  if (!sentinel_) sentinel_ = std::make_unique<Sentinel>(process_, data_, pubsub_);
  sentinel_->reset(options.sentinel);
}

void Instance::reset_client_state() {
  sessions_.set_current({});
  replies_.reset();
  pubsub_.reset();
  watches_.reset();
  tracking_.reset();
  blocked_clients_.reset();
  ack_waiters_.reset();
  monitors_.reset();
  pause_.reset();
  manual_failover_.reset();
  idle_.reset();
  shutdown_.reset();
  dispatcher_.reset();
  admission_.allow_sleep_in_scripts(false);
}

// Unwinds a suspended script or EXEC without a reply.
void Instance::abandon_script() {
  if (!process_.suspended()) return;
  scripts_.abort_script(ScriptEngine::AbortReason::abandoned);
  slow_.abandon();
}

void Instance::apply_configuration() {
  admission_.configure();
  keyspace_events_.configure(config_.text(Setting::notify_keyspace_events));
  memory_.set_limit(config_.number(Setting::maxmemory));
  const auto size = [this](Setting setting) {
    return static_cast<std::size_t>(config_.number(setting));
  };
  data_.limits() = {size(Setting::hash_max_listpack_entries),
                    size(Setting::hash_max_listpack_value), size(Setting::set_max_intset_entries),
                    size(Setting::zset_max_listpack_entries),
                    size(Setting::zset_max_listpack_value)};
  key_notifier_.update_subscriptions();

  disk_.configure();
  if (!disk_.aof_enabled()) ack_waiters_.on_aof_disabled();
  replication_.configure();
  idle_.schedule_check();
  if (tracking_.any()) tracking_.enforce_key_limit(sessions_.current().session);
}

void Instance::pause() {
  if (!process_.running() || process_.paused()) return;
  data_.stop_expiry_cycles();
  replication_.pause();
  process_.enter(ServerProcess::kPaused);
}

void Instance::resume() {
  if (!process_.paused()) return;
  process_.leave(ServerProcess::kPaused);
  replication_.resume();

  // After a pause, Redis reads its sockets one by one, and new connections last. A client's command
  // can therefore run before or after the master's stream, and before the messages of other nodes
  // that announce a failover. The seed chooses the order.
  if (process_.toss_coin()) replication_.read_stream();
  if (process_.toss_coin()) sessions_.put_arrivals_last(is_node_actor);
  dispatcher_.catch_up();
  dispatcher_.resume_active_expiry();
}

void Instance::clock_changed() {
  idle_.schedule_check();
  ack_waiters_.clock_changed();
  blocked_clients_.clock_changed();
  pause_.clock_changed();
}

void Instance::evict(std::string_view key, int database) {
  if (!process_.running()) return;
  data_.begin();
  data_.select(database);
  disk_.before_change();
  Entry* entry = data_.find(key);
  if (entry == nullptr) return data_.propagation().flush(true);

  if (data_.propagation().wanted()) data_.propagation().add().add("DEL").add(key);
  data_.drop(*entry, history::DropCause::evict);
  data_.signal_modified(*entry, EventClass::evicted, "evicted");
  data_.propagation().flush(true);
}

void Instance::evict_if_needed() {
  while (const Entry* victim = memory_.choose_victim()) {
    evict(std::string(victim->name), victim->database);
  }
}

void Instance::flush() {
  if (!process_.running()) return;
  const auto removed = static_cast<std::int64_t>(data_.count_keys());
  data_.begin();
  disk_.before_change();
  if (data_.propagation().wanted()) data_.propagation().add().add("FLUSHALL");
  disk_.changed(removed);
  data_.drop_all(kAllDatabases, history::DropCause::flush);
  disk_.emptied();
  data_.propagation().flush(true);
}

void Instance::begin_loading(Duration time) {
  if (time < std::chrono::milliseconds(1)) return;
  process_.enter(ServerProcess::kLoadingData);
  process_.kernel().after(time, {&Instance::on_loaded, this, process_.generation(), kLoaded});
}

void Instance::on_loaded(void* self, std::uint64_t generation) {
  auto& instance = *static_cast<Instance*>(self);
  if (generation != instance.process_.generation() || !instance.process_.loading()) return;
  instance.process_.leave(ServerProcess::kLoadingData);
  instance.replication_.loaded();
}

void Instance::shut_down() {
  process_.kernel().after(Duration::zero(),
                          {&Instance::on_shutdown, this, process_.generation(), kShutdown});
}

void Instance::on_shutdown(void* self, std::uint64_t generation) {
  auto& instance = *static_cast<Instance*>(self);
  if (generation == instance.process_.generation()) instance.crash(CrashKind::kill);
}

void Instance::crash(CrashKind kind) {
  if (!process_.running()) return;
  abandon_script();
  disk_.crash(kind);
  process_.stop();

  data_.propagation().reset();
  data_.stop_expiry_cycles();
  data_at_crash_.copy_from(data_.databases());
  data_.lose_all(history::DropCause::restart);
  ack_waiters_.reset();
  replication_.crash();

  // A host without power sends no FIN. Its peers get a reset, which the simulation does not delay.
  const Closing how = kind == CrashKind::kill ? Closing::orderly : Closing::reset;
  sessions_.each([&](const Session& session) { dispatcher_.disconnect(session.id, how); });
  sessions_.clear_arrivals();
  reset_client_state();
  if (cluster_) cluster_->crash();
  if (sentinel_) sentinel_->crash();
}

bool Instance::has_data_from_before_crash() const {
  bool is_same = true;
  const auto compare = [&](const Databases& one, const Databases& other) {
    one.each([&](const Entry& entry) {
      if (data_.is_expired_now(entry)) return;
      const Entry* const copy = other[entry.database].find(entry.name);
      is_same = is_same && copy != nullptr && copy->present() && copy->value.equals(entry.value) &&
                copy->deadline_ms == entry.deadline_ms;
    });
  };
  compare(data_at_crash_, data_.databases());
  compare(data_.databases(), data_at_crash_);
  return is_same;
}

void Instance::reset_statistics() {
  sessions_.reset_received();
  replication_.reset_syncs();
  memory_.reset_evicted();
  data_.reset_statistics();
}

void Instance::restart(Persistence mode) {
  crash(CrashKind::kill);
  process_.restart(mode, data_.wall_now());
  reset_statistics();
  scripts_.reset();
  config_.reset(process_.options());

  // Load silently. The observer learns only about the keys that exist after the load.
  const auto aof = disk_.load(mode);
  if (!aof) return process_.stop();
  data_.set_silent(true);
  int database = 0;
  for (const Command& command : *aof) replay(command, database);
  disk_.loaded();
  data_.set_silent(false);
  data_.report_loaded_keys();
  replication_.restart(disk_.startup_rdb());

  data_.start_expiry_cycles();
  begin_loading(loading_time(data_.databases()));
  apply_configuration();
  if (cluster_) cluster_->restart();
  if (sentinel_) sentinel_->restart();
  if (!process_.loading()) replication_.loaded();
}

}  // namespace holdfast::sim::redis
