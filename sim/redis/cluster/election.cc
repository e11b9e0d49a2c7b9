// Cluster failover. A replica of a failed master is promoted when a majority of the masters votes
// for it in one epoch. CLUSTER FAILOVER uses the same election without the initial delay.
#include <algorithm>
#include <set>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

// An election waits for one unit, so that the FAIL message can propagate. It adds up to one more at
// random, two for each better replica, and in Valkey one for each other shard that comes first.
constexpr std::int64_t kDelayUnitMs = 500;
constexpr std::int64_t kUnitsPerNodeTimeout = 30;  // In Valkey 9, if that gives a shorter unit.
constexpr std::int64_t kShortestElectionMs = 2000;
constexpr std::int64_t kManualFailoverMs = 5000;

}  // namespace

// -- Replica side

// Returns true if the master has been silent for too long (cluster-replica-validity-factor).
bool Cluster::has_stale_data() const {
  const std::int64_t factor = server_.config().number(Setting::cluster_replica_validity_factor);
  if (factor == 0) return false;
  const Replication& link = server_.replication();
  const auto seconds = link.connected() ? link.silent_seconds() : link.down_seconds();
  if (!seconds) return true;  // For a link that was never up, Redis counts from 1970.

  std::int64_t age = *seconds * 1000;
  if (age > timeout_ms()) age -= timeout_ms();
  const std::int64_t ping_period = server_.config().number(Setting::repl_ping_replica_period);
  return age > ping_period * 1000 + timeout_ms() * factor;
}

// Returns the number of sibling replicas with a higher replication offset. Valkey breaks a tie by
// the node ids.
int Cluster::rank() const {
  int rank = 0;
  const std::int64_t offset = server_.replication().offset();
  map_.each_known([&](MemberId id) {
    const ClusterMember& member = map_[id];
    const bool is_sibling = id != map_.self() && member.master == map_.own().master;
    const bool wins_tie = has_rules_of(ClusterRules::valkey_8) && member.id < map_.own().id;
    rank += is_sibling && (member.offset > offset || (member.offset == offset && wins_tie)) ? 1 : 0;
  });
  return rank;
}

// Returns the number of other failed masters whose replicas hold their election first.
int Cluster::shard_rank() const {
  if (!has_rules_of(ClusterRules::valkey_8)) return 0;
  std::set<MemberId> failed;
  map_.each_known([&](MemberId id) {
    const ClusterMember& master = map_[map_.master_of(id)];
    const bool comes_first = map_[master.shard].id < map_[map_.own().shard].id;
    if (!map_[id].is_master() && master.down && master.slots > 0 && comes_first) {
      failed.insert(master.shard);
    }
  });
  return static_cast<int>(failed.size());
}

// Returns true if this replica of Valkey 9 knows that no other should be elected before it. It has
// the final offsets of its siblings once they have all seen their master fail.
bool Cluster::is_best_replica() const {
  bool is_best = has_rules_of(ClusterRules::valkey_9) && server_.replication().offset() != 0 &&
                 election_.rank == 0 && election_.shard_rank == 0;
  map_.each_known([&](MemberId id) {
    const bool is_sibling = id != map_.self() && map_[id].master == map_.own().master;
    if (is_sibling && !map_[id].has_failed_master) is_best = false;
  });
  return is_best;
}

std::int64_t Cluster::delay_unit_ms() const {
  if (!has_rules_of(ClusterRules::valkey_9)) return kDelayUnitMs;
  return std::clamp<std::int64_t>(timeout_ms() / kUnitsPerNodeTimeout, 1, kDelayUnitMs);
}

// Moves the start of an election according to the latest ranks. Redis only ever postpones it.
void Cluster::update_ranks() {
  const bool may_improve = has_rules_of(ClusterRules::valkey_8);
  const int new_rank = may_improve ? rank() : std::max(rank(), election_.rank);
  const int new_shard_rank = shard_rank();
  const int units = 2 * (new_rank - std::exchange(election_.rank, new_rank)) + new_shard_rank -
                    std::exchange(election_.shard_rank, new_shard_rank);
  election_.at_ms += units * delay_unit_ms();

  election_.is_best = is_best_replica();
  if (election_.is_best) election_.at_ms = now_ms();
}

// Lets Valkey begin a new election at once. Redis waits until the previous one has timed out.
void Cluster::restart_election() {
  if (!has_rules_of(ClusterRules::valkey_8)) return;
  election_ = {};
  to_do_ |= kStepElection;
}

