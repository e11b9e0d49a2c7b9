#include "scenarios/src/worlds/serve/fault_command_handler.h"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <vector>

#include "reports/text/plain_text.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::serve {

using faults::LinkType;
using faults::ResolvedFault;

namespace {

template <class... Arguments>
[[noreturn]] void reject(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  throw std::invalid_argument(fmt::format(format, std::forward<Arguments>(arguments)...));
}

std::string command_text(const Command& command) {
  std::string text(command[0]);
  for (std::size_t i = 1; i < command.size(); ++i) {
    const bool quoted = command[i].empty() || command[i].find(' ') != std::string_view::npos;
    text += fmt::format(" {0}{1}{0}", quoted ? "\"" : "", command[i]);
  }
  return text;
}

// Returns true if `later` replaces `earlier`, a fault of the same kind and target. This lets a user
// change a delay or error that has no duration.
bool replaces(const model::FaultSpec& later, const model::FaultSpec& earlier) {
  if (later.duration || earlier.duration) return false;
  if (const auto* delay = later.as<model::Delay>()) {
    return delay->direction == std::get<model::Delay>(earlier.effect).direction;
  }
  return later.is<model::DropReply, model::ErrorReply, model::SlowFsync>();
}

}  // namespace

// A command that has no equivalent in scenario files.
struct FaultCommandHandler::ControlCommand {
  model::CommandForm form;
  std::size_t min_arguments, max_arguments;
  void (FaultCommandHandler::*run)(const Command&);
};

const FaultCommandHandler::ControlCommand FaultCommandHandler::kControlCommands[] = {
    {{"resume n1", "end a pause"}, 1, 1, &Self::resume},
    {{"failover [n1 [n1r]]", "promote n1r and make n1 its replica"}, 0, 2, &Self::fail_over},
    {{"replicaof n1 n1r", "make n1 a replica of n1r"}, 2, 2, &Self::replicate},
    {{"heal n1 [n1r]", "heal n1's client links and errors, or one link"}, 1, 2, &Self::heal},
    {{"inject F2", "inject the scenario's second fault now"}, 1, 1, &Self::inject_by_number},
    {{"advance 30s", "skip ahead in time on all nodes"}, 1, 1, &Self::advance},
    {{"status", "show nodes, roles and active faults"}, 0, 0, nullptr},
    {{"help", "show this list"}, 0, 0, nullptr},
};

std::string FaultCommandHandler::help() {
  std::string text;
  const auto add = [&](const auto& form) {
    text += fmt::format("{:<53} {}\n", form.usage, form.help);
  };
  for (const auto& kind : model::fault_kinds()) std::ranges::for_each(kind.commands, add);
  for (const ControlCommand& control : kControlCommands) add(control.form);
  return text;
}

Reply FaultCommandHandler::run(const Command& command) {
  if (command[0] == "help") return Reply::bulk(help());
  if (command[0] == "status") return Reply::bulk(status());
  try {
    dispatch(command);
    return Reply::status("OK");
  } catch (const std::invalid_argument& error) {
    return Reply::error(fmt::format("ERR {}: {}", command[0], error.what()));
  }
}

// Executes a fault command or a control command. Rejects any other, and suggests a similar verb.
void FaultCommandHandler::dispatch(const Command& command) {
  if (const auto parsed = parse_fault_command(command, scenario_)) return apply(*parsed, command);

  // Collect all verbs during the search, for the suggestion.
  std::vector<std::string> verbs;
  for (const auto& kind : model::fault_kinds()) {
    for (const auto& form : kind.commands) verbs.emplace_back(form.verb());
  }
  for (const ControlCommand& control : kControlCommands) {
    if (verbs.emplace_back(control.form.verb()) != command[0]) continue;
    if (command.size() <= control.min_arguments || command.size() > control.max_arguments + 1) {
      reject("wrong number of arguments (usage: {})", control.form.usage);
    }
    return (this->*control.run)(command);
  }

  verbs.erase(std::unique(verbs.begin(), verbs.end()), verbs.end());
  reject("unknown command{}", model::suggestion(command[0], verbs));
}

