#include "reports/check/index/contract_input.h"

#include <map>
#include <optional>
#include <utility>

#include "reports/check/index/bystanders.h"
#include "reports/check/index/replication_roles.h"
#include "reports/check/index/traffic_evidence.h"
#include "reports/check/thresholds.h"

namespace holdfast::check {
namespace {

using contract::Fault;
using contract::kNever;
using contract::Turn;

// Clamps a time that may be unlimited, or come from a driver, so that sums cannot overflow.
Nanos limited(Nanos value) { return std::clamp(value, -kNever, kNever); }
Nanos time_or_never(const Moment& moment) { return moment.happened() ? moment.at : kNever; }

// Pairs the events with which faults begin and end.
class FaultReader {
 public:
  FaultReader(const history::History& history, const Timeline& timeline, std::vector<Fault>& faults)
      : setup_(history.setup),
        timeline_(timeline),
        faults_(faults),
        bystanders_(history, timeline),
        roles_(history) {
    // A failover can end without a bystander, as it can without a server that is down.
    for (const history::NodeSetup& server : setup_.nodes) {
      const Event crash{.kind = Kind::node_crashed, .node = server.node};
      if (bystanders_.are_hit_by(crash)) roles_.read(crash);
    }
  }

  void read(const Event& event) {
    // Ignore the server of the guarded resources, whose faults delay only the application. Read a
    // process's faults only from its first client, because its other callers repeat those events.
    const auto node = std::ranges::find(setup_.nodes, event.node, &history::NodeSetup::node);
    if ((node != setup_.nodes.end() && node->guarded) || bystanders_.are_hit_by(event)) return;
    if (event.is(Kind::call_cancelled)) add(Type::cancel, event);
    if (event.actor != setup_.process_of(event.actor)) return;

    using enum Kind;
    if (event.is(process_crashed)) add(Type::crash, event);
    if (event.is(connection_lost, slot_moved)) add(Type::cut, event);
    if (event.is(node_started) && event.incarnation() > 1) {
      add(bystanders_.has_unseen_data(event.node) ? Type::cut : Type::restart, event);
    }
    if (event.is(data_restored)) read_restored_data(event);
    if (event.is(fault_fired, hosts_separated)) read_server_fault(event);
    if (event.is(fault_ended)) end_server_fault(event);
    if (event.is(node_promoted, node_demoted, master_changed, node_crashed, node_started)) {
      read_role(event);
    }
    if (event.changes_clock()) read_clock(event);
    read_state(event);
  }

 private:
  using Type = Fault::Type;
  // The kind of the event that begins a fault, its client, its node, and a further detail.
  using State = std::tuple<Kind, ActorId, NodeId, std::int64_t>;

  Fault& add(Type type, const Event& event) {
    const Nanos at = event.at;
    return faults_.emplace_back(Fault{type, at, at, setup_.process_of(event.actor), event.node});
  }

  void begin(Type type, const Event& event, std::int64_t detail = 0) {
    open_.emplace(State{event.kind, event.actor, event.node, detail}, faults_.size());
    add(type, event).end = kNever;
  }

  // Ends the faults that events of the kind `began` have begun. Impairments end one by one.
  void end(Kind began, const Event& event, std::int64_t detail = 0) {
    while (const auto fault = open_.extract({began, event.actor, event.node, detail})) {
      faults_[fault.mapped()].end = event.at;
      if (began == Kind::node_impaired) return;
    }
  }

  void read_state(const Event& event) {
    using enum Kind;
    const auto scope = [&] { return static_cast<std::int64_t>(scope_index(event)); };
    if (event.is(process_paused)) begin(Type::pause, event, scope());
    if (event.is(process_resumed)) end(process_paused, event, scope());
    for (std::size_t i = 0; event.is(process_crashed) && i < kPauseScopes; ++i) {
      end(process_paused, event, static_cast<std::int64_t>(i));
    }

    if (event.is(node_paused)) begin(Type::silence, event);
    if (event.is(node_resumed, node_started)) end(node_paused, event);
    if (event.is(node_crashed)) begin(Type::cut, event);
    if (event.is(node_started)) end(node_crashed, event);
    if (event.is(link_up)) end(link_down, event);
    if (event.is(link_down)) {
      begin(event.link_failure() == history::LinkFailure::hold ? Type::silence : Type::cut, event);
    }

    if (!event.is(node_impaired)) return;
    if (!event.impaired()) return end(node_impaired, event, event.delay());
    if (event.delay() > 0 && event.delay() <= negligible_delay(setup_)) return;
    const Type failure = event.actor == 0 || event.sends_errors() ? Type::errors : Type::cut;
    begin(event.delay_only() ? Type::silence : failure, event, event.delay());
  }

