// The replica side of replication: connecting, syncing, applying the stream and sending ACKs.
#include <algorithm>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

// -- Roles

namespace {

// Returns false for Redis 6.0, whose replicas connect to a master only in their cron.
bool connects_at_once(const VersionTraits& version) {
  return (version.missing_commands & kSince62) == 0;
}

}  // namespace

void Replication::follow(const NodeAddress& master) {
  if (master_ == master) return;
  if (!master_) {
    server_.data().propagation().set_replicas(nullptr);  // Also skips the current MULTI's effects.
    server_.dispatcher().disconnect_waiting_clients();
    server_.data().set_master(false);
  }
  master_ = master;

  // Redis 6.2 disconnects its replicas here. Later versions wait for the result of the resync.
  if ((process_.version().missing_commands & kSince70) != 0) disconnect_replicas();
  if (connects_at_once(process_.version())) return reconnect();
  close_link();
  arm_cron();
}

void Replication::promote() {
  if (!master_) return;
  close_link();
  master_.reset();
  down_since_.reset();

  needs_select_ = has_backlog_ = true;
  alone_since_ = second();
  server_.data().set_master(true);
  server_.data().propagation().set_replicas(this);
  shift_id(new_id());
}

void Replication::change_role(const std::optional<NodeAddress>& master) {
  if (master_ == master) return;
  master ? follow(*master) : promote();
  const auto node = master ? process_.host().find_node(*master) : history::NodeId{0};
  if (node) process_.observer().role_changed(process_.options().node, *node);
}

// -- The link

std::string_view Replication::link_state() const {
  if (link_ == LinkState::down) return "connect";
  if (link_ == LinkState::connecting) return "connecting";
  if (link_ == LinkState::loading) return "sync";
  return connected() ? "connected" : "handshake";
}

std::optional<std::int64_t> Replication::down_seconds() const {
  if (!down_since_) return std::nullopt;
  return second() - *down_since_;
}

void Replication::connect() {
  const auto node = process_.host().find_node(master_.value());
  if (!node || !process_.running() || process_.loading()) return;
  link_ = LinkState::connecting;
  master_second_ = second();
  connection_.open(*node);
  arm_cron();
}

void Replication::close_link() {
  if (connected()) down_since_ = second();
  link_ = LinkState::down;
  connection_.close();
  input_.clear();
  downloaded_.reset();
}

void Replication::reconnect() {
  close_link();
  connect();
}

void Replication::link_is_up() {
  link_ = LinkState::connected;
  connected_since_ = process_.kernel().now();
  master_second_ = second();
  down_since_.reset();
}

void Replication::replica_cron() {
  if (downloaded_) return load(*std::exchange(downloaded_, nullptr));

  const bool timed_out = silent_seconds() > server_.config().number(Setting::repl_timeout);
  if (link_ == LinkState::down || timed_out) reconnect();
  if (connected()) send_ack();
}

void Replication::send_ack() {
  connection_.send({"REPLCONF", "ACK", IntegerText(offset()).view(), "FACK",
                    IntegerText(server_.disk().known_synced_offset()).view()});
}

void Replication::handle_response(const Response& response) {
  if (!connection_.is_open() && downloaded_) return;  // A complete snapshot outlives its link.
  // A replica replaces a working link at once. After a failed attempt, it waits for its cron.
  if (!connection_.is_open()) {
    return connected() && connects_at_once(process_.version()) ? reconnect() : close_link();
  }

  master_second_ = second();
  if (response.payload == nullptr) return continue_handshake(response.reply);
  input_.push_back(std::static_pointer_cast<const ReplicationMessage>(response.payload));
  apply_input();
}

