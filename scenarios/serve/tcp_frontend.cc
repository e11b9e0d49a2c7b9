#include "scenarios/serve/tcp_frontend.h"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace holdfast::serve {
namespace {

using detail::boottime_now;

constexpr std::size_t kMostClients = 10'000;  // a server's default maxclients
constexpr std::size_t kOtherFiles = 64;
// After so much of the servers' work sockets and signals are looked at again.
constexpr Duration kLongestTurn = std::chrono::milliseconds(20);
// Of one client, while it waits (BLPOP, WAIT, a server that sleeps).
constexpr std::size_t kMostCommandsKept = 1024;

Duration real_wall() { return std::chrono::system_clock::now().time_since_epoch(); }

}  // namespace

std::size_t raise_open_files() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

TcpFrontend::TcpFrontend(detail::LoopCore& core, const scenario::Scenario& scenario,
                         sim::ServerObserver& keys, TrafficObserver& traffic,
                         const FrontendOptions& options)
    : core_(core),
      traffic_(traffic),
      addresses_(open_addresses(scenario, options.port)),
      started_(boottime_now()),
      cluster_(scenario, ports(), *this, keys, options.seed,
               options.wall_epoch == Duration::zero() ? real_wall() : options.wall_epoch),
      sessions_(cluster_.size()),
      most_clients_(kMostClients * cluster_.size()) {
  const std::size_t files = raise_open_files();
  if (files < most_clients_ + kOtherFiles) {
    most_clients_ = files > 2 * kOtherFiles ? files - kOtherFiles : files / 2;
  }
  turn_over_soon();
}

TcpFrontend::Listeners TcpFrontend::open_addresses(const scenario::Scenario& scenario,
                                                   std::uint16_t port) {
  Listeners addresses;
  for (const std::string& name : node_names(scenario)) {
    const auto node = static_cast<NodeId>(addresses.size() + 1);
    const auto arrived_here = [this, node](uv_stream_t* listener) {
      arrived(address(node), listener);
    };
    addresses.push_back(std::make_unique<Listener>(*core_.uv(), name, node, port, arrived_here));
    if (port != 0) ++port;
  }
  return addresses;
}

std::vector<std::uint16_t> TcpFrontend::ports() const {
  std::vector<std::uint16_t> ports;
  for (const auto& address : addresses_) ports.push_back(address->port());
  return ports;
}

TcpFrontend::~TcpFrontend() {
  wake_.cancel();
  for (auto& address : addresses_) address->listen(false);
  for (auto& [number, connection] : connections_) connection->close();
  while (!connections_.empty()) uv_run(core_.uv(), UV_RUN_NOWAIT);
}

// -- time

Duration TcpFrontend::served() const { return boottime_now() - started_ + skipped_; }

void TcpFrontend::catch_up() {
  turn_over_soon();
  if (lags_) return;
  const Instant begun = boottime_now();
  const sim::SimTime until(served());
  while (kernel().run(until, 1) == sim::Kernel::End::out_of_budget) {
    lags_ = boottime_now() - begun > kLongestTurn;
    if (lags_) return;
  }
  kernel().advance(until);
}

void TcpFrontend::skip(Duration by) {
  skipped_ += by;
  kernel().advance(sim::SimTime(served()));
  turn_over_soon();
}

void TcpFrontend::turn_over_soon() {
  if (turn_is_coming_) return;
  turn_is_coming_ = true;
  core_.soon([this] { turn_over(); });
}

// At the end of each turn of the loop in which something happened.
void TcpFrontend::turn_over() {
  turn_is_coming_ = false;
  // What a flush makes others say, or lets the same client go on with, is for the next turn.
  flushing_.swap(to_flush_);
  for (Connection* client : flushing_) client->flush();
  flushing_.clear();
  resume_held_back();
  const bool lagged = std::exchange(lags_, false);
  wake_.cancel();
  const auto next = kernel().next();
  if (!next) return;
  Instant due = started_ + next->time_since_epoch() - skipped_;
  // What is due at once is done in the same turn of the loop, before it looks at its sockets.
  if (lagged) due = std::max(due, boottime_now() + std::chrono::milliseconds(1));
  wake_.set(core_, due, [this] { catch_up(); });
}

void TcpFrontend::resume_held_back() {
  resuming_.swap(held_back_);
  for (Connection* client : resuming_) {
    client->is_held_back = false;
    client->resume();
  }
  resuming_.clear();
}

void TcpFrontend::resume_later(Connection& client) {
  if (client.is_held_back) return;
  client.is_held_back = true;
  held_back_.push_back(&client);
}

void TcpFrontend::flush_later(Connection& client) {
  turn_over_soon();
  if (client.waits_for_flush) return;
  client.waits_for_flush = true;
  to_flush_.push_back(&client);
}

// -- clients

void TcpFrontend::arrived(Listener& address, uv_stream_t* listener) {
  catch_up();
  auto made = std::make_unique<Connection>(*this, address, ++last_number_);
  Connection& client = *made;
  connections_.emplace(client.number(), std::move(made));
  if (!client.accept(listener)) return;
  sim::RedisServer& server = cluster_.server(address.node);
  if (address.refused || !server.running()) return client.reset();
  if (is_full()) {
    client.send("-ERR max number of clients reached\r\n");
    return client.close_when_sent();
  }
  client.session = server.open_session(1);
  sessions_[address.node - 1U][client.session] = &client;
  ++open_;
  traffic_.opened(client, address.node);
  client.start();
}

