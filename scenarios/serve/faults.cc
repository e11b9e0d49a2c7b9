#include "scenarios/serve/faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace holdfast::serve {

using history::Kind;

namespace {

using Spec = scenario::FaultSpec;

// What makes a node's answers late, lost or wrong, as long as it lasts.
bool impairs(const Spec& fault) {
  return fault.kind == Spec::Kind::delay || fault.kind == Spec::Kind::drop_reply ||
         fault.kind == Spec::Kind::error;
}

// "delay n1 0": what there was of that kind is over.
bool is_end(const Spec& fault) {
  switch (fault.kind) {
    case Spec::Kind::delay:
    case Spec::Kind::slow_fsync:
      return fault.by == Duration::zero();
    case Spec::Kind::drop_reply:
      return fault.count == 0;
    case Spec::Kind::error:
      return fault.text.empty();
    case Spec::Kind::clock:
      return fault.duration == Duration::zero();
    default:
      return false;
  }
}

}  // namespace

Faults::Faults(Front& front, const scenario::Scenario& scenario, Chronicle& chronicle)
    : front_(front),
      scenario_(scenario),
      chronicle_(chronicle),
      standing_(scenario),
      incarnations_(front.cluster().size(), 1) {}

// -- the timeline

Problem Faults::not_applicable(const Spec& fault) const {
  if (fault.when.on) return "it strikes when client " + fault.when.on->client + " passes a point";
  if (node(fault.target) == 0) return "it is about client " + fault.target;
  if (!fault.peer.empty() && node(fault.peer) == 0) return "it is about client " + fault.peer;
  return {};
}

void Faults::begin(std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  for (const Spec& fault : scenario_.faults) {
    const auto& when = fault.when;
    Duration at = when.at.value_or(Duration::zero()) + when.after;
    bool strikes = true;
    if (when.sometimes_ppm) {
      strikes = random.chance(*when.sometimes_ppm);
      const auto within = std::max<std::int64_t>(when.within.count(), 1);
      at += Duration(static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(within))));
    }
    if (!strikes || !not_applicable(fault).empty()) continue;
    struck_.push_back({fault, fault.describe()});
    schedule(struck_.size() - 1, Phase::begin, at);
  }
}

void Faults::schedule(std::size_t index, Phase phase, Duration delay) {
  const std::uint64_t argument = index << 8 | static_cast<std::uint64_t>(phase);
  front_.kernel().after(delay, {&Faults::run_phase, this, argument});
}

void Faults::run_phase(void* self, std::uint64_t argument) {
  auto& faults = *static_cast<Faults*>(self);
  const Struck& struck = faults.struck_[argument >> 8];
  switch (static_cast<Phase>(argument & 0xFF)) {
    case Phase::begin: {
      const Problem problem = faults.strike(struck.fault, struck.words);
      if (!problem.empty()) faults.chronicle_.fault(struck.words + ": no effect: " + problem);
      return;
    }
    case Phase::end:
      faults.chronicle_.fault(struck.words + ": over");
      return faults.end(struck.fault);
    case Phase::restart: {
      const Problem problem = faults.restart(struck.fault);
      const std::string outcome = problem.empty() ? "restarted" : "not restarted: " + problem;
      faults.chronicle_.fault(struck.words + ": " + outcome);
      return;
    }
  }
}

// -- striking

Problem Faults::strike(const Spec& asked, const std::string& words) {
  struck_.push_back({asked, words});
  const std::size_t index = struck_.size() - 1;
  Spec& fault = struck_.back().fault;
  const bool is_stream = fault.kind == Spec::Kind::partition && !fault.peer.empty() &&
                         !scenario_.cluster && !is_sentinels_link(fault);
  if (is_stream) fault.target = fault.peer;  // one link, whoever the replica's master is
  if (impairs(fault) || fault.kind == Spec::Kind::slow_fsync || is_end(fault)) supersede(fault);
  if (!is_end(fault)) standing_.begins(fault);
  Problem problem = take_effect(fault);
  if (!problem.empty()) {
    standing_.ends(fault);
    struck_.pop_back();
    return problem;
  }
  chronicle_.fault(words);
  if (fault.duration && !is_end(fault)) schedule(index, Phase::end, *fault.duration);
  if (fault.restart_after) schedule(index, Phase::restart, *fault.restart_after);
  return problem;
}

// Of what has no end the latest counts.
void Faults::supersede(const Spec& fault) {
  const std::size_t over = standing_.end_if([&](const Spec& one) {
    const bool same = one.kind == fault.kind && one.target == fault.target &&
                      one.peer == fault.peer && one.freeze == fault.freeze;
    const bool endless = !fault.duration && !one.duration && one.direction == fault.direction;
    return same && (is_end(fault) || endless);
  });
  if (impairs(fault)) no_longer_impaired(node(fault.target), over);
}

