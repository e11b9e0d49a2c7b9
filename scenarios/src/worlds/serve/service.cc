#include "scenarios/src/worlds/serve/service.h"

#include <fmt/format.h>

#include <utility>

#include "reports/text/plain_text.h"
#include "scenarios/src/model/scale.h"

namespace holdfast::serve {
namespace {

// Returns a history without events that names the scenario, its nodes and its faults.
history::History node_ids(const model::Scenario& scenario) {
  history::History names;
  for (const std::string& name : node_names(scenario)) names.nodes.intern(name);
  for (const model::ServerSpec& server : scenario.servers) {
    names.setup.nodes.push_back({static_cast<NodeId>(names.nodes.find(server.name)),
                                 static_cast<NodeId>(names.nodes.find(server.replica_of))});
  }
  for (const auto& fault : scenario.faults) names.fault_text.push_back(fault.describe());
  names.setup.scenario = scenario.name;
  return names;
}

}  // namespace

Service::Service(util::UvLoop& core, const model::Scenario& scenario, const ServiceOptions& options,
                 std::function<void(const std::string&)> print)
    : scenario_(options.scale == 1.0 ? scenario : model::scaled(scenario, options.scale)),
      print_(std::move(print)),
      frontend_(core, scenario_, *this, options.frontend),
      names_(node_ids(scenario_)),
      injector_(scenario_, names_, frontend_),
      scheduler_(scenario_, names_, injector_, *this),
      commands_(scenario_, frontend_, injector_, scheduler_,
                [this](const std::string& text) { log_fault(text); }) {
  is_started_ = true;
  if (!options.out.empty()) {
    record_ = std::make_unique<TrafficRecord>(options.out, scenario_, frontend_.cluster());
    frontend_.record_to(*record_);
  }
  if (!options.control.empty()) {
    control_ = std::make_unique<ControlSocket>(
        *core.uv(), options.control, [this](const Command& command) { return run_fault(command); });
  }

  scheduler_.start(now(), options.frontend.seed);
}

Reply Service::run_fault(const Command& command) {
  frontend_.catch_up();
  return commands_.run(command);
}

std::vector<std::string> Service::startup_lines() {
  std::vector<std::string> lines;
  for (NodeId node = 1; node <= frontend_.cluster().size(); ++node) {
    lines.push_back(fmt::format("{} 127.0.0.1:{}", frontend_.cluster().name(node),
                                frontend_.listener(node).port()));
  }
  if (control_) lines.push_back("control " + control_->path());

  // Explain each fault of the scenario that cannot fire without the scenario's clients.
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const model::FaultSpec& fault = scenario_.faults[i];
    std::string reason = injector_.supports(fault).reason;
    if (reason.empty() && fault.when.on) {
      reason = fmt::format("needs a client failpoint; use 'inject F{}'", i + 1);
    }
    if (reason.empty()) continue;
    lines.push_back(fmt::format("F{} is skipped ({}): {}", i + 1, reason, fault.describe()));
  }
  return lines;
}

std::vector<std::string> Service::summary() const {
  std::vector<std::string> lines;
  const double seconds = std::chrono::duration<double>(frontend_.elapsed()).count();
  lines.push_back(fmt::format("served {:.3f} s: {}", seconds,
                              report::counted(frontend_.commands(), "command")));
  if (record_) lines.push_back("record: " + record_->path());
  if (!flush_record()) {
    lines.emplace_back("the record is incomplete because a write failed; check the disk space");
  }
  return lines;
}

void Service::log(const faults::ResolvedFault& fault, std::string_view status) {
  log_fault(status.empty() ? fault.title() : fmt::format("{}: {}", fault.title(), status));
}

void Service::log_fault(const std::string& text) {
  if (record_) record_->add_fault(text);
  print_with_time(text);
}

void Service::print_with_time(const std::string& text) {
  const std::chrono::duration<double> elapsed = now().time_since_epoch();
  print_(fmt::format("{:.3f} s  {}", elapsed.count(), text));
}

void Service::role_changed(NodeId node, NodeId master) {
  if (!is_started_) return;
  const Cluster& cluster = frontend_.cluster();
  if (master == 0) {
    record({.kind = history::Kind::node_promoted, .node = node}, now(), {});
    print_with_time(cluster.name(node) + " became a master");
  } else {
    record(history::Event{.kind = history::Kind::node_demoted, .node = node}.set_master(master),
           now(), {});
    print_with_time(cluster.name(node) + " became a replica of " + cluster.name(master));
  }
}

// Every Sentinel announces the new master, but only the first is logged.
void Service::master_announced(NodeId first, NodeId node) {
  if (!is_started_) return;
  NodeId& announced = announced_.try_emplace(first, first).first->second;
  if (std::exchange(announced, node) == node) return;

  record(history::Event{.kind = history::Kind::master_changed, .node = node}.set_address(first),
         now(), {});
  if (scenario_.sentinels.empty()) return;
  print_with_time(fmt::format("a Sentinel announced {} as the new master for {}",
                              frontend_.cluster().name(node), frontend_.cluster().name(first)));
}

// Writes a node event to the traffic record. log() writes the faults.
void Service::record(const history::Event& event, Instant /*at*/, std::string_view /*note*/) {
  using enum history::Kind;
  if (record_ && !event.is(fault_fired, fault_verified, fault_ended, hosts_separated)) {
    record_->add_event(event);
  }
}

}  // namespace holdfast::serve
