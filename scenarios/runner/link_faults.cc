// The faults of a FaultSchedule that strike links: of clients, of sentinels, and between servers.
#include <utility>

#include "scenarios/runner/fault_schedule.h"
#include "sim/core/network.h"

namespace holdfast::runner {

using history::Kind;
using scenario::FaultSpec;

namespace {

sim::Direction direction_of(const FaultSpec& fault) {
  switch (fault.direction) {
    case FaultSpec::Direction::to_server:
      return sim::Direction::to_server;
    case FaultSpec::Direction::to_client:
      return sim::Direction::to_client;
    default:
      return sim::Direction::both;
  }
}

}  // namespace

std::vector<FaultSchedule::Way> FaultSchedule::ways(const FaultSpec& fault) const {
  if (is_client(fault.target)) return {{actor(fault.target), node(fault.peer)}};
  const bool in_cluster = is_in_cluster(fault);
  if (!is_sentinel(fault.target) && !in_cluster) return {};
  std::vector<Way> both{{sim::node_actor(node(fault.target)), node(fault.peer)}};
  if (is_sentinel(fault.peer) || in_cluster) {
    both.push_back({sim::node_actor(node(fault.peer)), node(fault.target)});
  }
  return both;
}

bool FaultSchedule::is_in_cluster(const FaultSpec& fault) const {
  return scenario_.cluster && !fault.peer.empty() && !is_client(fault.target);
}

// Of a replication link the end that follows the other: after a failover it may be the first.
const std::string& FaultSchedule::replica_at(const FaultSpec& fault) {
  return server(fault.target).master() == &server(fault.peer) ? fault.target : fault.peer;
}

bool FaultSchedule::replicates(const FaultSpec& fault) {
  const auto& one = server(fault.target);
  const auto& other = server(fault.peer);
  return one.master() == &other || other.master() == &one;
}

// As far as the cuts go that still last, whoever of the two follows the other, or comes to.
void FaultSchedule::set_stream(const FaultSpec& fault) {
  const sim::LinkPartition cut = standing_.cut(fault);
  server(fault.target).hold_link(cut.holds(), server(fault.peer));
  server(fault.target).break_replication(cut.refuses, server(fault.peer));
}

void FaultSchedule::tell_stream(const FaultSpec& fault, Kind kind) {
  const std::string& replica = replica_at(fault);
  node_event(kind, node(replica), node(replica == fault.peer ? fault.target : fault.peer));
}

void FaultSchedule::cut_streams(const FaultSpec& fault) {
  set_stream(fault);
  const bool is_cut = standing_.cut(fault).any();
  if (is_cut && !replicates(fault)) return;
  tell_stream(fault, is_cut ? Kind::replication_held : Kind::replication_resumed);
}

// It has an effect when one follows the other, or may once both are up.
bool FaultSchedule::cut_replication(const FaultSpec& fault) {
  set_stream(fault);
  tell_stream(fault, Kind::replication_held);
  return replicates(fault) || !server(fault.target).running() || !server(fault.peer).running();
}

bool FaultSchedule::take_link_effect(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  const std::vector<Way> all = ways(fault);
  if (all.empty()) return cut_replication(fault);
  bool any = false;
  for (const Way& way : all) any = take_effect_on(way, index) || any;
  if (is_in_cluster(fault)) cut_streams(fault);
  return any;
}

// What happens between sentinels and servers is no matter of clients: no event tells it.
bool FaultSchedule::take_effect_on(const Way& way, std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  const bool told = is_client(fault.target);
  switch (fault.kind) {
    case FaultSpec::Kind::partition: {
      const bool hold = fault.mode == FaultSpec::Cut::hold;
      if (told) link_event(Kind::link_down, way.opener, way.node, hold ? 1 : 2);
      world_.partition(way.opener, way.node, direction_of(fault),
                 hold ? sim::PartitionMode::hold : sim::PartitionMode::refuse);
      return true;
    }
    case FaultSpec::Kind::reset:
      if (!world_.reset_connections(way.opener, way.node)) return false;
      if (told) link_event(Kind::connection_lost, way.opener, way.node);
      return true;
    case FaultSpec::Kind::delay:
      if (told) impaired(way.opener, way.node, true, Impairment::is_late);
      delay(way, fault);
      return true;
    default:  // proved when the first one is lost
      if (told) impaired(way.opener, way.node, true, Impairment::loses);
      world_.drop_replies(way.opener, way.node, fault.count, fault.then_reset,
                          action(index, Phase::prove), action(index, Phase::clear));
      return false;
  }
}

void FaultSchedule::delay(const Way& way, const FaultSpec& fault) {
  const Duration to_server = standing_.delay(fault, FaultSpec::Direction::to_server);
  const Duration to_client = standing_.delay(fault, FaultSpec::Direction::to_client);
  world_.delay(way.opener, way.node, sim::Direction::to_server, to_server);
  world_.delay(way.opener, way.node, sim::Direction::to_client, to_client);
}

void FaultSchedule::heal(const FaultSpec& fault) {
  const sim::LinkPartition still = standing_.cut(fault);
  for (const Way& way : ways(fault)) {
    if (is_client(fault.target) && !still.any()) link_event(Kind::link_up, way.opener, way.node);
    world_.heal(way.opener, way.node, still);
  }
  if (is_in_cluster(fault)) cut_streams(fault);
  if (!ways(fault).empty()) return;
  set_stream(fault);
}

}  // namespace holdfast::runner
