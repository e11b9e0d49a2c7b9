#include "scenarios/faults/fault_recorder.h"

#include <utility>

#include "scenarios/format/fault_kinds.h"

namespace holdfast::faults {

using history::Event;
using history::Kind;
using history::NodeId;
using scenario::Symptom;

namespace {

// Returns an event that names the client and the node that the fault affects.
Event event_for(const ResolvedFault& fault, Kind kind) {
  return {.kind = kind,
          .actor = fault.target_client != 0 ? fault.target_client : fault.peer_client,
          .node = fault.target_node != 0 ? fault.target_node : fault.peer_node};
}

}  // namespace

void FaultRecorder::symptom(const ResolvedFault& fault, bool begins, Observation seen) {
  // Link events describe what clients can reach, which a Sentinel's own links do not change.
  if (fault.link == LinkType::sentinel) return;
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
      return record(event(on_client ? Kind::process_crashed : Kind::node_crashed), seen);
    case Symptom::started:
      return record(event(Kind::node_started).set_incarnation(++incarnations_[fault.target_node]),
                    seen);
    case Symptom::promoted:
      return record(event(Kind::node_promoted), seen);
    case Symptom::clock_changed: {
      const auto& clock = std::get<scenario::ClockChange>(fault.effect);
      if (clock.mode != scenario::ClockChange::Mode::step) {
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
      return record(event(Kind::node_impaired).set_impaired(begins).set_delay_only(true), seen);
    case Symptom::failed_replies:
      return record(event(Kind::node_impaired).set_impaired(begins), seen);
  }
}

void FaultRecorder::partition(const ResolvedFault& fault, bool begins, Observation seen) {
  if (!begins && active_.partition(fault).any()) return;
  if (fault.link == LinkType::client) {
    if (!begins) return record(event_for(fault, Kind::link_up), seen);
    const auto mode = std::get<scenario::Partition>(fault.effect).mode;
    const auto failure = mode == scenario::PartitionMode::hold ? history::LinkFailure::hold
                                                               : history::LinkFailure::refuse;
    return record(event_for(fault, Kind::link_down).set_link_failure(failure), seen);
  }
  NodeId master = fault.target_node;
  NodeId replica = fault.peer_node;
  if (seen.roles_swapped) std::swap(master, replica);
  Event event{.kind = begins ? Kind::replication_held : Kind::replication_resumed, .node = replica};
  if (master != replica) event.set_master(master);
  record(event, seen);
}

void FaultRecorder::demoted(NodeId node, std::string_view master, Observation seen) {
  const auto id = static_cast<NodeId>(names_.nodes.find(master));
  record(Event{.kind = Kind::node_demoted, .node = node}.set_master(id), seen);
}

void FaultRecorder::redirected(std::string_view address, NodeId node) {
  const auto id = static_cast<NodeId>(names_.nodes.find(address));
  record(Event{.kind = Kind::master_changed, .node = node}.set_address(id), {});
}

void FaultRecorder::progress(Kind kind, std::size_t number, Observation seen,
                             std::string_view note) {
  record(Event{.kind = kind}.set_fault_number(static_cast<std::int64_t>(number)), seen, note);
}

}  // namespace holdfast::faults
