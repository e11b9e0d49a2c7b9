#include "scenarios/src/worlds/serve/service.h"

#include <fmt/format.h>

#include <utility>

#include "scenarios/src/model/scale.h"
#include "scenarios/src/worlds/common/history_setup.h"
#include "scenarios/src/worlds/serve/pluralize.h"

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
      locks_(
          scenario, options.keys, [this](const PossibleOverlap& overlap) { on_overlap(overlap); },
          [this](history::Kind kind, NodeId node, NodeId other) {
            on_role_change(kind, node, other);
          }),
      frontend_(core, scenario_, locks_, locks_, options.frontend),
      names_(node_ids(scenario_)),
      injector_(scenario_, names_, frontend_),
      scheduler_(scenario_, names_, injector_, *this),
      commands_(scenario_, frontend_, injector_, scheduler_,
                [this](const std::string& text) { log_fault(text); }) {
  locks_.attach(frontend_);

  names_.setup.seed = options.frontend.seed;
  locks_.explainer().base() = names_;
  for (const history::Event& clock : worlds::clocks_at_start(scenario_, names_)) {
    if (clock.node != 0) locks_.explainer().add_node_event(clock);
  }

  if (!options.out.empty()) {
    record_ = std::make_unique<TrafficRecord>(options.out, scenario_, frontend_.cluster());
    frontend_.observe(*record_);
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
  lines.push_back(fmt::format("served {:.3f} s: {}, {}, {}", seconds,
                              pluralize(frontend_.commands(), "command"),
                              pluralize(acquisitions(), "lock acquisition"),
                              pluralize(overlap_count_, "possible overlap")));

  for (const PossibleOverlap& overlap : overlaps_) lines.push_back("  " + overlap.describe());
  if (overlap_count_ > overlaps_.size()) {
    lines.push_back(fmt::format("  and {} more", overlap_count_ - overlaps_.size()));
  }
  if (!overlaps_.empty()) {
    lines.emplace_back(
        "These overlaps are inferred from server traffic. A client may have stopped using its lock "
        "without releasing it.");
  }

  for (const auto& [reason, lock] : locks_.skipped()) {
    lines.push_back(fmt::format("not checked: {} {}", lock, reason));
  }
  if (!is_checked() && locks_.skipped().empty()) {
    lines.emplace_back("not checked: no client acquired a lock; check the port and --keys");
  }

  if (record_) lines.push_back("record: " + record_->path());
  if (!flush_record()) {
    lines.emplace_back("the record is incomplete because a write failed; check the disk space");
  }
  return lines;
}

report::ScenarioResult Service::result() const {
  report::ScenarioResult run;
  run.name = scenario_.name;
  run.description = "External clients on the servers of this scenario";
  run.file = scenario_.file;
  run.world = history::World::serve;
  run.first_seed = names_.setup.seed;
  run.runs = 1;
  run.checked = is_checked() ? 1 : 0;
  run.grants = acquisitions();
  run.seconds = std::chrono::duration<double>(frontend_.elapsed()).count();

  run.expectation_text = "no possible overlap";
  run.verdict_text = pluralize(overlap_count_, "possible overlap") + " in " +
                     pluralize(acquisitions(), "lock acquisition");

  run.met = is_checked() && overlaps_.empty();
  if (!is_checked()) run.verdict_text = "not checked";
  if (!overlaps_.empty()) {
    run.invariants.push_back({.invariant = overlaps_.front().run.explanation.invariant,
                              .expected = "holds",
                              .violated = 1,
                              .met = false});
  }
  for (const PossibleOverlap& overlap : overlaps_) run.violations.push_back(overlap.run);
  return run;
}

// Prints and records a change of a fault's status. A fault from a command is not in the scenario,
// so its title is first added to those that explanations use.
void Service::log(const faults::ResolvedFault& fault, std::string_view status) {
  std::vector<std::string>& texts = locks_.explainer().base().fault_text;
  if (fault.number >= texts.size()) {
    texts.resize(fault.number);
    texts.push_back(fault.title());
  }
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

// Logs a role change. Every Sentinel announces the new master, but only the first is logged.
void Service::on_role_change(history::Kind kind, NodeId node, NodeId other) {
  const std::string& name = frontend_.cluster().name(node);
  if (kind == history::Kind::master_changed) {
    const auto announced = announced_.try_emplace(other, other).first;
    if (announced->second == node) return;
    announced->second = node;
  }

  history::Event event{.kind = kind, .node = node};
  if (kind == history::Kind::node_demoted) event.set_master(other);
  if (kind == history::Kind::master_changed) event.set_address(other);
  record(event, now(), {});

  if (kind == history::Kind::node_promoted) {
    print_with_time(name + " became a master");
  } else if (kind == history::Kind::node_demoted) {
    print_with_time(
        fmt::format("{} became a replica of {}", name, frontend_.cluster().name(other)));
  } else if (!scenario_.sentinels.empty()) {
    print_with_time(fmt::format("a Sentinel announced {} as the new master for {}", name,
                                frontend_.cluster().name(other)));
  }
}

void Service::on_overlap(const PossibleOverlap& overlap) {
  constexpr std::uint64_t kMaxKept = 20;
  if (++overlap_count_ <= kMaxKept) overlaps_.push_back(overlap);
  if (record_) record_->add_overlap(overlap);
  print_(overlap.describe());
}

// Stores a node or fault event with the current time, to explain later overlaps. Also writes it to
// the traffic record, unless log() already does.
void Service::record(const history::Event& event, Instant /*at*/, std::string_view /*note*/) {
  history::Event timed = event;
  timed.at = now().time_since_epoch().count();
  locks_.explainer().add_node_event(timed);

  if (event.is(history::Kind::fault_fired, history::Kind::fault_verified,
               history::Kind::fault_ended)) {
    return;  // See log().
  }

  if (record_) record_->add_event(event);
}

}  // namespace holdfast::serve
