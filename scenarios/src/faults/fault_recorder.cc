#include "scenarios/src/faults/fault_recorder.h"

#include <utility>

#include "lockcore/src/redis/hash_slot.h"
#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::faults {

using history::Event;
using history::Kind;
using history::NodeId;
using model::Symptom;

namespace {

history::Nanos round_trip_delay(const ResolvedFault& fault) {
  if (const auto* const fsync = fault.as<model::SlowFsync>()) return fsync->by.count();
  const auto* const delay = fault.as<model::Delay>();
  if (delay == nullptr) return history::kUnknownDelay;
  return delay->by.count() * (delay->direction == model::Direction::both ? 2 : 1);
}

// Returns an event that names the client and the node that the fault affects.
Event event_for(const ResolvedFault& fault, Kind kind) {
  const bool is_at_peer = fault.target_node == 0 || fault.link == LinkType::client;
  return {.kind = kind,
          .actor = fault.target_client != 0 ? fault.target_client : fault.peer_client,
          .node = is_at_peer ? fault.peer_node : fault.target_node};
}

}  // namespace

// Records the event that shows the fault's symptom beginning or ending.
void FaultRecorder::symptom(const ResolvedFault& fault, bool begins, ChangeDetails seen) {
  // Link events describe what clients can reach, which links between nodes do not change.
  if (fault.link == LinkType::sentinel) return;
  if (fault.is_between_nodes() && !fault.is<model::Partition>()) return;

  const bool on_client = fault.target_client != 0;
  const auto event = [&fault](Kind kind) { return event_for(fault, kind); };
  switch (kind_of(fault).symptom) {
    case Symptom::none:
      return;
    case Symptom::paused:
      if (active_.has_other_pause(fault)) return;
      if (begins) return record(event(on_client ? Kind::process_paused : Kind::node_paused), seen);
      return record(event(on_client ? Kind::process_resumed : Kind::node_resumed), seen);
    case Symptom::crashed:
      if (on_client) return record(event(Kind::process_crashed), seen);
      return record(event(Kind::node_crashed).set_orderly(fault.is_orderly()), seen);
    case Symptom::started:
      return record(event(Kind::node_started).set_incarnation(++incarnations_[fault.target_node]),
                    seen);
    case Symptom::promoted:
      return record(event(Kind::node_promoted), seen);
    case Symptom::clock_changed: {
      const auto& clock = std::get<model::ClockChange>(fault.effect);
      if (clock.mode != model::ClockChange::Mode::step) {
        return record(event(Kind::clock_rate).set_drift_ppm(active_.effective_drift_ppm(fault)),
                      seen);
      }
      const Duration step = begins ? clock.step : -clock.step;
      return record(event(Kind::clock_stepped).set_clock_step(step.count()), seen);
    }
    case Symptom::partitioned:
      return partition(fault, begins, seen);
    case Symptom::disconnected:
      return record(event(Kind::connection_lost), seen);
    case Symptom::slow_replies:
      return record(
          event(Kind::node_impaired).set_impaired(begins).set_delay(round_trip_delay(fault)), seen);
    case Symptom::failed_replies:
      return record(event(Kind::node_impaired)
                        .set_impaired(begins)
                        .set_sends_errors(fault.is<model::ErrorReply>()),
                    seen);
  }
}

// Records that a client's link or a replication link went down or came back.
void FaultRecorder::partition(const ResolvedFault& fault, bool begins, ChangeDetails seen) {
  // Another partition may still block the link.
  if (!begins && active_.partition(fault).any()) return;

  if (fault.is_between_nodes()) return replication(fault, begins, seen);

  if (!begins) return record(event_for(fault, Kind::link_up), seen);
  const auto mode = std::get<model::Partition>(fault.effect).mode;
  const auto failure = mode != model::PartitionMode::refuse ? history::LinkFailure::hold
                                                            : history::LinkFailure::refuse;
  record(event_for(fault, Kind::link_down).set_link_failure(failure), seen);
}

