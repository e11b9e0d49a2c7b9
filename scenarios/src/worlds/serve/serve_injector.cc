#include "scenarios/src/worlds/serve/serve_injector.h"

#include <variant>

#include "scenarios/src/faults/fault_recorder.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/links.h"

namespace holdfast::serve {

using faults::Injection;
using faults::LinkType;
using faults::Outcome;
using faults::ResolvedFault;

faults::Support ServeInjector::supports(const model::FaultSpec& fault) const {
  for (const model::FaultSpec& link : links_of_split(scenario_, fault)) {
    if (faults::Support support = supports(link); !support) return support;
  }

  for (const std::string& name : {fault.target, fault.peer}) {
    if (name.empty() || frontend_.cluster().find(name) != 0) continue;
    return {
        (is_client(scenario_, name) ? "serve does not run client " : "serve does not run server ") +
        name};
  }
  return {};
}

// Applies a fault on a client link to the node's TCP port, and any other fault to the simulated
// nodes. Then updates the sockets, because either may change which ports accept connections.
Injection ServeInjector::inject(const ResolvedFault& fault) {
  Injection result;
  if (fault.link == LinkType::client) {
    recorder().began(fault);
    update_port(fault, true);
  } else if (fault.is<model::Promote>()) {
    result = promote(fault);
  } else {
    result = SimNodeInjector::inject(fault);
  }

  frontend_.refresh();
  return result;
}

void ServeInjector::heal(const ResolvedFault& fault) {
  fault.link == LinkType::client ? update_port(fault, false) : SimNodeInjector::heal(fault);
  frontend_.refresh();
}

// Applies the beginning or end of a client link fault to the port of the fault's node. Partitions
// and delays are recomputed from all active faults, because several may overlap.
void ServeInjector::update_port(const ResolvedFault& fault, bool begins) {
  using namespace model;
  Listener& port = frontend_.listener(fault.peer_node);
  const Overloaded update{
      [&](const Partition&) {
        if (!begins) recorder().ended(fault);
        const sim::LinkPartition partition = active().partition(fault);
        port.to_server.held = partition.holds_to_server;
        port.to_client.held = partition.holds_to_client;
        port.refused = partition.refuses;
        if (port.refused) frontend_.reset_connections(port);
      },
      [&](const Reset&) {
        if (begins) frontend_.reset_connections(port);
      },
      [&](const Delay&) {
        port.to_server.delay = active().delay(fault, Direction::to_server);
        port.to_client.delay = active().delay(fault, Direction::to_client);
      },
      [&](const DropReply& drop) {
        if (!begins) recorder().ended(fault);
        port.replies_to_drop = begins ? drop.count : 0;
        port.then_reset = drop.then_reset;
      },
      [](const OneOf<Pause, Crash, Restart, ClockChange, Promote, Evict, Flush, Failover,
                     MigrateSlot, ErrorReply, SlowFsync, Cancel> auto&) {
        HOLDFAST_UNREACHABLE();
      }};
  std::visit(update, fault.effect);
}

// Makes the target the master of its group. In a Redis Cluster it takes over the slots. Otherwise,
// the port of the group's initial master is routed to it.
Injection ServeInjector::promote(const ResolvedFault& fault) {
  sim::RedisServer& replica = server(fault.target_node);
  const NodeId address = frontend_.cluster().root(fault.target_node);

  // A former master may be promoted again, which routes its clients back to it.
  const bool serves_clients =
      scenario_.cluster || frontend_.listener(address).node == fault.target_node;
  if (replica.is_master() && serves_clients) {
    return {Outcome::no_effect, fault.target + " is already the master"};
  }

  if (scenario_.cluster) {
    if (replica.paused()) return {Outcome::no_effect, fault.target + " is paused; resume it first"};
    replica.administer({"CLUSTER", "FAILOVER", "TAKEOVER"});
    return {};
  }

  recorder().began(fault);
  replica.promote();
  recorder().redirected(frontend_.cluster().name(address), fault.target_node);
  frontend_.redirect(address, fault.target_node);
  return {};
}

}  // namespace holdfast::serve
