// Service assembles `holdfast serve`: the nodes' ports, the fault scheduler, the control socket
// and the traffic record.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/src/worlds/serve/control_socket.h"
#include "scenarios/src/worlds/serve/fault_command_handler.h"
#include "scenarios/src/worlds/serve/tcp_frontend.h"
#include "scenarios/src/worlds/serve/traffic_record.h"

namespace holdfast::serve {

struct ServiceOptions {
  FrontendOptions frontend;
  std::string control = {};  // The path of the control socket, if any.
  double scale = 1.0;        // Multiplies the scenario's durations.
  std::string out = {};      // The directory for traffic.jsonl, if any.
};

class Service final : faults::FaultHost, sim::ServerObserver {
 public:
  // `print` receives a line for each fault and role change. Throws
  // std::system_error if a port is in use or the record cannot be created.
  Service(util::UvLoop& core, const model::Scenario& scenario, const ServiceOptions& options,
          std::function<void(const std::string&)> print);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  TcpFrontend& frontend() { return frontend_; }
  // Executes a command of the control socket.
  Reply run_fault(const Command& command);
  // Lists the ports, and the scenario's faults that will be skipped.
  std::vector<std::string> startup_lines();
  // Returns the lines to print on exit.
  std::vector<std::string> summary() const;
  // Returns false if writing the traffic record has failed.
  bool flush_record() const { return !record_ || record_->flush(); }

 private:
  // -- faults::FaultHost
  Instant now() override { return Instant(frontend_.kernel().now().time_since_epoch()); }
  void set_timer(Instant at, sim::Action action) override {
    frontend_.kernel().after(at - now(), action);
  }
  void record(const history::Event& event, Instant at, std::string_view note) override;
  void log(const faults::ResolvedFault& fault, std::string_view status) override;

  // -- sim::ServerObserver
  void role_changed(NodeId node, NodeId master) override;
  void master_announced(NodeId first, NodeId node) override;

  void log_fault(const std::string& text);
  void print_with_time(const std::string& text);

  model::Scenario scenario_;
  std::function<void(const std::string&)> print_;
  bool is_started_ = false;  // The nodes take their first roles while frontend_ is constructed.
  std::map<NodeId, NodeId> announced_;  // The master that Sentinels announce, by initial master.
  std::unique_ptr<TrafficRecord> record_;
  TcpFrontend frontend_;
  history::History names_;
  ServeInjector injector_;
  faults::FaultScheduler scheduler_;
  FaultCommandHandler commands_;
  std::unique_ptr<ControlSocket> control_;
};

}  // namespace holdfast::serve
