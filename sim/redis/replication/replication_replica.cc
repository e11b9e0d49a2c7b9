// The replica side of replication: connecting, syncing, applying the stream and sending ACKs.
#include <algorithm>

#include <holdfast/detail/assert.h>

#include "sim/redis/commands/command.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/server/random_id.h"

namespace holdfast::sim::redis {

void Replication::follow(Replication& master) {
  if (master_ == &master) return;
  if (master_ != nullptr) {
    leave_master();
  } else {
    server_.data().propagation().set_replicas(nullptr);  // Also skips the current MULTI's effects.
    server_.dispatcher().disconnect_waiting_clients();
    server_.data().set_master(false);
  }
  master_ = &master;
  master.configured_.push_back(this);
  link_ = Link::down;
  link_changed_ = process_.kernel().now();
  const bool world_begins = link_changed_ == SimTime{};
  if (world_begins && master.process_.options().initial_uptime > Duration::zero()) {
    initial_contact_ = {link_changed_, master.wall_second(link_changed_)};
    master.recount();
  }
  // Redis 6.2 disconnects its replicas here. Later versions wait for the result of the resync.
  if ((process_.version().missing_commands & kSince70) != 0) disconnect_replicas();
  connect();
}

void Replication::leave_master() {
  HOLDFAST_CHECK(master_ != nullptr);
  lose_link(false);
  handshake_held_ = false;
  std::erase(master_->configured_, this);
  master_ = nullptr;
  link_ = Link::none;
}

// Becomes a master with a new replication id. The old id remains valid up to the current offset.
void Replication::promote() {
  if (master_ == nullptr) return;
  leave_master();
  replid2_ = replid_;
  second_offset_ = backlog_.offset() + 1;
  make_random_id(process_.options().seed, process_.options().node, 0x10000 + ++ids_, replid_);
  selected_ = kAnyDatabase;
  has_backlog_ = true;
  server_.data().set_master(true);
  server_.data().propagation().set_replicas(this);
  disconnect_replicas();
}

Duration Replication::down_for() const { return process_.kernel().now() - link_changed_; }

Duration Replication::draw_delay_to_master() {
  return process_.host().replication_delay(process_.options().node,
                                           master_->process_.options().node);
}

void Replication::connect() {
  if (!process_.running() || process_.paused() || is_link_broken() ||
      !master_->process_.running()) {
    return;
  }
  handshake_held_ = is_held() || are_acks_held();
  if (handshake_held_) return;
  inbox_.clear();
  link_ = Link::syncing;
  Kernel& kernel = process_.kernel();
  const Duration delay = draw_delay_to_master();
  // A replica that was attached before the run began gets every write as a command. A snapshot
  // would turn a relative TTL into an absolute one.
  const bool attached = initial_contact_ && kernel.now() == SimTime{};
  kernel.after(attached ? Duration::zero() : delay,
               {&Replication::on_sync, this, epoch_, kSyncArrives});
}

void Replication::on_sync(void* self, std::uint64_t epoch) {
  auto& replica = *static_cast<Replication*>(self);
  if (epoch != replica.epoch_) return;
  replica.master_->accept(replica);
}

// Schedules a reconnect. Like Redis, a replica retries once a second.
void Replication::connect_later() {
  if (link_ != Link::down || is_link_broken() || master_ == nullptr) return;
  const SimTime at = next_tick(link_changed_, std::chrono::seconds(1), process_.kernel().now());
  process_.kernel().at(at, {&Replication::on_reconnect, this, epoch_, kReconnect});
}

void Replication::refused() {
  link_ = Link::down;
  link_changed_ = process_.kernel().now();
  connect_later();
}

void Replication::on_reconnect(void* self, std::uint64_t epoch) {
  auto& replica = *static_cast<Replication*>(self);
  if (epoch == replica.epoch_ && replica.link_ == Link::down) replica.connect();
}

// Drops the link. With `keep_in_flight`, writes that the master has already sent are still applied.
void Replication::lose_link(bool keep_in_flight) {
  initial_contact_.reset();
  if (master_ != nullptr) master_->remove_replica(*this);
  ++epoch_;
  link_ = Link::down;
  link_changed_ = process_.kernel().now();
  acks_.clear();
  ack_due_.stop();
  ack_timer_.stop();
  inbox_.drop_unsent(process_.kernel().now());
  if (keep_in_flight && !inbox_.empty() && !inbox_.has_handshake()) return;
  inbox_.clear();
  inbox_timer_.stop();
}

NodeAddress Replication::announced() const {
  NodeAddress address = process_.options().address();
  const std::string& host = server_.config().text(Setting::replica_announce_ip);
  const std::int64_t port = server_.config().number(Setting::replica_announce_port);
  if (!host.empty()) address.host = host;
  if (port != 0) address.port = static_cast<std::uint16_t>(port);
  return address;
}

void Replication::hold(bool held, const Replication* master) {
  const bool was_held = is_held();
  if (held) {
    const Replication* const target = master != nullptr ? master : master_;
    const bool is_current = target == master_ && master_ != nullptr;
    if (is_current && !was_held) on_pings_stopped();
    return held_.inject(target);
  }
  held_.heal(master);
  if (!was_held || is_held()) return;
  pinged_since_ = process_.kernel().now();
  read_stream();
  if (!are_acks_held() && handshake_held_) connect();
}

void Replication::set_link_broken(bool broken, const Replication* master) {
  const bool was_broken = is_link_broken();
  broken ? broken_.inject(master != nullptr ? master : master_) : broken_.heal(master);
  if (is_link_broken() == was_broken || master_ == nullptr) return;
  if (broken) {
    lose_link(false);
  } else {
    connect_later();
  }
}

void Replication::arm_inbox() {
  if (!inbox_.empty()) inbox_timer_.arm(inbox_.front().arrival);
}

void Replication::read_stream() {
  while (!inbox_.empty() && !is_held() && !process_.busy() && !process_.loading()) {
    if (inbox_.front().arrival > process_.kernel().now()) return arm_inbox();
    if (is_postponed(inbox_.front())) return;
    apply(inbox_.front());
    inbox_.pop();
    server_.dispatcher().wait_for_disk();
  }
}

// Returns true if CLIENT PAUSE on this replica postpones the message. ACKs continue meanwhile.
bool Replication::is_postponed(const Message& message) {
  if (message.kind != Message::Kind::effects) return false;
  const ClientPause::Kind pause = server_.client_pause().kind();
  if (pause != ClientPause::Kind::writes) return pause == ClientPause::Kind::all;
  const auto* const end = message.commands.data() + message.count;
  return std::any_of(message.commands.data(), end, [](const Command& command) {
    const CommandSpec* spec = find_command(command);
    return spec != nullptr && (spec->flags & (kWrites | kMayReplicate)) != 0;
  });
}

void Replication::apply(Message& message) {
  if (message.log != nullptr) message.log->arrived(message.log_id);
  master_contact_ = {process_.kernel().now(), wall_second(process_.kernel().now())};
  if (message.kind == Message::Kind::snapshot) {
    load(message);
  } else {
    if (message.kind == Message::Kind::resume) adopt(message.replid);
    apply_commands(message);
  }
  if (message.kind != Message::Kind::effects && !process_.loading()) return link_is_up();
  arm_ack();
}

void Replication::link_is_up() {
  link_ = Link::connected;
  link_changed_ = process_.kernel().now();
  heartbeats_since_ = pinged_since_ = link_changed_;
  send_ack(backlog_.offset());  // The master marks this replica online at its first ACK.
  arm_ack();
}

void Replication::apply_commands(const Message& message) {
  const std::span<const Command> commands(message.commands.data(), message.count);
  for (const Command& command : commands) {
    if (command[0] == "REPLCONF") send_ack(backlog_.offset());
    server_.replay(command, stream_database_);
    backlog_.append(command);
  }
  for (ReplicaState& state : replicas_) {
    if (state.waits_for_sync) continue;
    Message& copy = message_to(state, Message::Kind::effects);
    for (const Command& command : commands) copy.add(command);
    state.replica->arm_inbox();
  }
}

void Replication::adopt(const std::string& replid) {
  if (replid == replid_) return;
  replid2_ = replid_;
  second_offset_ = backlog_.offset() + 1;
  replid_ = replid;
  disconnect_replicas();
}

// Applies a full resync, which discards any data that the master does not have.
void Replication::load(Message& message) {
  server_.data().replace(message.data->keys, history::DropCause::resync);
  server_.scripts().clear_libraries();
  server_.scripts().add_libraries(message.data->libraries);
  stream_database_ = message.database;
  backlog_.restart(message.offset);
  has_backlog_ = true;
  replid_ = message.replid;
  replid2_.clear();
  second_offset_ = -1;
  server_.disk().rebase();
  server_.begin_loading(loading_time(server_.data().databases()));
  disconnect_replicas();
}

void Replication::send_ack(std::int64_t offset) {
  if (master_ == nullptr || link_ != Link::connected) return;
  ack_sent_ = offset;
  fsync_sent_ = server_.disk().known_synced_offset();
  const Duration delay = draw_delay_to_master();
  SimTime arrival = process_.kernel().now() + server_.disk().pending_fsync_time() + delay;
  if (!acks_.empty()) arrival = std::max(arrival, acks_.back().arrival);
  acks_.push_back({arrival, offset, fsync_sent_});
  ack_timer_.arm(acks_.front().arrival);
}

// Delivers the ACKs that have arrived. If the master is busy, its catch_up() delivers them later.
void Replication::deliver_acks() {
  const SimTime now = process_.kernel().now();
  while (!acks_.empty() && acks_.front().arrival <= now) {
    if (master_ == nullptr || master_->process_.busy() || are_acks_held()) return;
    const Ack ack = acks_.front();
    acks_.erase(acks_.begin());
    master_->handle_ack(*this, ack.offset, ack.fsynced);
  }
  if (!acks_.empty()) ack_timer_.arm(acks_.front().arrival);
}

bool Replication::has_unacked_progress() const {
  if (ack_sent_ < backlog_.offset()) return true;
  const bool reports_fsyncs = (process_.version().missing_commands & kSince72) == 0;
  return reports_fsyncs && fsync_sent_ >= 0 && fsync_sent_ < backlog_.offset();
}

// Schedules the once-per-second ACK, unless it would only repeat the previous offsets.
void Replication::arm_ack() {
  if (link_ != Link::connected || !has_unacked_progress()) return;
  const SimTime at = next_tick(link_changed_, std::chrono::seconds(1), process_.kernel().now());
  ack_due_.arm(at);
}

void Replication::on_ack_due() {
  if (process_.busy()) return;
  send_ack(backlog_.offset());
  arm_ack();
}

}  // namespace holdfast::sim::redis
