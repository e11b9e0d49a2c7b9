// The master side of replication: accepting syncs, feeding replicas and counting their ACKs.
#include <algorithm>
#include <string>
#include <utility>

#include "sim/redis/replication/replication.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/server/random_id.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

std::string Replication::reported_replid() const {
  std::string id = replid_;
  if (id.empty()) make_random_id(process_.options().seed, process_.options().node, 0x10000, id);
  return id;
}

void Replication::change_id() {
  make_random_id(process_.options().seed, process_.options().node, 0x10000 + ++ids_, replid_);
  replid2_.clear();
  second_offset_ = -1;
}

void Replication::feed(std::span<const Effect> effects) {
  for (ReplicaState& state : replicas_) {
    if (!state.waits_for_sync) message_to(state, Message::Kind::effects);
  }
  for (const Effect& effect : effects) {
    select(effect.database);
    send(effect.command);
  }
  for (ReplicaState& state : replicas_) state.replica->arm_inbox();
}

void Replication::select(int database) {
  if (database == kAnyDatabase || database == selected_) return;
  selected_ = database;
  send(Command{"SELECT", IntegerText(database).view()});
}

void Replication::send(const Command& command) {
  backlog_.append(command);
  for (ReplicaState& state : replicas_) {
    if (!state.waits_for_sync) state.replica->inbox_.back().add(command);
  }
}

Message& Replication::message_to(ReplicaState& state, Message::Kind kind) {
  const ServerProcess& receiver = state.replica->process_;
  const Duration delay =
      process_.host().replication_delay(process_.options().node, receiver.options().node);
  const SimTime departure =
      process_.kernel().now() + process_.host().replication_lag(receiver.options().node);
  // Under `appendfsync always`, replicas get a write only after its fsync, as the client does.
  const SimTime arrival = departure + server_.disk().pending_fsync_time() + delay;
  state.last_arrival = std::max(state.last_arrival, arrival);
  Message& message = state.replica->inbox_.add(kind, departure, state.last_arrival);
  message.log = process_.kernel().message_log();
  if (message.log != nullptr) {
    // A sync at time zero only sets up the scenario.
    const bool is_resync = kind != Message::Kind::effects && process_.kernel().now() != SimTime{};
    message.log_id = message.log->sent({.master = process_.options().node,
                                        .node = receiver.options().node,
                                        .text = is_resync ? "resync" : ""});
  }
  return message;
}

void Replication::start_feeding() {
  // The first replica creates the backlog and a new replication id.
  if (!std::exchange(has_backlog_, true)) {
    backlog_.restart(backlog_.offset());
    change_id();
  }
  if (server_.data().is_master()) server_.data().propagation().set_replicas(this);
  server_.data().set_expiry_consumer(ExpiryConsumer::replicas, true);
  arm_ping();
}

void Replication::accept(Replication& replica) {
  if (process_.busy()) {
    pending_syncs_.push_back(&replica);
    return;
  }
  if (process_.loading() || (master_ != nullptr && link_ != Link::connected)) {
    return replica.refused();  // Redis replies -LOADING or -NOMASTERLINK.
  }
  start_feeding();
  const SimTime now = process_.kernel().now();
  replicas_.push_back({&replica, 0, -1, false, false, now, {now, wall_second(now)}});
  ReplicaState& state = replicas_.back();
  const bool same = replica.replid_ == replid_;
  const bool forked = replica.replid_ == replid2_ && replica.offset() < second_offset_;
  if (!replica.replid_.empty() && (same || forked) && backlog_.covers(replica.offset())) {
    ++syncs_.partial;
    send_partial_resync(state);
    return replica.arm_inbox();
  }
  ++syncs_.full;
  syncs_.partial_rejected += replica.replid_.empty() ? 0 : 1;
  state.waits_for_sync = true;
  start_due_syncs();
}

