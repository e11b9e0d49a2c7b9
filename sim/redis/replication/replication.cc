#include "sim/redis/replication/replication.h"

#include <utility>

#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

Replication::~Replication() { detach(); }

// Removes all pointers to this object from its master and replicas, without scheduling events.
void Replication::detach() {
  if (master_ != nullptr) {
    std::erase(master_->configured_, this);
    std::erase_if(master_->replicas_,
                  [&](const ReplicaState& each) { return each.replica == this; });
    std::erase(master_->pending_syncs_, this);
  }
  for (Replication* replica : configured_) {
    ++replica->epoch_;
    replica->master_ = nullptr;
    replica->link_ = Link::none;
  }
}

// Clears the state that does not survive the end of the process.
void Replication::clear_volatile_state() {
  backlog_.restart(0);
  has_backlog_ = false;
  selected_ = kAnyDatabase;
  replid_.clear();
  replid2_.clear();
  second_offset_ = -1;
  ack_sent_ = fsync_sent_ = -1;
  syncs_ = {};
  good_ = 0;
  good_as_of_ = {};
}

void Replication::reset() {
  detach();
  clear_volatile_state();
  ++epoch_;
  ids_ = 0;
  replicas_.clear();
  configured_.clear();
  pending_syncs_.clear();
  master_ = nullptr;
  link_ = Link::none;
  backlog_.set_capacity(server_.config().number(Setting::repl_backlog_size));
  stream_database_ = 0;
  held_ = acks_held_ = broken_ = FaultedLinks();
  handshake_held_ = false;
  heartbeats_since_ = pinged_since_ = {};
  master_contact_ = {};
  initial_contact_.reset();
  inbox_.clear();
  inbox_timer_.forget();
  ack_timer_.forget();
  ack_due_.forget();
  timeout_timer_.forget();
  sync_due_.forget();
  ping_due_.forget();
  min_replicas_timer_.forget();
  too_few_replicas_ = false;
  acks_.clear();
}

void Replication::catch_up() {
  read_stream();
  arm_ack();
  for (Replication* replica : std::exchange(pending_syncs_, {})) accept(*replica);
  const std::vector<ReplicaState> replicas = replicas_;
  for (const ReplicaState& state : replicas) state.replica->deliver_acks();
}

void Replication::crash() {
  const std::vector<Replication*> replicas = configured_;
  for (Replication* replica : replicas) {
    if (replica->link_ != Link::none) replica->lose_link(true);
  }
  replicas_.clear();
  pending_syncs_.clear();
  if (master_ != nullptr) lose_link(false);
  inbox_timer_.stop();
  timeout_timer_.stop();
  sync_due_.stop();
  ping_due_.stop();
  min_replicas_timer_.stop();
  report_too_few_replicas(false);
  clear_volatile_state();
}

void Replication::loaded() {
  if (link_ == Link::syncing) {
    link_is_up();
    return read_stream();
  }

  // The server has restarted. It and its replicas reconnect, which always causes a full resync.
  if (master_ != nullptr) connect();
  for (Replication* replica : configured_) replica->connect_later();
}

}  // namespace holdfast::sim::redis