Problem Faults::take_effect(const Spec& fault) {
  const NodeId target = node(fault.target);
  if (is_sentinels_link(fault)) {
    apply_to_sentinels_link(fault, true);
    return {};
  }
  switch (fault.kind) {
    case Spec::Kind::pause:
      return pause(target);
    case Spec::Kind::crash:
      return crash(target, fault.power_loss ? sim::CrashKind::power_loss : sim::CrashKind::kill);
    case Spec::Kind::restart:
      return restart(fault);
    case Spec::Kind::clock:
      return bend_clock(fault, false);
    case Spec::Kind::partition:
      return cut(fault);
    case Spec::Kind::reset:
      chronicle_.happened(Kind::connection_lost, target, 0, 0);
      front_.reset_connections(front_.address(target));
      return {};
    case Spec::Kind::delay:
      begin_impairment(fault);
      delay(fault);
      return {};
    case Spec::Kind::error:
      begin_impairment(fault);
      server(target).answer_error(0, fault.text, fault.writes_only);
      return {};
    case Spec::Kind::drop_reply:
      begin_impairment(fault);
      front_.address(target).replies_to_drop = fault.count;
      front_.address(target).then_reset = fault.then_reset;
      return {};
    case Spec::Kind::promote:
      return promote(target);
    case Spec::Kind::evict:
      return evict(fault);
    case Spec::Kind::flush:
      if (!server(target).running()) return not_running(target);
      server(target).flush();
      return {};
    case Spec::Kind::slow_fsync:
      server(target).freeze_fsync(standing_.fsync_time(fault.target));
      return {};
  }
  return {};
}

void Faults::delay(const Spec& fault) {
  Address& address = front_.address(node(fault.target));
  address.to_server.delay = standing_.delay(fault, Spec::Direction::to_server);
  address.to_client.delay = standing_.delay(fault, Spec::Direction::to_client);
}

void Faults::apply_to_sentinels_link(const Spec& fault, bool begins) {
  Cluster& cluster = front_.cluster();
  const NodeId sentinel = node(fault.target);
  const NodeId other = node(fault.peer);
  if (fault.kind != Spec::Kind::delay) {
    return cluster.disturb(sentinel, other, fault, begins, standing_.cut(fault));
  }
  Spec one_way = fault;
  for (const auto direction : {Spec::Direction::to_server, Spec::Direction::to_client}) {
    one_way.direction = direction;
    one_way.by = standing_.delay(fault, direction);
    cluster.disturb(sentinel, other, one_way, true, {});
  }
}

void Faults::end(const Spec& fault) {
  if (!standing_.ends(fault)) return;  // somebody has ended it, or the node has died
  if (is_sentinels_link(fault)) return apply_to_sentinels_link(fault, false);
  const NodeId target = node(fault.target);
  switch (fault.kind) {
    case Spec::Kind::pause:
      if (!standing_.pauses_beside(fault)) resume(target);
      return;
    case Spec::Kind::clock:
      bend_clock(fault, true);
      return;
    case Spec::Kind::partition:
      return end_cut(fault);
    case Spec::Kind::delay:
      no_longer_impaired(target, 1);
      return delay(fault);
    case Spec::Kind::drop_reply:
      no_longer_impaired(target, 1);
      if (standing_.beside(fault) == nullptr) front_.address(target).replies_to_drop = 0;
      return;
    case Spec::Kind::error: {
      no_longer_impaired(target, 1);
      const Spec* other = standing_.beside(fault);
      server(target).answer_error(0, other == nullptr ? "" : other->text,
                                  other != nullptr && other->writes_only);
      return;
    }
    case Spec::Kind::slow_fsync:
      return server(target).freeze_fsync(standing_.fsync_time(fault.target));
    default:
      return;
  }
}

void Faults::begin_impairment(const Spec& fault) {
  if (!is_end(fault)) chronicle_.happened(Kind::node_impaired, node(fault.target), 1, 0);
}

void Faults::no_longer_impaired(NodeId node, std::size_t faults) {
  for (; faults > 0; --faults) chronicle_.happened(Kind::node_impaired, node, 0, 0);
}

// -- nodes

Problem Faults::pause(NodeId node) {
  if (!server(node).running()) return not_running(node);
  if (server(node).paused()) return {};  // by another fault, too
  server(node).pause();
  chronicle_.happened(Kind::node_paused, node, 0, 0);
  front_.refresh();
  return {};
}

Problem Faults::resume(NodeId node) {
  if (!server(node).running() || !server(node).paused()) {
    return front_.cluster().name(node) + " is not paused";
  }
  standing_.died(front_.cluster().name(node));
  chronicle_.happened(Kind::node_resumed, node, 0, 0);
  server(node).resume();
  front_.refresh();
  return {};
}