// Records that replication between two servers stalled or resumed. If the injector did not observe
// which one is the replica, uses their initial roles. The end of a stall names the same roles as
// its beginning.
void FaultRecorder::replication(const ResolvedFault& fault, bool begins, ChangeDetails seen) {
  const NodeId one = fault.target_node, other = fault.peer_node;
  for (const auto& [master, replica] : {std::pair(one, other), std::pair(other, one)}) {
    const bool was_replica = names_.setup.nodes.at(replica - 1U).replica_of == master;
    const bool is_replica = seen.replica == 0 ? was_replica : seen.replica == replica;
    if (begins && is_replica) {
      held_streams_.emplace(master, replica);
      record(Event{.kind = Kind::replication_held, .node = replica}.set_master(master), seen);
    } else if (!begins && held_streams_.erase({master, replica}) > 0) {
      record(Event{.kind = Kind::replication_resumed, .node = replica}.set_master(master), seen);
    }
  }
}

void FaultRecorder::demoted(std::string_view node, std::string_view master, ChangeDetails seen) {
  Event event{.kind = Kind::node_demoted, .node = static_cast<NodeId>(names_.nodes.find(node))};
  record(event.set_master(static_cast<NodeId>(names_.nodes.find(master))), seen);
}

void FaultRecorder::restored(NodeId node) {
  record({.kind = Kind::data_restored, .node = node}, {});
}

void FaultRecorder::slot_moved(std::string_view key, std::string_view address, NodeId node) {
  // The slot follows from a lock's name only if that name is its key. For other locks, see
  // worlds::follow_cluster_routing().
  if (!names_.setup.claims.plain_keys) return;

  const auto id = static_cast<NodeId>(names_.nodes.find(address));
  for (const history::LockSetup& lock : names_.setup.locks) {
    if (slot_of(names_.resources[lock.resource]) != slot_of(key)) continue;
    record(Event{.kind = Kind::slot_moved, .node = node, .resource = lock.resource}.set_address(id),
           {});
  }
}

void FaultRecorder::redirected(std::string_view address, const ResolvedFault& promotion) {
  Event event{.kind = Kind::master_changed, .node = promotion.target_node};
  event.set_address(static_cast<NodeId>(names_.nodes.find(address)));
  record(event.set_keeps_connections(promotion.moves_name()), {});
}

void FaultRecorder::fired(const ResolvedFault& fault, ChangeDetails seen) {
  Event event = event_for(fault, Kind::fault_fired).set_symptom(kind_of(fault).symptom);
  if (fault.is_between_nodes()) event.set_peer(fault.peer_node);
  if (const auto* restart = fault.as<model::Restart>()) {
    event.set_peer(static_cast<NodeId>(names_.nodes.find(restart->replica_of)));
  }
  record(event.set_fault_number(static_cast<std::int64_t>(fault.number)), seen);

  for (const ResolvedFault* part : fault.parts) {
    Event link = event_for(*part, Kind::hosts_separated).set_symptom(Symptom::partitioned);
    if (part->is_between_nodes()) link.set_peer(part->peer_node);
    record(link.set_fault_number(event.fault_number()), seen);
  }
}

void FaultRecorder::verified(std::size_t number, std::string_view note) {
  Event event{.kind = Kind::fault_verified};
  record(event.set_fault_number(static_cast<std::int64_t>(number)), {}, note);
}

void FaultRecorder::expired(const ResolvedFault& fault, Duration time_to_retransmit) {
  Event event = event_for(fault, Kind::fault_ended).set_drain_time(time_to_retransmit.count());
  if (fault.is<model::Delay>() && fault.is_between_nodes()) {
    event.set_drain_time(round_trip_delay(fault));
  }
  record(event.set_fault_number(static_cast<std::int64_t>(fault.number)), {});
}

}  // namespace holdfast::faults