// Starts pending full syncs. Diskless ones wait for the first tick after repl-diskless-sync-delay.
void Replication::start_due_syncs() {
  const auto waits = [](const ReplicaState& state) { return state.waits_for_sync; };
  const auto first = std::find_if(replicas_.begin(), replicas_.end(), waits);
  if (first == replicas_.end()) return;
  const SimTime now = process_.kernel().now();
  const bool diskless = server_.config().text(Setting::repl_diskless_sync) == "yes";
  const std::int64_t delay =
      diskless ? server_.config().number(Setting::repl_diskless_sync_delay) : 0;
  const bool is_over = wall_second(now) - first->last_contact.second >= delay;
  if (delay > 0 && !(is_over && tick_before(now) == now)) {
    sync_due_.arm(tick_before(now) + std::chrono::seconds(1));
    return;
  }
  for (ReplicaState& state : replicas_) {
    if (!std::exchange(state.waits_for_sync, false)) continue;
    send_full_resync(state);
    state.replica->arm_inbox();
  }
}

void Replication::on_sync_due() {
  if (!process_.paused()) start_due_syncs();
}

void Replication::send_partial_resync(ReplicaState& state) {
  Message& message = message_to(state, Message::Kind::resume);
  message.replid = replid_;
  backlog_.after(state.replica->offset(), [&](const Command& command) { message.add(command); });
  state.online = true;
  recount();
}

void Replication::send_full_resync(ReplicaState& state) {
  Message& message = message_to(state, Message::Kind::snapshot);
  message.replid = replid_;
  message.offset = backlog_.offset();
  if (!message.data) message.data = std::make_unique<Snapshot>();
  server_.disk().copy_dataset(*message.data);
  message.database = stream_database_;
  selected_ = kAnyDatabase;
}

Replication::ReplicaState* Replication::find(const Replication& replica) {
  for (ReplicaState& state : replicas_) {
    if (state.replica == &replica) return &state;
  }
  return nullptr;
}

void Replication::remove_replica(Replication& replica) {
  std::erase_if(replicas_, [&](const ReplicaState& state) { return state.replica == &replica; });
  std::erase(pending_syncs_, &replica);
  if (replicas_.empty()) {
    server_.data().set_expiry_consumer(ExpiryConsumer::replicas, false);
  }
  recount();
}

// Disconnects all replicas, so that they reconnect and learn the new replication id.
void Replication::disconnect_replicas() {
  const std::vector<ReplicaState> replicas = std::exchange(replicas_, {});
  server_.data().set_expiry_consumer(ExpiryConsumer::replicas, false);
  recount();
  for (const ReplicaState& state : replicas) {
    state.replica->lose_link(false);
    state.replica->connect();
  }
}

std::vector<Replication::Peer> Replication::peers() {
  std::vector<Peer> peers;
  if (connected()) peers.push_back({master_, true, link_changed_, last_master_contact()});
  for (const ReplicaState& state : replicas_) {
    const SimTime since = std::min(state.replica->link_changed_, state.last_contact.at);
    peers.push_back({state.replica, false, since, state.last_contact.at});
  }
  return peers;
}

void Replication::close_link(const Peer& peer) {
  Replication& replica = peer.is_master ? *this : *peer.replication;
  replica.lose_link(false);
  replica.connect();
}

int Replication::online() const {
  return static_cast<int>(std::count_if(replicas_.begin(), replicas_.end(),
                                        [](const ReplicaState& state) { return state.online; }));
}

std::int64_t Replication::acked(std::int64_t offset) const {
  return std::count_if(replicas_.begin(), replicas_.end(), [offset](const ReplicaState& state) {
    return state.online && state.acked >= offset;
  });
}

std::int64_t Replication::fsynced(std::int64_t offset) const {
  return std::count_if(replicas_.begin(), replicas_.end(), [offset](const ReplicaState& state) {
    return state.online && state.fsynced >= offset;
  });
}

void Replication::request_acks() {
  if (replicas_.empty()) return;
  const Effect ask{Command{"REPLCONF", "GETACK", "*"}, kAnyDatabase};
  feed({&ask, 1});
}

void Replication::handle_ack(Replication& replica, std::int64_t offset, std::int64_t fsynced) {
  ReplicaState* state = find(replica);
  if (state == nullptr) return;
  refresh_good();
  const SimTime now = process_.kernel().now();
  state->last_contact = {now, wall_second(now)};
  replica.initial_contact_.reset();
  if (!std::exchange(state->online, true)) recount();
  state->acked = std::max(state->acked, offset);
  state->fsynced = std::max(state->fsynced, fsynced);
  server_.ack_waiters().check();
}

}  // namespace holdfast::sim::redis