Problem Faults::crash(NodeId target, sim::CrashKind kind) {
  if (!server(target).running()) return not_running(target);
  standing_.died(front_.cluster().name(target));
  chronicle_.happened(Kind::node_crashed, target, 0, 0);
  front_.crash(target, kind);
  return {};
}

Problem Faults::restart(const Spec& fault) {
  const NodeId target = node(fault.target);
  if (server(target).running()) crash(target, sim::CrashKind::kill);
  const auto persistence = fault.persistence ? static_cast<sim::Persistence>(*fault.persistence)
                                             : front_.cluster().persistence(target);
  chronicle_.happened(Kind::node_started, target, 0, ++incarnations_[target - 1U]);
  front_.restart(target, persistence);
  if (!fault.replica_of.empty()) return follow(target, node(fault.replica_of));
  return {};
}

Problem Faults::bend_clock(const Spec& fault, bool back) {
  const NodeId target = node(fault.target);
  sim::RedisServer& bent = server(target);
  if (fault.step) {
    const Duration step = back ? -*fault.step : *fault.step;
    bent.step_wall(step);
    chronicle_.happened(Kind::clock_stepped, target, step.count(), 0);
  }
  const std::int64_t ppm = standing_.clock_rate(fault.target);
  const bool stands_still = standing_.clock_stands_still(fault.target);
  if (fault.rate_ppm) bent.set_wall_rate(ppm);
  if (fault.freeze) bent.freeze_wall(stands_still);
  if (!fault.step) {
    chronicle_.happened(Kind::clock_rate, target, stands_still ? -1'000'000 : ppm, 0);
  }
  return {};
}

Problem Faults::evict(const Spec& fault) {
  const NodeId target = node(fault.target);
  if (!server(target).running()) return not_running(target);
  const std::size_t before = server(target).living_keys();
  server(target).evict(fault.key);
  return server(target).living_keys() < before ? ""
                                               : fault.target + " has no key '" + fault.key + "'";
}

// -- links

Problem Faults::cut(const Spec& fault) {
  const bool hold = fault.mode == Spec::Cut::hold;
  if (fault.peer.empty()) {
    const NodeId target = node(fault.target);
    Address& address = front_.address(target);
    chronicle_.happened(Kind::link_down, target, 0, hold ? 1 : 2);
    if (!hold) {
      address.refused = true;
      front_.reset_connections(address);
    }
    if (hold && fault.direction != Spec::Direction::to_client) address.to_server.held = true;
    if (hold && fault.direction != Spec::Direction::to_server) address.to_client.held = true;
    front_.refresh();
    return {};
  }
  const NodeId replica = node(fault.peer);
  if (scenario_.cluster && fault.target != fault.peer) {
    const sim::CutMode mode = hold ? sim::CutMode::hold : sim::CutMode::refuse;
    front_.cluster().cut(node(fault.target), replica, mode);
    return {};
  }
  if (server(replica).is_master()) return fault.peer + " is a master: it has no stream to cut";
  chronicle_.happened(Kind::replication_held, replica, 0, 0);
  hold ? server(replica).hold_link(true) : server(replica).cut_stream(true);
  return {};
}

void Faults::end_cut(const Spec& fault) {
  const sim::LinkCut still = standing_.cut(fault);
  if (fault.peer.empty()) return open_address(node(fault.target), still);
  const NodeId replica = node(fault.peer);
  if (scenario_.cluster && fault.target != fault.peer) {
    return front_.cluster().heal(node(fault.target), replica, still);
  }
  if (!still.any()) chronicle_.happened(Kind::replication_resumed, replica, 0, 0);
  server(replica).hold_link(still.holds());
  server(replica).cut_stream(still.refuses);
}

// It stays as slow or lossy as it was.
void Faults::open_address(NodeId node, sim::LinkCut still) {
  Address& address = front_.address(node);
  address.to_server.held = still.holds_to_server;
  address.to_client.held = still.holds_to_client;
  address.refused = still.refuses;
  if (!still.any()) chronicle_.happened(Kind::link_up, node, 0, 0);
  front_.refresh();
}

void Faults::heal_clients(NodeId node) {
  const std::string& name = front_.cluster().name(node);
  const auto is_here = [&name](const Spec& one) { return one.target == name && one.peer.empty(); };
  no_longer_impaired(
      node, standing_.end_if([&](const Spec& one) { return is_here(one) && impairs(one); }));
  standing_.end_if(
      [&](const Spec& one) { return is_here(one) && one.kind == Spec::Kind::partition; });
  Address& address = front_.address(node);
  address.to_server = address.to_client = Way();
  address.replies_to_drop = 0;
  server(node).answer_error(0, "", false);
  open_address(node, {});
}

