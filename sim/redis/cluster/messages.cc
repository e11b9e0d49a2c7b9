// Sends and processes cluster bus messages.
#include <algorithm>

#include "sim/core/network.h"
#include "sim/redis/cluster/cluster.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

// -- Sending

BusMessage Cluster::message(BusKind kind) const {
  const MemberId master = map_.master_of(map_.self());
  BusMessage message;
  message.kind = kind;
  message.sender = map_.self();
  message.epoch = map_.epoch;
  message.config_epoch = map_[master].config_epoch;
  message.offset = server_.replication().offset();
  message.master = map_.own().master;
  message.is_paused = map_.own().is_master() && manual_.end_ms != 0;
  message.has_failed_master = map_[master].down;
  message.slots = map_.ranges(master);
  return message;
}

void Cluster::send(MemberId to, const BusMessage& message) {
  if (to == map_.self() || !links_[to]->is_open()) return;
  ++sent_;
  links_[to]->send(Command{kBusCommand, message.serialize()});
}

void Cluster::broadcast(const BusMessage& message) {
  map_.each_known([&](MemberId id) { send(id, message); });
}

void Cluster::publish(std::string_view channel, std::string_view text, bool to_shard) {
  BusMessage message = this->message(to_shard ? BusKind::shard_publish : BusKind::publish);
  message.slots.clear();
  message.channel = channel;
  message.text = text;
  const MemberId master = map_.master_of(map_.self());
  map_.each_known([&](MemberId id) {
    if (!to_shard || map_.master_of(id) == master) send(id, message);
  });
}

void Cluster::ping(MemberId to) {
  map_[to].ping_sent_ms = now_ms();
  BusMessage message = this->message(BusKind::ping);
  add_gossip(message, to);
  send(to, message);
}

// Adds gossip about a random tenth of the members (at least three) and about every PFAIL member.
void Cluster::add_gossip(BusMessage& message, MemberId receiver) {
  constexpr std::size_t kMinEntries = 3;
  const std::size_t others = map_.size() < 2 ? 0 : map_.size() - 2;
  const std::size_t wanted = std::min(std::max(map_.size() / 10, kMinEntries), others);
  std::vector<bool> included(map_.size());
  const auto add = [&](MemberId id) {
    const ClusterMember& member = map_[id];
    included[id] = true;
    const std::int64_t pong = process_.second_of(std::chrono::milliseconds(member.pong_ms));
    message.gossip.push_back({id, member.pfail, member.down, pong});
  };
  for (std::size_t draws = 3 * wanted; draws > 0 && message.gossip.size() < wanted; --draws) {
    const auto id = static_cast<MemberId>(random_.below(map_.size()));
    const ClusterMember& member = map_[id];
    if (id == map_.self() || !member.known || member.pfail || included[id]) continue;
    if (id == receiver && has_rules_of(ClusterRules::redis_8)) continue;
    if (!links_[id]->is_open() && member.slots == 0) continue;
    add(id);
  }
  map_.each_known([&](MemberId id) {
    if (map_[id].pfail && !included[id]) add(id);
  });
}

// -- Receiving

bool Cluster::handle_bus_request(SessionId session, const Command& command) {
  if (command[0] != kBusCommand || command.size() != 2) return false;
  if (!is_node_actor(server_.sessions()[session].client)) return false;
  const BusMessage message = BusMessage::deserialize(command[1]);
  if (message.kind == BusKind::ping) {
    BusMessage pong = this->message(BusKind::pong);
    add_gossip(pong, message.sender);
    ++sent_;
    server_.replies().send(session, Reply::bulk(pong.serialize()));
  }
  receive(message, false);
  return true;
}

void Cluster::receive(const BusMessage& message, bool is_reply) {
  if (message.sender == map_.self() || !map_[message.sender].known) return;
  ++received_;
  process_message(message, is_reply);
  before_sleep();
}

void Cluster::process_message(const BusMessage& message, bool is_reply) {
  ClusterMember& sender = map_[message.sender];
  sender.data_received_ms = now_ms();
  map_.epoch = std::max(map_.epoch, message.epoch);
  if (message.kind != BusKind::update) {
    if (message.master == kNoMember && message.config_epoch > sender.config_epoch) {
      sender.config_epoch = message.config_epoch;
      // Another node has won this epoch, so this node's election cannot succeed.
      const bool has_lost = election_.votes_requested && message.config_epoch >= election_.epoch;
      if (has_lost && !map_.own().is_master()) restart_election();
    }
    sender.offset = message.offset;
    sender.has_failed_master = message.has_failed_master;
    const bool is_waited_for = manual_.end_ms != 0 && manual_.master_offset < 0 &&
                               map_.own().master == message.sender && message.is_paused;
    if (is_waited_for) {
      manual_.master_offset = message.offset;
      to_do_ |= kStepManualFailover;
    }
  }
  switch (message.kind) {
    case BusKind::ping:
    case BusKind::pong:
      return process_heartbeat(message, is_reply);
    case BusKind::failed:
      if (message.about != map_.self() && !map_[message.about].down) mark_down(message.about);
      return;
    case BusKind::vote_request:
      return consider_vote(message);
    case BusKind::vote:
      return process_vote(message);
    case BusKind::start_failover:
      if (map_.own().is_master() && sender.master == map_.self()) pause_writes_for(message.sender);
      return;
    case BusKind::update:
      return process_update(message);
    case BusKind::publish:
      server_.pubsub().publish(message.channel, message.text);
      return;
    case BusKind::shard_publish:
      server_.pubsub().publish_to_shard(message.channel, message.text);
      return;
  }
}