void TcpFrontend::leaves(Connection& client) {
  if (client.session == 0) return;
  const NodeId node = client.address().node;
  sessions_[node - 1U].erase(client.session);
  --open_;
  traffic_.left(client, node);
  const SessionId session = std::exchange(client.session, 0);
  cluster_.server(node).close_session(session);
}

void TcpFrontend::closed(Connection& client) {
  std::erase(to_flush_, &client);
  std::erase(held_back_, &client);
  connections_.erase(client.number());
}

bool TcpFrontend::executes(const Connection& client) {
  const sim::RedisServer& server = cluster_.server(client.address().node);
  return server.running() && !server.paused() && !client.address().to_server.held;
}

const sim::ClientLimits& TcpFrontend::limits(const Connection& client) {
  return cluster_.server(client.address().node).client_limits(client.session);
}

bool TcpFrontend::keeps_enough(const Connection& client) {
  sim::RedisServer& server = cluster_.server(client.address().node);
  return server.queued_commands(client.session) >= kMostCommandsKept;
}

void TcpFrontend::execute(Connection& client, const Command& command) {
  const NodeId node = client.address().node;
  ++commands_;
  traffic_.commanded(client, node, command);
  look_at_memory();
  cluster_.server(node).receive(client.session, command);
}

void TcpFrontend::look_at_memory() {
  const bool is_short = memory_.is_short();
  if (std::exchange(short_of_memory_, is_short) == is_short) return;
  for (NodeId node = 1; node <= cluster_.size(); ++node) {
    cluster_.server(node).set_out_of_memory(is_short);
  }
}

std::size_t TcpFrontend::connections(const Listener& address) const {
  return static_cast<std::size_t>(
      std::count_if(connections_.begin(), connections_.end(), [&](const auto& one) {
        return one.second->session != 0 && &one.second->address() == &address;
      }));
}

// -- the servers' side

Connection* TcpFrontend::find(NodeId node, SessionId session) {
  const auto found = sessions_[node - 1U].find(session);
  return found == sessions_[node - 1U].end() ? nullptr : found->second;
}

bool TcpFrontend::drops(Connection& client) {
  Listener& address = client.address();
  if (client.muted()) return true;
  if (address.replies_to_drop == 0) return false;
  --address.replies_to_drop;
  client.mute();
  if (address.then_reset && address.replies_to_drop == 0) client.reset();
  return true;
}

void TcpFrontend::send_reply(NodeId node, SessionId session, Reply reply) {
  Connection* const found = find(node, session);
  if (found == nullptr) return;
  Connection& client = *found;
  if (drops(client)) return traffic_.answered(client, node, reply, Delivery::dropped);
  const bool late = client.is_behind();
  client.reply(reply);
  traffic_.answered(client, node, reply, late ? Delivery::delayed : Delivery::delivered);
  if (late) client.report_delivery();
}

void TcpFrontend::delivered(const Connection& client) {
  traffic_.told_late(client, client.address().node);
}

void TcpFrontend::send_push(NodeId node, SessionId session, Reply message) {
  Connection* const found = find(node, session);
  if (found != nullptr) found->push(message);
}

void TcpFrontend::send_bytes(NodeId node, SessionId session, std::string_view bytes) {
  Connection* const found = find(node, session);
  if (found != nullptr) found->send(bytes);
}

std::string TcpFrontend::client_address(NodeId node, SessionId session) {
  Connection* const found = find(node, session);
  return found == nullptr ? std::string() : found->peer();
}

sim::ServerHost::QueryBuffer TcpFrontend::query_buffer_of(NodeId node, SessionId session) {
  Connection* const found = find(node, session);
  return found == nullptr ? sim::ServerHost::QueryBuffer() : found->input();
}

void TcpFrontend::close_session(NodeId node, SessionId session) {
  Connection* const found = find(node, session);
  if (found == nullptr) return;
  if (cluster_.server(node).running()) return found->close_when_sent();
  // The process has died: nobody listens any more either. As when the kernel closes its sockets, a
  // connection with unread requests is reset, an idle one sees the end (FID-X5).
  stop_listening(node);
  found->close();
}

// -- faults

void TcpFrontend::stop_listening(NodeId node) {
  for (auto& address : addresses_) {
    if (address->node == node) address->listen(false);
  }
}

void TcpFrontend::redirect(NodeId address_node, NodeId node) {
  Listener& moved = address(address_node);
  if (moved.node == node) return refresh();
  reset_connections(moved);
  moved.node = node;
  refresh();
}

void TcpFrontend::reset_connections(Listener& address) {
  for (auto& [number, client] : connections_) {
    if (&client->address() == &address) client->reset();
  }
}

void TcpFrontend::refresh() {
  for (auto& address : addresses_) {
    address->listen(!address->refused && cluster_.server(address->node).running());
  }
  for (auto& [number, client] : connections_) client->faults_changed();
  turn_over_soon();
}

}  // namespace holdfast::serve
