// What scenarios do to links: of clients, of replication, of sentinels.
#include "scenarios/live/environment_failure.h"
#include "scenarios/live/live_faults.h"

namespace holdfast::live {

using history::Event;
using history::Kind;
using scenario::FaultSpec;

// Two sentinels ask each other.
std::vector<ProxyLink*> LiveFaults::sentinel_links(const FaultSpec& fault) {
  std::vector<ProxyLink*> links{&cluster_.link_between(fault.target, fault.peer)};
  if (cluster_.is_sentinel(fault.peer))
    links.push_back(&cluster_.link_between(fault.peer, fault.target));
  return links;
}

ProxyLink& LiveFaults::dropping_link(const FaultSpec& fault) {
  return cluster_.is_sentinel(fault.target) ? cluster_.link_between(fault.target, fault.peer)
                                            : cluster_.link(fault.target, fault.peer);
}

// What happens between sentinels and servers is no matter of clients: no event tells it.
std::optional<Proof> LiveFaults::take_effect_on(ProxyLink& link, const FaultSpec& fault) {
  switch (fault.kind) {
    case FaultSpec::Kind::partition:
      return fault.mode == FaultSpec::Cut::hold ? link.hold(fault.direction) : link.refuse();
    case FaultSpec::Kind::reset:
      if (link.counters().open == 0) return std::nullopt;
      return link.reset();
    case FaultSpec::Kind::delay:
      return delay(link, fault);
    default:  // proved when the first one is lost
      link.drop_replies(fault.count, fault.then_reset);
      return std::nullopt;
  }
}

ProxyLink& LiveFaults::replication_link(const FaultSpec& fault) {
  return cluster_.sentinels() == nullptr ? cluster_.replication_link(fault.peer)
                                         : cluster_.link_between(fault.peer, fault.target);
}

std::optional<Proof> LiveFaults::take_link_effect(const FaultSpec& fault) {
  if (cluster_.is_sentinel(fault.target)) {
    std::optional<Proof> proof;
    for (ProxyLink* link : sentinel_links(fault)) {
      const auto one = take_effect_on(*link, fault);
      if (one) proof = one;
    }
    return proof;
  }
  const bool replication = !is_client(fault.target);
  if (!replication && !cluster_.is_address(fault.peer)) {
    if (fault.kind != FaultSpec::Kind::partition || fault.mode != FaultSpec::Cut::refuse) {
      throw EnvironmentFailure("a link to a replica can only be refused: " + fault.describe());
    }
    Proof proof = cluster_.block(fault.target, fault.peer);
    link_event(Kind::link_down, proof.proved, fault, 2);
    return proof;
  }
  ProxyLink& link = replication ? replication_link(fault) : cluster_.link(fault.target, fault.peer);
  const bool hold = fault.mode == FaultSpec::Cut::hold;
  switch (fault.kind) {
    case FaultSpec::Kind::partition: {
      // A replication link runs from the replica to its master: the stream comes to the "client".
      const auto direction = replication ? FaultSpec::Direction::both : fault.direction;
      Proof proof{};
      if (hold || replication) {
        proof = hold ? link.hold(direction) : link.refuse();
      } else {
        proof = cluster_.refuse(fault.target, fault.peer);
      }
      if (replication) {
        node_event(Kind::replication_held, proof.proved, fault.peer);
      } else {
        link_event(Kind::link_down, proof.proved, fault, hold ? 1 : 2);
      }
      return proof;
    }
    case FaultSpec::Kind::reset: {
      if (link.counters().open == 0) return std::nullopt;
      Proof proof = link.reset();
      link_event(Kind::connection_lost, proof.proved, fault, 0);
      return proof;
    }
    case FaultSpec::Kind::delay:
      impaired(fault, true);
      return delay(link, fault);
    default:  // proved when the first one is lost
      impaired(fault, true);
      link.drop_replies(fault.count, fault.then_reset);
      return std::nullopt;
  }
}

void LiveFaults::end_cut(const FaultSpec& fault) {
  const sim::LinkPartition still = standing_.cut(fault);
  const bool of_client = is_client(fault.target);
  std::vector<ProxyLink*> links;
  if (cluster_.is_sentinel(fault.target)) {
    links = sentinel_links(fault);
  } else if (of_client) {
    links = {&cluster_.link(fault.target, fault.peer)};
    if (!still.any()) link_event(Kind::link_up, host_now(), fault, 0);
  } else {
    links = {&replication_link(fault)};
    if (!still.any()) node_event(Kind::replication_resumed, host_now(), fault.peer);
  }
  for (ProxyLink* link : links) {
    if (!still.holds_to_server) link->release(FaultSpec::Direction::to_server);
    if (!still.holds_to_client) link->release(FaultSpec::Direction::to_client);
    if (!still.refuses && !of_client) link->accept();
  }
  if (!still.refuses && of_client) cluster_.accept(fault.target, fault.peer);
}

Proof LiveFaults::delay(ProxyLink& link, const FaultSpec& fault) {
  link.delay(Direction::to_server, standing_.delay(fault, Direction::to_server));
  return link.delay(Direction::to_client, standing_.delay(fault, Direction::to_client));
}

void LiveFaults::link_event(Kind kind, Instant at, const FaultSpec& fault, std::int64_t b) {
  Event event;
  event.kind = kind;
  event.actor = static_cast<history::ActorId>(names_.actors.find(fault.target));
  event.node = node(fault.peer);
  event.b = b;
  history_.add(at, event);
}

void LiveFaults::impaired(const FaultSpec& fault, bool begins) {
  Event event;
  event.kind = Kind::node_impaired;
  event.actor = static_cast<history::ActorId>(names_.actors.find(fault.target));
  event.node = node(fault.peer);
  event.a = begins ? 1 : 0;
  event.b = fault.kind == FaultSpec::Kind::delay ? 1 : 0;
  history_.add(host_now(), event);
}

}  // namespace holdfast::live
