#include "sim/redis/server.h"

#include <algorithm>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/sentinel/sentinel.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim {

std::optional<history::NodeId> ServerHost::find_node(const NodeAddress& address) {
  const RedisServer* const server = find_server(address);
  return server == nullptr ? std::nullopt : std::optional(server->options().node);
}

RedisServer::RedisServer(Kernel& kernel, ServerHost& host, ServerObserver& observer)
    : instance_(std::make_unique<redis::Instance>(kernel, host, observer)) {}
RedisServer::~RedisServer() = default;

void RedisServer::reset(const ServerOptions& options, Clock wall) {
  instance_->reset(options, wall);
}
void RedisServer::start_as_replica_of(const RedisServer& master) {
  instance_->process().host().network()->run_instantly([&] { replicate_from(master); });
}
void RedisServer::start_connected() {
  if (redis::Sentinel* const sentinel = instance_->sentinel()) sentinel->start_connected();
  if (redis::Cluster* const cluster = instance_->cluster()) cluster->start_connected();
}

SessionId RedisServer::open_session(history::ActorId client) {
  return instance_->dispatcher().open_session(client);
}
void RedisServer::close_session(SessionId session) {
  instance_->dispatcher().close_session(session);
}
std::size_t RedisServer::queued_commands(SessionId session) {
  redis::Sessions& sessions = instance_->sessions();
  return sessions[session].queued_commands.size() + sessions.arrivals();
}
const ClientLimits& RedisServer::client_limits(SessionId session) {
  return instance_->admission().client_limits(session);
}
void RedisServer::receive(SessionId session, const Command& command, SimTime sent) {
  instance_->dispatcher().receive(session, command, sent);
}
void RedisServer::receive(SessionId session, const Command& command) {
  receive(session, command, instance_->process().kernel().now());
}

bool RedisServer::running() const { return instance_->process().running(); }
bool RedisServer::paused() const { return instance_->process().paused(); }
void RedisServer::pause() { instance_->pause(); }
void RedisServer::resume() { instance_->resume(); }
void RedisServer::crash(CrashKind kind) { instance_->crash(kind); }
void RedisServer::restart(Persistence persistence) { instance_->restart(persistence); }
void RedisServer::reinstall_sentinel(const redis::SentinelOptions& options) {
  restart(Persistence::none);
  instance_->sentinel()->crash();
  instance_->sentinel()->reset(options);
}
void RedisServer::terminate() { instance_->shutdown().begin(0, {}); }
void RedisServer::fail_saves(bool fail) { instance_->disk().fail_saves(fail); }
void RedisServer::truncate_aof(std::int64_t bytes) { instance_->disk().truncate_aof(bytes); }
void RedisServer::erase_disk() { instance_->disk().erase(); }
void RedisServer::set_fsync_latency(Duration latency) { instance_->disk().set_fsync_time(latency); }
const std::string& RedisServer::run_id() const { return instance_->process().run_id(); }
const ServerOptions& RedisServer::options() const { return instance_->process().options(); }

const Clock& RedisServer::wall() const { return instance_->data().wall(); }
void RedisServer::step_wall(Duration by) {
  instance_->disk().before_clock_change();
  instance_->data().step_wall(by);
  instance_->clock_changed();
}
void RedisServer::set_wall_rate(std::int64_t ppm) {
  instance_->disk().before_clock_change();
  instance_->data().set_wall_rate(ppm);
  instance_->clock_changed();
}
void RedisServer::freeze_wall(bool frozen) {
  instance_->disk().before_clock_change();
  instance_->data().freeze_wall(frozen);
  instance_->clock_changed();
}