void Cluster::step_election() {
  const std::int64_t now = now_ms();
  const std::int64_t election_timeout = std::max(2 * timeout_ms(), kShortestElectionMs);
  const bool manual = manual_.end_ms != 0 && manual_.can_start;
  const ClusterMember& own = map_.own();
  if (own.is_master() || map_[own.master].slots == 0) return;
  if (!map_[own.master].down && !manual) return;
  const bool may = server_.config().text(Setting::cluster_replica_no_failover) == "no";
  if (!may && !manual) return;
  if (has_stale_data() && !manual) return;

  if (now - election_.at_ms > 2 * election_timeout) {
    begin_election();
    if (!has_rules_of(ClusterRules::valkey_8)) return;
  }
  const std::int64_t age = now - election_.at_ms;
  if (!election_.votes_requested && manual_.end_ms == 0) update_ranks();
  if (now < election_.at_ms || age > election_timeout) return;

  if (!election_.votes_requested) return ask_for_votes();
  if (election_.votes < map_.masters_with_slots() / 2 + 1) return;
  map_.own().config_epoch = std::max(own.config_epoch, election_.epoch);
  take_over();
}

void Cluster::begin_election() {
  const bool manual = manual_failover_active();
  election_ = {};
  election_.at_ms = now_ms();
  if (manual) {
    to_do_ |= kStepElection;
  } else {
    election_.at_ms += delay_unit_ms() + draw_ms(delay_unit_ms());
    const bool is_empty = server_.replication().offset() == 0;
    if (is_empty && has_rules_of(ClusterRules::valkey_9)) election_.at_ms += kDelayUnitMs;
    update_ranks();
  }
  const BusMessage update = message(BusKind::pong);  // Send this node's offset to its siblings.
  map_.each_known([&](MemberId id) {
    if (map_[id].master == map_.own().master) send(id, update);
  });
}

void Cluster::ask_for_votes() {
  election_.votes_requested = true;
  election_.epoch = ++map_.epoch;
  BusMessage request = message(BusKind::vote_request);
  request.is_forced = manual_.end_ms != 0 || election_.is_best;
  broadcast(request);
}

void Cluster::process_vote(const BusMessage& message) {
  const ClusterMember& sender = map_[message.sender];
  if (!sender.is_master() || sender.slots == 0 || message.epoch < election_.epoch) return;
  ++election_.votes;
  to_do_ |= kStepElection;
}

void Cluster::take_over() {
  const MemberId old = map_.own().master;
  if (old == kNoMember) return;
  map_.make_master(map_.self());
  server_.replication().promote();
  map_.move_slots(old, map_.self());
  process_.observer().role_changed(process_.options().node, 0);
  process_.observer().master_announced(map_[first_master_].node, process_.options().node);
  update_state();
  broadcast(message(BusKind::pong));
  end_manual_failover();
}

// -- Master side

// Grants at most one vote per epoch. Redis also grants only one per failed master within twice the
// node timeout.
void Cluster::consider_vote(const BusMessage& message) {
  if (!map_.own().is_master() || map_.own().slots == 0) return;
  if (has_rules_of(ClusterRules::valkey_9) && has_just_restarted()) return;
  if (message.epoch < map_.epoch || map_.vote_epoch == map_.epoch) return;
  const ClusterMember& sender = map_[message.sender];
  if (sender.is_master()) return;
  ClusterMember& master = map_[sender.master];
  if (!master.down && !message.is_forced) return;
  const bool has_just_voted = now_ms() - master.voted_ms < 2 * timeout_ms();
  if (has_just_voted && !has_rules_of(ClusterRules::valkey_8)) return;

  for (const SlotRange& range : message.slots) {
    for (unsigned slot = range.first; slot <= range.last; ++slot) {
      const MemberId owner = map_.owner(static_cast<Slot>(slot));
      if (owner != kNoMember && map_[owner].config_epoch > message.config_epoch) return;
    }
  }
  master.voted_ms = now_ms();
  map_.vote_epoch = map_.epoch;
  send(message.sender, this->message(BusKind::vote));
}

// -- Manual failover

void Cluster::begin_failover(Failover how) {
  end_manual_failover();
  manual_.end_ms = now_ms() + kManualFailoverMs;
  switch (how) {
    case Failover::takeover:
      bump_epoch();
      return take_over();
    case Failover::force:
      manual_.can_start = true;  // In Redis, the election starts at the next tick.
      restart_election();
      return before_sleep();
    case Failover::lossless:
      return send(map_.own().master, message(BusKind::start_failover));
  }
}

void Cluster::pause_writes_for(MemberId replica) {
  end_manual_failover();
  manual_.end_ms = now_ms() + kManualFailoverMs;
  manual_.replica = replica;
  server_.client_pause().begin(ClientPause::Kind::writes, 2 * kManualFailoverMs);
  process_.observer().refuses_writes(process_.options().node, true);
  ping(replica);
}

// Allows the election once this replica has reached the offset at which its master paused writes.
void Cluster::step_manual_failover() {
  if (manual_.end_ms == 0 || manual_.can_start || manual_.master_offset < 0) return;
  if (server_.replication().offset() == manual_.master_offset) {
    manual_.can_start = true;
    restart_election();
  } else {
    to_do_ |= kStepManualFailover;
  }
}

void Cluster::end_manual_failover() {
  if (manual_.replica != kNoMember) {
    process_.observer().refuses_writes(process_.options().node, false);
    server_.client_pause().end();
  }
  manual_ = {};
}

}  // namespace holdfast::sim::redis