// Executes a parsed fault command. A command that `heals` ends the matching faults. Any other
// injects its fault, after ending the faults that it replaces.
void FaultCommandHandler::apply(const model::FaultCommand& parsed, const Command& command) {
  if (!parsed.error.empty()) reject("{}", parsed.error);
  model::FaultSpec fault = parsed.fault;

  // A command that cuts replication names only the replica, so find its current master.
  const auto* const partition = fault.as<model::Partition>();
  if (partition != nullptr && partition->from_current_master) {
    const sim::RedisServer& replica = cluster_.server(find_node(fault.peer));
    const sim::RedisServer* const master = replica.master();
    if (replica.is_master()) reject("{} is a master; name one of its replicas", fault.peer);
    if (master == nullptr) reject("{} replicates an unknown node", fault.peer);
    fault.target = cluster_.name(cluster_.number(*master));
  }

  scheduler_.heal_if([&](const ResolvedFault& other) {
    if (!other.same_kind(fault) || !other.has_ends(fault.target, fault.peer)) return false;
    if (!parsed.heals) return replaces(fault, other);
    // The only clock fault that a command can heal is a freeze.
    return !other.is<model::ClockChange>() || other.freezes_clock();
  });
  parsed.heals ? log_(command_text(command)) : inject(fault, command_text(command));
}

void FaultCommandHandler::inject(const model::FaultSpec& fault, const std::string& label) {
  const faults::Injection result = scheduler_.inject_now(fault, label);
  if (result.outcome == faults::Outcome::no_effect) reject("{}", result.note);
}

void FaultCommandHandler::inject_by_number(const Command& command) {
  const auto& all = scenario_.faults;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const std::string name = fmt::format("F{}", i + 1);
    if (command[1] == name) return inject(all[i], name + ": " + all[i].describe());
  }
  if (all.empty()) reject("the scenario defines no faults");
  reject("unknown fault '{}'; the scenario defines F1 to F{}", command[1], all.size());
}

void FaultCommandHandler::resume(const Command& command) {
  const NodeId node = find_node(command[1]);
  const auto pauses_node = [&](const ResolvedFault& fault) {
    return fault.is<model::Pause>() && fault.target_node == node;
  };
  if (scheduler_.heal_if(pauses_node) == 0) reject("{} is not paused", command[1]);
  log_(command_text(command));
}

// Executes "failover [MASTER [REPLICA]]". Promotes the replica, and makes the old master and its
// other replicas follow it if they are responsive. An omitted name must have only one candidate.
void FaultCommandHandler::fail_over(const Command& command) {
  const NodeId from = command.size() > 1 ? find_server(command[1]) : only_server("master", nullptr);
  const sim::RedisServer* const master = &cluster_.server(from);
  const NodeId to = command.size() > 2 ? find_server(command[2]) : only_server("replica", master);
  if (to == from || cluster_.root(to) != cluster_.root(from)) {
    reject("{} is not a replica of {}", cluster_.name(to), cluster_.name(from));
  }

  inject({.effect = model::Promote{}, .target = cluster_.name(to)}, command_text(command));
  if (scenario_.cluster) return;

  // A Redis Cluster reconfigures its other nodes by itself, but these servers must be told.
  for (NodeId node = 1; node <= cluster_.size(); ++node) {
    const sim::RedisServer& server = cluster_.server(node);
    const bool follows = node == from || server.master() == master;
    if (follows && server.running() && !server.paused()) {
      injector_.replicate(node, cluster_.name(to));
    }
  }
}

void FaultCommandHandler::replicate(const Command& command) {
  const NodeId replica = find_server(command[1]);
  if (replica == find_server(command[2])) reject("{} cannot replicate itself", command[1]);
  if (!cluster_.server(replica).running()) reject("{} is not running", command[1]);
  if (scenario_.cluster) reject("not supported in Redis Cluster; use failover");
  injector_.replicate(replica, command[2]);
  log_(command_text(command));
}

// Executes "heal A [B]". Ends the faults on the link between two nodes, or with one name, the
// faults on that node's client links and its injected errors.
void FaultCommandHandler::heal(const Command& command) {
  const std::string a = cluster_.name(find_node(command[1]));
  const std::string b = command.size() > 2 ? cluster_.name(find_node(command[2])) : "";
  scheduler_.heal_if([&](const ResolvedFault& fault) {
    if (fault.link == LinkType::none && !fault.is<model::ErrorReply>()) return false;
    return fault.has_ends(a, b);
  });
  log_(command_text(command));
}

void FaultCommandHandler::advance(const Command& command) {
  const Duration by = model::parse_duration(command[1]).value_or(Duration::zero());
  if (by <= Duration::zero()) {
    reject("expected a positive duration such as 30s, not '{}'", command[1]);
  }
  frontend_.skip(by);
  log_(command_text(command));
}