void Faults::heal_replication(NodeId replica) {
  const std::string& name = front_.cluster().name(replica);
  standing_.end_if([&](const Spec& one) {
    const bool is_link = one.kind == Spec::Kind::partition && !one.peer.empty();
    return is_link && (one.peer == name || one.target == name);
  });
  if (scenario_.cluster) {
    for (NodeId other = 1; other <= front_.cluster().size(); ++other) {
      if (other != replica) front_.cluster().heal(replica, other, {});
    }
    return;
  }
  chronicle_.happened(Kind::replication_resumed, replica, 0, 0);
  server(replica).hold_link(false);
  server(replica).cut_stream(false);
}

bool Faults::is_sentinels_link(const Spec& fault) const {
  return !fault.peer.empty() && front_.cluster().is_sentinel(node(fault.target));
}

void Faults::heal_sentinels_link(NodeId sentinel, NodeId other) {
  const std::string& one = front_.cluster().name(sentinel);
  const std::string& two = front_.cluster().name(other);
  standing_.end_if([&](const Spec& fault) {
    const bool is_here =
        (fault.target == one && fault.peer == two) || (fault.target == two && fault.peer == one);
    return is_here && fault.kind == Spec::Kind::partition;
  });
  Spec cut;
  cut.kind = Spec::Kind::partition;
  front_.cluster().disturb(sentinel, other, cut, false, {});
  front_.refresh();
}

// As its operator does it, whatever its master says.
Problem Faults::take_over(NodeId replica) {
  if (server(replica).is_master()) return front_.cluster().name(replica) + " is a master already";
  if (server(replica).paused()) return front_.cluster().name(replica) + " is paused";
  const sim::SessionId operator_session = server(replica).open_session(0);
  server(replica).receive(operator_session, Command{"CLUSTER", "FAILOVER", "TAKEOVER"});
  server(replica).close_session(operator_session);
  return {};
}

Problem Faults::promote(NodeId replica) {
  if (!server(replica).running()) return not_running(replica);
  if (scenario_.cluster) return take_over(replica);
  const NodeId root = front_.cluster().root(replica);
  if (server(replica).is_master() && front_.address(root).node == replica) {
    return front_.cluster().name(replica) + " is the master that clients reach already";
  }
  chronicle_.happened(Kind::node_promoted, replica, 0, 0);
  server(replica).promote();
  chronicle_.happened(Kind::master_changed, replica, root, 0);
  front_.redirect(root, replica);
  return {};
}

Problem Faults::follow(NodeId replica, NodeId master) {
  if (!server(replica).running()) return not_running(replica);
  if (replica == master) return "a node does not replicate itself";
  if (scenario_.cluster) return "the nodes of a cluster know whom they follow";
  server(replica).replicate_from(server(master));
  chronicle_.happened(Kind::node_demoted, replica, master, 0);
  return {};
}

Problem Faults::fail_over(NodeId from, NodeId to) {
  Cluster& cluster = front_.cluster();
  std::vector<NodeId> replicas;
  for (NodeId node = 1; node <= cluster.size(); ++node) {
    if (server(node).master() == &server(from)) replicas.push_back(node);
  }
  if (to == 0 && replicas.size() != 1) {
    return cluster.name(from) + " has " + std::to_string(replicas.size()) +
           " replicas: say which one";
  }
  if (to == 0) to = replicas.front();
  if (cluster.root(to) != cluster.root(from) || to == from) {
    return cluster.name(to) + " is no replica of " + cluster.name(from);
  }
  Problem problem = promote(to);
  if (!problem.empty() || scenario_.cluster) return problem;
  replicas.push_back(from);
  for (const NodeId node : replicas) {
    if (node != to && server(node).running() && !server(node).paused()) follow(node, to);
  }
  return problem;
}

std::vector<std::string> Faults::unseen() const {
  std::vector<std::string> lines;
  for (const Spec* fault : standing_.all()) {
    const bool is_link = fault->kind == Spec::Kind::partition || fault->kind == Spec::Kind::delay;
    const bool is_unseen = fault->kind == Spec::Kind::error ||
                           fault->kind == Spec::Kind::slow_fsync ||
                           (is_link && !fault->peer.empty());
    if (!is_unseen) continue;
    const bool is_stream = fault->target == fault->peer;  // from whoever its master is
    const char* const how = fault->mode == Spec::Cut::hold ? "hold back" : "refuse";
    lines.push_back(is_stream ? fmt::format("{} the replication of {}", how, fault->peer)
                              : fault->describe());
  }
  return lines;
}

}  // namespace holdfast::serve