  // A restart that has lost no data has only broken the server's connections.
  void read_restored_data(const Event& event) {
    const auto restart = std::find_if(faults_.rbegin(), faults_.rend(), [&](const Fault& fault) {
      return fault.is(Type::restart) && fault.node == event.node;
    });
    if (restart != faults_.rend()) restart->type = Type::cut;
  }

  // Reads the faults that have no events of their own, such as a partition between Sentinels.
  void read_server_fault(const Event& event) {
    using history::Symptom;
    if (event.actor != 0 || event.node == 0) return;

    const auto number = static_cast<std::size_t>(event.fault_number());
    const bool took_effect =
        number < timeline_.first_verified.size() && timeline_.first_verified[number].happened();
    const Symptom symptom = event.symptom();
    if (symptom == Symptom::none && took_effect && !bystanders_.has_unseen_data(event.node)) {
      add(Type::eviction, event);
    }
    if (symptom == Symptom::promoted || symptom == Symptom::failed_replies) {
      add(Type::errors, event);
    }
    if (symptom == Symptom::partitioned ||
        (symptom == Symptom::slow_replies && event.peer() != 0)) {
      // The end of a split names no node.
      const NodeId named = event.is(Kind::fault_fired) ? event.node : NodeId{0};
      open_.emplace(State{Kind::fault_fired, 0, named, event.fault_number()}, faults_.size());
      add(Type::replication, event).end = kNever;
    }
  }

  // Later messages queue behind the delayed ones, so a delay lasts until those have arrived.
  void end_server_fault(Event event) {
    event.at = event.at + std::max<Nanos>(0, limited(event.drain_time()));
    end(Kind::fault_fired, event, event.fault_number());
  }

  // A failover begins with any change of roles, or with the return of a former master.
  void read_role(const Event& event) {
    roles_.read(event);
    const bool is_over = roles_.are_settled();
    if (!failover_ && (!is_over || !event.is(Kind::node_crashed, Kind::node_started))) {
      failover_ = faults_.size();
      add(Type::failover, event).end = kNever;
    }
    if (failover_ && is_over) {
      faults_[*std::exchange(failover_, std::nullopt)].end = event.at;
    }

    // A demoted master can lose no lock, but it answers its remaining clients with READONLY.
    const NodeId group = roles_.group_with_former_master();
    if (group != 0 && !read_only_) {
      read_only_ = faults_.size();
      add(Type::errors, {.at = event.at, .node = group}).end = kNever;
    }
    if (group == 0 && read_only_) {
      faults_[*std::exchange(read_only_, std::nullopt)].end = event.at;
    }
  }

  void read_clock(const Event& event) {
    const bool is_step = event.is(Kind::clock_stepped);
    if (is_step && event.actor != 0 && setup_.claims_of(event.actor).survives_clock_steps) return;
    if (!is_step) end(Kind::clock_rate, event);
    if (event.clock_change() == 0) return;

    if (is_step) add(Type::step, event);
    if (!is_step) begin(Type::drift, event);
    faults_.back().size = limited(event.clock_change());
    faults_.back().moves_expiry = !bystanders_.has_unseen_data(event.node);
  }