// Takes the next step of syncWithMaster(). Each step costs a round trip.
void Replication::continue_handshake(const Reply& reply) {
  ManualFailover& failover = server_.manual_failover();
  if (link_ == LinkState::sent_psync && failover.swaps_roles()) return failover.abort();
  if (reply.is_error() && !reply.text.starts_with("NOAUTH")) return close_link();

  if (link_ == LinkState::connecting) {
    link_ = LinkState::sent_ping;
    connection_.send({"PING"});
  } else if (link_ == LinkState::sent_ping) {
    const NodeAddress own = process_.options().address();
    const std::string& host = server_.config().text(Setting::replica_announce_ip);
    const std::int64_t port = server_.config().number(Setting::replica_announce_port);
    link_ = LinkState::sent_address;
    connection_.send({"REPLCONF", "ip-address", host.empty() ? own.host : host, "listening-port",
                      IntegerText(port == 0 ? own.port : port).view()});
  } else if (link_ == LinkState::sent_address) {
    Command psync{"PSYNC", replid().empty() ? "?" : replid(), IntegerText(offset() + 1).view()};
    if (failover.swaps_roles()) psync.add("FAILOVER");
    link_ = LinkState::sent_psync;
    connection_.send(std::move(psync));
  }
}

// -- The stream

void Replication::schedule_read() {
  if (!input_.empty()) input_timer_.arm(process_.kernel().now());
}

void Replication::read_stream() {
  apply_input();
  connection_.read();
}

void Replication::apply_input() {
  while (!input_.empty() && !process_.busy() && !process_.loading() && !downloaded_) {
    if (is_postponed(*input_.front())) return;
    apply(input_.pop_front());
    server_.dispatcher().wait_for_disk();
  }
}

// Returns true if CLIENT PAUSE on this replica postpones the message. ACKs continue meanwhile.
bool Replication::is_postponed(const ReplicationMessage& message) {
  if (!connected()) return false;
  const ClientPause::Kind pause = server_.client_pause().kind();
  if (pause != ClientPause::Kind::writes) return pause == ClientPause::Kind::all;
  return std::ranges::any_of(message.commands, [](const Command& command) {
    const CommandSpec* spec = find_command(command);
    return spec != nullptr && (spec->flags & (kWrites | kMayReplicate)) != 0;
  });
}

void Replication::apply(const Message& message) {
  using Kind = ReplicationMessage::Kind;
  if (message->kind == Kind::keepalive) return;
  if (message->kind == Kind::snapshot) {
    link_ = LinkState::loading;
    const bool is_in_run = !process_.host().network()->is_instant();
    if (is_in_run && process_.version().full_sync == FullSync::load_in_cron) {
      downloaded_ = message;
    } else {
      load(*message);
    }
  } else {
    // A connected replica can get `resume` too, if its master passes that on from further up.
    if (!connected()) {
      HOLDFAST_CHECK(message->kind == Kind::resume);
      if (message->replid != replid()) shift_id(message->replid);
      link_is_up();
    }
    const std::int64_t before = offset();
    for (const Command& command : message->commands) {
      if (command[0] == "REPLCONF") send_ack();
      command[0] == "CLUSTER" ? server_.cluster()->replay_setslot(command)
                              : server_.replay(command, backlog_.database);
      backlog_.append(command);
    }
    syncs_.bytes_received += offset() - before;
    // Do not forward an empty message, which would circulate forever in a cycle of replicas.
    if (!message->commands.empty()) broadcast(message);
  }
  if (server_.manual_failover().swaps_roles()) server_.manual_failover().end();
}

// Applies a full resync, which discards any data that the master does not have.
void Replication::load(const ReplicationMessage& message) {
  const Snapshot& snapshot = *message.data;
  for (const Command& command : message.commands) server_.cluster()->replay_setslot(command);
  disconnect_replicas();
  server_.data().replace(snapshot.keys, history::DropCause::resync);
  server_.scripts().clear_libraries();
  server_.scripts().add_libraries(snapshot.libraries);

  syncs_.bytes_received += kEmptySnapshotBytes;
  backlog_.restart(snapshot.offset);
  backlog_.replid = snapshot.replid;
  backlog_.database = snapshot.database;
  has_backlog_ = true;
  replid2_.clear();
  second_offset_ = -1;
  server_.disk().rebase();

  server_.begin_loading(loading_time(server_.data().databases()));
  if (!process_.loading()) loaded();
}

}  // namespace holdfast::sim::redis