void RedisServer::replicate_from(const RedisServer& master) {
  instance_->replication().follow(master.options().address());
}
void RedisServer::promote() { instance_->replication().promote(); }
bool RedisServer::is_master() const { return instance_->data().is_master(); }
RedisServer* RedisServer::master() const {
  const auto& address = instance_->replication().master();
  return address ? instance_->process().host().find_server(*address) : nullptr;
}
bool RedisServer::master_link_up() const { return instance_->replication().connected(); }
std::int64_t RedisServer::offset() const { return instance_->replication().offset(); }
int RedisServer::online_replicas() const { return instance_->replication().online(); }

SimTime RedisServer::last_disturbance() const {
  const redis::ServerProcess& process = instance_->process();
  const redis::Replication& link = instance_->replication();
  const bool holds_commands = instance_->client_pause().kind() != redis::ClientPause::Kind::none ||
                              instance_->manual_failover().on();
  if (holds_commands || (link.master() && !link.connected())) return process.kernel().now();

  const bool has_reconnected = link.master() && link.connected_since() > SimTime();
  return std::max(process.last_disturbance(),
                  has_reconnected ? link.connected_since() : SimTime::min());
}

bool RedisServer::has_settled(Duration round_trip) const {
  // Without their heartbeats, the connections of its peers would count as idle.
  if (instance_->config().number(redis::Setting::timeout) != 0) return false;
  if (const redis::Sentinel* const sentinel = instance_->sentinel()) {
    return sentinel->has_settled(round_trip);
  }
  const redis::Cluster* const cluster = instance_->cluster();
  if (cluster == nullptr) return true;

  bool agrees = cluster->has_settled(round_trip);
  const redis::ClusterMap& map = cluster->map();
  for (redis::MemberId id = 0; agrees && id < map.size(); ++id) {
    RedisServer& peer = *instance_->process().host().find_server({map[id].host, map[id].port});
    const redis::ClusterMap& its_map = peer.instance_->cluster()->map();
    agrees = map[id].master == its_map[id].master && map.ranges(id) == its_map.ranges(id);
  }
  return agrees;
}

void RedisServer::stop_heartbeats() {
  if (redis::Sentinel* const sentinel = instance_->sentinel()) sentinel->stop_heartbeats();
  if (redis::Cluster* const cluster = instance_->cluster()) cluster->stop_heartbeats();
}

void RedisServer::inject_error(history::ActorId actor, std::string text, bool writes_only) {
  instance_->admission().injected_errors().set(actor, std::move(text), writes_only);
}
void RedisServer::set_out_of_memory(bool exhausted) {
  instance_->memory().set_exhausted(exhausted);
}
bool RedisServer::has_data_from_before_crash() const {
  return instance_->has_data_from_before_crash();
}
void RedisServer::evict(std::string_view key) { instance_->evict(key); }
void RedisServer::flush() { instance_->flush(); }
Reply RedisServer::administer(const Command& command) {
  return instance_->dispatcher().administer(command);
}

bool RedisServer::holds(std::string_view key, std::string_view value) const {
  return instance_->process().running() && instance_->data().holds(key, value);
}
std::size_t RedisServer::keys() const { return instance_->data().count_keys(); }
bool RedisServer::has(int database, std::string_view key) const {
  return instance_->process().running() &&
         instance_->data().find_unexpired(database, key) != nullptr;
}
Duration RedisServer::time_left(int database, std::string_view key) const {
  const redis::Dataset& data = instance_->data();
  const redis::Entry* const entry = data.find_unexpired(database, key);
  if (entry == nullptr || entry->deadline_ms == redis::kNoDeadline) return {};
  return std::chrono::milliseconds(entry->deadline_ms - data.wall_ms());
}
std::vector<ServerObserver::Key> RedisServer::stored_keys() const {
  const redis::Dataset& data = instance_->data();
  std::vector<ServerObserver::Key> all;
  data.databases().each([&](const redis::Entry& entry) {
    if (data.is_expired_now(entry)) return;
    all.push_back(data.describe(entry));
    all.back().command = entry.changed_by;
  });
  return all;
}
std::size_t RedisServer::unexpired_keys() const { return instance_->data().count_unexpired(); }

}  // namespace holdfast::sim
