// Sentinel's failover state machine, which advances by at most one state per tick.
#include <algorithm>
#include <map>
#include <string>
#include <tuple>

#include "sim/redis/sentinel/sentinel.h"

namespace holdfast::sim::redis {

namespace {

constexpr WallMs kElectionTimeout = 10'000;
constexpr WallMs kReconfigureTimeout = 10'000;

constexpr WallMs kMaxPingAge = 5000;
constexpr WallMs kFreshInfo = 5000;  // The INFO age limit while the master is down.
constexpr WallMs kOldInfo = 30'000;

bool is_better(const Monitored& one, const Monitored& other) {
  const bool one_unknown = one.run_id.empty();
  const bool other_unknown = other.run_id.empty();
  return std::tuple(one.priority, -one.offset, one_unknown, std::string_view(one.run_id)) <
         std::tuple(other.priority, -other.offset, other_unknown, std::string_view(other.run_id));
}

}  // namespace

void Sentinel::enter(MasterSet& set, FailoverState state) {
  set.failover = state;
  set.failover_state_since = now();
}

bool Sentinel::start_failover_if_needed(MasterSet& set) {
  if (!set.master.is(kObjectivelyDown) || set.master.is(kFailingOver)) return false;
  if (now() - set.failover_started < set.failover_timeout() * 2) return false;
  start_failover(set);
  return true;
}

void Sentinel::start_failover(MasterSet& set) {
  set.master.flags |= kFailingOver;
  set.failover_epoch = ++epoch_;
  pubsub_.publish("+new-epoch", std::to_string(epoch_));
  emit("+try-failover", set.master);
  set.failover_started = now() + desync();
  enter(set, FailoverState::wait_start);
}

void Sentinel::step_failover(MasterSet& set) {
  if (!set.master.is(kFailingOver)) return;
  switch (set.failover) {
    case FailoverState::wait_start:
      return wait_for_election(set);
    case FailoverState::select_replica:
      return select_replica(set);
    case FailoverState::send_promotion:
      return send_promotion(set);
    case FailoverState::wait_promotion:
      return wait_for_promotion(set);
    case FailoverState::reconfigure_replicas:
      return reconfigure_replicas(set);
    case FailoverState::none:
    case FailoverState::update_config:
      return;
  }
}

void Sentinel::wait_for_election(MasterSet& set) {
  const bool is_leader = elect_leader(set, set.failover_epoch) == id_;
  if (!is_leader && !set.master.is(kForced)) {
    const WallMs timeout = std::min(kElectionTimeout, set.failover_timeout());
    if (now() - set.failover_started > timeout) {
      emit("-failover-abort-not-elected", set.master);
      abort_failover(set);
    }
    return;
  }
  emit("+elected-leader", set.master);
  enter(set, FailoverState::select_replica);
  emit("+failover-state-select-slave", set.master);
}

void Sentinel::select_replica(MasterSet& set) {
  Monitored* const chosen = choose_replica(set);
  if (chosen == nullptr) {
    emit("-failover-abort-no-good-slave", set.master);
    return abort_failover(set);
  }
  emit("+selected-slave", *chosen);
  chosen->flags |= kPromoted;
  set.promoted = chosen;
  enter(set, FailoverState::send_promotion);
  emit("+failover-state-send-slaveof-noone", *chosen);
}

void Sentinel::send_promotion(MasterSet& set) {
  if (set.promoted->link.disconnected) return wait_for_promotion(set);
  send_replica_of(*set.promoted, nullptr);
  emit("+failover-state-wait-promotion", *set.promoted);
  enter(set, FailoverState::wait_promotion);
}

// Checks only the timeout. process_info() detects a successful promotion.
void Sentinel::wait_for_promotion(MasterSet& set) {
  if (now() - set.failover_state_since <= set.failover_timeout()) return;
  emit("-failover-abort-slave-timeout", set.master);
  abort_failover(set);
}

// Sends SLAVEOF (NO ONE for null), and disconnects clients so that they rediscover the master.
void Sentinel::send_replica_of(Monitored& instance, const NodeAddress* master) {
  const std::string port = master == nullptr ? "ONE" : std::to_string(master->port);
  send_command(instance, Command{"MULTI"});
  send_command(instance, Command{"SLAVEOF", master == nullptr ? "NO" : master->host, port});
  send_command(instance, Command{"CONFIG", "REWRITE"});
  send_command(instance, Command{"CLIENT", "KILL", "TYPE", "normal"});
  send_command(instance, Command{"CLIENT", "KILL", "TYPE", "pubsub"});
  send_command(instance, Command{"EXEC"});
}

// Points the replicas at the new master, at most parallel-syncs at a time.
void Sentinel::reconfigure_replicas(MasterSet& set) {
  auto busy = std::count_if(set.replicas.begin(), set.replicas.end(), [](const auto& replica) {
    return replica->is(kReconfigureSent | kReconfiguring);
  });
  for (const auto& replica : set.replicas) {
    if (busy >= set.options.parallel_syncs) break;
    if (replica->is(kPromoted | kReconfigured)) continue;
    if (replica->is(kReconfigureSent) && now() - replica->reconfigure_sent > kReconfigureTimeout) {
      emit("-slave-reconf-sent-timeout", *replica);
      replica->flags &= ~std::uint32_t{kReconfigureSent};
      replica->flags |= kReconfigured;
    }
    if (replica->is(kReconfigureSent | kReconfiguring) || replica->link.disconnected) continue;
    send_replica_of(*replica, &set.promoted->address);
    replica->flags |= kReconfigureSent;
    replica->reconfigure_sent = now();
    emit("+slave-reconf-sent", *replica);
    ++busy;
  }
  end_failover_if_done(set);
}

void Sentinel::end_failover_if_done(MasterSet& set) {
  if (set.promoted == nullptr || set.promoted->is(kSubjectivelyDown)) return;
  const bool all = std::all_of(set.replicas.begin(), set.replicas.end(), [](const auto& replica) {
    return replica->is(kPromoted | kReconfigured | kSubjectivelyDown);
  });
  const bool late = now() - set.failover_state_since > set.failover_timeout();
  if (late) emit("+failover-end-for-timeout", set.master);
  if (!all && !late) return;
  emit("+failover-end", set.master);
  enter(set, FailoverState::update_config);
  if (!late) return;
  for (const auto& replica : set.replicas) {
    if (replica->is(kPromoted | kReconfigured | kReconfigureSent)) continue;
    if (replica->link.disconnected) continue;
    send_replica_of(*replica, &set.promoted->address);
    emit("+slave-reconf-sent-be", *replica);
    replica->flags |= kReconfigureSent;
  }
}

void Sentinel::abort_failover(MasterSet& set) {
  set.master.flags &= ~std::uint32_t{kFailingOver | kForced};
  enter(set, FailoverState::none);
  if (set.promoted != nullptr) set.promoted->flags &= ~std::uint32_t{kPromoted};
  set.promoted = nullptr;
}

// Starts monitoring `to` as the master and the old master as a replica. Keeps the known sentinels.
void Sentinel::switch_master(MasterSet& set, const NodeAddress& to) {
  const NodeAddress from = set.master.address;
  pubsub_.publish("+switch-master",
                  set.options.name + " " + format_address(from) + " " + format_address(to));
  std::vector<NodeAddress> replicas;
  for (const auto& replica : set.replicas) {
    if (replica->address != to) replicas.push_back(replica->address);
  }
  if (from != to) replicas.push_back(from);
  reset_set(set);
  set.master.address = to;
  set.master.subjectively_down_since = set.master.objectively_down_since = 0;
  for (const NodeAddress& address : replicas) add_replica(set, address);
  announce_master(set);
}

void Sentinel::reset_set(MasterSet& set) {
  retire(set.replicas);
  Monitored& master = set.master;
  close(master.link);
  master.flags = 0;
  master.leader.clear();
  set.failover = FailoverState::none;
  set.failover_started = set.failover_state_since = 0;
  set.promoted = nullptr;
  master.run_id.clear();
  const WallMs time = now();
  master.link.ping_pending_since = master.link.last_available = master.link.last_pong = time;
  master.link.last_ping = 0;
  master.role_reported = time;
  master.reports_master = true;
}

void Sentinel::reset_master(MasterSet& set) {
  retire(set.sentinels);
  reset_set(set);
  emit("+reset-master", set.master);
}

// -- Leader election

void Sentinel::vote(MasterSet& set, std::uint64_t epoch, std::string_view candidate) {
  learn_epoch(epoch);
  Monitored& master = set.master;
  if (master.leader_epoch < epoch && epoch_ <= epoch) {
    master.leader = candidate;
    master.leader_epoch = epoch_;
    pubsub_.publish("+vote-for-leader", master.leader + " " + std::to_string(epoch_));
    // After voting for another sentinel, delay this sentinel's own failover attempt.
    if (master.leader != id_) set.failover_started = now() + desync();
  }
}

// Returns a random delay of under a second, so that sentinels do not start failovers together.
WallMs Sentinel::desync() { return static_cast<WallMs>(random_.below(1000)); }

// Returns the id of the sentinel whose votes reach both a majority and the quorum, or "".
std::string Sentinel::elect_leader(MasterSet& set, std::uint64_t epoch) {
  std::map<std::string, int> votes;
  for (const auto& sentinel : set.sentinels) {
    if (!sentinel->leader.empty() && sentinel->leader_epoch == epoch_) ++votes[sentinel->leader];
  }
  std::string winner;
  int max_votes = 0;
  for (const auto& [candidate, count] : votes) {
    if (count > max_votes) {
      winner = candidate;
      max_votes = count;
    }
  }
  // Vote for the leading candidate, or for this sentinel if there is none.
  vote(set, epoch, winner.empty() ? id_ : winner);
  const std::string& own = set.master.leader;
  if (!own.empty() && set.master.leader_epoch == epoch && ++votes[own] > max_votes) {
    winner = own;
    max_votes = votes[own];
  }
  const auto voters = static_cast<int>(set.sentinels.size()) + 1;
  const bool enough = max_votes >= voters / 2 + 1 && max_votes >= set.options.quorum;
  return enough ? winner : std::string();
}

// -- Replica selection

Monitored* Sentinel::choose_replica(MasterSet& set) const {
  const WallMs time = now();
  const bool master_down = set.master.is(kSubjectivelyDown);
  WallMs longest_link_down = set.down_after() * 10;
  if (master_down) longest_link_down += time - set.master.subjectively_down_since;
  const WallMs oldest_info = master_down ? kFreshInfo : kOldInfo;
  Monitored* best = nullptr;
  for (const auto& replica : set.replicas) {
    if (replica->is(kSubjectivelyDown) || replica->link.disconnected) continue;
    if (time - replica->link.last_available > kMaxPingAge) continue;
    if (replica->priority == 0) continue;
    if (time - replica->refreshed > oldest_info) continue;
    if (replica->master_link_down > longest_link_down) continue;
    if (best == nullptr || is_better(*replica, *best)) best = replica.get();
  }
  return best;
}

}  // namespace holdfast::sim::redis