  const history::Setup& setup_;
  const Timeline& timeline_;
  std::vector<Fault>& faults_;
  std::multimap<State, std::size_t> open_;  // Maps each open fault to its index in `faults_`.
  const Bystanders bystanders_;
  ReplicationRoles roles_;
  std::optional<std::size_t> failover_;   // The index of the failover in progress.
  std::optional<std::size_t> read_only_;  // The index of the errors from a former master.
};

// Removes the client pauses that are so short that every lock must cope with them. Many short
// pauses can do harm together, so `limit` applies to the sum for each process.
void remove_negligible(std::vector<Fault>& faults, Nanos limit) {
  std::map<ActorId, Nanos> totals;
  for (const Fault& fault : faults) {
    if (!fault.is(Fault::Type::pause)) continue;
    totals[fault.process] = limited(totals[fault.process] + fault.end - fault.begin);
  }
  std::erase_if(faults, [&](const Fault& fault) {
    return fault.is(Fault::Type::pause) && totals[fault.process] <= limit;
  });
}

Turn turn_of_grant(const history::Setup& setup, const Grant& grant) {
  using history::AcquireOutcome;
  const bool is_released = grant.release_outcome == history::ReleaseOutcome::released;
  const bool has_left = grant.section_end != kNoEvent;
  return {.id = grant.index,
          .client = grant.actor,
          .process = setup.process_of(grant.actor),
          .lock = grant.lock,
          .reads = grant.reads,
          .ttl = limited(grant.lease),
          .wait = grant.wait,
          .waiting = grant.waiting,
          .watchdog = grant.watchdog,
          .reports_loss = grant.claim == history::Claim::until_lost &&
                          setup.claims_of(grant.actor).signals_loss,
          .acquire = {grant.called.at, time_or_never(grant.returned), grant.acquired,
                      limited(grant.acquire_bound)},
          .release = {time_or_never(grant.release_called), time_or_never(grant.release_returned),
                      is_released, limited(grant.release_bound)},
          .was_cancelled = grant.acquire_outcome == AcquireOutcome::cancelled ||
                           grant.acquire_outcome == AcquireOutcome::invalid,
          .fencing_token = grant.fencing_token,
          .left = has_left ? limited(grant.section.end) : kNever,
          .crashed = time_or_never(grant.crashed)};
}

// Adds the call or the return of held(), or of a nested acquire.
void read_held_call(const Event& event, const Grant& grant, Turn& turn) {
  const Nanos at = event.at;
  const bool is_reentry = event.held_source() == history::HeldSource::reentry;
  if (is_reentry && event.is(Kind::held_called)) turn.reentries.push_back({at, kNever});
  if (is_reentry && event.is(Kind::held_returned) && !turn.reentries.empty()) {
    turn.reentries.back().end = at;
  }

  if (event.is(Kind::held_called)) {
    // After a loss, a nested acquire waits like any other.
    const bool is_bounded = !is_reentry || turn.waiting == history::Waiting::limited;
    if (!grant.records_requests) {
      turn.checks.push_back({.begin = at, .bound = is_bounded ? turn.acquire.bound : 0});
    }
    return;
  }

  if (!turn.checks.empty() && turn.checks.back().end == kNever) {
    turn.checks.back().end = at;
    turn.checks.back().ok = event.held() && event.held_source() == history::HeldSource::library;
  }
  if (event.reentry_failed() && turn.failed_reentry.end == kNever) {
    turn.failed_reentry = {event.called_at(), at};
  }
}

// Adds what a holder did, and what the lock said to it.
void read_lease_event(const Event& event, const Grant& grant, Turn& turn) {
  using enum Kind;
  const Nanos at = event.at;
  const bool is_extending = !turn.extends.empty() && turn.extends.back().end == kNever;
  if (event.is(renewal_sent) && !is_extending) {
    // Only a driver's extend has a bound. A library may retry it like an acquire.
    turn.extends.push_back({.begin = at, .bound = grant.records_requests ? 0 : turn.acquire.bound});
  } else if (event.is(renewed, renewal_failed) && is_extending) {
    turn.extends.back().end = at;
    turn.extends.back().ok = event.is(renewed);
  }

  if (event.is(held_called, held_returned)) read_held_call(event, grant, turn);
  if (event.is(read_sent, write_sent)) turn.accesses.push_back({at, kNever});
  if (event.is(access_returned) && !turn.accesses.empty()) turn.accesses.back().end = at;
  if (event.is(release_skipped)) {
    turn.skipped_release = at;
    turn.needs_release = !event.is_candidate();
  }

  // A stopped client clock never reaches the deadline, which is then negative. Assume one TTL.
  if (event.is(valid_until) && grant.claim != history::Claim::until_lost) {
    turn.deadline = event.validity_end() < 0 ? at + turn.ttl : limited(event.validity_end());
    if (at <= turn.acquire.end) turn.first_deadline = turn.deadline;
  }

  if (event.is(held_returned) && !event.held()) {
    turn.told = std::min(turn.told, event.called_at());
  }
  if (event.is(valid_until_reached)) turn.told = std::min(turn.told, at);
  if (event.is(loss_notified) && event.loss_reason() != history::LossReason::released) {
    turn.told = std::min(turn.told, at);
    turn.was_cancelled |= event.loss_reason() == history::LossReason::max_hold;
  }
}

// Adds the declared locks. If the setup alone can make requests time out, adds a fault for that.
void read_setup(const history::Setup& setup, contract::Run& run) {
  const bool has_replicas =
      std::ranges::any_of(setup.nodes, [](const auto& node) { return node.replica_of != 0; });
  run.slack = setup.slack;
  run.transit = std::max(kTransit, limited(slowest_request(setup))) + run.slack;
  run.reconnect = reconnect_time(has_replicas);
  run.compares_clocks = !setup.all_claim(&history::LockClaims::survives_clock_steps);
  run.needs_connection = !setup.all_claim(std::not_fn(&history::LockClaims::keyless));

  // A driver's timeouts are its own, and a second is a common default. It may or may not WAIT for
  // replicas.
  const bool has_driver = !setup.all_claim(&history::LockClaims::records_requests);
  bool may_await_replicas = has_driver;
  Nanos timeout = kNever;
  for (const history::LockSetup& lock : setup.locks) {
    run.locks.push_back({limited(lock.ttl), limited(lock.poll), limited(lock.request_timeout),
                         limited(lock.min_hold), limited(lock.restart_delay),
                         std::max(lock.permits, 1U), lock.nodes.size(),
                         lock.group != 0 ? lock.group : lock.resource, lock.guards});
    timeout = std::min({timeout, has_driver ? kSecond : lock.request_timeout, lock.ttl / 2});
    may_await_replicas |= lock.replicas > 0;
  }

  // If any request can time out, model that as a fault that never ends. If only a request that must
  // first connect can time out, model it as a connection that broke long ago: a single call may
  // fail, but nobody may stall.
  if ((setup.replicas_lag && may_await_replicas) || setup.slowest_round_trip > timeout) {
    run.faults.push_back({Fault::Type::silence});
  } else if (slowest_request(setup) > timeout) {
    run.faults.push_back({Fault::Type::cut, -kLongestRecovery, -kLongestRecovery});
  }
}

}  // namespace

void read_contract_input(const history::History& history, const Timeline& timeline,
                         contract::Run& run) {
  run.locks.clear();
  run.turns.clear();
  run.faults.clear();
  run.library_crashes.clear();
  run.end = std::min(timeline.end, kNever - 1);
  read_setup(history.setup, run);

  for (const Grant& grant : timeline.grants) {
    if (grant.index != grant.outer || grant.lock == kNoLock || !grant.called.happened()) continue;
    Turn& turn = run.turns.emplace_back(turn_of_grant(history.setup, grant));
    run.locks[turn.lock].ttl = std::max(run.locks[turn.lock].ttl, turn.ttl);

    // A driver may turn its wait into a timeout. That cancels the first attempt of a very short
    // wait, or a grant that comes just as the wait ends.
    const Nanos timeout = turn.acquire.begin + turn.wait;
    const bool has_fired = !grant.records_requests && turn.wait > 0 && timeout <= turn.acquire.end;
    turn.has_timed_out = has_fired && may_await_reply(history, turn.process, timeout);
    if (has_fired && (grant.acquired || turn.wait <= run.transit)) {
      run.faults.push_back({Fault::Type::cancel, timeout, timeout, turn.process});
    }
  }

  FaultReader faults(history, timeline, run.faults);
  for (const Event& event : history.events) {
    using enum Kind;
    if (event.is(renewal_sent, renewed, renewal_failed, valid_until, valid_until_reached,
                 loss_notified, held_called, held_returned, release_skipped, read_sent, write_sent,
                 access_returned)) {
      const Grant& grant = timeline.grants[timeline.find(event.actor, event.grant)];
      if (Turn* const turn = find_turn(run, grant)) read_lease_event(event, grant, *turn);
    } else if (event.disrupts_process() || event.changes_topology() || event.changes_clock() ||
               event.is(call_cancelled, fault_fired, fault_ended, hosts_separated, data_restored)) {
      faults.read(event);
    }
    if (event.is_uncaught_error()) {
      run.library_crashes.emplace_back(event.actor, event.at);
    }
  }

  remove_negligible(run.faults, negligible_delay(history.setup));
  add_traffic_evidence(history, run);
  std::ranges::stable_sort(run.faults, {}, &Fault::begin);
}

}  // namespace holdfast::check
