#include "scenarios/serve/service.h"

#include <fmt/format.h>

#include <utility>

#include "scenarios/format/scale.h"
#include "scenarios/serve/pluralize.h"

namespace holdfast::serve {
namespace {

// Of so many masters a client of this scenario's lock must be told yes.
std::size_t quorum(const scenario::Scenario& scenario) {
  const bool many = scenario.lock.algorithm == scenario::LockSpec::Algorithm::redlock ||
                    (scenario.lock.protocol && scenario.lock.protocol->quorum);
  return many ? scenario.lock.nodes.size() / 2 + 1 : 1;
}

history::History node_ids(const scenario::Scenario& scenario) {
  history::History names;
  for (const std::string& name : node_names(scenario)) names.nodes.intern(name);
  return names;
}

}  // namespace

Service::Service(detail::LoopCore& core, const scenario::Scenario& scenario,
                 const ServiceOptions& options, std::function<void(const std::string&)> say)
    : scenario_(options.scale == 1.0 ? scenario : scenario::scaled(scenario, options.scale)),
      say_(std::move(say)),
      locks_(
          quorum(scenario), [this](const PossibleOverlap& overlap) { overlapped(overlap); },
          [this](history::Kind kind, NodeId node, NodeId other) { changed(kind, node, other); }),
      frontend_(core, scenario_, locks_, *this, options.frontend),
      names_(node_ids(scenario_)),
      injector_(scenario_, names_, frontend_),
      scheduler_(scenario_, names_, injector_, *this),
      commands_(scenario_, frontend_, injector_, scheduler_,
                [this](const std::string& text) { log_fault(text); }) {
  locks_.attach(frontend_);
  if (!options.out.empty()) {
    record_ = std::make_unique<TrafficRecord>(options.out, scenario_, frontend_.cluster());
  }
  if (options.control) {
    control_ = std::make_unique<ControlPort>(
        *core.uv(), *options.control, [this](const Command& said) { return run_fault(said); });
  }
  scheduler_.start(now(), options.frontend.seed);
}

Reply Service::run_fault(const Command& words) {
  frontend_.catch_up();
  return commands_.run(words);
}

// -- what is said

std::vector<std::string> Service::startup_lines() {
  std::vector<std::string> lines;
  for (NodeId node = 1; node <= frontend_.cluster().size(); ++node) {
    lines.push_back(fmt::format("{} 127.0.0.1:{}", frontend_.cluster().name(node),
                                frontend_.address(node).port()));
  }
  if (control_) lines.push_back(fmt::format("control 127.0.0.1:{}", control_->port()));
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const scenario::FaultSpec& fault = scenario_.faults[i];
    std::string reason = injector_.supports(fault).reason;
    if (reason.empty() && fault.when.on)
      reason = fmt::format("needs a client failpoint; use 'inject F{}'", i + 1);
    if (reason.empty()) continue;
    lines.push_back(fmt::format("F{} is skipped ({}): {}", i + 1, reason, fault.describe()));
  }
  return lines;
}

std::vector<std::string> Service::summary() const {
  std::vector<std::string> lines;
  const double seconds = std::chrono::duration<double>(frontend_.served()).count();
  lines.push_back(fmt::format("served {:.3f} s: {}, {} of what looks like a lock, {}", seconds,
                              pluralize(frontend_.commands(), "command"),
                              pluralize(acquisitions(), "acquisition"),
                              pluralize(overlaps_.size(), "possible overlap")));
  constexpr std::size_t kMost = 20;
  for (std::size_t i = 0; i < overlaps_.size() && i < kMost; ++i) {
    lines.push_back("  " + describe(overlaps_[i]));
  }
  if (overlaps_.size() > kMost) {
    lines.push_back(fmt::format("  and {} more", overlaps_.size() - kMost));
  }
  if (!overlaps_.empty()) {
    lines.emplace_back(
        "A server sees commands and answers, not what a client believes: a client may have stopped "
        "using its lock without a word.");
  }
  if (record_) lines.push_back("record: " + record_->path());
  if (!flush_record()) lines.emplace_back("the record is not whole: writing failed");
  return lines;
}

void Service::log(const faults::ResolvedFault& fault, std::string_view status) {
  log_fault(status.empty() ? fault.title() : fmt::format("{}: {}", fault.title(), status));
}

void Service::log_fault(const std::string& text) {
  if (record_) record_->add_fault(text);
  say_at_its_time(text);
}

void Service::say_at_its_time(const std::string& words) {
  const std::chrono::duration<double> elapsed = now().time_since_epoch();
  say_(fmt::format("{:.3f} s  {}", elapsed.count(), words));
}

// What servers and sentinels do by themselves. Several sentinels name the same master, one after
// the other: the first counts.
void Service::changed(history::Kind kind, NodeId node, NodeId other) {
  const std::string& name = frontend_.cluster().name(node);
  if (kind == history::Kind::master_changed) {
    const auto named = named_.try_emplace(other, other).first;
    if (named->second == node) return;
    named->second = node;
  }
  history::Event event{.kind = kind, .node = node};
  if (kind == history::Kind::node_demoted) event.set_master(other);
  if (kind == history::Kind::master_changed) event.set_address(other);
  record(event, now(), {});
  if (kind == history::Kind::node_promoted) {
    say_at_its_time(name + " became a master");
  } else if (kind == history::Kind::node_demoted) {
    say_at_its_time(
        fmt::format("{} became a replica of {}", name, frontend_.cluster().name(other)));
  } else if (!scenario_.sentinels.empty()) {
    say_at_its_time(fmt::format("a sentinel names {} as the master of {}", name,
                                frontend_.cluster().name(other)));
  }
}

void Service::overlapped(const PossibleOverlap& overlap) {
  overlaps_.push_back(overlap);
  if (record_) record_->add_overlap(overlap);
  say_(describe(overlap));
}

// -- what happens

void Service::record(const history::Event& event, Instant /*at*/, std::string_view /*note*/) {
  using history::Kind;
  if (event.is(Kind::fault_fired, Kind::fault_verified, Kind::fault_ended)) return;  // See log().
  if (event.is(Kind::node_promoted)) locks_.promoted(event.node);
  if (record_) record_->add_event(event);
}
void Service::opened(const Connection& client, NodeId node) {
  locks_.opened(client, node);
  if (record_) record_->opened(client, node);
}
void Service::commanded(const Connection& client, NodeId node, const Command& command) {
  if (record_) record_->commanded(client, node, command);
}
void Service::answered(const Connection& client, NodeId node, const Reply& reply, Delivery told) {
  locks_.answered(client, node, reply, told);
  if (record_) record_->answered(client, node, reply, told);
}
void Service::told_late(const Connection& client, NodeId node) {
  locks_.told_late(client, node);
  if (record_) record_->told_late(client, node);
}
void Service::left(const Connection& client, NodeId node) {
  locks_.left(client, node);
  if (record_) record_->left(client, node);
}

}  // namespace holdfast::serve