NodeId FaultCommandHandler::find_node(std::string_view name) const {
  if (const NodeId node = cluster_.find(name)) return node;
  reject("no node is named \"{}\"{}", name, model::suggestion(name, node_names(scenario_)));
}

NodeId FaultCommandHandler::find_server(std::string_view name) const {
  if (is_sentinel(scenario_, name)) reject("no server is named \"{}\"; that is a Sentinel", name);
  return find_node(name);
}

// Returns the only replica of `master`, or the only master if `master` is null.
NodeId FaultCommandHandler::only_server(std::string_view role,
                                        const sim::RedisServer* master) const {
  std::vector<NodeId> found;
  for (NodeId node = 1; node <= cluster_.size() && !cluster_.is_sentinel(node); ++node) {
    const sim::RedisServer& server = cluster_.server(node);
    if (master == nullptr ? server.is_master() : server.master() == master) found.push_back(node);
  }
  if (found.size() != 1) {
    reject("found {}; name the {} to use", report::counted(found.size(), role), role);
  }
  return found.front();
}

// Returns the reply to "status": the totals, a line for each node, and the remaining active faults.
std::string FaultCommandHandler::status() {
  std::string text =
      fmt::format("{:.3f} s, {}, {}\n",
                  std::chrono::duration<double>(cluster_.now().time_since_epoch()).count(),
                  report::counted(frontend_.connections(), "connection"),
                  report::counted(frontend_.commands(), "command"));
  for (NodeId node = 1; node <= cluster_.size(); ++node) text += status_line(node);

  for (const ResolvedFault* fault : scheduler_.active().all()) {
    // List the faults that the lines above do not show.
    const bool between_nodes =
        fault->is<model::Partition, model::Delay>() && fault->link != LinkType::client;
    if (between_nodes || fault->is<model::ErrorReply, model::SlowFsync>()) {
      text += "active: " + fault->title() + "\n";
    }
  }
  return text;
}

// Describes one node: its port, state, role and data, and the faults on its clock and client links.
std::string FaultCommandHandler::status_line(NodeId node) {
  sim::RedisServer& server = cluster_.server(node);
  const Listener& listener = frontend_.listener(node);
  std::string text = fmt::format("{} 127.0.0.1:{}", cluster_.name(node), listener.port());
  if (listener.node != node) text += fmt::format(" (routed to {})", cluster_.name(listener.node));
  if (!server.running()) {
    text += ": down";
  } else {
    text += server.paused() ? ": paused" : ": up";
  }

  if (cluster_.is_sentinel(node)) {
    text += ", sentinel";
  } else if (server.is_master()) {
    text += ", master, " +
            report::counted(static_cast<std::uint64_t>(server.online_replicas()), "replica");
  } else {
    const NodeId master =
        server.master() == nullptr ? NodeId{0} : cluster_.number(*server.master());
    text += fmt::format(", replica of {}", master == 0 ? "an unknown node" : cluster_.name(master));
  }
  if (!cluster_.is_sentinel(node)) {
    text += fmt::format(", offset {}, {}", server.offset(),
                        report::counted(server.running() ? server.keys() : 0, "key"));
  }
  text += ", " + report::counted(frontend_.connections(listener), "client");

  const Duration wall = server.wall().read(cluster_.now());
  const Duration true_wall = cluster_.wall_epoch() + cluster_.now().time_since_epoch();
  const auto ahead = std::chrono::duration_cast<std::chrono::milliseconds>(wall - true_wall);
  if (ahead != Duration::zero()) text += fmt::format(", clock {:+} ms", ahead.count());
  if (server.wall().rate_ppm() != 0) {
    text += fmt::format(", rate {:+} ppm", server.wall().rate_ppm());
  }
  if (server.wall().frozen()) text += ", clock frozen";

  if (listener.refused) text += ", clients refused";
  if (listener.to_server.held || listener.to_client.held) text += ", clients partitioned";
  if (listener.to_server.delay + listener.to_client.delay > Duration::zero()) {
    text += fmt::format(", delayed {}", model::duration_literal(std::max(
                                            listener.to_server.delay, listener.to_client.delay)));
  }
  if (listener.replies_to_drop > 0) {
    const bool one = listener.replies_to_drop == 1;
    text += fmt::format(", {} {} to drop", listener.replies_to_drop, one ? "reply" : "replies");
  }
  return text + "\n";
}

}  // namespace holdfast::serve
