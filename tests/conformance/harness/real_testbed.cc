#include "tests/conformance/harness/real_testbed.h"

#include <time.h>

#include "sim/os/environment_failure.h"
#include "sim/os/fault_evidence.h"
#include "tests/conformance/harness/command_text.h"
#include "tests/conformance/harness/real_setup.h"

namespace holdfast::conformance {
namespace {

constexpr std::int64_t kFrozenRatePpm = -1'000'000;

const live::ServerBinary& binary() {
  static const live::ServerBinary found = live::find_server_binary();
  return found;
}

model::Persistence in_scenario(Persistence persistence) {
  switch (persistence) {
    case Persistence::none:
      return model::Persistence::none;
    case Persistence::rdb:
      return model::Persistence::rdb;
    case Persistence::aof_no:
      return model::Persistence::aof_no;
    case Persistence::aof_everysec:
      return model::Persistence::aof_everysec;
    case Persistence::aof_always:
      return model::Persistence::aof_always;
  }
  return model::Persistence::none;
}

}  // namespace

void freeze_at(live::ServerClock& clock, Duration wall) {
  clock.adjust({}, kFrozenRatePpm);
  clock.adjust(wall - clock.now().time_since_epoch(), kFrozenRatePpm);
}

RealTestbed::RealTestbed(const Topology& topology)
    : linked_(topology.linked), meshed_(topology.has_sentinels() || topology.is_cluster()) {
  for (const NodePlan& plan : topology.plan()) prepare(plan.name, topology);
  if (topology.has_sentinels()) {
    for (const std::string_view sentinel : kSentinels) prepare(sentinel, topology);
  }
  if (meshed_) network_.link_all();
  std::map<std::string_view, int> replicas;
  for (const NodePlan& plan : topology.plan()) {
    start(plan, topology);
    // Skip replicas of replicas, because a replica rejects WAIT.
    const bool counted = !plan.replica_of.empty() && node(plan.replica_of).master.empty();
    if (counted) ++replicas[plan.replica_of];
  }
  if (topology.is_cluster()) {
    form_cluster(topology);
  } else {
    for (const auto& [master, count] : replicas) node(master).redis->wait_for_replicas(count, 10s);
  }
  if (topology.has_sentinels()) start_sentinels(topology);
}

// Creates the node's shims. In a mesh, also reserves its ports, which the links need in advance.
void RealTestbed::prepare(std::string_view name, const Topology& topology) {
  const std::string file = std::string(name) + ".clock";
  Node& prepared = nodes_[std::string(name)];
  prepared.clock =
      std::make_unique<live::ServerClock>(folder_.path() / file, live::find_clock_shim());
  if (topology.clock == WallClock::frozen) freeze_at(*prepared.clock, kEpoch);
  prepared.host = std::make_unique<live::HostShim>(folder_.path() / (std::string(name) + ".host"));
  if (!meshed_) return;
  std::vector<std::uint16_t> ports = {prepared.port = reserve_port()};
  if (topology.is_cluster()) ports.push_back(prepared.bus_port = reserve_port());
  network_.add(name, *prepared.host, ports);
}

std::uint16_t RealTestbed::reserve_port() {
  return ports_.emplace_back(std::make_unique<live::ReservedPort>())->port();
}

live::RedisOptions RealTestbed::options(std::string_view name) {
  live::RedisOptions options;
  options.name = name;
  options.folder = folder_.path() / name;
  options.port = node(name).port;
  options.environment = node(name).clock->environment();
  node(name).host->add_to(options.environment);
  return options;
}

void RealTestbed::start(const NodePlan& plan, const Topology& topology) {
  Node& started = node(plan.name);
  live::RedisOptions wanted = options(plan.name);
  wanted.persistence = in_scenario(plan.persistence);
  wanted.save_points = kSavePoints;
  wanted.extra = {"--replica-priority", std::to_string(plan.priority)};
  if (topology.is_cluster()) {
    const auto timeout = std::to_string(topology.node_timeout / 1ms);
    wanted.extra.insert(wanted.extra.end(),
                        {"--cluster-enabled", "yes", "--cluster-node-timeout", timeout,
                         "--cluster-port", std::to_string(started.bus_port)});
  }
  started.master = plan.replica_of;
  if (!plan.replica_of.empty() && !topology.is_cluster()) {
    if (!meshed_) network_.add(plan.name, *started.host, {});
    stream(plan.name);
    wanted.replica_of = live::MasterAddress{"127.0.0.1", port(plan.replica_of)};
  }
  started.redis = std::make_unique<live::RedisProcess>(binary(), wanted);
  started.port = started.redis->port();
  if (!meshed_) network_.add(plan.name, *started.host, {started.port});
  if (!topology.active_expiry) started.redis->call({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
}

void RealTestbed::start_sentinels(const Topology& topology) {
  std::vector<live::RedisProcess*> sentinels;
  for (const std::string_view name : kSentinels) {
    live::RedisOptions wanted = options(name);
    wanted.configuration = folder_.path() / (std::string(name) + ".conf");
    wanted.extra = {"--sentinel"};
    write_sentinel_file(wanted.configuration, topology.sentinels, port("n1"));
    node(name).redis = std::make_unique<live::RedisProcess>(binary(), wanted);
    sentinels.push_back(node(name).redis.get());
  }
  wait_for_discovery(sentinels, topology.plan().size() - 1);
}

void RealTestbed::form_cluster(const Topology& topology) {
  std::vector<ClusterServer> servers;
  for (const NodePlan& plan : topology.plan()) {
    ClusterServer& server = servers.emplace_back();
    server.redis = node(plan.name).redis.get();
    server.bus_port = node(plan.name).bus_port;
    if (!plan.replica_of.empty()) server.master = node(plan.replica_of).redis.get();
  }
  conformance::form_cluster(servers);
}

RealTestbed::Node& RealTestbed::node(std::string_view name) { return nodes_.find(name)->second; }

live::ProxyLink& RealTestbed::stream(std::string_view replica) {
  return network_.link(replica, node(replica).master);
}

live::ProxyLink& RealTestbed::link(const Connection& connection) {
  live::ProxyLink*& link = links_[std::string(connection.name)];
  if (link == nullptr) {
    link =
        &proxy_.open(std::string(connection.name), port(connection.node), live::Framing::commands);
  }
  return *link;
}

RealConnection& RealTestbed::at(const Connection& connection) {
  auto& open = connections_[std::string(connection.name)];
  if (!open) {
    open =
        std::make_unique<RealConnection>(linked_ ? link(connection).port() : port(connection.node));
  }
  return *open;
}

Duration RealTestbed::now() { return os::host_now().time_since_epoch(); }

void RealTestbed::sleep(Duration time) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time);
  const timespec nap{seconds.count(), (time - seconds).count()};
  nanosleep(&nap, nullptr);
}

void RealTestbed::send(const Connection& connection, std::span<const Command> commands) {
  std::string bytes;
  for (const Command& command : commands) bytes += wire_text(command);
  RealConnection& open = at(connection);
  if (open.connected()) open.send(bytes);
}

void RealTestbed::send_partial(const Connection& connection, const Command& command) {
  const std::string bytes = wire_text(command);
  at(connection).send(std::string_view(bytes).substr(0, bytes.size() - 3));
}

Response RealTestbed::receive(const Connection& connection, Duration timeout) {
  RealConnection& open = at(connection);
  const Response response =
      open.connected() ? open.receive(timeout) : Response{Response::Kind::refused, {}, now()};
  if (response.kind == Response::Kind::closed || response.kind == Response::Kind::refused) {
    connections_.erase(connections_.find(connection.name));
  }
  return response;
}

void RealTestbed::close(const Connection& connection, bool reset) {
  if (reset) at(connection).reset();
  connections_.erase(connections_.find(connection.name));
}

bool RealTestbed::connects(const Connection& connection) {
  return RealConnection(port(connection.node)).connected();
}

void RealTestbed::hold_link(const Connection& connection, LinkDirection way, bool held) {
  const auto direction =
      way == LinkDirection::to_server ? live::Direction::to_server : live::Direction::to_client;
  if (held) {
    link(connection).hold(direction);
  } else {
    link(connection).release(direction);
  }
}

void RealTestbed::drop_next_reply(const Connection& connection) {
  link(connection).drop_replies(1, true);
}

void RealTestbed::step_clock(std::string_view name, Duration by) {
  node(name).clock->adjust(by, node(name).clock->rate_ppm());
}

void RealTestbed::set_clock_rate(std::string_view name, std::int64_t ppm) {
  node(name).clock->adjust({}, ppm);
}

void RealTestbed::pause(std::string_view name, bool paused) {
  if (paused) {
    node(name).redis->stop();
  } else {
    node(name).redis->cont();
  }
}

void RealTestbed::kill(std::string_view name) { node(name).redis->kill_hard(); }

void RealTestbed::mark_synced(std::string_view name) {
  const auto files = folder_.path() / name / "appendonlydir";
  node(name).synced.clear();
  for (const auto& file : std::filesystem::directory_iterator(files)) {
    node(name).synced[file.path()] = file.file_size();
  }
}

// A killed process loses nothing from the page cache, so truncate its files to their synced sizes.
void RealTestbed::lose_power(std::string_view name) {
  kill(name);
  for (const auto& [file, size] : node(name).synced) std::filesystem::resize_file(file, size);
}

void RealTestbed::truncate_aof(std::string_view name, std::int64_t bytes) {
  const auto files = folder_.path() / name / "appendonlydir";
  for (const auto& file : std::filesystem::directory_iterator(files)) {
    if (file.path().extension() != ".aof") continue;
    const auto size = static_cast<std::int64_t>(file.file_size());
    std::filesystem::resize_file(file.path(), static_cast<std::uintmax_t>(size - bytes));
  }
}

// Makes dump.rdb a directory, so that Redis cannot rename its temporary file to that name.
void RealTestbed::fail_saves(std::string_view name) {
  std::filesystem::remove(folder_.path() / name / "dump.rdb");
  std::filesystem::create_directory(folder_.path() / name / "dump.rdb");
}

void RealTestbed::restart(std::string_view name, Persistence persistence) {
  std::optional<live::MasterAddress> master;
  if (!node(name).master.empty()) master = {"127.0.0.1", port(node(name).master)};
  node(name).redis->restart(in_scenario(persistence), master);
}

void RealTestbed::promote(std::string_view name) {
  node(name).redis->promote();
  node(name).master.clear();
}

void RealTestbed::follow(std::string_view name, std::string_view master) {
  node(name).master = master;
  stream(name);
  node(name).redis->call({"REPLICAOF", "127.0.0.1", std::to_string(port(master))});
}

void RealTestbed::hold_stream(std::string_view replica, bool held) {
  if (held) {
    stream(replica).hold(live::Direction::to_client);
  } else {
    stream(replica).release(live::Direction::to_client);
  }
}

void RealTestbed::break_replication(std::string_view replica, bool cut) {
  if (cut) {
    stream(replica).refuse();
  } else {
    stream(replica).accept();
  }
}

std::int64_t RealTestbed::offset(std::string_view name) {
  return node(name).redis->replication_offset();
}

void RealTestbed::slow_fsync(std::string_view name, Duration by) {
  node(name).host->slow_fsync(by);
}

void RealTestbed::isolate(std::string_view name, bool isolated) {
  for (const auto& [other, unused] : nodes_) {
    for (live::ProxyLink* const link : network_.links_between(name, other)) {
      if (isolated) {
        link->hold(live::Direction::both);
      } else {
        link->release(live::Direction::both);
      }
    }
  }
}

std::uint16_t RealTestbed::port(std::string_view name) {
  const auto found = nodes_.find(name);
  return found == nodes_.end() ? std::uint16_t{0} : found->second.port;
}

}  // namespace holdfast::conformance