void Cluster::process_heartbeat(const BusMessage& message, bool is_reply) {
  if (is_reply && message.kind == BusKind::pong) process_pong(message.sender);
  process_role(message);
  process_slots(message);
  resolve_epoch_collision(message);
  process_gossip(message);
}

void Cluster::process_role(const BusMessage& message) {
  ClusterMember& sender = map_[message.sender];
  if (message.master == sender.master) return;
  if (message.master == kNoMember) {
    map_.make_master(message.sender);
    to_do_ |= kUpdateState;
    return;
  }

  const bool is_failover = has_rules_of(ClusterRules::redis_8) && sender.is_master() &&
                           message.master != map_.self() &&
                           map_.share_shard(message.sender, message.master) &&
                           sender.config_epoch <= message.config_epoch;
  if (is_failover) {
    map_.make_master(message.master);
    map_[message.master].config_epoch = message.config_epoch;
    map_.move_slots(message.sender, message.master);
    follow_unclaimed(message.master, map_.ranges(message.master));
  }
  map_.make_replica(message.sender, message.master);
  if (is_failover && map_.own().master == message.sender) follow_master(message.master);
  to_do_ |= kUpdateState;
}

void Cluster::process_slots(const BusMessage& message) {
  const ClusterMember& sender = map_[message.sender];
  const MemberId master = map_.master_of(message.sender);
  if (message.slots == map_.ranges(master)) return;
  if (sender.is_master()) claim_slots(message.sender, message.config_epoch, message.slots);
  send_update_if_stale(message);
}

// Gives each slot to `owner` if its config epoch is newer. If this shard loses its last slot, this
// node becomes a replica of `owner`. Otherwise it deletes the keys in the slots that it lost.
void Cluster::claim_slots(MemberId owner, std::uint64_t config_epoch,
                          const std::vector<SlotRange>& slots) {
  if (owner == map_.self()) return;
  const MemberId our_master = map_.master_of(map_.self());
  bool took_ours = false;
  std::vector<Slot> lost;
  for (const SlotRange& range : slots) {
    for (unsigned number = range.first; number <= range.last; ++number) {
      const auto slot = static_cast<Slot>(number);
      const MemberId before = map_.owner(slot);
      if (before == owner) continue;
      if (before != kNoMember && map_[before].config_epoch >= config_epoch) continue;
      if (!follow_claim(slot, owner)) continue;
      if (before == map_.self()) lost.push_back(slot);
      took_ours = took_ours || before == our_master;
      map_.assign(slot, owner);
      to_do_ |= kUpdateState;
    }
  }
  follow_unclaimed(owner, slots);

  const MemberId above = map_[our_master].master;
  if (took_ours && map_[our_master].slots == 0) {
    follow_master(owner);
  } else if (above != kNoMember && above != map_.self()) {
    follow_master(above);  // This node's master has become a replica.
  } else if (!lost.empty()) {
    drop_keys(lost);
  }
}

void Cluster::drop_keys(const std::vector<Slot>& slots) {
  std::vector<std::string> keys;
  server_.data().databases()[0].each([&](const Entry& entry) {
    if (std::binary_search(slots.begin(), slots.end(), slot_of(entry.name))) {
      keys.push_back(entry.name);
    }
  });
  for (const std::string& key : keys) server_.evict(key);
}

// Sends an UPDATE if the sender claims a slot that has an owner with a newer config epoch.
void Cluster::send_update_if_stale(const BusMessage& message) {
  for (const SlotRange& range : message.slots) {
    for (unsigned number = range.first; number <= range.last; ++number) {
      const MemberId owner = map_.owner(static_cast<Slot>(number));
      if (owner == kNoMember || owner == message.sender) continue;
      if (map_[owner].config_epoch <= message.config_epoch) continue;
      BusMessage update = this->message(BusKind::update);
      update.about = owner;
      update.config_epoch = map_[owner].config_epoch;
      update.slots = map_.ranges(owner);
      return send(message.sender, update);
    }
  }
}

void Cluster::process_update(const BusMessage& message) {
  ClusterMember& owner = map_[message.about];
  if (owner.config_epoch >= message.config_epoch) return;
  if (!owner.is_master()) map_.make_master(message.about);
  owner.config_epoch = message.config_epoch;
  claim_slots(message.about, message.config_epoch, message.slots);
}

// If two masters have the same config epoch, the one with the smaller node id takes a new epoch.
void Cluster::resolve_epoch_collision(const BusMessage& message) {
  const ClusterMember& sender = map_[message.sender];
  if (!sender.is_master() || !map_.own().is_master()) return;
  if (message.config_epoch != map_.own().config_epoch || sender.id <= map_.own().id) return;
  map_.own().config_epoch = ++map_.epoch;
}

void Cluster::process_gossip(const BusMessage& message) {
  const ClusterMember& sender = map_[message.sender];
  const bool may_report =
      has_rules_of(ClusterRules::valkey_8) ? sender.slots > 0 : sender.is_master();
  const std::int64_t now = now_ms();
  for (const Gossip& entry : message.gossip) {
    if (!map_[entry.about].known && !entry.pfail && !entry.down) meet(entry.about);
    if (!map_[entry.about].known) continue;
    ClusterMember& member = map_[entry.about];
    const bool failing = entry.pfail || entry.down;
    if (may_report && entry.about != map_.self()) {
      update_failure_report(member, message.sender, failing);
      if (failing) mark_down_if_agreed(entry.about);
    }
    const std::int64_t pong = process_.start_of_second(entry.pong_s) / std::chrono::milliseconds(1);
    const bool is_quiet = member.ping_sent_ms == 0 && member.reports.empty();
    constexpr std::int64_t kSkew = 500;
    if (!failing && is_quiet && pong <= now + kSkew && pong > member.pong_ms) member.pong_ms = pong;
  }
}

}  // namespace holdfast::sim::redis
