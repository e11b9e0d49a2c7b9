#include "scenarios/src/worlds/serve/tcp_frontend.h"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace holdfast::serve {
namespace {

using detail::boottime_now;

constexpr std::size_t kMaxClients = 10'000;  // Redis's default maxclients.
constexpr std::size_t kReservedFiles = 64;   // Descriptors kept for everything except clients.
// The longest time that the simulation may run before sockets and signals are polled again.
constexpr Duration kMaxTimeSlice = std::chrono::milliseconds(20);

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

TcpFrontend::TcpFrontend(util::UvLoop& core, const model::Scenario& scenario,
                         sim::ServerObserver& roles, const FrontendOptions& options)
    : core_(core),
      listeners_(open_listeners(scenario, options.port)),
      started_(boottime_now()),
      cluster_(scenario, ports(), *this, roles, options.seed, real_wall()),
      sessions_(cluster_.size()),
      max_clients_(kMaxClients * cluster_.size()) {
  // Accept fewer clients if the process cannot open enough files.
  const std::size_t files = raise_open_files();
  if (files < max_clients_ + kReservedFiles) {
    max_clients_ = files > 2 * kReservedFiles ? files - kReservedFiles : files / 2;
  }
  schedule_before_sleep();
}

// Opens a port for each node: consecutive ones from `port`, or free ones if it is 0.
TcpFrontend::Listeners TcpFrontend::open_listeners(const model::Scenario& scenario,
                                                   std::uint16_t port) {
  Listeners listeners;
  for (const std::string& name : node_names(scenario)) {
    const auto node = static_cast<NodeId>(listeners.size() + 1);
    const auto accept = [this, node](uv_stream_t* socket) {
      on_connection(listener(node), socket);
    };
    listeners.push_back(std::make_unique<Listener>(*core_.uv(), name, node, port, accept));
    if (port != 0) ++port;
  }
  return listeners;
}

std::vector<std::uint16_t> TcpFrontend::ports() const {
  std::vector<std::uint16_t> ports;
  for (const auto& listener : listeners_) ports.push_back(listener->port());
  return ports;
}

TcpFrontend::~TcpFrontend() {
  wake_.cancel();
  for (auto& listener : listeners_) listener->listen(false);
  for (auto& [number, connection] : connections_) connection->close();
  while (!connections_.empty()) uv_run(core_.uv(), UV_RUN_NOWAIT);
}

// -- Time

Duration TcpFrontend::elapsed() const { return boottime_now() - started_ + skipped_; }

void TcpFrontend::catch_up() {
  schedule_before_sleep();
  if (lags_) return;

  // Run the due events one at a time, so that the time slice can be checked after each.
  const Instant begun = boottime_now();
  const sim::SimTime until(elapsed());
  while (kernel().run(until, 1) == sim::Kernel::End::out_of_budget) {
    lags_ = boottime_now() - begun > kMaxTimeSlice;
    if (lags_) return;
  }
  kernel().advance(until);
}

void TcpFrontend::skip(Duration by) {
  skipped_ += by;
  kernel().advance(sim::SimTime(elapsed()));
  schedule_before_sleep();
}

void TcpFrontend::schedule_before_sleep() {
  if (!std::exchange(before_sleep_scheduled_, true)) core_.soon([this] { before_sleep(); });
}

// Flushes the clients' output, resumes throttled clients, and sets the alarm for the simulation's
// next event. Runs at the end of every event loop iteration that did any work.
void TcpFrontend::before_sleep() {
  before_sleep_scheduled_ = false;

  // A flush can produce more output, which waits for the next iteration.
  flushing_.swap(to_flush_);
  for (Connection* client : flushing_) client->flush();
  flushing_.clear();
  for (Connection* client : std::exchange(throttled_, {})) {
    client->resume_scheduled = false;
    client->resume();
  }

  const bool lagged = std::exchange(lags_, false);
  wake_.cancel();
  const auto next = kernel().next();
  if (!next) return;

  Instant due = started_ + next->time_since_epoch() - skipped_;
  // An overdue alarm would run before the loop polls its sockets, and so starve them.
  if (lagged) due = std::max(due, boottime_now() + std::chrono::milliseconds(1));
  wake_.set(core_, due, [this] { catch_up(); });
}

void TcpFrontend::resume_later(Connection& client) {
  if (!std::exchange(client.resume_scheduled, true)) throttled_.push_back(&client);
}

void TcpFrontend::flush_later(Connection& client) {
  schedule_before_sleep();
  if (!std::exchange(client.flush_scheduled, true)) to_flush_.push_back(&client);
}

// -- Client connections

// Accepts a client and opens its server session. Resets the connection if the port is partitioned
// or the node is down, and replies with an error if there are too many clients.
void TcpFrontend::on_connection(Listener& listener, uv_stream_t* socket) {
  catch_up();
  auto made = std::make_unique<Connection>(*this, listener, ++last_number_);
  Connection& client = *made;
  connections_.emplace(client.number(), std::move(made));
  if (!client.accept(socket)) return;

  sim::RedisServer& server = cluster_.server(listener.node);
  if (listener.refused || !server.running()) return client.reset();
  if (open_ >= max_clients_) {
    client.send("-ERR max number of clients reached\r\n");
    return client.close_when_sent();
  }

  client.session = server.open_session(1);
  sessions_[listener.node - 1U][client.session] = &client;
  ++open_;
  if (record_ != nullptr) record_->on_connect(client, listener.node);
  client.start();
}

void TcpFrontend::end_session(Connection& client) {
  if (client.session == 0) return;
  const NodeId node = client.listener().node;
  sessions_[node - 1U].erase(client.session);
  --open_;
  if (record_ != nullptr) record_->on_disconnect(client, node);
  const SessionId session = std::exchange(client.session, 0);
  cluster_.server(node).close_session(session);
}

void TcpFrontend::destroy(Connection& client) {
  std::erase(to_flush_, &client);
  std::erase(throttled_, &client);
  connections_.erase(client.number());
}

void TcpFrontend::execute(Connection& client, const Command& command) {
  const NodeId node = client.listener().node;
  ++commands_;
  if (record_ != nullptr) record_->on_command(client, node, command);
  check_memory();
  cluster_.server(node).receive(client.session, command, cluster_.now());
}

// Tells all nodes when this process starts or stops exceeding its memory limit.
void TcpFrontend::check_memory() {
  const bool exhausted = memory_.check_exhausted();
  if (std::exchange(out_of_memory_, exhausted) == exhausted) return;
  for (NodeId node = 1; node <= cluster_.size(); ++node) {
    cluster_.server(node).set_out_of_memory(exhausted);
  }
}

std::size_t TcpFrontend::connections(const Listener& listener) const {
  return static_cast<std::size_t>(
      std::count_if(connections_.begin(), connections_.end(), [&](const auto& one) {
        return one.second->session != 0 && &one.second->listener() == &listener;
      }));
}

// -- Server output

Connection* TcpFrontend::find(NodeId node, SessionId session) {
  const auto found = sessions_[node - 1U].find(session);
  return found == sessions_[node - 1U].end() ? nullptr : found->second;
}

// Returns true if a drop_reply fault discards the client's next reply. All later replies on that
// connection are then discarded too.
bool TcpFrontend::try_drop_reply(Connection& client) {
  Listener& listener = client.listener();
  if (client.muted()) return true;
  if (listener.replies_to_drop == 0) return false;
  --listener.replies_to_drop;
  client.mute();
  if (listener.then_reset && listener.replies_to_drop == 0) client.reset();
  return true;
}

void TcpFrontend::send_reply(NodeId node, SessionId session, Reply reply) {
  Connection* const found = find(node, session);
  if (found == nullptr) return;
  const bool is_dropped = try_drop_reply(*found);
  found->reply(reply);  // Does nothing after a dropped reply.
  if (record_ != nullptr) record_->on_reply(*found, node, reply, is_dropped);
}

void TcpFrontend::send_push(NodeId node, SessionId session, Reply message) {
  if (Connection* const found = find(node, session)) found->push(message);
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

  // The server has exited. As with real Redis, a connection with unread requests is reset, and an
  // idle one sees EOF (conformance case X5).
  for (auto& listener : listeners_) {
    if (listener->node == node) listener->listen(false);
  }
  found->close();
}

// -- Faults

void TcpFrontend::redirect(NodeId address_node, NodeId node) {
  Listener& moved = listener(address_node);
  if (moved.node != node) reset_connections(moved);
  moved.node = node;
  refresh();
}

void TcpFrontend::reset_connections(Listener& listener) {
  for (auto& [number, client] : connections_) {
    if (&client->listener() == &listener) client->reset();
  }
}

void TcpFrontend::refresh() {
  for (auto& listener : listeners_) {
    listener->listen(!listener->refused && cluster_.server(listener->node).running());
  }
  for (auto& [number, client] : connections_) client->faults_changed();
  schedule_before_sleep();
}

}  // namespace holdfast::serve
